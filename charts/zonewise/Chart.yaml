apiVersion: v2
name: zonewise
description: Admission webhook that keeps Kubernetes traffic in its zone, and lets a busy zone borrow pods
type: application
version: 0.2.0
appVersion: 0.2.0
# matchConditions of admission webhooks are stable from 1.30 on.
kubeVersion: ">=1.30.0-0"
keywords:
  - topology-hints
  - topology-aware-routing
  - endpointslice
  - admission-webhook
  - cross-zone-traffic
home: https://github.com/zonewise/zonewise
icon: https://github.com/zonewise/zonewise/raw/main/charts/zonewise/icon.svg
sources:
  - https://github.com/zonewise/zonewise
maintainers:
  - name: zonewise
    url: https://github.com/zonewise/zonewise
# A release appends its image to these (.ci/package-chart), so they stay the last key.
annotations:
  artifacthub.io/category: networking
  artifacthub.io/license: Apache-2.0
  artifacthub.io/prerelease: "true"
  artifacthub.io/links: |
    - name: Installation
      url: https://github.com/zonewise/zonewise/blob/main/docs/installation.md
    - name: Security
      url: https://github.com/zonewise/zonewise/blob/main/docs/security.md
    - name: Alerts
      url: https://github.com/zonewise/zonewise/blob/main/docs/troubleshooting.md#alerts
