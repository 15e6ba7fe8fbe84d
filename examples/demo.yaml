# The cluster of `zonewise demo`. It is sample data, not a real measurement.
#   zonewise recommend -f examples/demo.yaml
#   zonewise explain -f examples/demo.yaml --safety-net
#
# checkout     Its pods use 60 % of their limit. If one is lost, PreferSameZone fills the other in its zone.
# catalog      It has PreferSameZone, and headroom for a lost pod.
# search       It has no hints. Its smallest zone could carry all of its traffic, so PreferSameZone is safe.
# web          It has no hints. PreferSameZone could fill a pod, and Kubernetes' Auto sets no hints. Overlap helps.
# payments     PreferSameZone overloads two pods. An annotation keeps the safety net from protecting it.
# cart         64 % of its clients are in zone-a. The load loop has learned that, so zone-a borrows pods.
apiVersion: v1
kind: Node
metadata: {name: node-a, labels: {topology.kubernetes.io/zone: zone-a}}
status: {allocatable: {cpu: "16"}, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Node
metadata: {name: node-b, labels: {topology.kubernetes.io/zone: zone-b}}
status: {allocatable: {cpu: "16"}, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Node
metadata: {name: node-c, labels: {topology.kubernetes.io/zone: zone-c}}
status: {allocatable: {cpu: "16"}, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {clusterIP: 10.96.0.10, ports: [{name: http, port: 80, appProtocol: http}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: web-kmf6q
  namespace: shop
  labels: {kubernetes.io/service-name: web, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}
addressType: IPv4
ports: [{name: http, port: 8080}]
endpoints:
- {addresses: [10.1.0.1], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: web-7d4b9c8f6d-tgddb}}
- {addresses: [10.1.0.4], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: web-7d4b9c8f6d-h5x2n}}
- {addresses: [10.1.0.2], zone: zone-b, nodeName: node-b, targetRef: {kind: Pod, name: web-7d4b9c8f6d-qwm87}}
- {addresses: [10.1.0.3], zone: zone-c, nodeName: node-c, targetRef: {kind: Pod, name: web-7d4b9c8f6d-ckvwp}}
---
apiVersion: v1
kind: Service
metadata: {name: search, namespace: shop}
spec: {clusterIP: 10.96.0.11, ports: [{name: http, port: 80, appProtocol: http}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: search-l7h9f
  namespace: shop
  labels: {kubernetes.io/service-name: search, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}
addressType: IPv4
ports: [{name: http, port: 8080}]
endpoints:
- {addresses: [10.1.1.1], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: search-5c9f8d7b64-ljb92}}
- {addresses: [10.1.1.2], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: search-5c9f8d7b64-8l8lj}}
- {addresses: [10.1.1.3], zone: zone-b, nodeName: node-b, targetRef: {kind: Pod, name: search-5c9f8d7b64-hmm26}}
- {addresses: [10.1.1.4], zone: zone-b, nodeName: node-b, targetRef: {kind: Pod, name: search-5c9f8d7b64-pdzn4}}
- {addresses: [10.1.1.5], zone: zone-c, nodeName: node-c, targetRef: {kind: Pod, name: search-5c9f8d7b64-qvkhk}}
---
apiVersion: v1
kind: Service
metadata: {name: payments, namespace: shop, annotations: {zonewise.dev/weights-from: capacity}}
spec: {clusterIP: 10.96.0.12, ports: [{name: http, port: 80, appProtocol: http}], trafficDistribution: PreferSameZone}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: payments-tld9w
  namespace: shop
  labels: {kubernetes.io/service-name: payments, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}
addressType: IPv4
ports: [{name: http, port: 8080}]
endpoints:
- {addresses: [10.1.2.1], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: payments-6d9f7c5b8-9mbmx}, hints: {forZones: [{name: zone-a}]}}
- {addresses: [10.1.2.2], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: payments-6d9f7c5b8-5m7vj}, hints: {forZones: [{name: zone-a}]}}
- {addresses: [10.1.2.3], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: payments-6d9f7c5b8-rrzmr}, hints: {forZones: [{name: zone-a}]}}
- {addresses: [10.1.2.4], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: payments-6d9f7c5b8-shkml}, hints: {forZones: [{name: zone-a}]}}
- {addresses: [10.1.2.5], zone: zone-b, nodeName: node-b, targetRef: {kind: Pod, name: payments-6d9f7c5b8-98cdc}, hints: {forZones: [{name: zone-b}]}}
- {addresses: [10.1.2.6], zone: zone-c, nodeName: node-c, targetRef: {kind: Pod, name: payments-6d9f7c5b8-s2lvw}, hints: {forZones: [{name: zone-c}]}}
---
apiVersion: v1
kind: Service
metadata:
  name: cart
  namespace: shop
  annotations:
    service.kubernetes.io/topology-mode: zonewise.dev/Overlap
    zonewise.dev/weights-from: load
    zonewise.dev/overload-threshold: 20%
spec: {clusterIP: 10.96.0.13, ports: [{name: http, port: 80, appProtocol: http}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: cart-r4x8b
  namespace: shop
  labels: {kubernetes.io/service-name: cart, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}
  annotations: {zonewise.dev/weights: "2026-01-05T11:40:00Z zone-a=64.2,zone-b=17.9,zone-c=17.9"}
addressType: IPv4
ports: [{name: http, port: 8080}]
endpoints:
- {addresses: [10.1.3.1], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: cart-8f5b6d9c7-w7j4k},
  hints: {forZones: [{name: zone-a}]}}
- {addresses: [10.1.3.2], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: cart-8f5b6d9c7-b2s9d},
  hints: {forZones: [{name: zone-a}]}}
- {addresses: [10.1.3.3], zone: zone-b, nodeName: node-b, targetRef: {kind: Pod, name: cart-8f5b6d9c7-n6f8q},
  hints: {forZones: [{name: zone-a}, {name: zone-b}]}}
- {addresses: [10.1.3.4], zone: zone-b, nodeName: node-b, targetRef: {kind: Pod, name: cart-8f5b6d9c7-z4c5r},
  hints: {forZones: [{name: zone-a}, {name: zone-b}]}}
- {addresses: [10.1.3.5], zone: zone-c, nodeName: node-c, targetRef: {kind: Pod, name: cart-8f5b6d9c7-g9t2m},
  hints: {forZones: [{name: zone-a}, {name: zone-c}]}}
- {addresses: [10.1.3.6], zone: zone-c, nodeName: node-c, targetRef: {kind: Pod, name: cart-8f5b6d9c7-x8v6p},
  hints: {forZones: [{name: zone-a}, {name: zone-c}]}}
---
apiVersion: v1
kind: Service
metadata: {name: checkout, namespace: shop}
spec: {clusterIP: 10.96.0.14, ports: [{name: http, port: 80, appProtocol: http}], trafficDistribution: PreferSameZone}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: checkout-v2n7d
  namespace: shop
  labels: {kubernetes.io/service-name: checkout, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}
addressType: IPv4
ports: [{name: http, port: 8080}]
endpoints:
- {addresses: [10.1.4.1], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: checkout-79c6d5f4b8-4hq8z}, hints: {forZones: [{name: zone-a}]}}
- {addresses: [10.1.4.2], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: checkout-79c6d5f4b8-k7w2c}, hints: {forZones: [{name: zone-a}]}}
- {addresses: [10.1.4.3], zone: zone-b, nodeName: node-b, targetRef: {kind: Pod, name: checkout-79c6d5f4b8-d9r5t}, hints: {forZones: [{name: zone-b}]}}
- {addresses: [10.1.4.4], zone: zone-b, nodeName: node-b, targetRef: {kind: Pod, name: checkout-79c6d5f4b8-m2x6b}, hints: {forZones: [{name: zone-b}]}}
- {addresses: [10.1.4.5], zone: zone-c, nodeName: node-c, targetRef: {kind: Pod, name: checkout-79c6d5f4b8-f8p4n}, hints: {forZones: [{name: zone-c}]}}
- {addresses: [10.1.4.6], zone: zone-c, nodeName: node-c, targetRef: {kind: Pod, name: checkout-79c6d5f4b8-t5j9w}, hints: {forZones: [{name: zone-c}]}}
---
apiVersion: v1
kind: Service
metadata: {name: catalog, namespace: shop}
spec: {clusterIP: 10.96.0.15, ports: [{name: http, port: 80, appProtocol: http}], trafficDistribution: PreferSameZone}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: catalog-c8z5m
  namespace: shop
  labels: {kubernetes.io/service-name: catalog, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}
addressType: IPv4
ports: [{name: http, port: 8080}]
endpoints:
- {addresses: [10.1.5.1], zone: zone-a, nodeName: node-a, targetRef: {kind: Pod, name: catalog-5b8d4c7f96-6gk2v}, hints: {forZones: [{name: zone-a}]}}
- {addresses: [10.1.5.2], zone: zone-b, nodeName: node-b, targetRef: {kind: Pod, name: catalog-5b8d4c7f96-r9b4x}, hints: {forZones: [{name: zone-b}]}}
- {addresses: [10.1.5.3], zone: zone-c, nodeName: node-c, targetRef: {kind: Pod, name: catalog-5b8d4c7f96-w3n7h}, hints: {forZones: [{name: zone-c}]}}
---
apiVersion: metrics.k8s.io/v1beta1
kind: PodMetricsList
items:
- metadata: {name: payments-6d9f7c5b8-9mbmx, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 101m}}]
- metadata: {name: payments-6d9f7c5b8-5m7vj, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 97m}}]
- metadata: {name: payments-6d9f7c5b8-rrzmr, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 104m}}]
- metadata: {name: payments-6d9f7c5b8-shkml, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 99m}}]
- metadata: {name: payments-6d9f7c5b8-98cdc, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 396m}}]
- metadata: {name: payments-6d9f7c5b8-s2lvw, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 403m}}]
- metadata: {name: cart-8f5b6d9c7-w7j4k, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 131m}}]
- metadata: {name: cart-8f5b6d9c7-b2s9d, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 127m}}]
- metadata: {name: cart-8f5b6d9c7-n6f8q, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 236m}}]
- metadata: {name: cart-8f5b6d9c7-z4c5r, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 233m}}]
- metadata: {name: cart-8f5b6d9c7-g9t2m, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 238m}}]
- metadata: {name: cart-8f5b6d9c7-x8v6p, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 235m}}]
- metadata: {name: checkout-79c6d5f4b8-4hq8z, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 300m}}]
- metadata: {name: checkout-79c6d5f4b8-k7w2c, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 300m}}]
- metadata: {name: checkout-79c6d5f4b8-d9r5t, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 300m}}]
- metadata: {name: checkout-79c6d5f4b8-m2x6b, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 300m}}]
- metadata: {name: checkout-79c6d5f4b8-f8p4n, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 300m}}]
- metadata: {name: checkout-79c6d5f4b8-t5j9w, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 300m}}]
- metadata: {name: catalog-5b8d4c7f96-6gk2v, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 120m}}]
- metadata: {name: catalog-5b8d4c7f96-r9b4x, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 120m}}]
- metadata: {name: catalog-5b8d4c7f96-w3n7h, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 120m}}]
- metadata: {name: web-7d4b9c8f6d-tgddb, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 450m}}]
- metadata: {name: web-7d4b9c8f6d-h5x2n, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 450m}}]
- metadata: {name: web-7d4b9c8f6d-qwm87, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 450m}}]
- metadata: {name: web-7d4b9c8f6d-ckvwp, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 450m}}]
- metadata: {name: search-5c9f8d7b64-ljb92, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 150m}}]
- metadata: {name: search-5c9f8d7b64-8l8lj, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 150m}}]
- metadata: {name: search-5c9f8d7b64-hmm26, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 150m}}]
- metadata: {name: search-5c9f8d7b64-pdzn4, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 150m}}]
- metadata: {name: search-5c9f8d7b64-qvkhk, namespace: shop}
  timestamp: "2026-01-05T12:00:00Z"
  window: 15s
  containers: [{name: app, usage: {cpu: 150m}}]
---
apiVersion: v1
kind: PodList
items:
- {metadata: {name: checkout-79c6d5f4b8-4hq8z, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 500m}}}]}}
- {metadata: {name: checkout-79c6d5f4b8-k7w2c, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 500m}}}]}}
- {metadata: {name: checkout-79c6d5f4b8-d9r5t, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 500m}}}]}}
- {metadata: {name: checkout-79c6d5f4b8-m2x6b, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 500m}}}]}}
- {metadata: {name: checkout-79c6d5f4b8-f8p4n, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 500m}}}]}}
- {metadata: {name: checkout-79c6d5f4b8-t5j9w, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 500m}}}]}}
- {metadata: {name: catalog-5b8d4c7f96-6gk2v, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 500m}}}]}}
- {metadata: {name: catalog-5b8d4c7f96-r9b4x, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 500m}}}]}}
- {metadata: {name: catalog-5b8d4c7f96-w3n7h, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 500m}}}]}}
- {metadata: {name: payments-6d9f7c5b8-9mbmx, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 425m}}}]}}
- {metadata: {name: payments-6d9f7c5b8-5m7vj, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 425m}}}]}}
- {metadata: {name: payments-6d9f7c5b8-rrzmr, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 425m}}}]}}
- {metadata: {name: payments-6d9f7c5b8-shkml, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 425m}}}]}}
- {metadata: {name: payments-6d9f7c5b8-98cdc, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 425m}}}]}}
- {metadata: {name: payments-6d9f7c5b8-s2lvw, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: 425m}}}]}}
- {metadata: {name: web-7d4b9c8f6d-tgddb, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: "1"}}}]}}
- {metadata: {name: web-7d4b9c8f6d-h5x2n, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: "1"}}}]}}
- {metadata: {name: web-7d4b9c8f6d-qwm87, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: "1"}}}]}}
- {metadata: {name: web-7d4b9c8f6d-ckvwp, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: "1"}}}]}}
- {metadata: {name: search-5c9f8d7b64-ljb92, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: "1"}}}]}}
- {metadata: {name: search-5c9f8d7b64-8l8lj, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: "1"}}}]}}
- {metadata: {name: search-5c9f8d7b64-hmm26, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: "1"}}}]}}
- {metadata: {name: search-5c9f8d7b64-pdzn4, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: "1"}}}]}}
- {metadata: {name: search-5c9f8d7b64-qvkhk, namespace: shop}, spec: {containers: [{name: app, resources: {limits: {cpu: "1"}}}]}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: kube-proxy, namespace: kube-system}
