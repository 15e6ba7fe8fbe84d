# shellcheck shell=bash disable=SC2034 # The scripts that read this file use its variables.
# What the scripts of the cluster share. Its addresses exist only in its own network namespaces.

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
controllers=(cpu cpuacct cpuset memory devices freezer blkio pids systemd)
# Each node is alone in its zone. Node number N has the address $node_net.1N, and its pods have $pod_net.N.0/24.
declare -A number_of=([node-a]=1 [node-b]=2 [node-c]=3)
node_net=10.77.0
pod_net=10.244
service_net=10.96
control_plane=$node_net.1

fail() {
  echo "$1" >&2
  exit 1
}

# Usage: retry COMMAND... Waits for up to two minutes until it succeeds.
retry() {
  local deadline=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || "$@" || fail "Gave up on: $*"
    sleep 0.5
  done
}

# Usage: cgroup_of CONTROLLER NODE. A node's cgroup lies below the caller's own, so that the caller's limits still hold.
cgroup_of() {
  local own
  own=$(sed -nE "s/^[0-9]+:(name=)?$1://p" /proc/self/cgroup)
  echo "/sys/fs/cgroup/$1${own%/}/${NODES_STATE##*/}-$2"
}
