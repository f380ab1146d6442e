#!/usr/bin/env bash
# soak.sh MINUTES SEED: SoakTests on Raft and on etcd at the same time, then HealingTests, UnforeseenFaultTests and ReplacingSoakTests.
# Every round is logged in artifacts/soak. ENGINES selects among Raft, Etcd, Healing, Unforeseen and Replacing, and
# FAULTS=clock,disk-lost only the kinds of fault that start with these words.
set -euo pipefail
cd "$(dirname "$0")/../.."
[[ ${1:-} =~ ^[1-9][0-9]{0,3}$ && ${2:-} =~ ^[0-9]{1,9}$ ]] || { echo "soak: MINUTES must be 1 to 9999 and SEED a whole number" >&2; exit 64; }
export SOAK_MINUTES=$1 SOAK_SEED=$2 SOAK_FAULTS=${FAULTS:-}
engines=${ENGINES:-Raft Etcd Healing Unforeseen Replacing}
for engine in $engines; do
  [[ $engine =~ ^(Raft|Etcd|Healing|Unforeseen|Replacing)$ ]] ||
    { echo "soak: ENGINES must be among Raft, Etcd, Healing, Unforeseen and Replacing" >&2; exit 64; }
done
project=Konsul.Mesh.EndToEnd.Tests results=artifacts/soak

if [ -z "${NO_BUILD:-}" ]; then
  eng/tools/install-test-tools.sh
  eng/build/dist.sh
  eng/build/dotnet.sh build "tests/e2e/$project" -c Release -v q -nologo -clp:NoSummary
fi
rm -rf $results && mkdir -p $results
echo "soak: $1 minutes from seed $2; follow it in $results"
# As in eng/test/xunit.sh: six servers on two cores cannot afford spinning threads and early recompilation.
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=1388
for engine in $engines; do
  # The healing run starves a server on purpose, and the replacing run has 20 hosts, so each of the last three runs alone.
  [[ $engine =~ ^(Raft|Etcd)$ ]] || wait
  env --default-signal=INT dotnet "artifacts/bin/$project/release/$project.dll" -noLogo -noColor -showLiveOutput \
    -method "*.Soak_$engine" -xml "$results/$engine.xml" >"$results/$engine.log" 2>&1 &
done
wait

passed=0 failed=0 skipped=0
for engine in $engines; do
  case $(grep -soE 'result="\w+"' "$results/$engine.xml") in
    *Pass*) passed=$((passed + 1)); grep -o -m 1 'soak on .*' "$results/$engine.log" ;;
    *Skip*) skipped=$((skipped + 1)); grep -A 1 -F '[SKIP]' "$results/$engine.log" ;;
    *)
      failed=$((failed + 1))
      tail -n 400 "$results/$engine.log"
      grep -oE '(violation in|soak on) .*' "$results/$engine.log" | awk '!seen[$0]++' || true
      echo "failed: soak on $engine"
      ;;
  esac
done
echo "$passed passed, $failed failed, $skipped skipped"
[ $failed = 0 ]
