# Replays the same random traces through zonewise and through Kubernetes' EndpointSlice reconciler with its topology
# cache (peers/), and compares the results. Also writes the tables to target/bench/simulate.md.
#
# Environment variables: SEEDS (60), FIRST_SEED (1), EVENTS per trace (200), SLICE_SIZE (100). Arguments go to `zonewise
# simulate`, as in `benches/simulate.sh --keep-in-zone 0.08`.
#
# BINARY names a zonewise to use instead of the debug build.
#
# `benches/simulate.sh callers` plays examples/callers/ instead, and compares weights by CPU with weights by callers.
# `benches/simulate.sh demand` plays a model population, and compares the true in-zone share and overload.
# `benches/simulate.sh day` does so for each minute of a life-like day. Its FIRST_SEED is 7.
set -eu

seeds=${SEEDS:-60} first=${FIRST_SEED:-1} events=${EVENTS:-200} slice_size=${SLICE_SIZE:-100}

cd "$(dirname "$0")/.."
mkdir -p "${CARGO_TARGET_DIR:-target}/bench"
target=$(cd "${CARGO_TARGET_DIR:-target}" && pwd)
bench=$target/bench zonewise=${BINARY:-$target/debug/zonewise}
traces=$bench/traces.jsonl

say() {
  printf '%s\n' "$*" >&2
}

build() {
  say 'Building Kubernetes’ side …'
  go build -C benches/peers -o "$bench/peers" .
  # Nothing is timed, so a debug build is enough.
  say 'Building zonewise …'
  [ -n "${BINARY:-}" ] || cargo build --quiet
}

# measure zonewise|kubernetes KEY: prints a number from the JSON result.
measure() {
  sed -n "s/^      \"$2\": \([-0-9.e]*\).*/\1/p" "$bench/simulate-$1.json"
}

# by_event zonewise|kubernetes KIND: prints the numbers of hint changes and of events.
by_event() {
  awk -F '[:,]' -v kind="\"$2\"" '
    index($0, kind) {inside = 1}
    inside && /"events"/ {events = $2}
    inside && /"hintChanges"/ {print $2 + 0, events + 0; exit}' "$bench/simulate-$1.json"
}

calculate() {
  awk "BEGIN {printf \"$1\", $2}"
}

count_row() {
  ours=$(measure zonewise "$2") theirs=$(measure kubernetes "$2")
  printf '| %s | %s | %s |\n' "$1" "$ours" "$theirs"
}

percent_row() {
  printf '| %s | %s %% | %s %% |\n' "$1" "$(calculate '%.2f' "100 * $(measure zonewise "$2")")" \
    "$(calculate '%.2f' "100 * $(measure kubernetes "$2")")"
}

event_row() {
  ours=$(by_event zonewise "$1") theirs=$(by_event kubernetes "$1")
  [ -z "$ours" ] || printf '| %s | %s | %s | %s |\n' "$1" "${ours#* }" "${ours% *}" "${theirs% *}"
}

# verdict NAME MAXIMUM RESULT CONDITION: prints a table row.
verdict() {
  printf '| %s | %s | %s | %s |\n' "$1" "$2" "$3" "$(awk "BEGIN {print ($4) ? \"yes\" : \"no\"}")"
}

ratio() {
  calculate '%.3f' "$(measure zonewise "$1") / $(measure kubernetes "$1")"
}

report() {
  behind=$(calculate '%.3f' "100 * ($(measure kubernetes meanInZoneShare) - $(measure zonewise meanInZoneShare))")
  cat <<END
$seeds traces of $events events from seed $first on, slices of at most $slice_size${flags:+, \`$flags\`}

| | zonewise | Kubernetes |
|---|--:|--:|
$(count_row 'hint changes on existing endpoints' hintChanges)
$(count_row '… from one zone to another' movedHints)
$(count_row 'hints turned on or off' flips)
$(count_row 'states with hints' hintedStates)
$(count_row 'violations' violations)
$(percent_row 'worst overload' worstOverload)
$(percent_row 'worst overload of a state, mean' meanOverload)
$(percent_row 'traffic in its zone, mean' meanInZoneShare)
$(count_row 'slices written by Kubernetes' controllerWrites)
| slices resubmitted after drift | $(measure zonewise driftWrites) | |

Hint changes on existing endpoints, by event:

| event | events | zonewise | Kubernetes |
|---|--:|--:|--:|
$(for kind in podAdded podRemoved podReplaced nodeAdded nodeRemoved nodeResized zoneLost zoneBack; do event_row $kind; done)

| target | at most | reached | |
|---|--:|--:|--:|
$(verdict 'changed hints, of Kubernetes’' 0.30 "$(ratio hintChanges)" "$(ratio hintChanges) <= 0.30")
$(verdict '… only moves between zones' 0.30 "$(ratio movedHints)" "$(ratio movedHints) <= 0.30")
$(verdict 'traffic in its zone, percentage points behind' 0.2 "$behind" "$behind <= 0.2")
$(verdict 'violations' 0 "$(measure zonewise violations)" "$(measure zonewise violations) == 0")
END
}

# callers_cell COMMAND…: plays $trace, and prints the worst overload and the in-zone share.
callers_cell() {
  "$@" --trace "$trace" >"$bench/simulate-callers.json"
  calculate ' %.0f %% / %.0f %% |' "100 * $(measure callers worstOverload), 100 * $(measure callers meanInZoneShare)"
}

callers_report() {
  cat <<END
Worst overload / traffic in its zone, by the callers' true traffic:

| trace | Kubernetes' Auto | Auto, CPU | Overlap, CPU | Auto, callers | Overlap, callers |
|---|--:|--:|--:|--:|--:|
END
  set -- "$zonewise" simulate --output json "$@"
  for name in two-zones same-zones ingress moving; do
    trace=examples/callers/$name.jsonl
    printf '| %s |' "$name"
    callers_cell "$bench/peers" replay
    callers_cell "$@" --heuristic Auto --ignore-callers
    callers_cell "$@" --heuristic Overlap --ignore-callers
    callers_cell "$@" --heuristic Auto
    callers_cell "$@" --heuristic Overlap
    echo
  done
}

flags=$*
build
say 'Playing …'
if [ "${1:-}" = callers ]; then
  shift
  callers_report "$@"
  exit
fi
if [ "${1:-}" = demand ] || [ "${1:-}" = day ]; then
  name=$1
  shift
  case $name in
    demand) set -- --demand callers,cpu --seed "$first" "$@" ;;
    day) set -- --demand day --list-windows --seed "${FIRST_SEED:-7}" "$@" ;;
  esac
  "$zonewise" simulate --output json "$@" >"$bench/$name.json"
  "$bench/peers" demand --result "$bench/$name.json" >"$bench/$name.md"
  cat "$bench/$name.md"
  exit
fi
"$zonewise" simulate --seed "$first" --seeds "$seeds" --events "$events" --slice-size "$slice_size" \
  --write-trace "$traces" --output json "$@" >"$bench/simulate-zonewise.json"
"$bench/peers" replay --trace "$traces" --slice-size "$slice_size" >"$bench/simulate-kubernetes.json"
report | tee "$bench/simulate.md"
say "These tables are in $bench/simulate.md."
# The targets are those of the default settings.
settings=$flags${SEEDS:-}${FIRST_SEED:-}${EVENTS:-}${SLICE_SIZE:-}
if [ -z "$settings" ] && grep -q '| no |$' "$bench/simulate.md"; then
  say 'A target is missed.'
  exit 1
fi
