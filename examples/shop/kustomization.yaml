# The sample of docs/quickstart.md.
resources: [web.yaml, checkout.yaml]
