#!/usr/bin/env bash
# checks.sh [CHECK...]: runs inside the virtual machine of eng/suites/systemd.sh. Each check leaves the units running for the next.
set -uo pipefail
cd "$(dirname "$0")/../../.." || exit
# Elsewhere it would install the programs and replace /etc/konsul.
[ "$(ps -o unit= -p $$)" = checks.service ] || { echo "run this through eng/suites/systemd.sh" >&2; exit 64; }
# shellcheck source=eng/suites/checks.sh
. eng/suites/checks.sh

work=/run/checks patience=90
server=konsul-server web=konsul-sidecar@web api=konsul-sidecar@api
export KONSUL_TOKEN=7a26e700-0000-4000-8000-000000000001
mkdir -p $work

property() { systemctl show --value --property "$2" "$1"; }
has() { contains "$3" "$(property "$1" "$2")"; }
logs() { contains "$2" "$(journalctl --no-pager --unit "$1")"; }
lists() { contains "$1" "$(konsulctl service list)"; }
web_gets() { contains "$1" "$(curl -si -m 10 http://127.0.0.1:9191/greeting)"; }
instances_of_api() { curl -sf -H "X-Consul-Token: $KONSUL_TOKEN" http://127.0.0.1:8500/v1/catalog/service/api | jq -e "length == $1"; }

# LEAST MOST: in MiB. Without a limit, the budget is 0.
web_has_budget_between() {
  curl -sf http://127.0.0.1:9090/metrics |
    awk -v least="$1" -v most="$2" '
      /^konsul_proxy_buffer_budget_bytes/ {print; mib = $NF / 1048576}
      END {exit !(mib > least && mib < most)}'
}

# UNIT LINE...: adds the lines to the unit's [Service] section.
override() {
  mkdir -p "/etc/systemd/system/$1.service.d"
  printf '%s\n' '[Service]' "${@:2}" >>"/etc/systemd/system/$1.service.d/override.conf"
  systemctl daemon-reload
}

# FILE LINE...: writes a file that only root can read.
write_secret() { (umask 077 && printf '%s\n' "${@:2}" >"$1"); }

# The commands of docs/guides/install.md.
installation() {
  NO_BUILD=1 eng/build/install.sh
  install -D -m 644 -t /etc/konsul /usr/local/share/konsul-mesh/*.yaml
  systemctl daemon-reload
  systemctl enable --now $server $web
  eventually lists web
  test -s /var/lib/konsul-server/data.kek
}

sandbox() {
  local unit pid
  for unit in $server $web; do
    pid=$(property "$unit" MainPID)
    [ "$(stat -c %u "/proc/$pid")" -gt 60000 ]
    for field in $'CapBnd:\t0000000000000000' $'NoNewPrivs:\t1' $'Seccomp:\t2'; do contains "$field" "$(<"/proc/$pid/status")"; done
    contains ro, "$(findmnt --task "$pid" --noheadings --output VFS-OPTIONS /)"
  done
}

# The key moves out of the state directory, and the tokens are in files that the units' users cannot read.
acls_and_secrets() {
  local service token
  systemctl stop $web $server
  install -m 600 /var/lib/konsul-server/data.kek /etc/konsul/kek
  rm /var/lib/konsul-server/data.kek
  override $server LoadCredential=kek:/etc/konsul/kek Environment=KONSUL_CA_KEK_FILE=%d/kek
  write_secret /etc/konsul/server.env KONSUL_ACL_ENABLED=true "KONSUL_INITIAL_MANAGEMENT_TOKEN=$KONSUL_TOKEN"
  systemctl start $server
  eventually konsulctl acl token list

  cat >/etc/konsul/sidecar-api.yaml <<END
{service: api, service_port: 8081, protocol: http, server: "localhost:8503", inbound_addr: "127.0.0.1:21001",
 admin_addr: "127.0.0.1:9091", agent_addr: "127.0.0.1:8512", outbound_addr: "127.0.0.1:15011"}
END
  for service in web api; do
    token=$(konsulctl acl token create --service-identity $service -o json | jq -r .SecretID)
    write_secret /etc/konsul/sidecar-$service.env "KONSUL_TOKEN=$token"
  done
  echo hello >$work/greeting
  for port in 8080 8081; do systemd-run --quiet busybox httpd -f -p "127.0.0.1:$port" -h $work; done
  systemctl start $web $api
  eventually web_gets ' 403 '
  konsulctl intention create --allow web api
  eventually web_gets hello
  eventually konsulctl check
}

large_transfer_and_snapshot() {
  head -c 16M /dev/urandom >$work/large
  curl -sf -m 120 http://127.0.0.1:9191/large | cmp - $work/large
  konsulctl kv put color green
  konsulctl snapshot save $work/snapshot
  konsulctl kv put color red
  konsulctl snapshot restore $work/snapshot
  contains green "$(konsulctl kv get color)"
}

reload() {
  local before
  before=$(property $server MainPID)/$(property $web MainPID)
  sed -i 's/^upstream: .*/upstream: [api:9191, api:9192]/' /etc/konsul/sidecar-web.yaml
  systemctl reload $server $web
  eventually curl -sf -m 10 http://127.0.0.1:9192/greeting
  [ "$(property $server MainPID)/$(property $web MainPID)" = "$before" ]
}

killed_server_restarts_with_its_data() {
  konsulctl kv put before crash
  systemctl kill --signal KILL $server
  eventually has $server NRestarts 1
  eventually konsulctl kv get before
  eventually konsulctl check
}

killed_sidecar_restarts_from_its_cache() {
  systemctl stop $server
  systemctl kill --signal KILL $web
  eventually has $web NRestarts 1
  eventually web_gets hello
  systemctl start $server
  eventually konsulctl check
}

# The sandbox leaves the cgroup's files readable.
memory_limit_is_found() {
  override $web MemoryMax=1G
  systemctl restart $web
  eventually web_has_budget_between 600 700
}

stopped_sidecar_deregisters() {
  instances_of_api 1
  systemctl stop $api
  has $api Result success
  eventually instances_of_api 0
  test ! -e /run/konsul-sidecar-api
  systemctl start $api
  eventually web_gets hello
}

bad_configuration_is_not_retried() {
  echo 'service_prot: 8080' >/etc/konsul/sidecar-typo.yaml
  (umask 077 && cp /etc/konsul/sidecar-web.yaml /etc/konsul/sidecar-private.yaml)
  systemctl start konsul-sidecar@{typo,private}
  for unit in konsul-sidecar@{typo,private}; do
    eventually has "$unit" ActiveState failed
    [ "$(property "$unit" NRestarts)" = 0 ]
  done
  eventually logs konsul-sidecar@typo service_prot
  eventually logs konsul-sidecar@private /etc/konsul/sidecar-private.yaml
}

checks=(sandbox acls_and_secrets large_transfer_and_snapshot reload killed_server_restarts_with_its_data
  killed_sidecar_restarts_from_its_cache memory_limit_is_found stopped_sidecar_deregisters bad_configuration_is_not_retried)
[ $# = 0 ] || checks=("$@")
systemctl --version | head -n 1
# Not on the left of "||", where a check would no longer stop at its first error.
run_checks installation "${checks[@]}" | tee $work/results
grep -q ' 0 failed' $work/results || journalctl --no-pager --lines 80 --unit 'konsul-*'
