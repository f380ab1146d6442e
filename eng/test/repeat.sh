#!/usr/bin/env bash
# make test-repeat: runs the test classes that are new or changed since a base commit several times, beside a busy loop on each core.
# A race that passes on a quiet machine tends to fail there. The first round that fails is the last.
#   SINCE=COMMIT   the base, as for make verify
#   ROUNDS=5       how many times the classes run
#   MINUTES=3      no round starts after this time, so a large change gets fewer
#   NO_BUILD=1     uses the existing Release build, and KONSUL_BIN the programs in that folder
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
# shellcheck source=eng/test/steps.sh
. eng/test/steps.sh
# shellcheck source=eng/test/table.sh
. eng/test/table.sh
# shellcheck source=eng/test/changes.sh
. eng/test/changes.sh
end_to_end=Konsul.Mesh.EndToEnd.Tests rounds=${ROUNDS:-5} minutes=${MINUTES:-3}
[[ $rounds =~ ^[1-9][0-9]{0,3}$ && $minutes =~ ^(0|[1-9][0-9]{0,3})$ ]] ||
  { echo "repeat: ROUNDS must be 1 to 9999, and MINUTES 0 to 9999" >&2; exit 64; }

# PROJECT FILE...: prints the full names of the project's test classes that these files declare, in whole or in part.
test_classes_in() {
  local declared
  declared=$(sed -nE 's/^ *([a-z]+ )+class (\w+).*/\2/p' "${@:2}" | sort -u | paste -sd '|')
  dotnet "artifacts/bin/$1/release/$1.dll" -noLogo -noColor -list classes >"$logs/classes" || return
  grep -E "^Konsul\S*[.+]($declared)\$" "$logs/classes" || true
}

# CLASS: prints the suite of an end-to-end class.
suite_of() {
  local namespace=${1#"$end_to_end".} name
  for name in "${!namespaces[@]}"; do
    [[ " ${namespaces[$name]} " != *" ${namespace%.*} "* ]] || { echo "$name"; return; }
  done
  echo e2e
}

# Sets filters to the xunit options for each argument of xunit.sh: a project, or an end-to-end suite.
find_changed_classes() {
  local changed projects project files found class group
  changed=$(diff_from_base --name-only --diff-filter=d -- 'tests/'{unit,integration}'/*.cs' "tests/e2e/$end_to_end/*.cs")
  projects=$(cut -d / -f 3 <<<"$changed" | sort -u)
  for project in $projects; do
    mapfile -t files < <(grep -F "/$project/" <<<"$changed")
    found=$(test_classes_in "$project" "${files[@]}") || return
    for class in $found; do
      group=$project
      [ "$project" != $end_to_end ] || group=$(suite_of "$class")
      if [ "${runs[$group]:-}" = alone ]; then
        echo "Not repeated, because the suite $group needs the machine to itself: $class"
      else
        filters[$group]+=" -class $class"
      fi
    done
  done
}

# Each loop also ends by itself once this script is gone.
start_busy_loops() {
  local loops=()
  for _ in $(seq "$(nproc)"); do
    while kill -0 $$ 2>/dev/null; do :; done >/dev/null 2>&1 &
    loops+=($!)
  done
  # shellcheck disable=SC2064 # the loops are known now
  trap "kill ${loops[*]}; rm -rf '$logs'" EXIT
  disown "${loops[@]}"
}

# NUMBER: fails if a test did.
run_round() {
  local group options code=0
  for group in "${!filters[@]}"; do
    read -ra options <<<"${filters[$group]}"
    step "$1-${group#Konsul.Mesh.}" eng/test/xunit.sh "$group" -- "${options[@]}" || code=1
  done
  return $code
}

index_working_tree "$logs/work" && find_base || exit
if [ -z "${NO_BUILD:-}" ]; then
  step build bash -c 'eng/tools/install-test-tools.sh && make -s build && NO_BUILD=1 eng/build/programs.sh' || { summarize repeat; exit; }
fi
export NO_BUILD=1 KONSUL_BIN=${KONSUL_BIN:-$PWD/artifacts/programs}

declare -A filters=()
find_changed_classes || { printf 'failed: listing the test classes\n0 passed, 1 failed\n'; exit 1; }
[ ${#filters[@]} -gt 0 ] || { printf 'No test class is to be repeated.\n0 passed, 0 failed\n'; exit 0; }

start_busy_loops
deadline=$((SECONDS + 60 * minutes)) round=1
while run_round $round && [ $round -lt "$rounds" ] && [ $SECONDS -lt $deadline ]; do round=$((round + 1)); done
echo "Ran $(grep -o -- ' -class ' <<<"${filters[*]}" | wc -l) test classes beside busy loops, in $round of $rounds rounds."
summarize repeat
