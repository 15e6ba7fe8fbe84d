# promtool's unit tests of the chart's alerts. rules.json is what the chart renders by default.
rule_files: [rules.json]
evaluation_interval: 1m

tests:
  - name: all is well
    interval: 1m
    input_series:
      - {series: 'zonewise_build_info{namespace="zonewise",job="zonewise",pod="a",version="1"}', values: '1x120'}
      - {series: 'zonewise_cache_synced{namespace="zonewise",job="zonewise",pod="a",resource="nodes"}', values: '1x120'}
      - {series: 'zonewise_watch_last_event_timestamp_seconds{namespace="zonewise",job="zonewise",pod="a",resource="nodes"}', values: '1+60x120'}
      - {series: 'zonewise_leader{namespace="zonewise",job="zonewise",pod="a"}', values: '1x120'}
      - {series: 'zonewise_leader{namespace="zonewise",job="zonewise",pod="b"}', values: '0x120'}
      - {series: 'zonewise_certificate_trusted{namespace="zonewise",job="zonewise",pod="a"}', values: '1x120'}
      - {series: 'zonewise_certificate_expiration_timestamp_seconds{namespace="zonewise",job="zonewise",pod="a",usage="serving"}', values: '7776000x120'}
      - {series: 'zonewise_certificate_reload_errors_total{namespace="zonewise",job="zonewise",pod="a"}', values: '2x120'}
      - {series: 'zonewise_bypassed_writes_total{namespace="zonewise",job="zonewise",pod="a"}', values: '7x120'}
      - {series: 'apiserver_admission_webhook_fail_open_count{name="endpointslices.zonewise.dev",type="admit"}', values: '3x120'}
      - {series: 'apiserver_admission_webhook_fail_open_count{name="other.example",type="admit"}', values: '0+9x120'}
      - {series: 'apiserver_admission_webhook_rejection_count{name="endpointslices.zonewise.dev",rejection_code="422"}', values: '2x120'}
      - {series: 'apiserver_admission_webhook_rejection_count{name="other.example",rejection_code="422"}', values: '0+9x120'}
      - {series: 'zonewise_nodes{namespace="zonewise",job="zonewise",pod="a",state="Insufficient"}', values: '0x120'}
      - {series: 'zonewise_nodes{namespace="zonewise",job="zonewise",pod="a",state="Counted"}', values: '9x120'}
      - {series: 'zonewise_frozen{namespace="zonewise",job="zonewise",pod="a"}', values: '0x120'}
      - {series: 'zonewise_slices_parked{namespace="zonewise",job="zonewise",pod="a"}', values: '0x120'}
      - {series: 'zonewise_rejected_requests_total{namespace="zonewise",job="zonewise",pod="a",limit="in-flight-bytes"}', values: '1x120'}
      - {series: 'zonewise_admission_duration_seconds_bucket{namespace="zonewise",job="zonewise",pod="a",le="0.0016"}', values: '0+100x120'}
      - {series: 'zonewise_admission_duration_seconds_bucket{namespace="zonewise",job="zonewise",pod="a",le="+Inf"}', values: '0+100x120'}
    alert_rule_test:
      - eval_time: 100m
        alertname: ZonewiseDown
      - eval_time: 100m
        alertname: ZonewiseNotSynced
      - eval_time: 100m
        alertname: ZonewiseWatchStale
      - eval_time: 100m
        alertname: ZonewiseNoLeader
      - eval_time: 100m
        alertname: ZonewiseCertificateNotTrusted
      - eval_time: 100m
        alertname: ZonewiseCertificateExpiresSoon
      - eval_time: 100m
        alertname: ZonewiseCertificateUnreadable
      - eval_time: 100m
        alertname: ZonewiseFailOpen
      - eval_time: 100m
        alertname: ZonewiseRejectsWrites
      - eval_time: 100m
        alertname: ZonewiseWritesBypassed
      - eval_time: 100m
        alertname: ZonewiseNodesInsufficient
      - eval_time: 100m
        alertname: ZonewiseFrozen
      - eval_time: 100m
        alertname: ZonewiseSlicesParked
      - eval_time: 100m
        alertname: ZonewiseBreachLasts
      - eval_time: 100m
        alertname: ZonewiseShedsLoad
      - eval_time: 100m
        alertname: ZonewiseSlow

  - name: no metrics
    interval: 1m
    input_series:
      - {series: 'zonewise_build_info{namespace="other",job="zonewise",pod="a"}', values: '1x60'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ZonewiseDown
      - eval_time: 10m
        alertname: ZonewiseDown
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              job: 'zonewise'
              severity: 'critical'
            exp_annotations:
              summary: 'Prometheus scrapes no replica of zonewise.'
              description: 'Prometheus has no metrics of zonewise. If no replica runs, EndpointSlices are written without its hints, and stored hints can exceed the ceiling.'
              runbook_url: 'docs/troubleshooting.md#zonewisedown'

  - name: nodes can't be listed
    interval: 1m
    input_series:
      - {series: 'zonewise_cache_synced{namespace="zonewise",job="zonewise",pod="a",resource="nodes"}', values: '0x60'}
      - {series: 'zonewise_cache_synced{namespace="zonewise",job="zonewise",pod="a",resource="services"}', values: '1x60'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ZonewiseNotSynced
      - eval_time: 10m
        alertname: ZonewiseNotSynced
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              pod: 'a'
              resource: 'nodes'
              severity: 'warning'
            exp_annotations:
              summary: 'a has not listed all nodes yet.'
              description: 'a is not ready, since it could not list nodes for five minutes: a permission is missing, or the API server does not answer.'
              runbook_url: 'docs/troubleshooting.md#zonewisenotsynced'

  - name: a watch has fallen silent, and another never began
    interval: 1m
    input_series:
      - {series: 'zonewise_watch_last_event_timestamp_seconds{namespace="zonewise",job="zonewise",pod="a",resource="services"}', values: '1x60'}
      - {series: 'zonewise_watch_last_event_timestamp_seconds{namespace="zonewise",job="zonewise",pod="a",resource="nodes"}', values: '0x60'}
    alert_rule_test:
      - eval_time: 34m
        alertname: ZonewiseWatchStale
      - eval_time: 40m
        alertname: ZonewiseWatchStale
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              pod: 'a'
              resource: 'services'
              severity: 'warning'
            exp_annotations:
              summary: 'a has received no watch event about services for 39m 59s.'
              description: 'The watch keeps failing, or has been silent for longer than a quiet cluster explains. a may use stale data about services.'
              runbook_url: 'docs/troubleshooting.md#zonewisewatchstale'

  - name: a quiet cluster sends a bookmark after 24 minutes, and a watch fails once
    interval: 1m
    input_series:
      - {series: 'zonewise_watch_last_event_timestamp_seconds{namespace="zonewise",job="zonewise",pod="a",resource="services"}', values: '1x23 1441x10 2101x10'}
      - {series: 'zonewise_watch_errors_total{namespace="zonewise",job="zonewise",pod="a",resource="services"}', values: '0x12 1x32'}
    alert_rule_test:
      - eval_time: 16m
        alertname: ZonewiseWatchStale
      - eval_time: 17m
        alertname: ZonewiseWatchStale
      - eval_time: 18m
        alertname: ZonewiseWatchStale
      - eval_time: 19m
        alertname: ZonewiseWatchStale
      - eval_time: 23m
        alertname: ZonewiseWatchStale
      - eval_time: 34m
        alertname: ZonewiseWatchStale

  - name: a watch keeps failing
    interval: 1m
    input_series:
      - {series: 'zonewise_watch_last_event_timestamp_seconds{namespace="zonewise",job="zonewise",pod="a",resource="services"}', values: '1x60'}
      - {series: 'zonewise_watch_errors_total{namespace="zonewise",job="zonewise",pod="a",resource="services"}', values: '0+1x60'}
    alert_rule_test:
      - eval_time: 15m
        alertname: ZonewiseWatchStale
      - eval_time: 16m
        alertname: ZonewiseWatchStale
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              pod: 'a'
              resource: 'services'
              severity: 'warning'
            exp_annotations:
              summary: 'a has received no watch event about services for 15m 59s.'
              description: 'The watch keeps failing, or has been silent for longer than a quiet cluster explains. a may use stale data about services.'
              runbook_url: 'docs/troubleshooting.md#zonewisewatchstale'
      - eval_time: 32m
        alertname: ZonewiseWatchStale
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              pod: 'a'
              resource: 'services'
              severity: 'warning'
            exp_annotations:
              summary: 'a has received no watch event about services for 31m 59s.'
              description: 'The watch keeps failing, or has been silent for longer than a quiet cluster explains. a may use stale data about services.'
              runbook_url: 'docs/troubleshooting.md#zonewisewatchstale'

  - name: no leader
    interval: 1m
    input_series:
      - {series: 'zonewise_leader{namespace="zonewise",job="zonewise",pod="a"}', values: '0x60'}
      - {series: 'zonewise_leader{namespace="zonewise",job="zonewise",pod="b"}', values: '0x60'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ZonewiseNoLeader
      - eval_time: 10m
        alertname: ZonewiseNoLeader
        exp_alerts:
          - exp_labels:
              severity: 'warning'
            exp_annotations:
              summary: 'zonewise has no leader.'
              description: 'No replica holds the Lease. Drifted slices are not resubmitted, events are not posted, and self-managed certificates are not renewed.'
              runbook_url: 'docs/troubleshooting.md#zonewisenoleader'

  - name: one replica serves an untrusted certificate
    interval: 1m
    input_series:
      - {series: 'zonewise_certificate_trusted{namespace="zonewise",job="zonewise",pod="a"}', values: '0x60'}
      - {series: 'zonewise_certificate_trusted{namespace="zonewise",job="zonewise",pod="b"}', values: '1x60'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ZonewiseCertificateNotTrusted
      - eval_time: 10m
        alertname: ZonewiseCertificateNotTrusted
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              pod: 'a'
              severity: 'critical'
            exp_annotations:
              summary: 'The API server does not trust the certificate of a.'
              description: 'The CA bundle in the webhook configuration does not verify the certificate that a serves, so the API server''s calls fail and slices are written without zonewise''s hints.'
              runbook_url: 'docs/troubleshooting.md#zonewisecertificatenottrusted'

  - name: a certificate that is not renewed
    interval: 1m
    input_series:
      - {series: 'zonewise_certificate_expiration_timestamp_seconds{namespace="zonewise",job="zonewise",pod="a",usage="serving"}', values: '602400x60'}
      - {series: 'zonewise_certificate_expiration_timestamp_seconds{namespace="zonewise",job="zonewise",pod="a",usage="ca"}', values: '31536000x60'}
    alert_rule_test:
      - eval_time: 10m
        alertname: ZonewiseCertificateExpiresSoon
      - eval_time: 20m
        alertname: ZonewiseCertificateExpiresSoon
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              pod: 'a'
              usage: 'serving'
              severity: 'warning'
            exp_annotations:
              summary: 'A certificate of a (serving) expires in 6d 23h 0m 0s.'
              description: 'Its renewal is overdue. When it expires, the API server''s calls fail and slices are written without zonewise''s hints.'
              runbook_url: 'docs/troubleshooting.md#zonewisecertificateexpiressoon'

  - name: a certificate is refused again and again
    interval: 1m
    input_series:
      - {series: 'zonewise_certificate_reload_errors_total{namespace="zonewise",job="zonewise",pod="a"}', values: '0x15 1x45'}
    alert_rule_test:
      - eval_time: 10m
        alertname: ZonewiseCertificateUnreadable
      - eval_time: 30m
        alertname: ZonewiseCertificateUnreadable
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              pod: 'a'
              severity: 'warning'
            exp_annotations:
              summary: 'a can''t load a new certificate.'
              description: 'The new certificate is invalid or unreadable; the log says why. The replica serves the previous certificate while it is valid.'
              runbook_url: 'docs/troubleshooting.md#zonewisecertificateunreadable'

  - name: API servers get no answer
    interval: 1m
    input_series:
      - {series: 'apiserver_admission_webhook_fail_open_count{name="endpointslices.zonewise.dev",type="admit",instance="one"}', values: '0+1x60'}
      - {series: 'apiserver_admission_webhook_fail_open_count{name="endpointslices.zonewise.dev",type="admit",instance="two"}', values: '0+1x60'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ZonewiseFailOpen
      - eval_time: 40m
        alertname: ZonewiseFailOpen
        exp_alerts:
          - exp_labels:
              severity: 'critical'
            exp_annotations:
              summary: 'The API server writes EndpointSlices without zonewise''s answer.'
              description: '20 writes in ten minutes bypassed the webhook because the call failed or timed out: the API server can''t reach zonewise, does not trust it, or zonewise is too slow.'
              runbook_url: 'docs/troubleshooting.md#zonewisefailopen'

  - name: a patch is refused
    interval: 1m
    input_series:
      - {series: 'apiserver_admission_webhook_rejection_count{name="endpointslices.zonewise.dev",rejection_code="422"}', values: '0x25 1x35'}
    alert_rule_test:
      - eval_time: 20m
        alertname: ZonewiseRejectsWrites
      - eval_time: 30m
        alertname: ZonewiseRejectsWrites
        exp_alerts:
          - exp_labels:
              rejection_code: '422'
              severity: 'critical'
            exp_annotations:
              summary: 'The API server refuses writes of EndpointSlices because of zonewise (status 422).'
              description: 'zonewise allows every write, so its patch must be invalid. Use the emergency stop, which the runbook links, and report the bug with the slice.'
              runbook_url: 'docs/troubleshooting.md#zonewiserejectswrites'

  - name: the first patch ever is refused, which creates the series
    interval: 1m
    input_series:
      - {series: 'apiserver_admission_webhook_rejection_count{name="endpointslices.zonewise.dev",rejection_code="500",instance="one"}', values: '_x25 1x35'}
      - {series: 'apiserver_admission_webhook_rejection_count{name="endpointslices.zonewise.dev",rejection_code="500",instance="two"}', values: '3x60'}
    alert_rule_test:
      - eval_time: 24m
        alertname: ZonewiseRejectsWrites
      - eval_time: 26m
        alertname: ZonewiseRejectsWrites
        exp_alerts:
          - exp_labels:
              rejection_code: '500'
              severity: 'critical'
            exp_annotations:
              summary: 'The API server refuses writes of EndpointSlices because of zonewise (status 500).'
              description: 'zonewise allows every write, so its patch must be invalid. Use the emergency stop, which the runbook links, and report the bug with the slice.'
              runbook_url: 'docs/troubleshooting.md#zonewiserejectswrites'
      - eval_time: 40m
        alertname: ZonewiseRejectsWrites

  - name: a patch was refused before a gap in the scrapes
    interval: 1m
    input_series:
      - {series: 'apiserver_admission_webhook_rejection_count{name="endpointslices.zonewise.dev",rejection_code="422"}', values: '1x30 _x25 1x35'}
    alert_rule_test:
      - eval_time: 60m
        alertname: ZonewiseRejectsWrites
      - eval_time: 80m
        alertname: ZonewiseRejectsWrites

  - name: slices bypass the webhook
    interval: 1m
    input_series:
      - {series: 'zonewise_bypassed_writes_total{namespace="zonewise",job="zonewise",pod="a"}', values: '0+1x60'}
    alert_rule_test:
      - eval_time: 10m
        alertname: ZonewiseWritesBypassed
      - eval_time: 40m
        alertname: ZonewiseWritesBypassed
        exp_alerts:
          - exp_labels:
              severity: 'warning'
            exp_annotations:
              summary: 'Slices are stored without the hints that zonewise would have given.'
              description: '15 slices in fifteen minutes bypassed the webhook. The leader resubmits them, but until then traffic can leave its zone or exceed the ceiling.'
              runbook_url: 'docs/troubleshooting.md#zonewisewritesbypassed'

  - name: nodes without a zone
    interval: 1m
    input_series:
      - {series: 'zonewise_nodes{namespace="zonewise",job="zonewise",pod="a",state="Insufficient"}', values: '2x60'}
      - {series: 'zonewise_nodes{namespace="zonewise",job="zonewise",pod="b",state="Insufficient"}', values: '2x60'}
    alert_rule_test:
      - eval_time: 5m
        alertname: ZonewiseNodesInsufficient
      - eval_time: 15m
        alertname: ZonewiseNodesInsufficient
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              severity: 'warning'
            exp_annotations:
              summary: '2 nodes lack a zone or CPU, so Services that are weighted by the nodes get no hints.'
              description: 'zonewise can''t know the zones'' shares while a counted node has no topology.kubernetes.io/zone label or no allocatable CPU. The hints of those Services are removed as slices are written. Weights that follow the load ignore such a node.'
              runbook_url: 'docs/troubleshooting.md#zonewisenodesinsufficient'

  - name: a long freeze
    interval: 1m
    input_series:
      - {series: 'zonewise_frozen{namespace="zonewise",job="zonewise",pod="a"}', values: '1x60'}
    alert_rule_test:
      - eval_time: 20m
        alertname: ZonewiseFrozen
      - eval_time: 40m
        alertname: ZonewiseFrozen
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              severity: 'warning'
            exp_annotations:
              summary: 'Capacity is frozen because too many nodes are NotReady.'
              description: 'The fraction of NotReady nodes has exceeded freezeNotReady for 30 minutes. Hints follow the capacity from before the freeze.'
              runbook_url: 'docs/troubleshooting.md#zonewisefrozen'

  - name: another writer reverts hints
    interval: 1m
    input_series:
      - {series: 'zonewise_slices_parked{namespace="zonewise",job="zonewise",pod="a"}', values: '3x60'}
      - {series: 'zonewise_slices_parked{namespace="zonewise",job="zonewise",pod="b"}', values: '0x60'}
    alert_rule_test:
      - eval_time: 20m
        alertname: ZonewiseSlicesParked
      - eval_time: 40m
        alertname: ZonewiseSlicesParked
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              severity: 'warning'
            exp_annotations:
              summary: '3 EndpointSlices still drift after the leader''s repairs.'
              description: 'The leader resubmitted them, but they did not change or the write failed. Another webhook or controller undoes the hints, or the API server does not call zonewise for them.'
              runbook_url: 'docs/troubleshooting.md#zonewiseslicesparked'

  - name: short breaches follow each other, then one lasts until it is repaired
    interval: 1m
    input_series:
      - {series: 'zonewise_longest_breach_seconds{namespace="zonewise",job="zonewise",pod="a"}', values: '2x9 0+60x5 0x5'}
      - {series: 'zonewise_longest_breach_seconds{namespace="zonewise",job="zonewise",pod="b"}', values: '0x21'}
    alert_rule_test:
      - eval_time: 9m
        alertname: ZonewiseBreachLasts
      - eval_time: 12m
        alertname: ZonewiseBreachLasts
      - eval_time: 13m
        alertname: ZonewiseBreachLasts
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              severity: 'critical'
            exp_annotations:
              summary: 'The stored hints of a Service have been in breach for 3m 0s.'
              description: 'They exceed the ceiling, leave a zone without an endpoint, or ignore an isolation. The leader''s log names the Service.'
              runbook_url: 'docs/troubleshooting.md#zonewisebreachlasts'
      - eval_time: 16m
        alertname: ZonewiseBreachLasts

  - name: repairs wait for the rate limit after nodes join, until one fails
    interval: 1m
    input_series:
      - {series: 'zonewise_longest_breach_seconds{namespace="zonewise",job="zonewise",pod="a"}', values: '0+60x8'}
      - {series: 'zonewise_failing_urgent_repairs{namespace="zonewise",job="zonewise",pod="a"}', values: '0x6 1x2'}
      - {series: 'zonewise_failing_urgent_repairs{namespace="zonewise",job="zonewise",pod="b"}', values: '0x8'}
    alert_rule_test:
      - eval_time: 6m
        alertname: ZonewiseBreachLasts
      - eval_time: 8m
        alertname: ZonewiseBreachLasts
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              severity: 'critical'
            exp_annotations:
              summary: 'The stored hints of a Service have been in breach for 8m 0s.'
              description: 'They exceed the ceiling, leave a zone without an endpoint, or ignore an isolation. The leader''s log names the Service.'
              runbook_url: 'docs/troubleshooting.md#zonewisebreachlasts'

  - name: a repair waits for the rate limit for over ten minutes
    interval: 1m
    input_series:
      - {series: 'zonewise_longest_breach_seconds{namespace="zonewise",job="zonewise",pod="a"}', values: '0+60x11'}
      - {series: 'zonewise_failing_urgent_repairs{namespace="zonewise",job="zonewise",pod="a"}', values: '0x11'}
    alert_rule_test:
      - eval_time: 9m
        alertname: ZonewiseBreachLasts
      - eval_time: 11m
        alertname: ZonewiseBreachLasts
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              severity: 'critical'
            exp_annotations:
              summary: 'The stored hints of a Service have been in breach for 11m 0s.'
              description: 'They exceed the ceiling, leave a zone without an endpoint, or ignore an isolation. The leader''s log names the Service.'
              runbook_url: 'docs/troubleshooting.md#zonewisebreachlasts'

  - name: requests over a limit; the metrics port does not count
    interval: 1m
    input_series:
      - {series: 'zonewise_rejected_requests_total{namespace="zonewise",job="zonewise",pod="a",limit="in-flight-bytes"}', values: '0+2x60'}
      - {series: 'zonewise_rejected_connections_total{namespace="zonewise",job="zonewise",pod="a",server="metrics",limit="connections"}', values: '0+2x60'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ZonewiseShedsLoad
      - eval_time: 40m
        alertname: ZonewiseShedsLoad
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              pod: 'a'
              limit: 'in-flight-bytes'
              severity: 'warning'
            exp_annotations:
              summary: 'a rejects requests (in-flight-bytes).'
              description: '20 requests or connections in ten minutes exceeded a limit, and the slices were written without zonewise''s hints.'
              runbook_url: 'docs/troubleshooting.md#zonewiseshedsload'

  - name: slow answers
    interval: 1m
    input_series:
      - {series: 'zonewise_admission_duration_seconds_bucket{namespace="zonewise",job="zonewise",pod="a",le="0.2"}', values: '0+90x60'}
      - {series: 'zonewise_admission_duration_seconds_bucket{namespace="zonewise",job="zonewise",pod="a",le="0.4096"}', values: '0+99x60'}
      - {series: 'zonewise_admission_duration_seconds_bucket{namespace="zonewise",job="zonewise",pod="a",le="+Inf"}', values: '0+100x60'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ZonewiseSlow
      - eval_time: 40m
        alertname: ZonewiseSlow
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              severity: 'warning'
            exp_annotations:
              summary: '1% of zonewise''s responses take 409.6ms or more.'
              description: 'A response usually takes less than a millisecond, and the API server waits for a second at most. Replicas lack CPU, or a Service is very large.'
              runbook_url: 'docs/troubleshooting.md#zonewiseslow'

  - name: a Service has no hints for 80 minutes, while one replica restarts
    interval: 1m
    input_series:
      - {series: 'zonewise_longest_without_hints_seconds{namespace="zonewise",job="zonewise",pod="a"}', values: '0+60x80 0x20'}
      - {series: 'zonewise_longest_without_hints_seconds{namespace="zonewise",job="zonewise",pod="b"}', values: '0+60x50 0+60x29 0x20'}
    alert_rule_test:
      - eval_time: 45m
        alertname: ZonewiseServiceWithoutHints
      - eval_time: 59m
        alertname: ZonewiseServiceWithoutHints
      - eval_time: 70m
        alertname: ZonewiseServiceWithoutHints
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              severity: 'warning'
            exp_annotations:
              summary: 'An opted-in Service has had no hints for 1h 10m 0s.'
              description: 'Its traffic crosses zones. zonewise explain -A --live --problems shows the Service and the reason.'
              runbook_url: 'docs/troubleshooting.md#zonewiseservicewithouthints'
      - eval_time: 85m
        alertname: ZonewiseServiceWithoutHints

  - name: two Services have no hints for 40 minutes each, one after the other
    interval: 1m
    input_series:
      - {series: 'zonewise_longest_without_hints_seconds{namespace="zonewise",job="zonewise",pod="a"}', values: '0+60x40 0+60x40'}
      - {series: 'zonewise_services_without_hints{namespace="zonewise",job="zonewise",pod="a"}', values: '1x81'}
    alert_rule_test:
      - eval_time: 80m
        alertname: ZonewiseServiceWithoutHints

  - name: one measured overload lasts despite a gap, and another ends when its weights change
    interval: 1m
    input_series:
      - {series: 'zonewise_service_measured_overload_ratio{namespace="zonewise",job="zonewise",pod="a",service_namespace="shop",service_name="web"}', values: '0.8x7 stale _ _ 0.8x19'}
      - {series: 'zonewise_service_measured_overload_ratio{namespace="zonewise",job="zonewise",pod="a",service_namespace="shop",service_name="cart"}', values: '1.25x3 stale'}
    alert_rule_test:
      - eval_time: 14m
        alertname: ZonewiseMeasuredOverload
      - eval_time: 16m
        alertname: ZonewiseMeasuredOverload
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              service_namespace: 'shop'
              service_name: 'web'
              severity: 'warning'
            exp_annotations:
              summary: 'The busiest pods of shop/web measure 80% above the average.'
              description: 'Either the zone weights do not match the demand, or the load does not follow the hints. zonewise explain --live says which.'
              runbook_url: 'docs/troubleshooting.md#zonewisemeasuredoverload'

  - name: a failing zone hides no overload
    interval: 1m
    input_series:
      - {series: 'zonewise_load_failing_zone{namespace="zonewise",job="zonewise",pod="a",zone="zone-c"}', values: '1x30 stale'}
      - {series: 'zonewise_service_measured_overload_ratio{namespace="zonewise",job="zonewise",pod="a",service_namespace="shop",service_name="web"}', values: '0.5x60'}
    alert_rule_test:
      - eval_time: 1m
        alertname: ZonewiseZoneFailing
      - eval_time: 25m
        alertname: ZonewiseZoneFailing
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              zone: 'zone-c'
              severity: 'warning'
            exp_annotations:
              summary: 'The load of many Services has collapsed in zone-c.'
              description: 'Either the pods there fail, or their clients have left. Weights that follow the load send no more traffic into zone-c. If the zone is failing, zonewise isolate zone-c keeps the other zones away from it.'
              runbook_url: 'docs/troubleshooting.md#zonewisezonefailing'
      - eval_time: 50m
        alertname: ZonewiseZoneFailing
      - eval_time: 25m
        alertname: ZonewiseMeasuredOverload
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              service_namespace: 'shop'
              service_name: 'web'
              severity: 'warning'
            exp_annotations:
              summary: 'The busiest pods of shop/web measure 50% above the average.'
              description: 'Either the zone weights do not match the demand, or the load does not follow the hints. zonewise explain --live says which.'
              runbook_url: 'docs/troubleshooting.md#zonewisemeasuredoverload'

  - name: pods are busy for a moment, and later for long, while those of another Service are all full
    interval: 1m
    input_series:
      - {series: 'zonewise_load_busy_services{namespace="zonewise",job="zonewise",pod="a",pods="Some"}', values: '0 1 0x10 2x10'}
      - {series: 'zonewise_load_busy_services{namespace="zonewise",job="zonewise",pod="a",pods="All"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 5m
        alertname: ZonewisePodsBusy
      - eval_time: 20m
        alertname: ZonewisePodsBusy
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              severity: 'warning'
            exp_annotations:
              summary: 'In 2 Services, some pods stay busy while others have headroom.'
              description: 'These pods are nearly out of CPU or fail their probes, so requests may be slow or fail. zonewise check names the Services.'
              runbook_url: 'docs/troubleshooting.md#zonewisepodsbusy'

  - name: a new Service lacks samples for ten minutes, and later two stay unprotected while the leader changes
    interval: 1m
    input_series:
      - {series: 'zonewise_safety_net_services{namespace="zonewise",job="zonewise",pod="a",state="Unprotected"}', values: '1x10 0x28 2x15 stale'}
      - {series: 'zonewise_safety_net_services{namespace="zonewise",job="zonewise",pod="a",state="Borrowing"}', values: '3x55 stale'}
      - {series: 'zonewise_safety_net_services{namespace="zonewise",job="zonewise",pod="a",state="Unknown"}', values: '1x55 stale'}
      - {series: 'zonewise_safety_net_services{namespace="zonewise",job="zonewise",pod="b",state="Unprotected"}', values: '_x56 0 2x20 0x10'}
    alert_rule_test:
      - eval_time: 10m
        alertname: ZonewiseServicesUnprotected
      - eval_time: 35m
        alertname: ZonewiseServicesUnprotected
      - eval_time: 65m
        alertname: ZonewiseServicesUnprotected
      - eval_time: 72m
        alertname: ZonewiseServicesUnprotected
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              severity: 'warning'
            exp_annotations:
              summary: "The safety net can't protect 2 Services."
              description: 'A zone of these Services might not borrow pods when it runs short of CPU. zonewise check names a Service, the reason and the remedy.'
              runbook_url: 'docs/troubleshooting.md#zonewiseservicesunprotected'
      - eval_time: 85m
        alertname: ZonewiseServicesUnprotected

  - name: metrics-server restarts, and then the permission is missing
    interval: 1m
    input_series:
      - {series: 'zonewise_load_source_failing{namespace="zonewise",job="zonewise",pod="a",cause="Absent"}', values: '1x2 0x40'}
      - {series: 'zonewise_load_source_failing{namespace="zonewise",job="zonewise",pod="a",cause="Forbidden"}', values: '0x9 1x30'}
      - {series: 'zonewise_load_source_failing{namespace="zonewise",job="zonewise",pod="b",cause="Forbidden"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 20m
        alertname: ZonewiseLoadSourceFailing
      - eval_time: 30m
        alertname: ZonewiseLoadSourceFailing
        exp_alerts:
          - exp_labels:
              namespace: 'zonewise'
              cause: 'Forbidden'
              severity: 'warning'
            exp_annotations:
              summary: "zonewise can't measure load (Forbidden)."
              description: 'The metrics API or the load query gives no usable samples for some Services, so their weights stay and an overload goes unnoticed. zonewise check shows the cause.'
              runbook_url: 'docs/troubleshooting.md#zonewiseloadsourcefailing'
