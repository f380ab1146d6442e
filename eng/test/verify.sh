#!/usr/bin/env bash
# make verify: runs the gate, and the suites of eng/test/suites.sh whose inputs differ from a base commit. Uncommitted files count.
# They run on the JIT. The suites that need images or a release's files are named, and left for make test-all.
#   eng/test/verify.sh --all     runs every suite on the native programs, and reuses no pass (make test-all)
#   eng/test/verify.sh --check   runs nothing, and fails for a tracked path that belongs to no suite or an input that does not exist
#   SINCE=COMMIT                 the base (default: the branch's upstream, or else the main branch)
#   NATIVE=1                     tests the native programs, and leaves no affected suite for make test-all
#   SUITES="NAME..."             runs only these suites, even if unaffected or passed, and reports the other affected ones
#   DRY_RUN=1                    only prints what would run, and for which file
#
# A pass is recorded under the hash of the suite's inputs, so a later run repeats only the suites that changed or failed.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
# shellcheck source=eng/test/steps.sh
. eng/test/steps.sh
# shellcheck source=eng/test/table.sh
. eng/test/table.sh
# shellcheck source=eng/test/changes.sh
. eng/test/changes.sh
# shellcheck source=eng/test/schedule.sh
. eng/test/schedule.sh
mode=${1:-} passes=artifacts/verify program_folders=(agent ca cli controlplane core proxy)
declare -A outcomes keys causes
read -ra named <<<"${SUITES:-}"

refuse() { echo "verify: $*" >&2; exit 64; }
is_native_suite() { [[ " ${native_suites[*]} " == *" $1 "* ]]; }
is_named() { [[ " ${named[*]} " == *" $1 "* ]]; }

# [GIT-OPTION]: reads sorted paths, and names those that no suite has.
find_paths_without_suite() {
  local name
  for name in "${names[@]}"; do list_files "$logs/work" "${inputs[$name]}" "$@"; done | cut -f 2 | sort -u >"$logs/covered"
  comm -23 - "$logs/covered" | sed 's|$| belongs to no suite in eng/test/suites.sh|'
}

find_table_errors() { git ls-files | sort | comm -23 - <(git ls-files --deleted | sort) | find_paths_without_suite --error-unmatch; }

# INDEX: lists the programs' files that name types for the generated serializers.
json_contexts() { GIT_INDEX_FILE=$1 git grep --cached -l JsonSerializable -- "${program_folders[@]}"; }

# Prints a changed file that can break the native programs alone.
find_native_cause() {
  first_changed_file "$(printf '%s\n' "${native_inputs[@]}")" | grep . ||
    diff_from_base --name-only -G JsonSerializable -- "${program_folders[@]}" | sed -n 1p
}

# SUITE: whether only the native programs could show what the change did to it.
needs_native() {
  any_has needs 'images|release' "$1" || { [ -n "$native_cause" ] && is_native_suite "$1"; }
}

# SUITE: sets its cause, and says whether it is due.
is_affected() {
  if is_named "$1" || [ "$1" = gate ]; then return 0; fi
  if [[ $mode = --all || ${when[$1]} = nightly ]]; then
    [ "${when[$1]}" = always ]
    return
  fi
  causes[$1]=$(first_changed_file "${inputs[$1]}")
  if [ -z "${causes[$1]}" ] && is_native_suite "$1"; then causes[$1]=$native_cause; fi
  [ -n "${causes[$1]}" ]
}

# SUITE INDEX: prints the name for a pass. The gate reads every file, and a suite that tests the change itself depends on the base.
key_of() {
  local watched=${inputs[$1]}
  [ "$1" != gate ] || watched=$'**\n**/*.md'
  if is_native_suite "$1"; then watched+=$(printf '%s\n' "${native_inputs[@]}" && json_contexts "$2"); fi
  {
    echo "${commands[$1]}"
    [ "${when[$1]}" != change ] || echo "$base"
    list_files "$2" "$watched"
  } | git hash-object --stdin
}

# SUITE FORM: a pass on the native programs also counts for those that use the JIT.
has_passed() {
  local record=$passes/$1-${keys[$1]}
  [ -e "$record-native" ] || { [ -e "$record-jit" ] && [[ $2 = jit || ${needs[$1]} != programs ]]; }
}

# SUITE: a pass is not recorded if an input changed meanwhile, or if a test was skipped.
run_suite() {
  local launcher=()
  [ "${runs[$1]}" != idle ] || launcher=(eng/test/idle.sh)
  [ "${when[$1]}" != change ] || launcher+=(env "SINCE=$base")
  step "$1" "${launcher[@]}" bash -c "${commands[$1]}" || return
  [ "$(outcome_of "$1")" = passed ] || return 0
  index_working_tree "$logs/after-$1"
  [ "$(key_of "$1" "$logs/after-$1")" != "${keys[$1]}" ] || touch "$passes/$1-${keys[$1]}-$form"
}

# Sets pending to the suites to run, left to those that need the native programs, and the outcomes of all that will not run.
select_suites() {
  local name
  pending=() left=()
  for name in "${names[@]}"; do
    if ! is_affected "$name"; then
      [[ $mode = --all || ${when[$name]} = nightly ]] || outcomes[$name]='not affected'
      continue
    fi
    keys[$name]=$(key_of "$name" "$logs/work")
    if [ $form = jit ] && needs_native "$name" && ! has_passed "$name" native; then left+=("$name"); fi

    if [ "$mode" != --all ] && ! is_named "$name" && has_passed "$name" $form; then
      outcomes[$name]='passed earlier, on the same inputs'
    elif [ $form = jit ] && any_has needs 'images|release' "$name"; then
      outcomes[$name]='affected, and left for make test-all'
    elif [ ${#named[@]} -gt 0 ] && ! is_named "$name"; then
      outcomes[$name]='affected, but left out by SUITES'
    else
      pending+=("$name")
    fi
  done
}

# COMMAND: prints a line for each suite. The command describes those that are pending.
report_suites() {
  local name
  for name in "${names[@]}"; do
    [[ -v outcomes[$name] || " ${pending[*]} " == *" $name "* ]] || continue
    printf '%-14s %s\n' "$name" "${outcomes[$name]:-$("$1" "$name")}"
  done
  [ ${#left[@]} -gt 0 ] || return 0
  [ -z "$native_cause" ] || echo "$native_cause can break the native programs alone."
  echo "Left for make test-all: ${left[*]}. To run them now: make verify SINCE=${base:0:12} NATIVE=1 SUITES=\"${left[*]}\""
}

# shellcheck disable=SC2317 # report_suites calls it
plan_of() { echo "would run${causes[$1]:+, for ${causes[$1]}}"; }

[[ $# -le 1 && $mode =~ ^(--all|--check)?$ ]] || refuse "usage: eng/test/verify.sh [--all|--check]; SINCE=COMMIT names the base"
for switch in NATIVE DRY_RUN; do
  [[ ${!switch:-} =~ ^[01]?$ ]] || refuse "$switch must be 1 or 0, not \"${!switch}\""
  [ "${!switch:-}" != 0 ] || unset $switch
done
git rev-parse -q --verify HEAD >/dev/null 2>&1 || refuse "this is not a Git checkout with a commit"
for name in "${named[@]}"; do
  [ -n "${commands[$name]:-}" ] || refuse "SUITES has no suite \"$name\"; use ${names[*]}"
  [ "${when[$name]}" != nightly ] || refuse "$name is a nightly suite; run it with make test-$name"
done
for name in "${names[@]}"; do expand_inputs "$name" || exit; done
index_working_tree "$logs/work" || exit
if [ "$mode" = --check ]; then
  find_table_errors 2>&1 | grep . && exit 1
  exit 0
fi

find_base || exit
native_cause=$(find_native_cause)
form=jit
if [[ $mode = --all || -n ${NATIVE:-} ]] || any_has needs 'images|release' "${named[@]}"; then form=native; fi
select_suites

if [ "$mode" != --all ]; then
  changes=$(diff_from_base --name-status)
  echo "Files changed since $(git log -1 --format='%h (%s)' "$base"): $(grep -c . <<<"$changes"). SINCE=COMMIT names another base."
  sed -n 's/^A\t//p' <<<"$changes" | sort | find_paths_without_suite
fi
echo "Suites to run: ${pending[*]:-none}. Programs: $form."
if [ -n "${DRY_RUN:-}" ]; then
  report_suites plan_of
  exit
fi

# A pass must stand for the whole suite, on what this script builds and on local clusters, whatever the caller has set.
unset SINCE SUITES NATIVE NO_BUILD KONSUL_BIN CLUSTER MAKEFLAGS PROXY_LIMITS VERSIONS ROUNDS MINUTES ENGINES FAULTS ROWS
mkdir -p $passes
run_all_pending
summarize verify
code=$?
report_suites outcome_of
exit $code
