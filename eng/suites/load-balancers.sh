#!/usr/bin/env bash
# load-balancers.sh BIN SAMPLES DIR: runs the HAProxy and nginx samples unchanged in front of real servers and gateways.
# package.sh starts it as PID 1 of new namespaces, so the samples' addresses are its own and nothing outlives it.
set -euo pipefail
[ $$ = 1 ] || { echo "run this through eng/suites/package.sh" >&2; exit 64; }
PATH=$1:$PATH samples=$2
mkdir -p "$3" && cd "$3"
ip link set lo up
ip address add 10.0.0.1/24 dev lo

forged=(-H 'X-Forwarded-For: 192.0.2.1' -H 'X-Real-IP: 192.0.2.1' -H 'X-Forwarded-Proto: https' -H 'Client-Cert: forged')
get() { curl -fsS --noproxy '*' -m 20 -H 'Host: shop.example.com' "${forged[@]}" "$@"; }
await() {
  local end=$((SECONDS + 90))
  until "$@" >attempt.log 2>&1; do
    [ $SECONDS -lt $end ] || { tail -n 4 ./*.log; echo "timed out: $*"; exit 1; }
    sleep 0.3
  done
}

for i in 1 2 3; do
  konsul-server --dev --node-id s$i --data-dir s$i --http-addr 10.0.0.1$i:8500 --grpc-addr 127.0.0.1:851$i --raft-addr 127.0.0.1:700$i \
    --insecure-no-acl --dns-enabled=false --bootstrap-expect 3 --retry-join 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003 >s$i.log 2>&1 &
  servers[i]=$!
done
cat >entries.yaml <<'END'
Kind: service-defaults
Name: shop
Protocol: http
---
Kind: ingress-gateway
Name: edge
Listeners: [{Port: 8080, Protocol: http, Services: [{Name: shop, Hosts: [shop.example.com]}]}]
END
ctl=(konsulctl --address '10.0.0.11:8500,10.0.0.12:8500,10.0.0.13:8500')
for i in 1 2 3; do await get 10.0.0.1$i:8500/ready; done
await "${ctl[@]}" config apply entries.yaml

echo "daemon off; pid pid; events {} http { access_log off; $(printf '%s_temp_path temp; ' client_body proxy fastcgi uwsgi scgi)
  include $samples/nginx.conf; server { listen 9000;
  return 200 '\$http_x_real_ip \$http_x_forwarded_proto [\$http_client_cert] for \$http_x_forwarded_for'; } }" >nginx.conf
nginx -e stderr -g 'error_log stderr;' -p . -c nginx.conf >nginx.log 2>&1 &
proxy=(--server 127.0.0.1:8513 --admin-addr 127.0.0.1:0 --agent-addr 127.0.0.1:0)
konsul-proxy sidecar "${proxy[@]}" --service shop --service-port 9000 >shop.log 2>&1 &
for i in 1 2; do
  konsul-proxy gateway "${proxy[@]}" --kind ingress --service edge --listen 10.0.0.2$i --health-addr 10.0.0.2$i:20200 \
    --trusted-proxies 10.0.0.0/24 >gateway$i.log 2>&1 &
  gateway=$!
  await get 10.0.0.2$i:8080
done
printf '%s\n' 'frontend stats' 'bind 127.0.0.1:8404' 'mode http' 'stats uri /' >stats.cfg
haproxy -db -f "$samples/haproxy.cfg" -f stats.cfg >haproxy.log 2>&1 &
await get 127.0.0.1
# HAProxy marks a server down on one failure until it has passed checks, so an election would take out all three.
has_passed_checks() { [ "$(get '127.0.0.1:8404/;csv' | grep -c ',UP,.*,L7OK,')" = 5 ]; }
await has_passed_checks

kill -KILL "$gateway" "${servers[1]}"
wait "$gateway" "${servers[1]}" || true
for _ in {1..10}; do
  get 127.0.0.1 | grep -F '127.0.0.1 http [] for 127.0.0.1'
  get 127.0.0.1:8000 | grep -F '127.0.0.1 http [] for 127.0.0.1'
  get '127.0.0.1:8500/v1/catalog/services?stale' | grep shop
done
await grep 'gateway-2 is DOWN' haproxy.log
"${ctl[@]}" kv set key value
kill -KILL "${servers[2]}"
await grep 'server-3 is DOWN.*503' haproxy.log
get 127.0.0.1
