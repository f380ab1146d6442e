# shellcheck shell=bash
# Sourced by .ci/run and eng/test-all.sh: runs named steps, and sums them up as "N passed, N failed[, N skipped]".
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

# LOG: the messages of failed tests, else the lines that lead up to the first failure.
reasons() { eng/failures.sh "$1" | grep . || grep -a -m 1 -B 5 '^failed: ' "$1" | cut -c 1-300; }

# NAME COMMAND...: prints the output in one piece and records the counts of its last line. A failure without a count counts as one.
step() {
  local began=$SECONDS log=$logs/$1 code p f s
  echo "-- $1 starts at $began s"
  "${@:2}" >"$log" 2>&1 </dev/null
  code=$?
  read -r p _ f _ s _ < <(grep -aE '^[0-9]+ passed, [0-9]+ failed' "$log" | tail -n 1)
  [ "$code" -eq 0 ] || [ "${f:-0}" -gt 0 ] || { f=1; echo "failed: $1 (exit code $code)" >>"$log"; }
  { flock 9; echo "== $1 took $((SECONDS - began)) s"; cat "$log"; } 9>"$logs/lock"
  grep -a '^failed: ' "$log" >>"$logs/failures"
  [ "${f:-0}" -eq 0 ] || reasons "$log" >>"$logs/reasons"
  echo "$1 $began $((SECONDS - began)) ${p:-0} ${f:-0} ${s:-0}" >>"$logs/summary"
  return "$code"
}

# TARGET VARIABLE=VALUE...
suite() { step "$1" make --no-print-directory NO_BUILD=1 "$@"; }

finish() {
  wait
  echo "== finished after $SECONDS s"
  cat "$logs/failures"
  # CI keeps only the last lines of the output, so the reasons follow the table.
  sort -k 2n "$logs/summary" | REASONS=$(head -n 25 "$logs/reasons" 2>/dev/null) awk '
    BEGIN { printf "%-18s %8s %8s %7s %7s %8s\n", "suite", "start/s", "time/s", "passed", "failed", "skipped" }
    { printf "%-18s %8d %8d %7d %7d %8d\n", $1, $2, $3, $4, $5, $6; p += $4; f += $5; s += $6 }
    END {
      if (ENVIRON["REASONS"] != "") print ENVIRON["REASONS"]
      printf "%d passed, %d failed%s\n", p, f, s ? ", " s " skipped" : ""; exit f > 0
    }'
  exit
}

# INSTALL-COMMAND [SUITE]: runs the demo first, as a new user does. The build reuses its output, so each project is compiled once.
# The suite must need no build, because it runs beside it. Only finish waits for it.
demo_and_build() {
  local commit building
  commit=$(git rev-parse HEAD | cut -c 1-12)
  step demo bash -c "ANALYZERS=true make -s demo ONCE=1 && artifacts/programs/konsul-server --version | grep -F '(commit $commit)'"
  # The upgrade tests and the linters need the history.
  [ "$(git rev-parse --is-shallow-repository 2>/dev/null)" != true ] || git fetch -q --unshallow
  step build make --no-print-directory build &
  building=$!
  # The suites report by name whatever is still missing afterwards.
  step tools bash -c "$1; true"
  [ -z "${2:-}" ] || suite "$2" &
  wait "$building" || finish
}
