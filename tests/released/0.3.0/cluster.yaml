# A cluster to try zonewise on: three uneven zones and Services that show what heuristic Auto decides, and why.
#   zonewise explain -f examples/cluster.yaml
apiVersion: v1
kind: Node
metadata:
  name: control-plane-a
  labels:
    topology.kubernetes.io/zone: zone-a
    node-role.kubernetes.io/control-plane: ""
status:
  allocatable: {cpu: "4", memory: 32Gi}
  conditions:
  - {type: Ready, status: "True"}
---
apiVersion: v1
kind: Node
metadata:
  name: control-plane-b
  labels:
    topology.kubernetes.io/zone: zone-b
    node-role.kubernetes.io/control-plane: ""
status:
  allocatable: {cpu: "4", memory: 32Gi}
  conditions:
  - {type: Ready, status: "True"}
---
apiVersion: v1
kind: Node
metadata:
  name: control-plane-c
  labels:
    topology.kubernetes.io/zone: zone-c
    node-role.kubernetes.io/control-plane: ""
status:
  allocatable: {cpu: "4", memory: 32Gi}
  conditions:
  - {type: Ready, status: "True"}
---
apiVersion: v1
kind: Node
metadata:
  name: worker-a1
  labels:
    topology.kubernetes.io/zone: zone-a
status:
  allocatable: {cpu: "8", memory: 32Gi}
  conditions:
  - {type: Ready, status: "True"}
---
apiVersion: v1
kind: Node
metadata:
  name: worker-a2
  labels:
    topology.kubernetes.io/zone: zone-a
status:
  allocatable: {cpu: "8", memory: 32Gi}
  conditions:
  - {type: Ready, status: "True"}
---
apiVersion: v1
kind: Node
metadata:
  name: worker-b1
  labels:
    topology.kubernetes.io/zone: zone-b
status:
  allocatable: {cpu: "7920m", memory: 32Gi}
  conditions:
  - {type: Ready, status: "True"}
---
apiVersion: v1
kind: Node
metadata:
  name: worker-b2
  labels:
    topology.kubernetes.io/zone: zone-b
status:
  allocatable: {cpu: "80m", memory: 32Gi}
  conditions:
  - {type: Ready, status: "True"}
---
apiVersion: v1
kind: Node
metadata:
  name: worker-c1
  labels:
    topology.kubernetes.io/zone: zone-c
status:
  allocatable: {cpu: "4", memory: 32Gi}
  conditions:
  - {type: Ready, status: "True"}
---
apiVersion: v1
kind: Node
metadata:
  name: worker-c2
  labels:
    topology.kubernetes.io/zone: zone-c
status:
  allocatable: {cpu: "4", memory: 32Gi}
  conditions:
  - {type: Ready, status: "True"}
---
apiVersion: v1
kind: Node
metadata:
  name: worker-c3
  labels:
    topology.kubernetes.io/zone: zone-c
status:
  allocatable: {cpu: "4", memory: 32Gi}
  conditions:
  - {type: Ready, status: "False"}
---
apiVersion: v1
kind: Node
metadata:
  name: worker-new
spec:
  taints:
  - {key: node.cloudprovider.kubernetes.io/uninitialized, value: "true", effect: NoSchedule}
status:
  allocatable: {cpu: "8", memory: 32Gi}
  conditions:
  - {type: Ready, status: "True"}
---
apiVersion: v1
kind: Service
metadata:
  name: web
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: Auto
spec:
  clusterIP: 10.96.0.12
  ports:
  - {name: http, port: 80}
  ipFamilyPolicy: PreferDualStack
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: web-4f8xk
  namespace: shop
  labels:
    kubernetes.io/service-name: web
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.2"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.3"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.4"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.5"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.6"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.7"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.8"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.9"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.10"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
- addresses: ["10.1.0.11"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
- addresses: ["10.1.0.12"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
- addresses: ["10.1.0.13"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: web-v6-9jq2m
  namespace: shop
  labels:
    kubernetes.io/service-name: web
addressType: IPv6
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["fd00:1::d"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["fd00:1::e"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["fd00:1::f"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["fd00:1::10"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["fd00:1::11"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["fd00:1::12"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["fd00:1::13"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["fd00:1::14"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["fd00:1::15"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
- addresses: ["fd00:1::16"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
- addresses: ["fd00:1::17"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
- addresses: ["fd00:1::18"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
---
apiVersion: v1
kind: Service
metadata:
  name: api
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: zonewise.dev/Overlap
spec:
  clusterIP: 10.96.0.15
  ports:
  - {name: http, port: 80}
  trafficDistribution: PreferSameZone
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: api-7tq9z
  namespace: shop
  labels:
    kubernetes.io/service-name: api
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.26"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.27"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.28"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.29"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.30"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.31"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.32"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
- addresses: ["10.1.0.33"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
- addresses: ["10.1.0.34"]
  conditions: {ready: false, serving: false, terminating: false}
  nodeName: worker-c1
  zone: zone-c
---
apiVersion: v1
kind: Service
metadata:
  name: search
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: Auto
spec:
  clusterIP: 10.96.0.17
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: search-2b6wn
  namespace: shop
  labels:
    kubernetes.io/service-name: search
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.35"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.36"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.37"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.38"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.39"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.40"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.41"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.42"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.43"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.44"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
- addresses: ["10.1.0.45"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
- addresses: ["10.1.0.46"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: search-x7k4d
  namespace: shop
  labels:
    kubernetes.io/service-name: search
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.47"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.48"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.49"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.50"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.51"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.52"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.53"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.54"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.55"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.56"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
- addresses: ["10.1.0.57"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
- addresses: ["10.1.0.58"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
---
apiVersion: v1
kind: Service
metadata:
  name: cart
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: Auto
spec:
  clusterIP: 10.96.0.20
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: cart-hm5rt
  namespace: shop
  labels:
    kubernetes.io/service-name: cart
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.59"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
  hints: {forZones: [{name: zone-a}]}
- addresses: ["10.1.0.60"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
  hints: {forZones: [{name: zone-b}]}
---
apiVersion: v1
kind: Service
metadata:
  name: checkout
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: Auto
spec:
  clusterIP: 10.96.0.22
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: checkout-c8v2p
  namespace: shop
  labels:
    kubernetes.io/service-name: checkout
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.61"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.62"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.63"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.64"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.65"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
---
apiVersion: v1
kind: Service
metadata:
  name: partners
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: Auto
spec:
  clusterIP: 10.96.0.24
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: partners-by-hand
  namespace: shop
  labels:
    kubernetes.io/service-name: partners
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.66"]
  conditions: {ready: true, serving: true, terminating: false}
- addresses: ["10.1.0.67"]
  conditions: {ready: true, serving: true, terminating: false}
- addresses: ["10.1.0.68"]
  conditions: {ready: true, serving: true, terminating: false}
---
apiVersion: v1
kind: Service
metadata:
  name: console
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: Auto
spec:
  clusterIP: 10.96.0.26
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: console-old-p6f3s
  namespace: shop
  labels:
    kubernetes.io/service-name: console
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.69"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.70"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.71"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.72"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: console-new-w9d7j
  namespace: shop
  labels:
    kubernetes.io/service-name: console
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
  - {name: metrics, protocol: TCP, port: 9090}
endpoints:
- addresses: ["10.1.0.73"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.74"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.75"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
---
apiVersion: v1
kind: Service
metadata:
  name: orders
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: Auto
spec:
  clusterIP: 10.96.0.29
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: orders-q3n8b
  namespace: shop
  labels:
    kubernetes.io/service-name: orders
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.77"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
  hints: {forZones: [{name: zone-a}]}
- addresses: ["10.1.0.78"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
  hints: {forZones: [{name: zone-a}]}
- addresses: ["10.1.0.79"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
  hints: {forZones: [{name: zone-b}]}
- addresses: ["10.1.0.80"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
  hints: {forZones: [{name: zone-c}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: orders-from-a-script
  namespace: shop
  labels:
    kubernetes.io/service-name: orders
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.81"]
  conditions: {ready: "yes", serving: "yes", terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.82"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.83"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
---
apiVersion: v1
kind: Service
metadata:
  name: legacy
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: Disabled
spec:
  clusterIP: 10.96.0.32
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: legacy-k2m6x
  namespace: shop
  labels:
    kubernetes.io/service-name: legacy
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.84"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
  hints: {forZones: [{name: zone-a}]}
- addresses: ["10.1.0.85"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
  hints: {forZones: [{name: zone-a}]}
- addresses: ["10.1.0.86"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
  hints: {forZones: [{name: zone-b}]}
- addresses: ["10.1.0.87"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
  hints: {forZones: [{name: zone-c}]}
---
apiVersion: v1
kind: Service
metadata:
  name: batch
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: example.com/NearestRack
spec:
  clusterIP: 10.96.0.34
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: batch-t5z9c
  namespace: shop
  labels:
    kubernetes.io/service-name: batch
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.88"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.89"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.90"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
---
apiVersion: v1
kind: Service
metadata:
  name: agent
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: Auto
spec:
  clusterIP: 10.96.0.36
  ports:
  - {name: http, port: 80}
  internalTrafficPolicy: Local
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: agent-r4j8h
  namespace: shop
  labels:
    kubernetes.io/service-name: agent
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.91"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.92"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.93"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.94"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.95"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
- addresses: ["10.1.0.96"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
---
apiVersion: v1
kind: Service
metadata:
  name: database
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: Auto
spec:
  clusterIP: None
  ports:
  - {name: sql, port: 5432}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: database-n6w2f
  namespace: shop
  labels:
    kubernetes.io/service-name: database
addressType: IPv4
ports:
  - {name: sql, protocol: TCP, port: 5432}
endpoints:
- addresses: ["10.1.0.97"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.98"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.99"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
---
apiVersion: v1
kind: Service
metadata:
  name: blog
  namespace: shop
spec:
  clusterIP: 10.96.0.40
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: blog-d9x3v
  namespace: shop
  labels:
    kubernetes.io/service-name: blog
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.100"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
- addresses: ["10.1.0.101"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
- addresses: ["10.1.0.102"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
- addresses: ["10.1.0.103"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b2
  zone: zone-b
- addresses: ["10.1.0.104"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c1
  zone: zone-c
- addresses: ["10.1.0.105"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-c2
  zone: zone-c
---
apiVersion: v1
kind: Service
metadata:
  name: sessions
  namespace: shop
spec:
  clusterIP: 10.96.0.42
  trafficDistribution: PreferSameNode
  ports:
  - {name: http, port: 80}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: sessions-v7c4h
  namespace: shop
  labels:
    kubernetes.io/service-name: sessions
addressType: IPv4
ports:
  - {name: http, protocol: TCP, port: 8080}
endpoints:
- addresses: ["10.1.0.106"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a1
  zone: zone-a
  hints: {forZones: [{name: zone-a}], forNodes: [{name: worker-a1}]}
- addresses: ["10.1.0.107"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-a2
  zone: zone-a
  hints: {forZones: [{name: zone-a}], forNodes: [{name: worker-a2}]}
- addresses: ["10.1.0.108"]
  conditions: {ready: true, serving: true, terminating: false}
  nodeName: worker-b1
  zone: zone-b
  hints: {forZones: [{name: zone-b}], forNodes: [{name: worker-b1}]}
