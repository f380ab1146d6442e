#!/usr/bin/env bash
# Builds, runs every test project as its own program, closes with one line "N passed, N failed[, N skipped]".
#   --fast   only the unit ring (no processes, no dist)
set -uo pipefail
cd "$(dirname "$0")/.."

fast=0
[ "${1:-}" = --fast ] && fast=1
slow_ring="Konsul.Mesh.EndToEnd.Tests Konsul.Mesh.Manifests.Tests"

[ "$fast" -eq 1 ] || eng/install-test-tools.sh
echo "== build"
dotnet build Konsul.Mesh.sln -c Release -v q -nologo -clp:NoSummary || { echo "0 passed, 1 failed"; exit 1; }

results=$PWD/artifacts/test-results
rm -rf "$results" && mkdir -p "$results"
passed=0 failed=0 skipped=0

# A shell's & leaves SIGINT ignored, and programs keep that; some tests send it.
# PROJECT[-SHARD] [FILTER...]. Idle pool threads do not spin: the suites share few cores.
run() {
  env --default-signal=INT DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 \
    dotnet "artifacts/bin/${1%-*}/release/${1%-*}.dll" -noLogo -noColor -xml "$results/$1.xml" "${@:2}" >"$results/$1.log" 2>&1
  echo $? >"$results/$1.code"
}

report() {
  local project=$1 code counts p f s e n
  echo "== $project"
  code=$(cat "$results/$project.code" 2>/dev/null || echo 1)
  counts=$(grep -o '<assembly [^>]*>' "$results/$project.xml" 2>/dev/null)
  count() { sed -nE "s/.* $1=\"([0-9]+)\".*/\1/p" <<<"$counts" | head -n 1; }
  p=$(count passed) f=$(count failed) s=$(count skipped) e=$(count errors) n=$(count not-run)
  if [ -z "$p" ] || { [ "$code" -ne 0 ] && [ "${f:-0}" -eq 0 ] && [ "${e:-0}" -eq 0 ]; }; then
    echo "   did not finish (exit code $code)"
    tail -n 40 "$results/$project.log"
    failed=$((failed + 1))
    passed=$((passed + ${p:-0}))
    return
  fi
  f=$((f + ${e:-0}))
  echo "   $p passed, $f failed, $s skipped"
  [ "$f" -gt 0 ] && grep -v -E '^\s*$' "$results/$project.log" | grep -A 12 -E '\[(FAIL|ERROR)\]|error' | head -n 200
  [ "$s" -gt 0 ] && grep -A 1 -E '\[SKIP\]' "$results/$project.log" | grep -v '^--' | sed 's/^/  /'
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s + ${n:-0}))
}

# Two queues. One publishes the programs and runs most tests that need them, which wait more than they compute. The other runs all
# other projects, then the rest of those tests.
e2e=Konsul.Mesh.EndToEnd.Tests
if [ "$fast" -eq 0 ]; then
  {
    eng/dist.sh
    published=$?
    echo $published >"$results/dist.code"
    [ $published -ne 0 ] || run $e2e -namespace- $e2e.Deployments -namespace- $e2e.Clients
  } &
fi
for dir in tests/*/*.Tests; do
  project=$(basename "$dir")
  [[ " $slow_ring " == *" $project "* ]] && continue
  run "$project"
  report "$project"
done
if [ "$fast" -eq 0 ]; then
  until [ -s "$results/dist.code" ]; do sleep 1; done
  [ "$(cat "$results/dist.code")" -eq 0 ] || { echo "failed: dist"; echo "$passed passed, $((failed + 1)) failed"; exit 1; }
  run Konsul.Mesh.Manifests.Tests
  run $e2e-2 -namespace $e2e.Deployments -namespace $e2e.Clients -trait- Suite=soak
  wait
  for project in Konsul.Mesh.Manifests.Tests $e2e $e2e-2; do report "$project"; done
fi

# Once more by name, where a reader of the last lines sees them.
grep -hoE '<test [^>]*result="Fail"' "$results"/*.xml 2>/dev/null | sed -E 's/.* name="([^"]*)".*/failed: \1/'
if [ "$skipped" -gt 0 ]; then
  echo "$passed passed, $failed failed, $skipped skipped"
else
  echo "$passed passed, $failed failed"
fi
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
