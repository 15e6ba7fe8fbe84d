# Shared by run.sh and memory.sh, which set $port and run in the repository's root.

mkdir -p "${CARGO_TARGET_DIR:-target}/bench"
target=$(cd "${CARGO_TARGET_DIR:-target}" && pwd)
bench=$target/bench
peers=$bench/peers zonewise=${BINARY:-$target/dist/zonewise} certificate=$bench/certs/tls.crt key=$bench/certs/tls.key
admin=http://127.0.0.1:$((port + 1))
pids=

say() {
  printf '%s\n' "$*" >&2
}

fail() {
  say "bench: $*"
  exit 1
}

need() {
  command -v "$1" >/dev/null || fail "$1 is missing: $2"
}

stop_all() {
  for pid in $pids; do kill "$pid" 2>/dev/null || true; done
  wait
  pids=
}
trap stop_all EXIT
trap 'exit 130' INT TERM

need go 'see https://go.dev/doc/install'
need curl 'apt-get install -y curl'
[ -r /proc/self/status ] || fail 'there is no /proc: this needs Linux'
[ -x "${ZONEWISE_CONTROLPLANE:-}" ] || fail 'no test control plane: use `make bench` or `make memory-bench`'

# An input that stays open, because the control plane exits on EOF.
rm -f "$bench/stdin"
mkfifo "$bench/stdin"
exec 3<>"$bench/stdin"
rm "$bench/stdin"

build() {
  say 'Building the peer and zonewise …'
  go build -C benches/peers -o "$peers" .
  [ -n "${BINARY:-}" ] || cargo build --profile dist
  "$zonewise" certs generate --dir "$bench/certs" --dns localhost 127.0.0.1 >/dev/null
}

# start NAME COMMAND…: runs COMMAND in the background.
start() {
  name=$1
  shift
  : >"$bench/$name.log"
  "$@" <&3 >"$bench/$name.log" 2>&1 &
  pids="$! $pids"
  echo $! >"$bench/$name.pid"
}

# wait_until NAME COMMAND…: retries COMMAND. Fails after five minutes, or if program NAME exits.
wait_until() {
  name=$1 tries=3000
  shift
  until "$@" >/dev/null 2>&1; do
    tries=$((tries - 1))
    if [ "$tries" -eq 0 ] || ! kill -0 "$(cat "$bench/$name.pid")" 2>/dev/null; then
      fail "$name: \`$*\` failed; the end of its log: $(tail -n 3 "$bench/$name.log")"
    fi
    sleep 0.1
  done
}

# Sets $kubeconfig. Disables the audit log, and the controllers that would modify the generated objects.
start_control_plane() {
  say 'Starting the control plane …'
  start controlplane "$ZONEWISE_CONTROLPLANE" up --controllers serviceaccount-controller --scheduler=false --kwok=false \
    --apiserver-arg=--audit-log-path=
  wait_until controlplane grep -q kubeconfig "$bench/controlplane.log"
  kubeconfig=$(sed -n 's/.*"kubeconfig":"\([^"]*\)".*/\1/p' "$bench/controlplane.log")
}

# start_zonewise FLAG…
start_zonewise() {
  start zonewise "$zonewise" serve "$@" --shutdown-delay-duration 0s --webhook-bind-address "127.0.0.1:$port" \
    --metrics-bind-address "${admin#http://}" --status-bind-address "127.0.0.1:$((port + 2))" \
    --tls-cert-file "$certificate" --tls-private-key-file "$key"
  wait_until zonewise curl --silent --fail "$admin/readyz"
}

# CPU time of program $1 in milliseconds.
cpu_of() {
  awk -v ticks="$(getconf CLK_TCK)" '{print ($14 + $15) * 1000 / ticks}' "/proc/$(cat "$bench/$1.pid")/stat"
}

# A field of program $1's /proc/PID/status, in MiB.
memory_of() {
  awk -v field="$2:" '$1 == field {printf "%.1f", $2 / 1024}' "/proc/$(cat "$bench/$1.pid")/status"
}

# calc DIGITS EXPRESSION
calc() {
  awk "BEGIN {printf \"%.$1f\", $2}"
}

row() {
  printf '| %s ' "$@"
  echo '|'
}

# header NAME…: the first two lines of a table.
header() {
  row "$@"
  shift
  printf '|---|'
  printf -- '--:|%.0s' "$@"
  echo
}

# Prints the report and saves it as $1. `set -e` misses errors in its substitutions, so any message counts as a failure.
publish() {
  report 2>"$bench/errors" | tee "$bench/$1"
  [ ! -s "$bench/errors" ] || fail "$1 reports a failure: $(head "$bench/errors")"
}

machine() {
  echo "$(date +%F), $(getconf _NPROCESSORS_ONLN) processors$(sed -n 's/^model name[^:]*:/,/p' /proc/cpuinfo | head -n 1)," \
    "$(rustc --version | cut -d ' ' -f 1,2), $(go version | cut -d ' ' -f 3)."
}
