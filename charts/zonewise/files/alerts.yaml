# Alerts of the PrometheusRule; docs/troubleshooting.md has the runbooks. The template replaces SELECTOR with label matchers,
# EXPIRY_SECONDS with certificateExpiryHours in seconds, and TOLERANCE with nodeInfoTolerance. It omits alerts with
# `controller: true` if the controller is disabled.
- alert: ZonewiseDown
  expr: absent(zonewise_build_info{SELECTOR})
  for: 5m
  labels: {severity: critical}
  annotations:
    summary: Prometheus scrapes no replica of zonewise.
    description: >-
      Prometheus has no metrics of zonewise. If no replica runs, EndpointSlices are written without its hints, and stored hints can
      exceed the ceiling.
- alert: ZonewiseNotSynced
  expr: min by (namespace, pod, resource) (zonewise_cache_synced{SELECTOR}) == 0
  for: 5m
  labels: {severity: warning}
  annotations:
    summary: "{{ $labels.pod }} has not listed all {{ $labels.resource }} yet."
    description: >-
      {{ $labels.pod }} is not ready, since it could not list {{ $labels.resource }} for five minutes: a permission is missing, or the API
      server does not answer.
- alert: ZonewiseWatchStale
  # A healthy watch can be silent for over 20 minutes: etcd reports progress every 10 to 11 minutes, and skips the report after a
  # change. So ten minutes of silence count only while the watch keeps failing. The range is shorter than `for`, to ignore one failure.
  expr: >-
    time() - max by (namespace, pod, resource) (zonewise_watch_last_event_timestamp_seconds{SELECTOR} > 0) > 1800
    or (
    time() - max by (namespace, pod, resource) (zonewise_watch_last_event_timestamp_seconds{SELECTOR} > 0) > 600
    and sum by (namespace, pod, resource) (increase(zonewise_watch_errors_total{SELECTOR}[4m])) > 0
    )
  for: 5m
  labels: {severity: warning}
  annotations:
    summary: "{{ $labels.pod }} has received no watch event about {{ $labels.resource }} for {{ $value | humanizeDuration }}."
    description: >-
      The watch keeps failing, or has been silent for longer than a quiet cluster explains. {{ $labels.pod }} may use stale data about
      {{ $labels.resource }}.
- alert: ZonewiseNoLeader
  controller: true
  expr: sum(zonewise_leader{SELECTOR}) == 0
  for: 5m
  labels: {severity: warning}
  annotations:
    summary: zonewise has no leader.
    description: >-
      No replica holds the Lease. Drifted slices are not resubmitted, events are not posted, and self-managed certificates are not renewed.
- alert: ZonewiseCertificateNotTrusted
  controller: true
  expr: min by (namespace, pod) (zonewise_certificate_trusted{SELECTOR}) == 0
  for: 5m
  labels: {severity: critical}
  annotations:
    summary: The API server does not trust the certificate of {{ $labels.pod }}.
    description: >-
      The CA bundle in the webhook configuration does not verify the certificate that {{ $labels.pod }} serves, so the API server's calls
      fail and slices are written without zonewise's hints.
- alert: ZonewiseCertificateExpiresSoon
  expr: >-
    min by (namespace, pod, usage) (zonewise_certificate_expiration_timestamp_seconds{SELECTOR}) - time() < EXPIRY_SECONDS
  for: 15m
  labels: {severity: warning}
  annotations:
    summary: A certificate of {{ $labels.pod }} ({{ $labels.usage }}) expires in {{ $value | humanizeDuration }}.
    description: >-
      Its renewal is overdue. When it expires, the API server's calls fail and slices are written without zonewise's hints.
- alert: ZonewiseCertificateUnreadable
  expr: sum by (namespace, pod) (increase(zonewise_certificate_reload_errors_total{SELECTOR}[1h])) > 0
  for: 0m
  labels: {severity: warning}
  annotations:
    summary: "{{ $labels.pod }} can't load a new certificate."
    description: >-
      The new certificate is invalid or unreadable; the log says why. The replica serves the previous certificate while it is valid.
- alert: ZonewiseFailOpen
  expr: >-
    sum(increase(apiserver_admission_webhook_fail_open_count{name="endpointslices.zonewise.dev"}[10m])) > 0
  for: 10m
  labels: {severity: critical}
  annotations:
    summary: The API server writes EndpointSlices without zonewise's answer.
    description: >-
      {{ $value | humanize }} writes in ten minutes bypassed the webhook because the call failed or timed out: the
      API server can't reach zonewise, does not trust it, or zonewise is too slow.
- alert: ZonewiseRejectsWrites
  # The series appears only with the first rejection, so increase() alone would miss that rejection.
  expr: >-
    sum by (rejection_code) (
      (apiserver_admission_webhook_rejection_count{name="endpointslices.zonewise.dev"}
        unless last_over_time(apiserver_admission_webhook_rejection_count{name="endpointslices.zonewise.dev"}[1h] offset 10m))
      or increase(apiserver_admission_webhook_rejection_count{name="endpointslices.zonewise.dev"}[10m])
    ) > 0
  for: 0m
  labels: {severity: critical}
  annotations:
    summary: The API server refuses writes of EndpointSlices because of zonewise (status {{ $labels.rejection_code }}).
    description: >-
      zonewise allows every write, so its patch must be invalid. Use the emergency stop, which the runbook links, and report the bug
      with the slice.
- alert: ZonewiseWritesBypassed
  controller: true
  expr: sum(increase(zonewise_bypassed_writes_total{SELECTOR}[15m])) > 0
  for: 15m
  labels: {severity: warning}
  annotations:
    summary: Slices are stored without the hints that zonewise would have given.
    description: >-
      {{ $value | humanize }} slices in fifteen minutes bypassed the webhook. The leader resubmits them, but until then traffic
      can leave its zone or exceed the ceiling.
- alert: ZonewiseNodesInsufficient
  expr: >-
    max by (namespace) (zonewise_nodes{SELECTOR,state="Insufficient"}
      > ignoring (state) TOLERANCE * sum without (state) (zonewise_nodes{SELECTOR,state=~"Counted|Insufficient"}))
  for: 10m
  labels: {severity: warning}
  annotations:
    summary: "{{ $value }} nodes lack a zone or CPU, so Services that are weighted by the nodes get no hints."
    description: >-
      zonewise can't know the zones' shares while a counted node has no topology.kubernetes.io/zone label or no allocatable CPU. The
      hints of those Services are removed as slices are written. Weights that follow the load ignore such a node.
- alert: ZonewiseFrozen
  expr: max by (namespace) (zonewise_frozen{SELECTOR}) == 1
  for: 30m
  labels: {severity: warning}
  annotations:
    summary: Capacity is frozen because too many nodes are NotReady.
    description: >-
      The fraction of NotReady nodes has exceeded freezeNotReady for 30 minutes. Hints follow the capacity from before the freeze.
- alert: ZonewiseSlicesParked
  controller: true
  expr: max by (namespace) (zonewise_slices_parked{SELECTOR}) > 0
  for: 30m
  labels: {severity: warning}
  annotations:
    summary: "{{ $value }} EndpointSlices still drift after the leader's repairs."
    description: >-
      The leader resubmitted them, but they did not change or the write failed. Another webhook or controller undoes the
      hints, or the API server does not call zonewise for them.
- alert: ZonewiseBreachLasts
  controller: true
  # After nodes join, hundreds of repairs can wait for the rate limit. They get ten minutes, as long as none fails.
  expr: >-
    max by (namespace) (zonewise_longest_breach_seconds{SELECTOR}) > 60
    unless (
    max by (namespace) (zonewise_longest_breach_seconds{SELECTOR}) < 600
    and max by (namespace) (zonewise_failing_urgent_repairs{SELECTOR}) == 0
    )
  for: 1m
  labels: {severity: critical}
  annotations:
    summary: The stored hints of a Service have been in breach for {{ $value | humanizeDuration }}.
    description: >-
      They exceed the ceiling, leave a zone without an endpoint, or ignore an isolation. The leader's log names the Service.
- alert: ZonewiseServiceWithoutHints
  expr: max by (namespace) (zonewise_longest_without_hints_seconds{SELECTOR}) > 3600
  for: 1m
  labels: {severity: warning}
  annotations:
    summary: An opted-in Service has had no hints for {{ $value | humanizeDuration }}.
    description: >-
      Its traffic crosses zones. zonewise explain -A --live --problems shows the Service and the reason.
- alert: ZonewiseMeasuredOverload
  controller: true
  # The series is absent after a window without samples.
  expr: >-
    max by (namespace, service_namespace, service_name) (last_over_time(zonewise_service_measured_overload_ratio{SELECTOR}[5m]))
  for: 15m
  labels: {severity: warning}
  annotations:
    summary: >-
      The busiest pods of {{ $labels.service_namespace }}/{{ $labels.service_name }} measure {{ $value | humanizePercentage }} above
      the average.
    description: >-
      Either the zone weights do not match the demand, or the load does not follow the hints. zonewise explain --live says which.
- alert: ZonewisePodsBusy
  controller: true
  expr: max by (namespace) (zonewise_load_busy_services{SELECTOR,pods="Some"}) > 0
  for: 2m
  labels: {severity: warning}
  annotations:
    summary: In {{ $value }} Services, some pods stay busy while others have headroom.
    description: >-
      These pods are nearly out of CPU or fail their probes, so requests may be slow or fail. zonewise check names the Services.
- alert: ZonewiseZoneFailing
  controller: true
  expr: max by (namespace, zone) (zonewise_load_failing_zone{SELECTOR}) == 1
  for: 2m
  labels: {severity: warning}
  annotations:
    summary: The load of many Services has collapsed in {{ $labels.zone }}.
    description: >-
      Either the pods there fail, or their clients have left. Weights that follow the load send no more traffic into {{ $labels.zone }}. If the zone is failing,
      zonewise isolate {{ $labels.zone }} keeps the other zones away from it.
- alert: ZonewiseLoadSourceFailing
  controller: true
  expr: max by (namespace, cause) (zonewise_load_source_failing{SELECTOR}) > 0
  for: 15m
  labels: {severity: warning}
  annotations:
    summary: zonewise can't measure load ({{ $labels.cause }}).
    description: >-
      The metrics API or the load query gives no usable samples for some Services, so their weights stay and an overload goes unnoticed.
      zonewise check shows the cause.
- alert: ZonewiseServicesUnprotected
  # Only the leader has the series. The range bridges a change of leader, and `for` outlasts the first samples of new pods.
  expr: max by (namespace) (max_over_time(zonewise_safety_net_services{SELECTOR,state="Unprotected"}[3m])) > 0
  for: 30m
  labels: {severity: warning}
  annotations:
    summary: The safety net can't protect {{ $value }} Services.
    description: >-
      A zone of these Services might not borrow pods when it runs short of CPU. zonewise check names a Service, the reason and the remedy.
- alert: ZonewiseShedsLoad
  expr: >-
    sum by (namespace, pod, limit) (increase(zonewise_rejected_requests_total{SELECTOR}[10m])
    or increase(zonewise_rejected_connections_total{SELECTOR,server="webhook"}[10m])) > 0
  for: 10m
  labels: {severity: warning}
  annotations:
    summary: "{{ $labels.pod }} rejects requests ({{ $labels.limit }})."
    description: >-
      {{ $value | humanize }} requests or connections in ten minutes exceeded a limit, and the slices were written without zonewise's hints.
- alert: ZonewiseSlow
  expr: >-
    histogram_quantile(0.99, sum by (namespace, le) (rate(zonewise_admission_duration_seconds_bucket{SELECTOR}[10m]))) > 0.1
  for: 10m
  labels: {severity: warning}
  annotations:
    summary: 1% of zonewise's responses take {{ $value | humanizeDuration }} or more.
    description: >-
      A response usually takes less than a millisecond, and the API server waits for a second at most. Replicas lack CPU, or a Service is
      very large.
