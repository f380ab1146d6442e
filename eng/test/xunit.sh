#!/usr/bin/env bash
# Builds and runs xunit suites, names every skipped and failed test, and ends with "N passed, N failed[, N skipped]".
#   eng/test/xunit.sh SUITE... [-- XUNIT-OPTION...]
#   SUITE        unit, integration, an xunit suite of eng/test/suites.sh, or the name of a unit or integration test project
#   NO_BUILD=1   uses the existing Release build, programs and tools
#   KONSUL_BIN   the programs under test (default: dist/bin; a plain build for smoke and tutorials alone)
#   JOBS         test projects that run at once (default: one more than there are cores), and classes of an end-to-end suite
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
# shellcheck source=eng/test/table.sh
. eng/test/table.sh
# shellcheck source=eng/tools/third-party.sh
. eng/tools/third-party.sh
e2e=Konsul.Mesh.EndToEnd.Tests
simulation=Konsul.Mesh.Simulation.Tests
comparison=Konsul.Mesh.Comparison.Tests # eng/k8s/compare.sh runs this suite on a cluster
results=$PWD/artifacts/test-results
slots=${JOBS:-$(($(nproc) + 1))}
isolate=()

# SUITE: prints the xunit options that select it. The suite whose namespaces are "others" has the tests that no other suite names.
filter() {
  local selected=${namespaces[$1]} option=-namespace name
  [ "$selected" != others ] || selected=${namespaces[*]/others/} option=-namespace-
  for name in $selected; do echo "$option $e2e.$name"; done
}

# PROJECT OPTION...
# A shell ignores SIGINT in background jobs and their children, but some tests send it. Spinning pool threads and
# recompiling methods with fewer than 5,000 (0x1388) calls cost short-lived processes more CPU than they save.
xunit() {
  [ "$1" != $e2e ] || local -x DOTNET_TC_CallCountThreshold=1388
  DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_TieredPGO=0 timeout --foreground 45m "${isolate[@]}" \
    env --default-signal=INT dotnet "artifacts/bin/$1/release/$1.dll" -noLogo -noColor "${@:2}"
}

# Every test belongs to exactly one suite.
check_partition() {
  local suite options problems
  problems=$(
    diff <(xunit $e2e -list methods | grep "^$e2e" | sort) <(
      for suite in "${!namespaces[@]}"; do
        read -rd '' -a options < <(filter "$suite")
        xunit $e2e -list methods "${options[@]}" | grep "^$e2e" || echo "the suite $suite is empty"
      done | sort
    )
    git grep --untracked -lE '^\s*\[(Fact|Theory)\b' -- '*.cs' |
      grep -vE "^tests/((unit|integration)/[^/]+\.Tests|e2e/($e2e|$comparison|Konsul.Mesh.(Aspire|Framework|Manifests).Tests))/" |
      sed 's/^/no suite runs /'
    git grep --untracked -oE 'Trait\("Suite", "[^"]*"' -- '*.cs' | grep -vE '^tests/(unit|integration)/.*"(long|simulation)"$' |
      sed 's/^/no suite has the trait in /'
    git grep --untracked -lE '^\s*\[(Fact|Theory|InlineData)\(.*\b(Explicit|Skip) *=' -- '*.cs' | sed 's/^/a test is switched off in /'
  )
  [ -z "$problems" ] || { printf '%s\nfailed: partition\n0 passed, 1 failed\n' "$problems"; return 1; }
  echo "1 passed, 0 failed"
}

# NAME PROJECT OPTION...: prints a report and writes "PASSED FAILED SKIPPED" to NAME.counts.
run() {
  local out=$results/$1 began=$SECONDS TIMEFORMAT='%0U %0S' code user system p f s
  { time xunit "$2" -xml "$out.xml" "${@:3}" "${extra[@]}" >"$out.log" 2>&1; } 2>"$out.cpu"
  code=$?
  read -r user system < <(tail -n 1 "$out.cpu")
  count() { grep -so '<assembly [^>]*>' "$out.xml" | sed -nE "s/.* $1=\"([0-9]+)\".*/\1/p"; }
  p=$(($(count passed) + 0)) f=$(($(count failed) + $(count errors) + 0)) s=$(($(count skipped) + $(count not-run) + 0))
  {
    if [ "$f" -eq 0 ] && { [ "$code" -ne 0 ] || [ $((p + s + ${#extra[@]})) -eq 0 ]; }; then
      f=1
      tail -n 40 "$out.log"
      echo "failed: $1 crashed, timed out or has no tests (exit code $code)"
    fi
    grep -v '^\s*$' "$out.log" | grep -A 40 -E '\[(FAIL|ERROR|FATAL ERROR)\]|Cleanup Failure' | head -n 400
    sed -nE '/\[SKIP\]$/{N; s/^ *Konsul\.Mesh\.(.*) \[SKIP\]\n */SKIP \1: /p}' "$out.log"
    grep -soE '<test [^>]*result="NotRun"' "$out.xml" | sed -E 's/.* name="Konsul\.Mesh\.([^"]*)".*/SKIP \1: runs only with -explicit on/'
    printf '%-28s %4d s, %4d s of CPU  %4d passed, %d failed, %d skipped\n' "$1" $((SECONDS - began)) $((user + system)) "$p" "$f" "$s"
  } >"$out.report"
  cat "$out.report"
  echo "$p $f $s" >"$out.counts"
}

# NAME PROJECT OPTION...: runs it in the background as soon as a job slot is free.
start() {
  while [ "$(jobs -rp | wc -l)" -ge "$slots" ]; do wait -n; done
  started+=("$1")
  rm -f "$results/$1".{xml,counts}
  run "$@" &
}

abort() { printf 'failed: %s\n0 passed, 1 failed\n' "$1"; exit 1; }
is_project() { [[ $1 == *.Tests ]] && [[ -d tests/unit/$1 || -d tests/integration/$1 ]]; }
wants() { [[ " ${suites[*]} " =~ \ ($1)\  ]]; }

suites=()
while [ $# -gt 0 ] && [ "$1" != -- ]; do suites+=("$1"); shift; done
extra=("${@:2}")
# The table's suites that this script runs, and those of them that test dist/bin. The gate runs smoke on a plain build.
known=unit\|integration published=
for suite in "${names[@]}"; do
  [ "${commands[$suite]}" = "eng/test/xunit.sh $suite" ] || continue
  known+=\|$suite
  [[ ${needs[$suite]} != programs || $suite = smoke ]] || published+=${published:+|}$suite
done
for suite in "${suites[@]:-}"; do
  [[ $suite =~ ^($known|comparison|partition)$ ]] || is_project "$suite" ||
    { echo "test: unknown suite \"$suite\"; use a test project or one of ${known//|/, }" >&2; exit 64; }
done

if [ -z "${NO_BUILD:-}" ]; then
  if wants "long|tutorials|$published"; then
    eng/tools/install-test-tools.sh &
  elif wants 'integration|smoke|[^ ]+\.Tests'; then
    eng/tools/install-test-tools.sh gate &
  fi
  echo "Building"
  solution=Konsul.Mesh.sln
  if [ "${suites[*]}" = unit ]; then
    solution=artifacts/unit-tests.slnf
    projects=$(printf '"%s",' tests/unit/*/*.csproj)
    mkdir -p artifacts
    echo "{\"solution\": {\"path\": \"../Konsul.Mesh.sln\", \"projects\": [${projects%,}]}}" >$solution
  fi
  eng/build/dotnet.sh build $solution -c Release -v q -nologo -clp:NoSummary || abort build
  wait
fi
find_node || echo "Node.js $node_version is missing."
if [ -z "${KONSUL_BIN:-}" ]; then
  if wants "$published"; then
    [ -n "${NO_BUILD:-}" ] || eng/build/dist.sh || abort dist
  elif wants 'smoke|tutorials'; then
    NO_BUILD=1 eng/build/programs.sh || abort programs
    export KONSUL_BIN=$PWD/artifacts/programs
  fi
fi
if wants proxyless; then
  install_grpc_python || echo "Tests that need grpcio will be skipped."
  eng/tools/grpc-go.sh
  case $? in
    0) ;;
    69) echo "Tests that need Go's gRPC will be skipped." ;;
    *) abort "building the Go gRPC app" ;;
  esac
fi
if wants tutorials; then NO_BUILD='' ANALYZERS=true eng/build/library.sh || abort "packing the library"; fi
if wants deployments; then install_cni_bridge || echo "The test of Nomad's sidecars will be skipped."; fi
if wants upgrade && [ -z "${PREVIOUS_DIST:-}" ]; then
  PREVIOUS_DIST=$(eng/release/previous-release.sh) || abort "building the previous release"
  export PREVIOUS_DIST
fi
if wants partition; then
  [ ${#suites[@]} -eq 1 ] || { echo "test: partition runs by itself" >&2; exit 64; }
  check_partition
  exit
fi

mkdir -p "$results"
started=()
for suite in "${suites[@]}"; do
  if [ "$suite" = simulation ] || [ "$suite" = long ]; then
    [ "$suite" = long ] || start simulation $simulation
    for project in $(git grep --untracked -lF "Trait(\"Suite\", \"$suite\")" -- 'tests/*.cs' | cut -d/ -f3 | sort -u); do
      start "$suite-${project#Konsul.Mesh.}" "$project" -trait "Suite=$suite"
    done
  elif [ "$suite" = comparison ]; then
    start comparison $comparison
  elif is_project "$suite"; then
    start "${suite#Konsul.Mesh.}" "$suite" -trait- Suite=simulation
  elif [ -d "tests/$suite" ] && [ "$suite" != e2e ]; then
    # Largest first, so that the small projects fill the end.
    for project in $(du -s tests/"$suite"/*.Tests | sort -rn | cut -d/ -f3 | grep -vxF $simulation); do
      start "${project#Konsul.Mesh.}" "$project" -trait- Suite=simulation -trait- Suite=long
    done
  else
    read -rd '' -a options < <(filter "$suite")
    [ "${classes[$suite]}" = serial ] || options+=(-parallelMode collections -maxThreads "$slots")
    # Chromium fails requests with ERR_NETWORK_CHANGED when an address changes, as when other tests create their networks.
    # Node's xDS server listens on every interface.
    if [[ $suite =~ ^(ui|proxyless)$ ]] && unshare --net ip link set lo up 2>/dev/null; then
      case $suite in
        ui) eng/build/ui.sh dev >/dev/null ;;
        proxyless) npm ci --prefix tests/support/grpc-apps --ignore-scripts --no-audit --prefer-offline --silent ;;
      esac || abort "installing the npm packages of $suite"
      isolate=(unshare --net sh -c 'ip link set lo up && exec "$@"' sh)
    fi
    start "$suite" $e2e "${options[@]}"
    isolate=()
    # End-to-end suites would starve each other of CPU.
    [ "$suite" = smoke ] || wait
  fi
done
wait

(cd "$results" && "$OLDPWD/eng/test/timings.sh" -n 10 "${started[@]/%/.xml}" 2>/dev/null)
passed=0 failed=0 skipped=0
for name in "${started[@]}"; do
  read -r p f s <"$results/$name.counts" || p=0 f=1 s=0
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  grep -soE '<test [^>]*result="Fail"' "$results/$name.xml" | sed -E 's/.* name="([^"]*)".*/failed: \1/'
done
if [ "$failed" -gt 0 ]; then
  for name in "${started[@]}"; do cat "$results/$name.log"; done | eng/test/failures.sh
  echo "Full logs are in ${results#"$PWD"/}"
fi
echo "$passed passed, $failed failed$([ "$skipped" -eq 0 ] || echo ", $skipped skipped")"
[ "$failed" -eq 0 ] && [ $((passed + skipped)) -gt 0 ]
