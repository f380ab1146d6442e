# shellcheck shell=bash
# Sourced by the suites whose checks are shell functions. The suite sets $work to a temporary folder.
# shellcheck disable=SC2154

skip() { echo "$*"; exit 77; }
need() { for tool; do command -v "$tool" >/dev/null || skip "$tool is not installed"; done; }
contains() { [[ $2 == *"$1"* ]] || { echo "expected \"$1\" in: $2"; return 1; }; }
eventually() {
  local end=$((SECONDS + ${patience:-60}))
  until "$@" >"$work/attempt" 2>&1; do
    [ $SECONDS -lt $end ] || { echo "timed out: $*"; cat "$work/attempt"; return 1; }
    sleep 0.3
  done
}

# CHECK...: runs each in a subshell that stops at its first error, and ends with "N passed, N failed, N skipped".
run_checks() {
  local check began passed=0 failed=0 skipped=0
  for check; do
    began=$SECONDS
    (set -e; "$check") >"$work/log" 2>&1
    case $? in
      0) echo "ok   $check ($((SECONDS - began)) s)"; passed=$((passed + 1)) ;;
      77) echo "SKIP $check: $(tail -n 1 "$work/log")"; skipped=$((skipped + 1)) ;;
      *) tail -n 60 "$work/log"; echo "failed: $check"; failed=$((failed + 1)) ;;
    esac
  done
  echo "$passed passed, $failed failed, $skipped skipped"
  [ $failed = 0 ]
}

# SUITE REASON: ends a suite that cannot run on this machine, if there is a reason.
skip_suite_if() {
  [ -n "$2" ] || return 0
  printf 'SKIP %s: %s\n0 passed, 0 failed, 1 skipped\n' "$1" "$2"
  exit 0
}

# STEP: ends a suite whose preparation failed.
abort_suite() { printf 'failed: %s\n0 passed, 1 failed\n' "$1"; exit 1; }
