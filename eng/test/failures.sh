#!/usr/bin/env bash
# failures.sh LOG...: prints one line for each of the first 20 failures in xunit logs: the test, where it failed and its message.
awk '
  function flush() {
    if (name != "" && ++count <= 20) print substr("reason: " name place ":" message, 1, 900)
    name = ""
  }
  / \[(FAIL|ERROR|FATAL ERROR)\]$|Cleanup Failure/ {
    flush()
    name = $0; message = place = ""; part = "message"
    gsub(/^ *(Konsul\.Mesh\.)?| \[FAIL\]$/, "", name)
    next
  }
  /^ *Stack Trace:$/ { part = "stack" }
  /^ *(Output:|Finished:)| \[SKIP\]$/ { flush() }
  name != "" && part == "message" && NF && length(message) < 900 { $1 = $1; message = message " " $0 }
  part == "stack" && place == "" && match($0, /[A-Za-z0-9.]*Tests[A-Za-z0-9.]*\.cs\([0-9]+/) {
    place = " at " substr($0, RSTART, RLENGTH) ")"
  }
  END { flush() }' "$@"
