#!/usr/bin/env bash
# Times `explain -f` on a large cluster, with and without a real Prometheus. Needs prometheus and promtool.
# Variables: SERVICES (10000, of three pods each), RUNS (5), PORT (19090), BINARY (a release build is made without it).
set -euo pipefail
cd "$(dirname "$0")/.."
services=${SERVICES:-10000} runs=${RUNS:-5} url=http://127.0.0.1:${PORT:-19090}
[ -n "${BINARY:-}" ] || cargo build --profile dist
zonewise=${BINARY:-${CARGO_TARGET_DIR:-target}/dist/zonewise}
work=$(mktemp -d) server=
trap '[ -z "$server" ] || { kill "$server"; wait; }; rm -rf "$work"' EXIT

awk -v services="$services" 'BEGIN {
  for (zone = 0; zone < 3; zone++)
    printf "{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"metadata\":{\"name\":\"n%d\",\"labels\":{\"topology.kubernetes.io/zone\":\"z%d\"}}," \
      "\"status\":{\"allocatable\":{\"cpu\":\"8\"},\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\"}]}}\n", zone, zone
  for (s = 0; s < services; s++) {
    names = sprintf("\"name\":\"s%d\",\"namespace\":\"team%d\"", s, s % 100)
    printf "{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{%s},\"spec\":{\"clusterIP\":\"10.96.0.1\",\"ports\":[{\"port\":80}]}}\n", names
    printf "{\"apiVersion\":\"discovery.k8s.io/v1\",\"kind\":\"EndpointSlice\",\"addressType\":\"IPv4\",\"ports\":[{\"port\":80}]," \
      "\"metadata\":{%s,\"labels\":{\"kubernetes.io/service-name\":\"s%d\"}},\"endpoints\":[", names, s
    for (pod = 0; pod < 3; pod++)
      printf "%s{\"addresses\":[\"10.%d.%d.%d\"],\"zone\":\"z%d\",\"targetRef\":{\"kind\":\"Pod\",\"name\":\"s%d-7d4b9c8f6d-%d\"}}",
        pod ? "," : "", pod, s / 250, s % 250, pod, s, pod
    print "]}"
  }
}' >"$work/cluster.json"

# The size of an answer does not depend on the number of samples, so these few cover only the coming half hour.
awk -v services="$services" -v now="$(date +%s)" 'BEGIN {
  for (s = 0; s < services; s++) for (pod = 0; pod < 3; pod++) for (sent = 0; sent < 2; sent++) for (t = 0; t < 10; t++)
    printf "container_network_%s_bytes_total{id=\"/kubepods/pod%d-%d\",interface=\"eth0\",namespace=\"team%d\",pod=\"s%d-7d4b9c8f6d-%d\"} %.0f %d\n",
      sent ? "transmit" : "receive", s, pod, s % 100, s, pod, t * 240 * (s + 1) * 100, now + (t - 2) * 240
  print "# EOF"
}' >"$work/series"
promtool tsdb create-blocks-from openmetrics "$work/series" "$work/data" >/dev/null
echo "global: {query_log_file: $work/queries}" >"$work/prometheus.yml"
prometheus --config.file="$work/prometheus.yml" --storage.tsdb.path="$work/data" --web.listen-address="${url#http://}" 2>"$work/log" &
server=$!
until grep -qs 'Server is ready' "$work/log"; do
  kill -0 "$server" 2>/dev/null || { server=; tail -n 3 "$work/log" >&2; exit 1; }
  sleep 0.2
done

# Prints the wall time and the CPU time of zonewise.
measure() {
  local TIMEFORMAT='%R %U %S'
  { time "$zonewise" explain -f "$work/cluster.json" "$@" >"$work/out" 2>"$work/err"; } 2>&1 | awk '{print $1, $2 + $3}'
  [ ! -s "$work/err" ] || { cat "$work/err" >&2; exit 1; }
}

# median FILE COLUMN
median() {
  cut -d ' ' -f "$2" "$work/$1" | sort -n | sed -n "$(((runs + 1) / 2))p"
}

for ((run = 0; run < runs; run++)); do
  measure >>"$work/without"
  measure --prometheus-url "$url" >>"$work/with"
done
echo "$services Services, median of $runs runs. The wall time includes the work of Prometheus."
printf '%-20s %8s %8s %8s\n' '' wall/s cpu/s queries \
  'without Prometheus' "$(median without 1)" "$(median without 2)" 0 \
  'with Prometheus' "$(median with 1)" "$(median with 2)" $(($(wc -l <"$work/queries") / runs))
