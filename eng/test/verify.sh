#!/usr/bin/env bash
# make verify: runs the gate, and the suites of eng/test/suites.sh whose inputs differ from a base commit. Uncommitted files count.
#   eng/test/verify.sh --all     runs every suite on the native programs, and reuses no pass (make test-all)
#   eng/test/verify.sh --check   runs nothing, and fails for a tracked path that belongs to no suite or an input that does not exist
#   SINCE=COMMIT            the base (default: the branch's upstream, or else the main branch)
#   NATIVE=1                tests the native programs even if the change does not need them
#   SUITES="NAME..."        runs only these suites, affected or not, and reports the other affected ones as left out
#   DRY_RUN=1               only prints what would run, and for which file
#
# A suite's inputs are listed with their blob IDs, once for the base and once for the working tree. The suite is affected if the two
# lists differ. A pass is recorded under the hash of the second list, so a later run repeats only the suites that changed or failed.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
# shellcheck source=eng/test/steps.sh
. eng/test/steps.sh
mode=${1:-} passes=artifacts/verify
[ "${NATIVE:-}" != 0 ] || unset NATIVE
[ "${DRY_RUN:-}" != 0 ] || unset DRY_RUN

refuse() { echo "verify: $*" >&2; exit 64; }
[[ $# -le 1 && $mode =~ ^(--all|--check)?$ ]] || refuse "usage: eng/test/verify.sh [--all|--check]; SINCE=COMMIT names the base"
git rev-parse -q --verify HEAD >/dev/null 2>&1 || refuse "this is not a Git checkout with a commit"

names=()
declare -A needs runs commands inputs outcomes keys causes
suite() {
  names+=("$1")
  needs[$1]=$2 runs[$1]=$3 commands[$1]=$4
  inputs[$1]=$(printf '%s\n' "${@:5}")
}
# shellcheck source=eng/test/suites.sh
. eng/test/suites.sh

for name in ${SUITES:-}; do
  [ -n "${commands[$name]:-}" ] || refuse "SUITES has no suite \"$name\"; use ${names[*]}"
done

# INDEX: fills an index file of our own with the working tree. The user's index is only read.
index_working_tree() {
  cp -p "$(git rev-parse --git-path index)" "$1" && GIT_INDEX_FILE=$1 git add --all
}

# INDEX INPUTS [GIT-OPTION]: lists the files of these inputs, which are one a line, with their modes and blob IDs.
list_files() {
  local input sources=() pages=()
  while read -r input; do
    if [[ $input == *.md ]]; then pages+=(":(glob)$input"); else sources+=(":(glob)$input"); fi
  done <<<"$2"
  GIT_INDEX_FILE=$1 git ls-files --stage "${@:3}" -- "${sources[@]}" | grep -v '\.md"\?$'
  [ ${#pages[@]} -eq 0 ] || GIT_INDEX_FILE=$1 git ls-files --stage "${@:3}" -- "${pages[@]}"
}

# INPUTS: lists those of their files that differ from the base.
changed_files() { { list_files "$logs/base" "$1"; list_files "$logs/work" "$1"; } | sort | uniq -u | cut -f 2 | sort -u; }

# [GIT-OPTION]: reads sorted paths, and names those that no suite has.
find_paths_without_suite() {
  local name
  for name in "${names[@]}"; do list_files "$logs/work" "${inputs[$name]}" "$@"; done | cut -f 2 | sort -u >"$logs/covered"
  comm -23 - "$logs/covered" | sed 's|$| belongs to no suite in eng/test/suites.sh|'
}

find_table_errors() { git ls-files | sort | comm -23 - <(git ls-files --deleted | sort) | find_paths_without_suite --error-unmatch; }

# Without an upstream, as on a new branch, the commits since the main branch belong to the change.
default_base() {
  local candidate
  for candidate in '@{upstream}' origin/HEAD main master HEAD; do
    git rev-parse -q --verify "$candidate" 2>/dev/null && return
  done
}

needs_native() {
  [ -n "$(changed_files "$(printf '%s\n' "${native_inputs[@]}")")" ] ||
    [ -n "$(GIT_INDEX_FILE=$logs/work git diff --cached --name-only -G JsonSerializable "$base" -- agent ca cli controlplane core proxy)" ]
}

# SUITE INDEX: prints the name for a pass. The gate reads every file.
key_of() {
  local watched=${inputs[$1]}
  [ "$1" != gate ] || watched=$'**\n**/*.md'
  { echo "${commands[$1]}"; list_files "$2" "$watched"; } | git hash-object --stdin
}

# SUITE: a pass on the native programs also counts for those that use the JIT.
has_passed() {
  local record=$passes/$1-${keys[$1]}
  [ -e "$record-native" ] || { [ -e "$record-jit" ] && [[ $form = jit || ${needs[$1]} != programs ]]; }
}

# SUITE: a pass is not recorded if an input changed meanwhile, or if a test was skipped.
run_suite() {
  step "$1" bash -c "${commands[$1]}" || return
  [ "$(outcome_of "$1")" = passed ] || return 0
  index_working_tree "$logs/after-$1"
  [ "$(key_of "$1" "$logs/after-$1")" != "${keys[$1]}" ] || touch "$passes/$1-${keys[$1]}-$form"
}

# RUNS NEEDS-PATTERN: runs the pending suites of these kinds, and waits for them.
run_pending() {
  local name slots=1
  [ "$1" = alone ] || slots=$(nproc)
  for name in "${pending[@]}"; do
    [[ $name != gate && ${runs[$name]} = "$1" && ${needs[$name]} =~ ^($2)$ ]] || continue
    # "wait -n" may return for a job of an earlier call, so the running ones are counted.
    while [ "$(jobs -rp | wc -l)" -ge "$slots" ]; do wait -n; done
    run_suite "$name" &
  done
  wait
}

# NEEDS-PATTERN SUITE...
any_needs() {
  local name
  for name in "${@:2}"; do [[ ! ${needs[$name]} =~ ^($1)$ ]] || return 0; done
  return 1
}

run_all_pending() {
  mkdir -p $passes
  if [ "${pending[0]:-}" = gate ]; then run_suite gate; fi
  export NO_BUILD=1
  # After the gate, this finds nothing to do.
  if any_needs 'build|programs|images|release' "${pending[@]}"; then
    step build bash -c 'eng/tools/install-test-tools.sh && make -s build' || return
  fi

  # The suites that need no programs run while those are built.
  local building='' wanted=$form
  if any_needs release "${pending[@]}"; then
    wanted=release
    # A commit that is made during the run must not change the one that the suites expect in the programs.
    export SourceRevisionId=${SourceRevisionId:-$(git rev-parse HEAD)}
  fi
  if any_needs 'programs|images|release' "${pending[@]}"; then
    step programs eng/test/programs-under-test.sh "$wanted" "${pending[@]}" &
    building=$!
  fi
  (run_pending shared 'nothing|build')
  [ -z "$building" ] || wait "$building" || return

  export KONSUL_BIN=$PWD/artifacts/programs
  [ "$form" = jit ] || KONSUL_BIN=$PWD/dist/bin
  if [ "$wanted" = release ] && grep -qs '^Wrote dist/release' "$logs/programs.log"; then export KONSUL_PACKAGES=$PWD/dist/release; fi
  run_pending shared 'programs|images|release'
  run_pending alone '.*'
}

index_working_tree "$logs/work" || exit
if [ "$mode" = --check ]; then
  find_table_errors 2>&1 | grep . && exit 1
  exit 0
fi

since=${SINCE:-$(default_base)}
base=$(git merge-base --end-of-options "$since" HEAD 2>/dev/null) ||
  refuse "SINCE=$since is no commit that shares history with HEAD; a shallow clone needs git fetch --unshallow"
GIT_INDEX_FILE=$logs/base git read-tree "$base" || exit

affected=()
for name in "${names[@]}"; do
  [[ $mode = --all || $name = gate ]] || causes[$name]=$(changed_files "${inputs[$name]}" | sed -n 1p)
  if [[ $mode = --all || $name = gate || -n ${causes[$name]} || " ${SUITES:-} " = *" $name "* ]]; then
    affected+=("$name")
  else
    outcomes[$name]='not affected'
  fi
done
form=jit
if [[ $mode = --all || -n ${NATIVE:-} ]] || any_needs 'images|release' "${affected[@]}" || needs_native; then form=native; fi

pending=()
for name in "${affected[@]}"; do
  keys[$name]=$(key_of "$name" "$logs/work")
  if [ "$mode" != --all ] && has_passed "$name"; then
    outcomes[$name]='passed earlier, on the same inputs'
  elif [[ -n ${SUITES:-} && " $SUITES " != *" $name "* ]]; then
    outcomes[$name]='affected, but left out by SUITES'
  else
    pending+=("$name")
  fi
done

if [ "$mode" != --all ]; then
  changes=$(GIT_INDEX_FILE=$logs/work git diff --cached --no-renames --name-status "$base")
  echo "Files changed since $(git log -1 --format='%h (%s)' "$base"): $(grep -c . <<<"$changes"). SINCE=COMMIT names another base."
  sed -n 's/^A\t//p' <<<"$changes" | sort | find_paths_without_suite
fi
echo "Suites to run: ${pending[*]:-none}. Programs: $form."
if [ -n "${DRY_RUN:-}" ]; then
  for name in "${names[@]}"; do
    plan="would run"
    [ -z "${causes[$name]:-}" ] || plan+=", for ${causes[$name]}"
    printf '%-14s %s\n' "$name" "${outcomes[$name]:-$plan}"
  done
  exit
fi
# The suites run what this script builds, and the pods run on local clusters, whatever the caller has set.
unset SINCE SUITES NATIVE NO_BUILD KONSUL_BIN CLUSTER MAKEFLAGS
run_all_pending
summarize verify
code=$?
for name in "${names[@]}"; do printf '%-14s %s\n' "$name" "${outcomes[$name]:-$(outcome_of "$name")}"; done
exit $code
