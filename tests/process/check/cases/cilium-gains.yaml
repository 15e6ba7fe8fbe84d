# Cilium 1.20 follows hints, but only for a Service that has a setting of Kubernetes.
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "east-0", "labels": {"topology.kubernetes.io/zone": "east", "kubernetes.io/hostname": "east-0", "kubernetes.io/os": "linux"}}, "status": {"allocatable": {"cpu": "12", "memory": "64Gi", "pods": "110"}, "nodeInfo": {"kubeletVersion": "v1.34.1"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "west-0", "labels": {"topology.kubernetes.io/zone": "west", "kubernetes.io/hostname": "west-0", "kubernetes.io/os": "linux"}}, "status": {"allocatable": {"cpu": "12", "memory": "64Gi", "pods": "110"}, "nodeInfo": {"kubeletVersion": "v1.34.1"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "cilium", "namespace": "kube-system"}, "spec": {"selector": {"matchLabels": {"k8s-app": "cilium"}}, "template": {"metadata": {"labels": {"k8s-app": "cilium"}}, "spec": {"containers": [{"name": "cilium-agent", "image": "registry.example.com/cilium:v1.20.4"}]}}}}
---
{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "cilium-config", "namespace": "kube-system"}, "data": {"enable-service-topology": "true", "bpf-lb-sock": "true"}}
---
{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "media"}}
---
{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "thumbs", "namespace": "media"}, "spec": {"clusterIP": "10.96.7.1", "ports": [{"name": "http", "port": 80}]}}
---
{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {"name": "thumbs-1", "namespace": "media", "labels": {"kubernetes.io/service-name": "thumbs"}}, "addressType": "IPv4", "ports": [{"name": "http", "port": 8080}], "endpoints": [{"addresses": ["10.2.2.1"], "conditions": {"ready": true}, "zone": "east", "nodeName": "east-0", "targetRef": {"kind": "Pod", "namespace": "media", "name": "thumbs-6d5f7c9b8d-bx7qz"}}, {"addresses": ["10.2.2.2"], "conditions": {"ready": true}, "zone": "east", "nodeName": "east-0", "targetRef": {"kind": "Pod", "namespace": "media", "name": "thumbs-6d5f7c9b8d-cx7qz"}}, {"addresses": ["10.2.2.3"], "conditions": {"ready": true}, "zone": "west", "nodeName": "west-0", "targetRef": {"kind": "Pod", "namespace": "media", "name": "thumbs-6d5f7c9b8d-dx7qz"}}, {"addresses": ["10.2.2.4"], "conditions": {"ready": true}, "zone": "west", "nodeName": "west-0", "targetRef": {"kind": "Pod", "namespace": "media", "name": "thumbs-6d5f7c9b8d-fx7qz"}}]}
