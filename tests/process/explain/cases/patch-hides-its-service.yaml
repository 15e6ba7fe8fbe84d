# A load balancer with a misspelt annotation, and then its patch.
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "na", "labels": {"topology.kubernetes.io/zone": "a"}}, "status": {"allocatable": {"cpu": "8000m"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "nb", "labels": {"topology.kubernetes.io/zone": "b"}}, "status": {"allocatable": {"cpu": "8000m"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "nc", "labels": {"topology.kubernetes.io/zone": "c"}}, "status": {"allocatable": {"cpu": "8000m"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "annotations": {}}}
---
{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web", "namespace": "shop", "annotations": {"zonewise.dev/sprad": "50%"}}, "spec": {"clusterIP": "10.96.0.10", "ports": [{"port": 80}], "type": "LoadBalancer"}}
---
{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {"name": "web-0", "namespace": "shop", "labels": {"kubernetes.io/service-name": "web", "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io"}}, "addressType": "IPv4", "endpoints": [{"addresses": ["10.5.0.1"], "conditions": {"ready": true}, "zone": "a"}, {"addresses": ["10.5.0.2"], "conditions": {"ready": true}, "zone": "a"}, {"addresses": ["10.5.0.3"], "conditions": {"ready": true}, "zone": "a"}, {"addresses": ["10.5.0.4"], "conditions": {"ready": true}, "zone": "b"}, {"addresses": ["10.5.0.5"], "conditions": {"ready": true}, "zone": "b"}, {"addresses": ["10.5.0.6"], "conditions": {"ready": true}, "zone": "c"}], "ports": [{"port": 8080}]}
---
{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web", "namespace": "shop", "annotations": {"service.kubernetes.io/topology-mode": "zonewise.dev/Overlap"}}}
