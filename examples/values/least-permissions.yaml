# The chart's values with the least permissions. docs/security.md#the-least-permissions says what they give up.
#
#   helm install zonewise charts/zonewise --namespace zonewise --create-namespace \
#     --values examples/values/least-permissions.yaml \
#     --set image.registry=registry.example.com,image.repository=zonewise

# No patch of slices, and no access to pods, DaemonSets or routes.
controller:
  enabled: false

# No access to Secrets, and no patch of the webhook configuration. The mode `provided` needs no permission either.
certificates:
  mode: cert-manager

# The API server sends zonewise no writes of Services or Namespaces.
validation:
  mode: "off"

# No temporary roles.
helmTest:
  enabled: false
cleanup:
  enabled: false
