#!/usr/bin/env bash
# guest.sh BIN DOTNET BENCH CASE...: runs the checks inside the virtual machine. Its last line gives their exit code.
set -euo pipefail
[ -n "${PEER_ADDRESS:-}" ] || { echo "run this through eng/suites/cgroup2.sh" >&2; exit 64; }
dotnet=$2 bench=$3
export TMPDIR=/dev/shm HOME=/dev/shm KONSUL_BIN=$1

# Reading the programs here charges their pages to the root cgroup, so a proxy's memory.peak has only what the kernel cannot reclaim.
# A copy on tmpfs would not do: the proxy would count its own code as shared memory, and take it from its budget.
cat "$KONSUL_BIN"/konsul-{proxy,server} | wc --bytes >/dev/null

# An emulator translates code again whenever the JIT has written near it.
export DOTNET_EnableWriteXorExecute=0 DOTNET_TieredPGO=0 DOTNET_TC_CallCounting=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0

echo "Linux $(uname -r); tcp_rmem $(xargs </proc/sys/net/ipv4/tcp_rmem); tcp_wmem $(xargs </proc/sys/net/ipv4/tcp_wmem)"
ulimit -n 65536
status=0
"$dotnet" "$bench" cgroup2 "$PEER_ADDRESS" "${@:4}" </dev/null || status=$?
echo "checks ended with $status"
