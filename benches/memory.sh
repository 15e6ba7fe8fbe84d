#!/bin/sh
# Measures the memory and CPU of a replica on a large cluster, at rest and under churn. The baseline is a Go
# program (peers/) that holds Nodes, Services and EndpointSlices in controller-runtime's caches. Both watch realistic
# objects on a real API server. Also compares a leader whose Services all follow their load with one that does not.
# Then measures larger clusters from files, and `explain`. Writes memory.md to target/bench, and fails if a
# figure exceeds its limit.
#
# Environment variables: NODES (5000), SERVICES (10000, of 10 endpoints each), SETTLE and DURATION in seconds (150 and
# 30), PORT (18453: the first of three loopback ports), BINARY (a zonewise to use instead of the release build).
# ONLY=load runs only the comparison of the two leaders, and writes load-memory.md. ONLY=explain measures only `explain`,
# and writes explain-memory.md.
set -eu

nodes=${NODES:-5000} services=${SERVICES:-10000}
# An idle Go program collects garbage only every two minutes.
settle=${SETTLE:-150} duration=${DURATION:-30} port=${PORT:-18453}
programs='zonewise caches stripped' sizes='1000 5000 20000 100000'
# The size of an EndpointRecord.
record_bytes=56

cd "$(dirname "$0")/.."
. benches/common.sh
[ "${ONLY:-}" = load ] || [ -x /usr/bin/time ] || fail 'GNU time is missing: apt-get install -y time'

# Sleeps in steps of a second, because the shell handles signals only between commands.
pause() {
  for _ in $(seq "$1"); do sleep 1; done
}

metric() {
  curl --silent --fail "$admin/metrics" | awk -v name="$1" 'index($0, name) == 1 {sum += $NF} END {printf "%d\n", sum}'
}

leads() {
  [ "$(metric zonewise_leader)" -eq 1 ]
}

has_all_rows() {
  curl --silent --fail "http://127.0.0.1:$((port + 2))/api/v1/summary" | grep -q '"synced":true.*"optedInServices":'"$1"','
}

stored_patches() {
  metric 'zonewise_drift_patches_total{result="stored"'
}

check_no_patches() {
  [ "$(metric zonewise_drift_patches_total)" -eq 0 ] || fail 'the leader has patched slices'
}

# The replica is idle only if all slices have their expected hints.
check_idle() {
  hinted=$(metric 'zonewise_services{decision="Hints"')
  [ "$hinted" -eq "$services" ] || fail "$hinted of $services Services have hints"
  for counter in zonewise_slices_drifted zonewise_slices_parked; do
    [ "$(metric $counter)" -eq 0 ] || fail "$counter is $(metric $counter), and not 0"
  done
}

has_stored() {
  [ "$(stored_patches)" -ge "$1" ]
}

# has_written PATCHES: the leader has stored that many patches, and no write waits.
has_written() {
  has_stored "$1" && [ "$(metric zonewise_slices_drifted)" -eq 0 ]
}

start_caches() {
  start "$1" "$peers" caches --kubeconfig "$kubeconfig" --strip-managed-fields="$2"
  wait_until "$1" grep -q ready "$bench/$1.log"
}

figure() {
  cat "$bench/$1.$2"
}

seconds_since() {
  calc 1 "$(date +%s.%N) - $1"
}

# measure PHASE COMMAND…: records each program's CPU milliseconds per second during COMMAND, and its memory afterwards.
measure() {
  phase=$1 began=$(date +%s.%N)
  shift
  for program in $programs; do cpu_of "$program" >"$bench/$program.before"; done
  "$@" >&2
  seconds=$(seconds_since "$began")
  for program in $programs; do
    calc 1 "($(cpu_of "$program") - $(figure "$program" before)) / $seconds" >"$bench/$program.$phase-cpu"
    memory_of "$program" VmRSS >"$bench/$program.$phase"
  done
  check_idle
  check_no_patches
}

fill_cluster() {
  start_control_plane
  say "Making $nodes nodes and $services Services …"
  "$peers" fill --kubeconfig "$kubeconfig" --nodes "$nodes" --services "$services" >&2
}

annotate_namespaces() {
  "$ZONEWISE_CONTROLPLANE" kubectl --kubeconfig "$kubeconfig" annotate namespaces --all "$1" >/dev/null
}

# start_leader MEASURES WEIGHTS. The windows are short, so that the heap sees many of them. At the default rate, one write for each
# Service would take over an hour.
start_leader() {
  start_zonewise --kubeconfig "$bench/metrics.kubeconfig" --measure-load="$1" --weights-from="$2" --load-window 15s --drift-qps 200
  wait_until zonewise leads
  say "A leader with --measure-load=$1; measuring after $settle s …"
  pause "$settle"
}

stop_leader() {
  pid=$(figure zonewise pid)
  kill "$pid"
  wait "$pid"
}

measure_load() {
  start metrics "$peers" metrics --kubeconfig "$kubeconfig" --nodes "$nodes" --services "$services"
  wait_until metrics grep -q server "$bench/metrics.log"
  cp "$bench/metrics.log" "$bench/metrics.kubeconfig"
  # Only Overlap follows the load.
  annotate_namespaces zonewise.dev/heuristic=Overlap
  start_leader false capacity
  check_idle
  check_no_patches
  memory_of zonewise VmRSS >"$bench/load.false"
  stop_leader

  start_leader true load
  # The loop stores the weights that the load confirms, once for each Service. A few are written twice. Each window confirms
  # about 200 Services, so all of them take longer than one wait allows.
  for patches in $(seq 1000 1000 "$services"); do wait_until zonewise has_stored "$patches"; done
  wait_until zonewise has_written "$services"
  check_idle
  confirmed=$(stored_patches)
  [ "$confirmed" -le $((services + services / 100)) ] || fail "the leader has stored $confirmed patches for $services Services"
  measured=$(metric 'zonewise_load_services{result="Measured"')
  [ "$measured" -eq "$services" ] || fail "$measured of $services Services are measured"
  memory_of zonewise VmRSS >"$bench/load.true"

  # This leader also removes those weights, so that the next one finds no drift.
  annotate_namespaces zonewise.dev/heuristic-
  wait_until zonewise has_written $((confirmed + services))
  stop_leader
}

# limit_row NAME MIB LIMIT. Each limit is a tenth above what 0.1.5 takes at the default size, so a
# larger cluster has none. The message makes `publish` fail.
limit_row() {
  case $2 in
    [1-9]*) ;;
    *) fail "$1 has no figure" ;;
  esac
  if [ "$nodes" -gt 5000 ] || [ "$services" -gt 10000 ]; then
    row "$1" "$2" none
    return
  fi
  row "$1" "$2" "$3"
  if ! awk "BEGIN {exit !($2 <= $3)}"; then
    say "$1 takes $2 MiB, and its limit is $3 MiB"
  fi
}

load_limit() {
  row 'a leader that measures no load' "$(figure load false)" none
  limit_row 'a leader whose Services follow their load' "$(figure load true)" 105
}

measure_cluster() {
  start_zonewise --kubeconfig "$kubeconfig"
  wait_until zonewise leads
  start_caches caches false
  start_caches stripped true
  say "At rest; measuring after $settle s for $duration s …"
  pause "$settle"
  measure rest pause "$duration"
  for program in $programs; do memory_of "$program" RssAnon >"$bench/$program.anonymous"; done
  say 'The churn …'
  measure churn "$peers" churn --kubeconfig "$kubeconfig" --nodes "$nodes" --services $((services / 10))
  stop_all
}

measure_files() {
  say "$1 Services from files …"
  rm -rf "$bench/cluster"
  "$peers" files --dir "$bench/cluster" --nodes "$nodes" --services "$1"
  began=$(date +%s.%N)
  start_zonewise --from-files "$bench/cluster"
  seconds_since "$began" >"$bench/$1.ready"
  wait_until zonewise has_all_rows "$1"
  memory_of zonewise VmRSS >"$bench/$1.rest"
  memory_of zonewise VmHWM >"$bench/$1.peak"
  stop_all
  rm -rf "$bench/cluster"
}

# time_explain NAME SERVICES ARGUMENT…: records the peak memory and the CPU time of an `explain` that lists SERVICES.
time_explain() {
  name=explain-$1 listed=$2
  shift 2
  say "zonewise explain $* …"
  /usr/bin/time -o "$bench/$name.time" -f '%M %U %S' "$zonewise" explain "$@" >"$bench/$name.log" 2>&1 ||
    fail "$name: $(tail -n 3 "$bench/$name.log")"
  [ "$(grep -c '/service-[0-9]* .* Hints' "$bench/$name.log")" -eq "$listed" ] || fail "$name does not show $listed Services with hints"
  awk '{printf "%.0f", $1 / 1024}' "$bench/$name.time" >"$bench/$name.peak"
  awk '{printf "%.1f", $2 + $3}' "$bench/$name.time" >"$bench/$name.cpu"
}

# write_list FORMAT SERVICES: sets $list to a file with the whole cluster, and records its size.
write_list() {
  rm -rf "$bench/cluster"
  "$peers" files --dir "$bench/cluster" --nodes "$nodes" --services "$2" --single "$1"
  list=$bench/cluster/cluster.$1
  calc 0 "$(wc -c <"$list") / 2 ^ 20" >"$bench/$1-$2.size"
}

explain_cluster() {
  time_explain cluster "$services" -A --kubeconfig "$kubeconfig"
}

explain_files() {
  write_list json "$services"
  time_explain json "$services" -A -f "$list"
  time_explain input "$services" -A -f - <"$list"
  time_explain named 1 service-00000 -f "$list"
  write_list yaml "$services"
  time_explain yaml "$services" -A -f "$list"
  write_list json $((10 * services))
  time_explain large $((10 * services)) -A -f "$list"
  rm -rf "$bench/cluster"
}

# explain_row NAME LABEL SERVICES [FORMAT]
explain_row() {
  size=
  [ $# -lt 4 ] || size=$(figure "$4-$3" size)
  row "$2" "$3" "$size" "$(figure "explain-$1" peak)" "$(figure "explain-$1" cpu)"
}

explain_table() {
  header '`explain` reads' Services 'MiB of text' 'peak MiB' 'CPU seconds'
  explain_row cluster 'a cluster' "$services"
  explain_row json 'a JSON file' "$services" json
  explain_row large 'a JSON file' $((10 * services)) json
  explain_row named 'a JSON file, for the long form of one Service' "$services" json
  explain_row input 'JSON from standard input' "$services" json
  explain_row yaml 'a YAML file' "$services" yaml
}

explain_limits() {
  limit_row "explain with $services Services from JSON" "$(figure explain-json peak)" 68
  limit_row "explain with $((10 * services)) Services from JSON" "$(figure explain-large peak)" 452
}

program_row() {
  row "$2" $(for name in rest anonymous churn rest-cpu churn-cpu; do figure "$1" $name; echo; done)
}

records() {
  calc 1 "$1 * 10 * $record_bytes / 2 ^ 20"
}

growth() {
  header Services 'at rest' peak 'the endpoint records alone' 'seconds until ready'
  for size in $sizes; do
    row "$size" "$(figure "$size" rest)" "$(figure "$size" peak)" "$(records "$size")" "$(figure "$size" ready)"
  done
}

report() {
  cat <<END
$nodes nodes and $services Services of 10 endpoints. The endpoint records alone take $(records "$services") MiB. The churn took $seconds s.

$(header '' 'resident MiB' 'heap and stacks' 'MiB after the churn' 'CPU at rest, ms/s' 'CPU under churn, ms/s')
$(program_row zonewise zonewise)
$(program_row caches "controller-runtime's caches")
$(program_row stripped '… without managedFields')

From files, in MiB:

$(growth)

$(explain_table)

$(header '' MiB limit)
$(limit_row 'a leader at rest' "$(figure zonewise rest)" 47)
$(load_limit)
$(limit_row 'a replica with 20,000 Services from files, at rest' "$(figure 20000 rest)" 84)
$(limit_row 'a replica with 100,000 Services from files, at its peak' "$(figure 100000 peak)" 285)
$(explain_limits)

$(machine)
END
}

build
fill_cluster
if [ "${ONLY:-}" = explain ]; then
  explain_cluster
  stop_all
  explain_files
  report() {
    explain_table
    echo
    header '' MiB limit
    explain_limits
    printf '\n%s\n' "$nodes nodes, and Services of 10 endpoints. $(machine)"
  }
  publish explain-memory.md
  exit
fi
measure_load
if [ "${ONLY:-}" = load ]; then
  report() {
    header '' MiB limit
    load_limit
    printf '\n%s\n' "$nodes nodes and $services Services. $(machine)"
  }
  publish load-memory.md
  exit
fi
explain_cluster
measure_cluster
for size in $sizes; do measure_files "$size"; done
explain_files
publish memory.md
say "These tables are in $bench/memory.md."
