apiVersion: v1
kind: Service
metadata: {name: checkout}
spec:
  selector: {app: checkout}
  # A Namespace's annotation picks only Services that show HTTP/1.1.
  ports: [{port: 80, targetPort: 8080, appProtocol: http}]
---
# These pods use 9 % of their limit, so the pods of one zone could carry all of the traffic.
apiVersion: apps/v1
kind: Deployment
metadata: {name: checkout}
spec:
  replicas: 6
  selector:
    matchLabels: {app: checkout}
  template:
    metadata:
      labels: {app: checkout}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsUser: 65532}
      containers:
        - name: checkout
          image: docker.io/library/python:3.15-alpine
          command: [python3, /shop/shop.py, server]
          volumeMounts: [{name: shop, mountPath: /shop}]
          # zonewise treats the limit as the pod's CPU capacity.
          resources:
            requests: {cpu: 50m}
            limits: {cpu: 250m}
      volumes: [{name: shop, configMap: {name: shop}}]
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app: checkout}
