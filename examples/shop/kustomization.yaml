# The sample of the quickstart in README.md.
namespace: shop
resources: [namespace.yaml, web.yaml, checkout.yaml, clients.yaml]
configMapGenerator:
  - {name: shop, files: [shop.py]}
