# shellcheck shell=bash
# Sourced by .ci/run and eng/test/verify.sh: runs named steps, measures them, and sums them up as "N passed, N failed[, N skipped]".
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
touch "$logs"/{failures,reasons,summary}

# LOG: the messages of failed tests, else the lines that lead up to the first failure.
reasons() { eng/test/failures.sh "$1" | grep . || grep -a -m 1 -B 5 '^failed: ' "$1" | cut -c 1-300; }

# Prints the CPU time that the whole machine has used, in seconds. Only Linux tells.
machine_cpu() { awk '/^cpu /{print int(($2 + $3 + $4 + $7 + $8) / 100)}' /proc/stat 2>/dev/null || echo 0; }

# NAME COMMAND...: prints the output in one piece and records the counts of its last line. A failure without a count counts as one.
step() {
  local began=$SECONDS log=$logs/$1.log TIMEFORMAT='%0U %0S' machine_before code user system p f s
  echo "-- $1 starts at $began s"
  machine_before=$(machine_cpu)
  { time "${@:2}" >"$log" 2>&1 </dev/null; } 2>"$log.cpu"
  code=$?
  read -r user system < <(tail -n 1 "$log.cpu")
  read -r p _ f _ s _ < <(grep -aE '^[0-9]+ passed, [0-9]+ failed' "$log" | tail -n 1)
  [ "$code" -eq 0 ] || [ "${f:-0}" -gt 0 ] || { f=1; echo "failed: $1 (exit code $code)" >>"$log"; }
  { flock 9; echo "== $1 took $((SECONDS - began)) s"; cat "$log"; } 9>"$logs/lock"
  grep -a '^failed: ' "$log" | awk '!seen[$0]++' >>"$logs/failures"
  [ "${f:-0}" -eq 0 ] || reasons "$log" >>"$logs/reasons"
  echo "$1 $began $((SECONDS - began)) $((user + system)) $(($(machine_cpu) - machine_before)) ${p:-0} ${f:-0} ${s:-0}" >>"$logs/summary"
  [ "${f:-0}" -eq 0 ]
}

# NAME: prints "passed", "failed" or "skipped" for a step, with its counts.
outcome_of() {
  local passed failed skipped
  read -r _ _ _ _ _ passed failed skipped < <(grep "^$1 " "$logs/summary") || { echo "failed: it could not start"; return; }
  if [ "$failed" -gt 0 ]; then
    echo "failed: $failed of $((passed + failed))"
  elif [ "$skipped" -eq 0 ]; then
    echo passed
  elif [ "$passed" -gt 0 ]; then
    echo "passed, but $skipped skipped"
  else
    echo "skipped: this machine cannot run it"
  fi
}

# NAME: prints the failures, the times and the totals, and keeps the times in artifacts/timings/NAME.txt. Fails if a step did.
summarize() {
  local table=artifacts/timings/$1.txt
  wait
  mkdir -p "${table%/*}"
  sort -k 2n "$logs/summary" | awk '
    BEGIN { row = "%-14s %8s %7s %7s %10s %7s %7s %8s\n" }
    BEGIN { printf row, "step", "start/s", "wall/s", "CPU/s", "machine/s", "passed", "failed", "skipped" }
    { printf row, $1, $2, $3, $4, $5, $6, $7, $8 }' >"$table"
  echo "== finished after $SECONDS s"
  # CI keeps only the last lines of the output, so the reasons follow the table.
  [ ! -s "$logs/summary" ] || cat "$logs/failures" "$table"
  head -n 25 "$logs/reasons"
  awk '{ p += $6; f += $7; s += $8 }
    END { printf "%d passed, %d failed%s\n", p, f, s ? ", " s " skipped" : ""; exit f > 0 }' "$logs/summary"
}
