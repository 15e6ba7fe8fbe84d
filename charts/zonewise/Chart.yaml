apiVersion: v2
name: zonewise
description: Admission webhook that keeps Kubernetes traffic in its zone, and lets a busy zone borrow pods
type: application
version: 0.4.0
appVersion: 0.4.0
# matchConditions of admission webhooks are stable from 1.30 on.
kubeVersion: ">=1.30.0-0"
keywords:
  - topology-hints
  - topology-aware-routing
  - endpointslice
  - admission-webhook
  - cross-zone-traffic
maintainers:
  - name: zonewise
# A release appends its image and its addresses (.ci/package-chart), so these stay the last key.
annotations:
  artifacthub.io/category: networking
  artifacthub.io/license: Apache-2.0
  artifacthub.io/prerelease: "true"
