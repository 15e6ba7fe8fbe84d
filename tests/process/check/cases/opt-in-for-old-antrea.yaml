# Antrea 2.0 sees only topology-mode: Auto. The pods must move before hints can help.
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a", "labels": {"topology.kubernetes.io/zone": "a"}}, "status": {"allocatable": {"cpu": "8"}, "nodeInfo": {"kubeletVersion": "v1.34.1"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "b", "labels": {"topology.kubernetes.io/zone": "b"}}, "status": {"allocatable": {"cpu": "8"}, "nodeInfo": {"kubeletVersion": "v1.34.1"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "c", "labels": {"topology.kubernetes.io/zone": "c"}}, "status": {"allocatable": {"cpu": "8"}, "nodeInfo": {"kubeletVersion": "v1.34.1"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "s"}}
---
{"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "antrea-agent", "namespace": "kube-system", "labels": {"app": "antrea", "component": "antrea-agent"}}, "spec": {"selector": {"matchLabels": {"app": "antrea", "component": "antrea-agent"}}, "template": {"metadata": {"labels": {"app": "antrea", "component": "antrea-agent"}}, "spec": {"containers": [{"name": "antrea-agent", "image": "registry.example.com/antrea:v2.0.0"}]}}}}
---
{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "one", "namespace": "s", "annotations": {}}, "spec": {"clusterIP": "10.96.0.5", "selector": {"a": "one"}, "ports": [{"name": "api", "port": 80}]}}
---
{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {"name": "one-1", "namespace": "s", "labels": {"kubernetes.io/service-name": "one", "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io"}}, "addressType": "IPv4", "ports": [{"name": "api", "port": 8080}], "endpoints": [{"addresses": ["10.1.4.1"], "conditions": {"ready": true}, "zone": "a", "nodeName": "a"}, {"addresses": ["10.1.4.2"], "conditions": {"ready": true}, "zone": "a", "nodeName": "a"}, {"addresses": ["10.1.4.3"], "conditions": {"ready": true}, "zone": "a", "nodeName": "a"}]}
