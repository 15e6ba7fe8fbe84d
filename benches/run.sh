#!/bin/sh
# Compares zonewise with a webhook that only reads the body (body_only.rs) and with Go webhooks (peers/): under wrk's load
# over TLS, and behind a real API server. The load also covers the safety net, idle and borrowing. Then times the planner
# beside Kubernetes' own, large Services and a cold build. Writes results.md to target/bench.
#
# Each round measures every server, so that background load affects them equally.
# Environment variables: ROUNDS (3), DURATION of each run in seconds (4), PORT (18443: the first of five loopback ports).
set -eu

rounds=${ROUNDS:-3} duration=${DURATION:-4} port=${PORT:-18443}
servers='zonewise idle borrowing validate body_only peer' sizes='12 100 1000' cluster=benches/peers/cluster.yaml
tasks='review resubmit evaluate explain'

cd "$(dirname "$0")/.."
. benches/common.sh

# --- Setup -----------------------------------------------------------------------------------------------------------

build_benchmarks() {
  say 'Building the benchmarks …'
  cargo bench --profile dist --no-run --message-format json-render-diagnostics >"$bench/built.json"
}

# Only cargo knows the hash in a benchmark's file name.
executable() {
  sed -n "s/.*\"executable\":\"\([^\"]*\/$1-[^\"]*\)\".*/\1/p" "$bench/built.json"
}

url_of() {
  case $1 in
    zonewise | idle | borrowing) echo "https://127.0.0.1:$port/mutate" ;;
    validate) echo "https://127.0.0.1:$port/validate" ;;
    body_only) echo "https://127.0.0.1:$((port + 3))/mutate" ;;
    fixed_patch) echo "https://127.0.0.1:$((port + 3))/patch" ;;
    peer) echo "https://127.0.0.1:$((port + 4))/mutate" ;;
    noop) echo "https://127.0.0.1:$((port + 4))/noop" ;;
  esac
}

# zonewise validates only writes by users. Each state of the safety net has Services of its own.
review_of() {
  case $1 in
    validate) echo "$bench/manual-$2.json" ;;
    idle | borrowing) echo "$bench/$1-$2.json" ;;
    *) echo "$bench/review-$2.json" ;;
  esac
}

# add_net_service STATE SIZE WEIGHTS: prints a Service under the safety net, and writes its review.
# Its traffic needs 90 % of its pods, which run 20/50/30 % in the zones.
add_net_service() {
  sed "s/\"web\([-\"]\)/\"$1-$2\1/g" "$(review_of zonewise "$2")" >"$(review_of "$1" "$2")"
  cat <<END
---
apiVersion: v1
kind: Service
metadata: {name: $1-$2, namespace: shop}
spec:
  trafficDistribution: PreferSameZone
  selector: {app: web}
  ports: [{name: http, port: 80, targetPort: 8080}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: $1-$2-275nt
  namespace: shop
  labels:
    kubernetes.io/service-name: $1-$2
    endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io
  annotations:
    zonewise.dev/weights: 2026-03-09T16:40:00Z $3
    zonewise.dev/tuning: 2026-03-09T16:40:00Z need=$(calc 1 "0.9 * $2")
addressType: IPv4
ports: [{name: http, port: 8080}]
END
}

patch_of() {
  sed -n 's/.*"patch":"\([^"]*\)".*/\1/p' "$bench/$1.answer" | base64 -d
}

# Whether the answer hints an endpoint for several zones.
lends() {
  patch_of "$1" | grep -q '},{"name"'
}

post_review() {
  curl --silent --fail --cacert "$bench/certs/ca.crt" --header 'Content-Type: application/json' \
    --data-binary "@$(review_of "$1" 100)" --output "$bench/$1.answer" "$(url_of "$1")"
}

# check SERVER HINTS: the response must allow the write and add this many hints.
check() {
  wait_until "$1" post_review "$1"
  grep -q '"allowed":true' "$bench/$1.answer" || fail "$1 does not allow the write: $(head -c 500 "$bench/$1.answer")"
  given=$(patch_of "$1" | grep -o '"op":"add","path":"/endpoints/' | wc -l)
  [ "$given" -eq "$2" ] || fail "$1 gives $given hints, and not $2"
}

start_servers() {
  cp "$cluster" "$bench/with-net.yaml"
  for size in $sizes; do
    "$peers" review --endpoints "$size" --out "$(review_of zonewise "$size")" >&2
    "$peers" review --endpoints "$size" --manual --out "$(review_of validate "$size")" >&2
    add_net_service idle "$size" zone-a=20.01,zone-b=49.99,zone-c=30 >>"$bench/with-net.yaml"
    add_net_service borrowing "$size" zone-a=49.01,zone-b=23.99,zone-c=27 >>"$bench/with-net.yaml"
  done
  start_zonewise --from-files "$bench/with-net.yaml" --validation warn --safety-net
  for server in idle borrowing validate; do
    for file in pid log; do ln -sf zonewise.$file "$bench/$server.$file"; done
  done
  start body_only "$(executable body_only)" "127.0.0.1:$((port + 3))" "$certificate" "$key"
  start peer "$peers" serve --bind "127.0.0.1:$((port + 4))" --nodes "$cluster" \
    --tls-cert-file "$certificate" --tls-private-key-file "$key"
  check zonewise 100
  check idle 100
  check borrowing 100
  if lends idle; then fail 'the idle safety net lends pods'; fi
  lends borrowing || fail 'the safety net lends no pods'
  check validate 0
  curl --silent "$admin/metrics" | grep -q 'webhook="validate".*decision="Allowed",reason=""' || fail 'the hints were not validated'
  check body_only 0
  check peer 100
}

# --- Measuring -------------------------------------------------------------------------------------------------------

# measure SERVER SIZE: adds a line with requests/s, p50, p99 and CPU microseconds per request.
measure() {
  before=$(cpu_of "$1")
  line=$(wrk --threads 2 --connections 8 --duration "${duration}s" --timeout 10s --script benches/review.lua \
    "$(url_of "$1")?timeout=10s" -- "$(review_of "$1" "$2")" | grep '^load: ') || fail "wrk can't load $1"
  say "  $1, $2 endpoints: ${line#load: }"
  case $line in *' 0 errors') ;; *) fail "$1 did not answer all requests with 200" ;; esac
  echo "$line" | tr -d ',' | awk -v cpu=$(($(cpu_of "$1") - before)) '{print $2, $5, $8, 1000 * cpu / $10}' >>"$bench/$1-$2.measured"
}

measure_requests() {
  rm -f "$bench"/*.measured
  for round in $(seq "$rounds"); do
    say "Round $round of $rounds:"
    for size in $sizes; do
      for server in $servers; do measure "$server" "$size"; done
    done
  done
}

measure_admission() {
  start_control_plane
  say 'Calling the webhooks from the API server …'
  "$peers" admission --kubeconfig "$kubeconfig" --ca "$bench/certs/ca.crt" \
    --urls "$(url_of noop),$(url_of body_only),$(url_of fixed_patch),$(url_of zonewise),$(url_of peer)" >"$bench/admission"
}

measure_functions() {
  say 'Timing the functions, for about six minutes …'
  for name in mutate planner; do
    CRITERION_HOME=$target/criterion "$(executable $name)" --bench --warm-up-time 0.3 --measurement-time 1 --nresamples 2000 \
      '^(auto|decide|large|evaluate_all/100000|stage)' >"$bench/$name.log" 2>&1 || fail "see $bench/$name.log"
  done
  for _ in 1 2 3; do "$peers" addhints; done >"$bench/addhints"
}

measure_build() {
  say 'Running `make demo` from an empty target folder, for about three minutes …'
  rm -rf "$bench/cold"
  began=$(date +%s)
  CARGO_TARGET_DIR=$bench/cold make demo ARGS=--once >"$bench/cold.log" 2>&1 || fail "see $bench/cold.log"
  cold_seconds=$(($(date +%s) - began))
  rm -rf "$bench/cold"
}

# --- Reporting -------------------------------------------------------------------------------------------------------

median() {
  sort -g | awk '{value[NR] = $1} END {print (value[int((NR + 1) / 2)] + value[int(NR / 2) + 1]) / 2}'
}

# measured SERVER SIZE COLUMN
measured() {
  cut -d ' ' -f "$3" "$bench/$1-$2.measured" | median
}

# throughput SERVER BASELINE SIZE
throughput() {
  calc 2 "$(measured "$1" "$3" 1) / $(measured "$2" "$3" 1)"
}

# Criterion's median in microseconds.
micros() {
  calc 2 "$(sed 's/.*"median":{"confidence_interval":{[^}]*},"point_estimate":\([0-9.e+]*\).*/\1/' \
    "$target/criterion/$1/new/estimates.json") / 1000"
}

millis() {
  calc 3 "$(micros "$1") / 1000"
}

addhints() {
  calc 1 "$(sed -n "s/.*\"endpoints\":$1,\"nanosecondsPerOperation\":\([0-9.e+]*\).*/\1/p" "$bench/addhints" | median) / 1000"
}

speedup() {
  calc 1 "$(addhints "$2") / $(micros "$1/$2")"
}

server_row() {
  row "$2" $(for size in $sizes; do calc 0 "$(measured "$1" "$size" 1)"; echo; done) \
    "$(calc 2 "$(measured "$1" 100 2)")" "$(calc 2 "$(measured "$1" 100 3)")" \
    "$(calc 0 "$(measured "$1" 100 4)")"
}

stage_row() {
  total=$(measured zonewise "$1" 4) read=$(measured body_only "$1" 4)
  stages=$(for stage in parse decide patch encode; do calc 1 "$(micros "stage/$stage/$1")"; echo; done)
  row "$1" "$(calc 0 "$read")" $stages "$(calc 0 "$total - $read $(printf -- '- %s ' $stages)")" "$(calc 0 "$total")"
}

planner_row() {
  row "$1" "$(addhints "$1")" "$(micros "auto/$1")" "$(speedup auto "$1")" \
    "$(micros "decide_one_slice/$1")" "$(speedup decide_one_slice "$1")" "$(micros "decide/$1")"
}

growth() {
  header endpoints review resubmission evaluation explain
  for size in 12 100 1000 4000 10000 40000; do
    row $size $(for task in $tasks; do millis "large_$task/at_rest/$size"; echo; done)
  done
}

large_states() {
  ls "$target/criterion/large_evaluate"
}

by_state() {
  header state review '' resubmission '' evaluation '' explain ''
  row '' $(for _ in $tasks; do echo 4,000 40,000; done)
  for state in $(large_states); do
    row "\`$state\`" $(for task in $tasks; do
      for size in 4000 40000; do calc 1 "$(millis "large_$task/$state/$size")"; echo; done
    done)
  done
}

# steepest TASK: how many times as long ten times the endpoints take, in the worst state.
steepest() {
  for state in $(large_states); do
    calc 1 "$(micros "large_$1/$state/40000") / $(micros "large_$1/$state/4000")"
    echo
  done | sort -g | tail -n 1
}

# admission HINTS COLUMN: zonewise's mean relative to that in COLUMN, with this many hints to add.
admission() {
  awk -v missing="$1" -v column="$2" '$1 == missing {printf "%.2f", $5 / $column}' "$bench/admission"
}

report() {
  cat <<END
Requests per second over 8 TLS connections, as medians of $rounds rounds. The latencies and the CPU time are for 100 endpoints.

$(header server '12 endpoints' 100 1000 'p50 ms' 'p99 ms' 'CPU microseconds')
$(server_row zonewise 'zonewise, `/mutate`')
$(server_row idle '… while the safety net is idle')
$(server_row borrowing '… while it borrows')
$(server_row validate 'zonewise, `/validate`')
$(server_row body_only 'axum, reads the body only')
$(server_row peer 'controller-runtime with topologycache')

CPU microseconds for one request to \`/mutate\`:

$(header endpoints 'read (the baseline)' parse decide patch encode 'write and the remainder' total)
$(for size in $sizes; do stage_row "$size"; done)

The mean of \`apiserver_admission_webhook_admission_duration_seconds\` for 100 endpoints, in milliseconds:

$(header 'hints to add' 'Go no-op' 'axum, reads only' 'axum, a fixed patch' zonewise 'Go peer')
$(while read -r line; do row $line; done <"$bench/admission")

Microseconds to compute hints:

$(header endpoints AddHints planner 'times faster' 'a decision on all' 'times faster' 'a decision on one slice of 100')
$(for size in $sizes; do planner_row "$size"; done)

CPU milliseconds for one Service in slices of 100:

$(growth)

$(by_state)

An evaluation of 100,000 Services takes $(calc 0 "$(millis evaluate_all/100000)") ms. The binary has $(calc 1 "$(wc -c <"$zonewise") / 1e6") MB, and a cold \`make demo\` takes $cold_seconds s.

These ratios depend less on the machine than the times do:

$(header '' ratio)
$(row 'requests/s relative to the peer, 100 endpoints' "$(throughput zonewise peer 100)")
$(row '… to reading only, 100 endpoints' "$(throughput zonewise body_only 100)")
$(row '… to reading only, 1,000 endpoints' "$(throughput zonewise body_only 1000)")
$(row 'the borrowing net relative to the peer, 100 endpoints' "$(throughput borrowing peer 100)")
$(row '`/validate` relative to `/mutate`, 100 endpoints' "$(throughput validate zonewise 100)")
$(row "the API server's time without a patch, relative to the no-op" "$(admission 0 2)")
$(row '… with one hint to add, relative to a fixed patch' "$(admission 1 4)")
$(row '… with 100 hints to add, relative to a fixed patch' "$(admission 100 4)")
$(row 'an evaluation of 40,000 endpoints relative to 4,000, in the worst state' "$(steepest evaluate)")
$(row '… for `explain`' "$(steepest explain)")

$(machine)
END
}

# The benchmarks also build the binary, but with the features of dev-dependencies, so they come first.
build_benchmarks
build
start_servers
measure_requests
measure_admission
stop_all
measure_functions
measure_build
publish results.md
say "These tables are in $bench/results.md."
