# Two regions, and a Service whose traffic comes from the pods of `frontend`.
#   zonewise explain -f examples/callers-and-regions.yaml
apiVersion: v1
kind: Node
metadata:
  name: worker-eu-1a
  labels: {topology.kubernetes.io/zone: eu-1a, topology.kubernetes.io/region: eu-1}
status:
  allocatable: {cpu: "8"}
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: v1
kind: Node
metadata:
  name: worker-eu-1b
  labels: {topology.kubernetes.io/zone: eu-1b, topology.kubernetes.io/region: eu-1}
status:
  allocatable: {cpu: "8"}
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: v1
kind: Node
metadata:
  name: worker-dc-1
  labels: {topology.kubernetes.io/zone: dc-1, topology.kubernetes.io/region: on-prem}
status:
  allocatable: {cpu: "8"}
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: v1
kind: Service
metadata:
  name: frontend
  namespace: shop
spec: {clusterIP: 10.96.0.11, ports: [{port: 80, appProtocol: http}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: frontend-1
  namespace: shop
  labels: {kubernetes.io/service-name: frontend}
addressType: IPv4
ports: [{port: 8080}]
endpoints:
- {addresses: [10.0.1.1], zone: eu-1a, nodeName: worker-eu-1a}
- {addresses: [10.0.1.2], zone: eu-1a, nodeName: worker-eu-1a}
- {addresses: [10.0.1.3], zone: eu-1a, nodeName: worker-eu-1a}
- {addresses: [10.0.1.4], zone: eu-1b, nodeName: worker-eu-1b}
- {addresses: [10.0.1.5], zone: dc-1, nodeName: worker-dc-1}
---
apiVersion: v1
kind: Service
metadata:
  name: api
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: zonewise.dev/Overlap
    zonewise.dev/callers: frontend
spec: {clusterIP: 10.96.0.12, ports: [{port: 80, appProtocol: http}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: api-1
  namespace: shop
  labels: {kubernetes.io/service-name: api}
addressType: IPv4
ports: [{port: 8080}]
endpoints:
- {addresses: [10.0.2.1], zone: eu-1a}
- {addresses: [10.0.2.2], zone: eu-1a}
- {addresses: [10.0.2.3], zone: eu-1b}
- {addresses: [10.0.2.4], zone: eu-1b}
- {addresses: [10.0.2.5], zone: dc-1}
- {addresses: [10.0.2.6], zone: dc-1}
