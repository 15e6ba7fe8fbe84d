# Sample data, not a real measurement: a Service for the Nodes of cluster.yaml, and the CPU usage of its pods.
# By the zones' CPU, its hints give an even load. But most of its clients run in zone-b.
#   zonewise explain -f examples/cluster.yaml -f examples/measured-load.yaml payments
apiVersion: v1
kind: Service
metadata:
  name: payments
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: zonewise.dev/Overlap
spec:
  clusterIP: 10.96.0.50
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: payments-m3k8d
  namespace: shop
  labels:
    kubernetes.io/service-name: payments
addressType: IPv4
ports:
- {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.1.1"]
  conditions: {ready: true}
  nodeName: worker-a1
  zone: zone-a
  targetRef: {kind: Pod, namespace: shop, name: payments-6d9f7c5b8-2xk7p}
  hints: {forZones: [{name: zone-a}]}
- addresses: ["10.1.1.2"]
  conditions: {ready: true}
  nodeName: worker-a2
  zone: zone-a
  targetRef: {kind: Pod, namespace: shop, name: payments-6d9f7c5b8-5mq9w}
  hints: {forZones: [{name: zone-a}]}
- addresses: ["10.1.1.3"]
  conditions: {ready: true}
  nodeName: worker-a1
  zone: zone-a
  targetRef: {kind: Pod, namespace: shop, name: payments-6d9f7c5b8-8hd4z}
  hints: {forZones: [{name: zone-a}]}
- addresses: ["10.1.1.4"]
  conditions: {ready: true}
  nodeName: worker-a2
  zone: zone-a
  targetRef: {kind: Pod, namespace: shop, name: payments-6d9f7c5b8-c6rt2}
  hints: {forZones: [{name: zone-a}]}
- addresses: ["10.1.1.5"]
  conditions: {ready: true}
  nodeName: worker-b1
  zone: zone-b
  targetRef: {kind: Pod, namespace: shop, name: payments-6d9f7c5b8-f9vn5}
  hints: {forZones: [{name: zone-b}]}
- addresses: ["10.1.1.6"]
  conditions: {ready: true}
  nodeName: worker-b2
  zone: zone-b
  targetRef: {kind: Pod, namespace: shop, name: payments-6d9f7c5b8-j4bw8}
  hints: {forZones: [{name: zone-b}]}
- addresses: ["10.1.1.7"]
  conditions: {ready: true}
  nodeName: worker-c1
  zone: zone-c
  targetRef: {kind: Pod, namespace: shop, name: payments-6d9f7c5b8-n7sl3}
  hints: {forZones: [{name: zone-c}]}
- addresses: ["10.1.1.8"]
  conditions: {ready: true}
  nodeName: worker-c2
  zone: zone-c
  targetRef: {kind: Pod, namespace: shop, name: payments-6d9f7c5b8-t2gz6}
  hints: {forZones: [{name: zone-c}]}
---
apiVersion: metrics.k8s.io/v1beta1
kind: PodMetricsList
items:
- metadata: {name: payments-6d9f7c5b8-2xk7p, namespace: shop}
  timestamp: "2026-01-01T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 118073519n, memory: 96Mi}}]
- metadata: {name: payments-6d9f7c5b8-5mq9w, namespace: shop}
  timestamp: "2026-01-01T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 124147038n, memory: 96Mi}}]
- metadata: {name: payments-6d9f7c5b8-8hd4z, namespace: shop}
  timestamp: "2026-01-01T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 121220557n, memory: 96Mi}}]
- metadata: {name: payments-6d9f7c5b8-c6rt2, namespace: shop}
  timestamp: "2026-01-01T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 117294076n, memory: 96Mi}}]
- metadata: {name: payments-6d9f7c5b8-f9vn5, namespace: shop}
  timestamp: "2026-01-01T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 352367595n, memory: 96Mi}}]
- metadata: {name: payments-6d9f7c5b8-j4bw8, namespace: shop}
  timestamp: "2026-01-01T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 368441114n, memory: 96Mi}}]
- metadata: {name: payments-6d9f7c5b8-n7sl3, namespace: shop}
  timestamp: "2026-01-01T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 197514633n, memory: 96Mi}}]
- metadata: {name: payments-6d9f7c5b8-t2gz6, namespace: shop}
  timestamp: "2026-01-01T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 203588152n, memory: 96Mi}}]
