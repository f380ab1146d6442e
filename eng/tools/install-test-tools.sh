#!/usr/bin/env bash
# Installs the Debian packages that the tests use (as root), or lists the missing ones. Tests that need those are skipped.
#   eng/tools/install-test-tools.sh gate   only those of make test and make lint
set -uo pipefail
PATH=$PATH:/usr/sbin
[[ ${1:-} =~ ^(gate)?$ ]] || { echo "usage: eng/tools/install-test-tools.sh [gate]" >&2; exit 64; }

# shellcheck source=eng/tools/third-party.sh
. "$(dirname "$0")/third-party.sh"

# Debian has no Consul, Nomad, oauth2-proxy, OpenTofu, Traefik or Vault.
conda_tool vault vault vault || echo "Tests that need Vault will be skipped."
find_node || echo "Tests that need Node.js $node_version may fail or be skipped."
declare -A package=(
  [redis-server]=redis-server [redis-cli]=redis-tools [openssl]=openssl [curl]=curl [promtool]=prometheus
  [etcd]=etcd-server [etcdctl]=etcd-client [nginx]=nginx-light [psql]=postgresql [shellcheck]=shellcheck [python3]=python3
  [javac]=default-jdk-headless [g++]=g++ [slapd]=slapd [ldapadd]=ldap-utils [ip]=iproute2 [nft]=nftables [strace]=strace [jq]=jq
  [htpasswd]=apache2-utils [mariadbd]=mariadb-server-core [mariadb]=mariadb-client-core [php]=php-cli
)
missing=()
/usr/bin/python3 -c 'import grpc, google.protobuf' >/dev/null 2>&1 || missing+=(python3-grpcio python3-protobuf)
/usr/bin/python3 -c 'import consul' >/dev/null 2>&1 || missing+=(python3-consul)
/usr/bin/python3 -c 'import h2' >/dev/null 2>&1 || missing+=(python3-h2)
[ -e /usr/include/re2/re2.h ] || missing+=(libre2-dev)

if [ $# -eq 0 ]; then
  conda_tool consul consul consul=1.7.3 || echo "Tests that need Consul will be skipped."
  conda_tool nomad nomad nomad=1.11 || echo "Tests that need Nomad will be skipped."
  conda_tool oauth2-proxy oauth2-proxy oauth2-proxy=7 || echo "Tests that need oauth2-proxy will be skipped."
  conda_tool opentofu tofu opentofu=1.11 terraform-provider-consul=2.23 || echo "Tests that need OpenTofu will be skipped."
  conda_tool traefik traefik traefik=3 || echo "Tests that need Traefik will be skipped."
  package+=(
    [h2load]=nghttp2-client [wrk]=wrk [dig]=bind9-dnsutils [delv]=bind9-dnsutils [haproxy]=haproxy [unbound]=unbound [patroni]=patroni
    [slowhttptest]=slowhttptest [systemd-analyze]=systemd [dbus-daemon]=dbus
    [chromium]=chromium [mosquitto]=mosquitto [mosquitto_pub]=mosquitto-clients
    [mkfs.ext4]=e2fsprogs [pebble]=pebble [certbot]=certbot [lego]=lego
  )
  compgen -G '/usr/lib/*/faketime/libfaketimeMT.so.1' >/dev/null || missing+=(libfaketime)
fi

for tool in "${!package[@]}"; do
  command -v "$tool" >/dev/null 2>&1 || missing+=("${package[$tool]}")
done
[ ${#missing[@]} -eq 0 ] && exit 0

if [ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null 2>&1; then
  if install_packages "${missing[@]}"; then
    # These packages start services on installation; the tests start their own.
    for service in etcd haproxy mosquitto nginx postgresql slapd unbound; do
      [[ " ${missing[*]} " == *" $service"* ]] && service "$service" stop >/dev/null 2>&1
    done
    exit 0
  fi
  echo "some of these could not be installed: ${missing[*]}"
else
  echo "Tests that need these missing Debian packages will be skipped: ${missing[*]}"
fi
exit 0
