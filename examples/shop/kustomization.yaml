# The sample of docs/quickstart.md.
namespace: shop
resources: [namespace.yaml, web.yaml, checkout.yaml, clients.yaml]
configMapGenerator:
  - {name: shop, files: [shop.py]}
