# A CiliumNodeConfig turns hints off on all nodes, although the ConfigMap turns them on.
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "east-0", "labels": {"topology.kubernetes.io/zone": "east", "kubernetes.io/hostname": "east-0", "kubernetes.io/os": "linux"}}, "status": {"allocatable": {"cpu": "12", "memory": "64Gi", "pods": "110"}, "nodeInfo": {"kubeletVersion": "v1.34.1"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "west-0", "labels": {"topology.kubernetes.io/zone": "west", "kubernetes.io/hostname": "west-0", "kubernetes.io/os": "linux"}}, "status": {"allocatable": {"cpu": "12", "memory": "64Gi", "pods": "110"}, "nodeInfo": {"kubeletVersion": "v1.34.1"}, "conditions": [{"type": "Ready", "status": "True"}]}}
---
{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "ciliumnodeconfigs.cilium.io"}, "spec": {"group": "cilium.io", "scope": "Namespaced", "names": {"kind": "CiliumNodeConfig", "plural": "ciliumnodeconfigs"}, "versions": [{"name": "v2", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}
---
{"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "cilium", "namespace": "kube-system"}, "spec": {"selector": {"matchLabels": {"k8s-app": "cilium"}}, "template": {"metadata": {"labels": {"k8s-app": "cilium"}}, "spec": {"containers": [{"name": "cilium-agent", "image": "registry.example.com/cilium:v1.17.4"}]}}}}
---
{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "cilium-config", "namespace": "kube-system"}, "data": {"enable-service-topology": "true", "bpf-lb-sock": "true"}}
---
{"apiVersion": "cilium.io/v2", "kind": "CiliumNodeConfig", "metadata": {"name": "no-zones", "namespace": "kube-system"}, "spec": {"nodeSelector": {}, "defaults": {"enable-service-topology": "false"}}}
