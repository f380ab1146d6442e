# shellcheck shell=bash
# Sourced by nodes-scenario.sh: runs apps/call.sh in several callers, and judges its calls.
# A caller is web-a or web-b, which call api from their pods, or outside, which calls the ingress gateway from the first node.
# Each line of $work/calls is: CALLER START KIND STATUS SECONDS pod=POD ERROR
# shellcheck disable=SC2154 # nodes-scenario.sh sets work

gateway_host=konsul-ingress-gateway.konsul-system.svc.cluster.local
declare -A load_pids=()

uptime_seconds() { cut -d ' ' -f 1 /proc/uptime; }

# CALLER COMMAND...
as_caller() {
  if [ "$1" = outside ]; then "${@:2}"; else shop exec "$1-0" -c web -- "${@:2}"; fi
}

# CALLER
stop_file() { if [ "$1" = outside ]; then echo "$work/stop"; else echo /tmp/stop; fi; }

# CALLER...
start_load() {
  local caller urls
  for caller; do
    urls=(http://api http://api:9000)
    [ "$caller" != outside ] || urls=("http://$gateway_host")
    as_caller "$caller" sh -c "$(cat eng/k8s/apps/call.sh)" call.sh "$(stop_file "$caller")" "${urls[@]}" >"$work/$caller.calls" &
    load_pids[$caller]=$!
  done
  for caller; do within 30 test -s "$work/$caller.calls"; done
}

# Waits for the calls in flight. Fails if a caller's load has ended by itself.
stop_load() {
  local caller callers=("${!load_pids[@]}")
  for caller in "${callers[@]}"; do as_caller "$caller" touch "$(stop_file "$caller")"; done
  : >"$work/calls"
  for caller in "${callers[@]}"; do
    wait "${load_pids[$caller]}"
    unset "load_pids[$caller]"
    sed "s/^/$caller /" "$work/$caller.calls" >>"$work/calls"
  done
  note "$(wc -l <"$work/calls") calls, $(failed_calls | wc -l) failed, slowest $(slowest_call) s"
}

# curl reports a transfer that broke after its status with an error.
failed_calls() { awk '$4 != 200 || NF > 6' "$work/calls"; }
slowest_call() { awk '$5 > slowest {slowest = $5} END {printf "%.1f", slowest}' "$work/calls"; }

# COMMAND...: it must print no call.
no_calls_from() {
  local calls
  calls=$("$@")
  [ -z "$calls" ] || fail "$(wc -l <<<"$calls") $*, such as:"$'\n'"$(head -n 20 <<<"$calls")"
}

# "CALLER..." COMMAND...: no call may fail while the command runs.
under_load() {
  # shellcheck disable=SC2086
  start_load $1
  "${@:2}"
  stop_load
  no_calls_from failed_calls
}

# CALLER DEPLOYMENT...: of the caller's latest 30 calls, every kind was answered by each of these, and by no other.
answered_by() {
  local kinds=(GET POST TCP) kind deployment expected='' actual
  [ "$1" != outside ] || kinds=(GET POST)
  for kind in "${kinds[@]}"; do
    for deployment in "${@:2}"; do expected+="$kind $deployment"$'\n'; done
  done
  [ "$(wc -l <"$work/$1.calls")" -ge 30 ] || fail "$1 has made too few calls" || return
  actual=$(tail -n 30 "$work/$1.calls" | sed -E 's/^\S+ (\S+) .* pod=(api-.).*/\1 \2/' | sort -u)
  [ "$actual" = "${expected%$'\n'}" ] || fail "$1 should be answered by ${*:2}, but got:"$'\n'"$actual"
}

# Every caller that is running reaches both nodes.
calls_reach_both_nodes() {
  local caller
  for caller in "${!load_pids[@]}"; do within 60 answered_by "$caller" api-a api-b; done
}
