#!/usr/bin/env bash
# make test-cgroup2: slow readers under memory limits on cgroup v2, which counts socket buffers against a limit.
# Boots Debian's kernel in a virtual machine without swap or a network device. NO_BUILD=1 uses the programs and the benchmark as they are.
#   eng/suites/cgroup2.sh [CASE...]   runs only the named cases, such as http-uploads-300 (bench/README.md)
#   KONSUL_BIN=folder                 tests programs that were built elsewhere
#   TRANSFER_MIB=4                    the size of each transfer
#   MINUTES=120                       stops the machine after this time
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/suites/checks.sh
. eng/suites/checks.sh
# shellcheck source=eng/suites/vm/machine.sh
. eng/suites/vm/machine.sh

minutes=${MINUTES:-120}
[[ $minutes =~ ^[1-9][0-9]{0,3}$ ]] || { echo "test-cgroup2: MINUTES must be 1 to 9999" >&2; exit 64; }
cases=("$@")
[ $# -gt 0 ] || cases=(http-{downloads,uploads}-3000
  {http2,tcp,ingress,ingress-warm,ingress-many-http2,ingress-tcp}-{downloads,uploads}-300)
bench=$PWD/artifacts/bin/Konsul.Mesh.Bench/release/Konsul.Mesh.Bench.dll
results=artifacts/cgroup2

build() {
  [ -n "${KONSUL_BIN:-}" ] || eng/build/dist.sh || return
  eng/build/dotnet.sh build bench/Konsul.Mesh.Bench -c Release -v q -nologo -clp:NoSummary
}

require_machine "cgroup v2"
[ -n "${NO_BUILD:-}" ] || build || abort_suite "cgroup v2: the build failed"
programs=$(realpath -m "${KONSUL_BIN:-dist/bin}")
for file in "$programs"/konsul-{proxy,server} "$bench"; do [ -f "$file" ] || abort_suite "cgroup v2: $file is missing"; done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p $results

# With -icount, the clock of a busy machine advances by 1 ns per instruction. Bursts then keep their speed relative to the proxy's timers,
# and nothing times out because the host is slow. It runs one core at a time, so a second one would only spin on the first one's locks.
# Westmere has the AES instructions, without which TLS would slow the transfers too much for the kernel to enlarge their buffers.
emulator=(-accel tcg -cpu Westmere -smp 1 -icount shift=0)
if kvm_works; then accelerator=("${kvm[@]}"); else accelerator=("${emulator[@]}"); fi

echo "cgroup v2: ${#cases[@]} cases under ${accelerator[1]}; the console is in $results/console.log"
pack_initramfs eng/suites/cgroup2/boot.sh env "TRANSFER_MIB=${TRANSFER_MIB:-}" \
  "$PWD/eng/suites/cgroup2/guest.sh" "$programs" "$(realpath "$(command -v dotnet)")" "$bench" "${cases[@]}"
# Kernel messages, such as the report of an OOM kill, start with a timestamp in brackets.
boot $((minutes * 60)) PEER_ADDRESS=192.0.2.2 "${accelerator[@]}" | tee $results/console.log | grep -av --line-buffered '^\[' || true

passed=$(grep -ac '^passed: ' $results/console.log || true)
failed=$(grep -ac '^failed: ' $results/console.log || true)
if [ "$failed" = 0 ] && ! grep -aq '^checks ended with 0' $results/console.log || ! grep -aq '^checks ended' $results/console.log; then
  echo "failed: cgroup v2: the checks ended early, or did not end within $minutes minutes"
  failed=$((failed + 1))
fi
echo "cgroup v2 took $SECONDS s"
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
