# Cilium 1.19 does not see PreferSameZone, whose hints would overload two of these pods.
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a", "labels": {"topology.kubernetes.io/zone": "a"}}, "status": {"allocatable": {"cpu": "8"}, "nodeInfo": {"kubeletVersion": "v1.34.1"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "b", "labels": {"topology.kubernetes.io/zone": "b"}}, "status": {"allocatable": {"cpu": "8"}, "nodeInfo": {"kubeletVersion": "v1.34.1"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "c", "labels": {"topology.kubernetes.io/zone": "c"}}, "status": {"allocatable": {"cpu": "8"}, "nodeInfo": {"kubeletVersion": "v1.34.1"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "s"}}
---
{"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "cilium", "namespace": "kube-system"}, "spec": {"selector": {"matchLabels": {"k8s-app": "cilium"}}, "template": {"metadata": {"labels": {"k8s-app": "cilium"}}, "spec": {"containers": [{"name": "cilium-agent", "image": "registry.example.com/cilium:v1.19.1"}]}}}}
---
{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "cilium-config", "namespace": "kube-system"}, "data": {"enable-service-topology": "true"}}
---
{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "uneven", "namespace": "s", "annotations": {}}, "spec": {"clusterIP": "10.96.0.3", "selector": {"a": "uneven"}, "ports": [{"name": "api", "port": 80}], "trafficDistribution": "PreferSameZone"}}
---
{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {"name": "uneven-1", "namespace": "s", "labels": {"kubernetes.io/service-name": "uneven", "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io"}}, "addressType": "IPv4", "ports": [{"name": "api", "port": 8080}], "endpoints": [{"addresses": ["10.1.2.1"], "conditions": {"ready": true}, "zone": "a", "nodeName": "a", "hints": {"forZones": [{"name": "a"}]}}, {"addresses": ["10.1.2.2"], "conditions": {"ready": true}, "zone": "a", "nodeName": "a", "hints": {"forZones": [{"name": "a"}]}}, {"addresses": ["10.1.2.3"], "conditions": {"ready": true}, "zone": "a", "nodeName": "a", "hints": {"forZones": [{"name": "a"}]}}, {"addresses": ["10.1.2.4"], "conditions": {"ready": true}, "zone": "a", "nodeName": "a", "hints": {"forZones": [{"name": "a"}]}}, {"addresses": ["10.1.2.5"], "conditions": {"ready": true}, "zone": "b", "nodeName": "b", "hints": {"forZones": [{"name": "b"}]}}, {"addresses": ["10.1.2.6"], "conditions": {"ready": true}, "zone": "c", "nodeName": "c", "hints": {"forZones": [{"name": "c"}]}}]}
