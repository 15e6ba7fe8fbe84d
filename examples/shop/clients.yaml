# One client in each zone calls both Services.
apiVersion: apps/v1
kind: Deployment
metadata: {name: clients}
spec:
  replicas: 3
  selector:
    matchLabels: {app: clients}
  template:
    metadata:
      labels: {app: clients}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsUser: 65532}
      containers:
        - name: clients
          image: docker.io/library/python:3.15-alpine
          command: [python3, /shop/shop.py, client]
          volumeMounts: [{name: shop, mountPath: /shop}]
          resources:
            requests: {cpu: 20m}
      volumes: [{name: shop, configMap: {name: shop}}]
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app: clients}
