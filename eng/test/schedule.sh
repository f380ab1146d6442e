# shellcheck shell=bash
# Sourced by verify.sh: builds what the suites in $pending need, and runs them so that both the deadlines hold and the cores stay busy.
#
#   1. The gate runs by itself, and builds the solution.
#   2. The programs are built, beside the shared suites that need none.
#   3. The suites that must run alone take turns. They mostly wait.
#   4. The other shared suites run, one for each core.
#
# From step 2 on, the idle lane gets the CPU time that those leave. It builds the old release, and then runs the suites without deadlines.
# shellcheck disable=SC2154 # verify.sh sets the table's columns, logs, pending and form, and defines run_suite

# COLUMN VALUE-PATTERN SUITE...: whether one of the suites has such a value.
any_has() {
  local -n values=$1
  local name
  for name in "${@:3}"; do [[ ! ${values[$name]} =~ ^($2)$ ]] || return 0; done
  return 1
}

# RUNS NEEDS-PATTERN: runs the pending suites of these kinds, and waits for them. The subshell sees no other background job.
run_pending() (
  slots=1
  [ "$1" != shared ] || slots=$(nproc)
  for name in "${pending[@]}"; do
    [[ $name != gate && ${runs[$name]} = "$1" && ${needs[$name]} =~ ^($2)$ ]] || continue
    while [ "$(jobs -rp | wc -l)" -ge "$slots" ]; do wait -n; done
    until [[ ${old_release[$name]} = none || -e $logs/old-release.ended ]]; do sleep 1; done
    run_suite "$name" &
  done
  wait
)

run_idle_lane() {
  local parts=()
  ! any_has old_release 'programs|images' "${pending[@]}" || parts+=(release)
  ! any_has old_release images "${pending[@]}" || parts+=(kubernetes-release)
  [ ${#parts[@]} -eq 0 ] || step old-release eng/tools/prepare.sh "${parts[@]}"
  touch "$logs/old-release.ended"
  run_pending idle '.*'
}

# Sets KONSUL_BIN, and KONSUL_PACKAGES if it has built a release.
build_programs_beside_suites() {
  local wanted=$form building
  if any_has needs release "${pending[@]}"; then
    wanted=release
    # A commit that is made during the run must not change the one that the suites expect in the programs.
    export SourceRevisionId=${SourceRevisionId:-$(git rev-parse HEAD)}
  fi
  { ! any_has needs 'programs|images|release' "${pending[@]}" || step programs eng/test/programs-under-test.sh "$wanted"; } &
  building=$!
  run_pending shared 'nothing|build'
  wait $building || return

  export KONSUL_BIN=$PWD/artifacts/programs
  [ "$form" = jit ] || KONSUL_BIN=$PWD/dist/bin
  if [ "$wanted" = release ] && grep -qs '^Wrote dist/release' "$logs/programs.log"; then export KONSUL_PACKAGES=$PWD/dist/release; fi
}

run_all_pending() {
  if [ "${pending[0]:-}" = gate ]; then run_suite gate; fi
  export NO_BUILD=1
  # After the gate, this finds little to do.
  if any_has needs 'build|programs|images|release' "${pending[@]}"; then
    step build bash -c 'eng/tools/install-test-tools.sh && make -s build' || return
  fi

  run_idle_lane &
  build_programs_beside_suites || return
  run_pending alone '.*'
  run_pending shared 'programs|images|release'
}
