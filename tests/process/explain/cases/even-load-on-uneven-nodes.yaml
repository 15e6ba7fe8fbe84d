# Nine PreferSameZone pods use 350m each, on nodes of 24, 32 and 40 cores.
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a-0", "labels": {"topology.kubernetes.io/zone": "a"}}, "status": {"allocatable": {"cpu": "24"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "b-0", "labels": {"topology.kubernetes.io/zone": "b"}}, "status": {"allocatable": {"cpu": "32"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "c-0", "labels": {"topology.kubernetes.io/zone": "c"}}, "status": {"allocatable": {"cpu": "40"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}
---
{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "cart", "namespace": "shop", "annotations": {}}, "spec": {"clusterIP": "10.96.1.2", "ports": [{"name": "http", "port": 80}], "trafficDistribution": "PreferSameZone"}}
---
{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {"name": "cart-1", "namespace": "shop", "labels": {"kubernetes.io/service-name": "cart", "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io"}}, "addressType": "IPv4", "endpoints": [{"addresses": ["10.1.1.1"], "conditions": {"ready": true}, "zone": "a", "hints": {"forZones": [{"name": "a"}]}, "nodeName": "a-0", "targetRef": {"kind": "Pod", "namespace": "shop", "name": "cart-6d5f7c9b8d-bx7qz"}}, {"addresses": ["10.1.1.2"], "conditions": {"ready": true}, "zone": "a", "hints": {"forZones": [{"name": "a"}]}, "nodeName": "a-0", "targetRef": {"kind": "Pod", "namespace": "shop", "name": "cart-6d5f7c9b8d-cx7qz"}}, {"addresses": ["10.1.1.3"], "conditions": {"ready": true}, "zone": "a", "hints": {"forZones": [{"name": "a"}]}, "nodeName": "a-0", "targetRef": {"kind": "Pod", "namespace": "shop", "name": "cart-6d5f7c9b8d-dx7qz"}}, {"addresses": ["10.1.1.4"], "conditions": {"ready": true}, "zone": "b", "hints": {"forZones": [{"name": "b"}]}, "nodeName": "b-0", "targetRef": {"kind": "Pod", "namespace": "shop", "name": "cart-6d5f7c9b8d-fx7qz"}}, {"addresses": ["10.1.1.5"], "conditions": {"ready": true}, "zone": "b", "hints": {"forZones": [{"name": "b"}]}, "nodeName": "b-0", "targetRef": {"kind": "Pod", "namespace": "shop", "name": "cart-6d5f7c9b8d-gx7qz"}}, {"addresses": ["10.1.1.6"], "conditions": {"ready": true}, "zone": "b", "hints": {"forZones": [{"name": "b"}]}, "nodeName": "b-0", "targetRef": {"kind": "Pod", "namespace": "shop", "name": "cart-6d5f7c9b8d-hx7qz"}}, {"addresses": ["10.1.1.7"], "conditions": {"ready": true}, "zone": "c", "hints": {"forZones": [{"name": "c"}]}, "nodeName": "c-0", "targetRef": {"kind": "Pod", "namespace": "shop", "name": "cart-6d5f7c9b8d-jx7qz"}}, {"addresses": ["10.1.1.8"], "conditions": {"ready": true}, "zone": "c", "hints": {"forZones": [{"name": "c"}]}, "nodeName": "c-0", "targetRef": {"kind": "Pod", "namespace": "shop", "name": "cart-6d5f7c9b8d-kx7qz"}}, {"addresses": ["10.1.1.9"], "conditions": {"ready": true}, "zone": "c", "hints": {"forZones": [{"name": "c"}]}, "nodeName": "c-0", "targetRef": {"kind": "Pod", "namespace": "shop", "name": "cart-6d5f7c9b8d-lx7qz"}}], "ports": [{"name": "http", "port": 80}]}
---
{"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": {"name": "cart-6d5f7c9b8d-bx7qz", "namespace": "shop"}, "timestamp": "2026-12-01T10:00:00Z", "window": "15s", "containers": [{"name": "app", "usage": {"cpu": "350m"}}]}
---
{"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": {"name": "cart-6d5f7c9b8d-cx7qz", "namespace": "shop"}, "timestamp": "2026-12-01T10:00:00Z", "window": "15s", "containers": [{"name": "app", "usage": {"cpu": "350m"}}]}
---
{"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": {"name": "cart-6d5f7c9b8d-dx7qz", "namespace": "shop"}, "timestamp": "2026-12-01T10:00:00Z", "window": "15s", "containers": [{"name": "app", "usage": {"cpu": "350m"}}]}
---
{"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": {"name": "cart-6d5f7c9b8d-fx7qz", "namespace": "shop"}, "timestamp": "2026-12-01T10:00:00Z", "window": "15s", "containers": [{"name": "app", "usage": {"cpu": "350m"}}]}
---
{"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": {"name": "cart-6d5f7c9b8d-gx7qz", "namespace": "shop"}, "timestamp": "2026-12-01T10:00:00Z", "window": "15s", "containers": [{"name": "app", "usage": {"cpu": "350m"}}]}
---
{"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": {"name": "cart-6d5f7c9b8d-hx7qz", "namespace": "shop"}, "timestamp": "2026-12-01T10:00:00Z", "window": "15s", "containers": [{"name": "app", "usage": {"cpu": "350m"}}]}
---
{"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": {"name": "cart-6d5f7c9b8d-jx7qz", "namespace": "shop"}, "timestamp": "2026-12-01T10:00:00Z", "window": "15s", "containers": [{"name": "app", "usage": {"cpu": "350m"}}]}
---
{"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": {"name": "cart-6d5f7c9b8d-kx7qz", "namespace": "shop"}, "timestamp": "2026-12-01T10:00:00Z", "window": "15s", "containers": [{"name": "app", "usage": {"cpu": "350m"}}]}
---
{"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": {"name": "cart-6d5f7c9b8d-lx7qz", "namespace": "shop"}, "timestamp": "2026-12-01T10:00:00Z", "window": "15s", "containers": [{"name": "app", "usage": {"cpu": "350m"}}]}
