#!/bin/sh
# call.sh STOP_FILE URL [TCP_URL]: until the file exists, starts a GET, a POST and a call to TCP_URL about five times a second.
# No call waits for an earlier one, so a stall does not thin out the load. curl does not retry.
# Prints a line for each call: the machine's uptime at its start, kind, status, seconds, the pod that answered, and curl's error.
stop_file=$1 url=$2 tcp_url=${3:-}
result='%{http_code} %{time_total} pod=%header{x-pod} %{errormsg}\n'
options='--silent --max-time 20 --output /dev/null'

while [ ! -e "$stop_file" ]; do
  read -r now _ </proc/uptime
  # shellcheck disable=SC2086
  curl --parallel --parallel-immediate --no-progress-meter \
    $options --write-out "$now GET $result" "$url" \
    --next $options --write-out "$now POST $result" --data x "$url" \
    ${tcp_url:+--next $options --write-out "$now TCP $result" "$tcp_url"} &
  sleep 0.2
done
wait
rm "$stop_file"
