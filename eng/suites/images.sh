#!/usr/bin/env bash
# make test-images: starts the images under Podman, read-only and as their own user, and runs the Compose file with them. Needs root.
#   eng/suites/images.sh [CHECK...]   runs only the named checks
#   NO_BUILD=1                        uses the archives as they are
#   KONSUL_IMAGES                     the folder with the OCI archives (default: dist/images)
#   ARCH=amd64|arm64                  the images to test; qemu-user runs those of the other architecture
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
PATH=$PATH:/usr/sbin
# shellcheck source=eng/tools/third-party.sh
. eng/tools/third-party.sh
# shellcheck source=eng/suites/checks.sh
. eng/suites/checks.sh
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
# shellcheck source=eng/images/apps.sh
. eng/images/apps.sh
# shellcheck source=eng/images/sandbox.sh
. eng/images/sandbox.sh
arch=${ARCH:-$host_arch}

if [ -z "${IMAGE_TEST_FOLDER:-}" ]; then
  skip_suite_if test-images "$(why_no_images)"
  [ -n "${NO_BUILD:-}" ] || eng/images/build.sh || abort_suite images
  eng/tools/install-test-tools.sh
  install_podman || abort_suite tools
  [ "$arch" = "$host_arch" ] || require_programs qemu-aarch64-static=qemu-user-static || abort_suite tools
  install_compose
  mkdir -p /var/lib/containers
  work=$(mktemp -d)
  trap 'rm -rf --one-file-system "$work"' EXIT
  IMAGE_TEST_FOLDER=$work unshare --net --mount --pid --fork --kill-child --mount-proc eng/suites/images.sh "$@"
  exit
fi

[ $$ = 1 ] || { echo "test-images: IMAGE_TEST_FOLDER is internal; unset it" >&2; exit 64; }
work=$IMAGE_TEST_FOLDER
chmod 755 "$work"
[ "$arch" = "$host_arch" ] || patience=600
token=7a26e700-0000-4000-8000-000000000001

native_only() { [ "$arch" = "$host_arch" ] || skip "$1, which qemu-user cannot do here"; }
get() { curl -si --noproxy '*' -m 10 "$@"; }
responds() { contains "$1" "$(get "${@:2}")"; }

# NAME: the user, entry point and ports.
interface() {
  podman inspect --type image "$(image "$1")" |
    jq -r '.[0] | [.Architecture, .Config.User // "", .Config.Entrypoint[], (.Config.ExposedPorts // {} | keys[])] | join(" ")'
}

released_interface() {
  diff - <(for name in "${image_names[@]}"; do interface "$name"; done) <<END
$arch 1654:1654 /opt/konsul/konsul-server 7000/tcp 8500/tcp 8501/tcp 8503/tcp 8600/tcp 8600/udp
$arch 1654:1654 /opt/konsul/konsul-proxy 15001/tcp 21000/tcp 8443/tcp 9090/tcp
$arch 1654:1654 /opt/konsul/konsulctl
$arch  /usr/sbin/nft
$arch  /opt/konsul/konsul-controller cni
END
}

# ROOT: every file is for the image's architecture, and every library that it needs is in the image.
is_self_contained() {
  local file library machine
  machine=$(sed 's/amd64/X86-64/; s/arm64/AArch64/' <<<"$arch")
  while read -r file; do
    readelf -h "$file" >"$work/header" 2>/dev/null || continue
    grep -q "Machine:.*$machine" "$work/header" || { echo "$file is not for $arch"; return 1; }
    for library in $(readelf -d "$file" | sed -nE 's/.*NEEDED.*\[(.*)\]/\1/p'); do
      compgen -G "$1/usr/lib/*-linux-gnu/$library" >/dev/null || { echo "$file needs $library"; return 1; }
    done
  done < <(find "$1/opt" "$1"/usr/{bin,sbin} "$1"/usr/lib/*-linux-gnu -maxdepth 2 -type f 2>/dev/null)
}

contents() {
  local name root
  for name in "${image_names[@]}"; do
    root=$work/$name
    unpack_image "$(image_archive "$name" "$arch")" "$root"
    grep -x 'VERSION_ID="13"' "$root/etc/os-release"
    is_self_contained "$root"
    [ "$name" = konsulctl ] || diff /dev/null <(find "$root" ! -type d \( -name sh -o -name bash -o -name dash -o -name busybox \))
    diff /dev/null <(find "$root" -type f -perm /6000)
  done
  test -x "$work/konsul-server/opt/konsul/konsul-controller" -a -x "$work/konsul-server/opt/konsul/konsulctl"
  # Only Native AOT writes this section.
  for name in konsul-proxy konsul-server konsulctl; do
    contains __managedcode "$(readelf -SW "$work/$name/opt/konsul/$name")"
  done
  # The plugin runs on the node itself, so it may need no library.
  diff /dev/null <(readelf -dl "$work/konsul-cni/opt/konsul/konsul-cni" | grep -E 'NEEDED|INTERP')
  grep -q '^Yarp.ReverseProxy ' "$work/konsul-proxy/usr/share/doc/konsul-proxy/THIRD-PARTY-NOTICES.txt"
}

# PODMAN-OPTION...: a server and a sidecar with nothing but a volume each. The server's data and key outlive its container, and other
# hosts reach it only once it has ACLs.
runs_on_defaults() {
  trap clean_up EXIT
  run konsul-server -d --name server --hostname server -v data:/var/lib/konsul "$@" --
  eventually podman exec server konsulctl kv set color green
  diff /dev/null <(get "$(address server):8500/v1/kv/color")
  contains 'SECURITY: the key-encryption key is in /var/lib/konsul/' "$(podman logs server 2>&1)"
  podman stop --time 60 server
  [ "$(podman inspect --format '{{.State.ExitCode}}' server)" = 0 ]
  podman rm server

  run konsul-server -d --name server --hostname server -v data:/var/lib/konsul "$@" -- --acl-enabled --initial-management-token $token
  eventually responds green "$(address server):8500/v1/kv/color?raw" -H "X-Consul-Token: $token"
  responds text/html "$(address server):8500/ui/"
  podman exec server konsulctl ca roots --pem >"$work/roots.pem"
  chmod a+r "$work/roots.pem"
  run konsul-proxy -d --name web -v cache:/var/lib/konsul -v "$work/roots.pem:/roots.pem:ro" -e "KONSUL_TOKEN=$token" "$@" -- \
    sidecar --server server:8503 --ca-cert /roots.pem --service web --service-port 8080 --health-addr 0.0.0.0:9091
  eventually responds ' 200 ' "$(address web):9091/ready"
  eventually compgen -G "$(podman volume inspect --format '{{.Mountpoint}}' cache)/*"
}

own_user() { runs_on_defaults; }
assigned_user() { runs_on_defaults --user 1000680000:0; }

# A CA, and one certificate for the servers and the directory.
make_certificates() {
  local key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2)
  mkdir "$work/tls"
  openssl req -x509 "${key[@]}" -subj /CN=test-ca -keyout "$work/ca.key" -out "$work/tls/ca.pem"
  openssl req -x509 "${key[@]}" -subj /CN=test -CA "$work/tls/ca.pem" -CAkey "$work/ca.key" -addext basicConstraints=CA:FALSE \
    -addext subjectAltName=DNS:s1,DNS:s2,DNS:s3,DNS:directory -keyout "$work/tls/key.pem" -out "$work/tls/cert.pem"
  openssl rand -base64 32 >"$work/tls/kek"
  chmod -R a+rX "$work/tls"
} 2>/dev/null

# NAME OPTION...: a server with ACLs and HTTPS.
start_server() {
  run konsul-server -d --name "$1" --hostname "$1" --add-host "directory:$gateway" -v "$1:/var/lib/konsul" -v "$work/tls:/tls:ro" -- \
    --acl-enabled --initial-management-token $token --ca-kek-file /tls/kek --advertise-addr "$1" \
    --https-addr 0.0.0.0:8501 --https-only --tls-cert-file /tls/cert.pem --tls-key-file /tls/key.pem "${@:2}"
}

ctl() {
  run konsulctl --rm -v "$work/tls:/tls:ro" -e KONSUL_ADDRESS=https://s1:8501 -e KONSUL_CACERT=/tls/ca.pem -e "KONSUL_TOKEN=$token" -- "$@"
}

# NAME OPTION...: a sidecar, and the Compose file's app of that name in its network namespace.
start_service() {
  run konsul-proxy -d --name "$1" --hostname "$1" -v "$1:/var/lib/konsul" -v "$work/roots.pem:/roots.pem:ro" -e "KONSUL_TOKEN=$token" -- \
    sidecar --server s1:8503,s2:8503,s3:8503 --ca-cert /roots.pem --service "$1" --service-port 8080 --protocol http \
    --inbound-addr 0.0.0.0:21000 "${@:2}"
  podman run -d --network "container:$1" -v "$PWD/deploy/compose/$1.conf:/etc/nginx/conf.d/default.conf:ro" "$nginx_image"
}

has_three_voters() { [ "$(ctl raft peers | grep -cE ' s[123]:7000 .* yes ')" = 3 ]; }

# Everything finds everything else through the network's DNS.
mesh_by_host_names() {
  native_only "three servers have to meet Raft's deadlines"
  trap clean_up EXIT
  local name
  for name in s1 s2 s3; do
    start_server $name --bootstrap-expect 3 --retry-join s1:7000,s2:7000,s3:7000 --join-token a-join-token-for-tests
  done
  eventually has_three_voters
  eventually ctl ca roots --pem
  ctl ca roots --pem >"$work/roots.pem"
  chmod a+r "$work/roots.pem"
  start_service api
  start_service web --upstream api:9191
  eventually responds ' 403 ' "$(address web):8080"
  ctl intention create --allow web api
  eventually responds /svc/web "$(address web):8080"
}

# Without --ca-cert, the programs trust the image's bundle: Debian's roots, or a file mounted over them.
trust_store() {
  trap clean_up EXIT
  local bundle=/etc/ssl/certs/ca-certificates.crt list=(service list --address https://s1:8501 --token "$token")
  start_server s1
  eventually ctl service list
  contains certificate "$(run konsulctl --rm -- "${list[@]}" 2>&1)"
  run konsulctl --rm -v "$work/tls/ca.pem:$bundle:ro" -- "${list[@]}"
  podman cp "s1:$bundle" "$work/bundle.pem"
  contains 'ISRG Root X1' "$(openssl storeutl -noout -text "$work/bundle.pem")"
}

start_directory() {
  mkdir "$work/ldap"
  cat >"$work/ldap/slapd.conf" <<END
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
moduleload back_mdb
TLSCertificateFile $work/tls/cert.pem
TLSCertificateKeyFile $work/tls/key.pem
database mdb
suffix "dc=test"
directory $work/ldap
END
  # Ubuntu's AppArmor profile confines the installed program to its own folders.
  cp "$(command -v slapd)" "$work/ldap/slapd"
  "$work/ldap/slapd" -T add -f "$work/ldap/slapd.conf" <<END
dn: dc=test
objectClass: domain

dn: uid=alice,dc=test
objectClass: account
objectClass: simpleSecurityObject
userPassword: alices-password

dn: cn=ops,dc=test
objectClass: groupOfNames
member: uid=alice,dc=test
END
  "$work/ldap/slapd" -f "$work/ldap/slapd.conf" -d none -h "ldaps://$gateway:636" >/dev/null 2>&1 &
}

# PASSWORD
log_in() {
  install -m 644 /dev/stdin "$work/tls/password" <<<"$1"
  ctl acl login --username alice --password-file /tls/password -o json
}

ldap_login() {
  trap clean_up EXIT
  local config
  start_server s1
  start_directory
  config=$(jq -nc --rawfile ca "$work/tls/ca.pem" '{URLs: ["ldaps://directory"], CACert: $ca, UserDN: "dc=test", GroupDN: "dc=test",
    Timeout: "1m"}')
  eventually ctl acl role create --name operator --service-identity web
  ctl acl auth-method create --name ldap --type ldap --config "$config"
  ctl rbac map-group --group cn=ops,dc=test --role operator
  log_in alices-password | jq -e '.Roles[0].Name == "operator"'
  contains 'invalid username or password' "$(log_in wrong 2>&1)"
}

# The server's image has two more programs, and konsulctl's runs scripts.
other_programs() {
  native_only "these start further programs"
  trap clean_up EXIT
  start_server s1
  eventually ctl kv set color green
  contains "konsul-controller $version" "$(podman exec s1 konsul-controller --version)"
  contains green "$(podman exec s1 konsulctl kv get color --address https://s1:8501 --ca-cert /tls/ca.pem --token $token)"
  contains GREEN "$(ctl lock job -- bash -c "konsulctl kv get color | grep green | sed s/green/Green/ | awk '{print toupper(\$0)}'")"
}

init_image() {
  native_only "nft needs netfilter sockets"
  local rules='add table inet t; add chain inet t c { type nat hook output priority -100; }; add rule inet t c tcp dport 80 redirect to 15001'
  run konsul-init -d --name init --cap-add NET_ADMIN -- "$rules"
  trap clean_up EXIT
  [ "$(podman wait init)" = 0 ]
  contains 'not permitted' "$(run konsul-init --rm -- "$rules" 2>&1)"
}

# The commands at the top of the Compose file, with Docker's own Compose client.
compose() {
  native_only "Compose starts the entry points itself"
  need docker-compose
  trap clean_up EXIT
  cd "${KONSUL_COMPOSE:-deploy/compose}"
  promtool check config prometheus.yml
  docker-compose config --format json | jq -e '[.services[].ports[]?.host_ip] | unique == ["127.0.0.1"]'
  docker-compose up -d --pull never
  eventually responds ' 403 ' localhost:8080
  responds text/html localhost:8500/ui/
  responds ' 403 ' localhost:8500/v1/agent/connect/ca/leaf/api
  docker-compose exec -T server /opt/konsul/konsulctl intention create --allow web api </dev/null
  eventually responds /svc/web localhost:8080
  eventually responds '"3"]' localhost:9090/api/v1/query -d 'query=sum(up)'
  eventually responds '"2"]' localhost:9090/api/v1/query -d 'query=sum(konsul_proxy_redis_up_ratio)'

  # The intention is on the volume, and KONSUL_PROGRAMS replaces the images' programs.
  docker-compose down --timeout 5
  (cd "$OLDPWD" && export_programs "$arch" "$work/programs")
  export KONSUL_PROGRAMS=$work/programs/bin
  docker-compose up -d --pull never
  contains "$KONSUL_PROGRAMS" "$(podman inspect --format '{{.Mounts}}' "$(docker-compose ps -q web-sidecar)")"
  eventually responds /svc/web localhost:8080
}

start_podman || abort_suite podman
for name in "${image_names[@]}"; do podman load -q -i "$(image_archive "$name" "$arch")" >/dev/null || abort_suite "loading $name"; done
import_apps >/dev/null
make_certificates
[ $# -gt 0 ] || set -- released_interface contents own_user assigned_user mesh_by_host_names trust_store ldap_login other_programs \
  init_image compose
run_checks "$@"
