#!/usr/bin/env bash
# timings.sh [-n COUNT] XML...: prints the slowest test classes in xunit's result files, with the time of their tests added up.
set -euo pipefail
count=20
if [ "${1:-}" = -n ]; then count=$2; shift 2; fi
[ $# -gt 0 ] || { echo "usage: eng/test/timings.sh [-n COUNT] artifacts/test-results/*.xml" >&2; exit 64; }

printf '%7s %6s  %s\n' wall/s tests class
grep -ho '<test [^>]*>' "$@" | awk '
  function attribute(name) {
    match($0, " " name "=\"[^\"]*")
    return substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3)
  }
  { class = attribute("type"); seconds[class] += attribute("time"); tests[class]++ }
  END { for (class in seconds) printf "%7.1f %6d  %s\n", seconds[class], tests[class], class }' |
  sort -rn | sed -n "s/Konsul\.Mesh\.//; 1,${count}p"
