#!/usr/bin/env bash
# Builds what is measured, installs missing peers (Debian, as root), runs the benchmark.
# bench.sh [pairs|figures|all|cluster|control|restore|sidecar|proxyless|library|rollout|wan]
#   pairs (default): ROUNDS=5 DURATION=2 WARMUP=1 (seconds) PAIRS="konsul haproxy-tuned ..." LOADS="mix ..." PROFILE=folder COUNT=folder (bench/README.md)
#   figures: CHANGES=10; all: pairs and figures
#   cluster: KILLS=50 SIGNALS="KILL TERM" KEYS=1000000 VALUE_BYTES=1000 PARTS="footprint comparison failover followers transfer capacity state"
#   control: INSTANCES=10000 WATCHERS=10000 CHANGES=10 FEW_SIDECARS=500 SIDECARS=10000 MINUTES=20
#     PARTS="catalog watchers dns traffic one-service apply agents registration edge secrets audit directory services subscribe sidecars"
#   sidecar: INSTANCES=10000 CONNECTIONS=10000 CHANGES=10 PARTS="latency stream ..." (bench/README.md lists them)
#   wan: ROUNDS=3 PARTS="gateways failover replication trust peering"
#   proxyless: ROUNDS=15 DURATION=1 WARMUP=4 PARTS="python node"
#   library: ROUNDS=9 DURATION=1 WARMUP=20 PARTS="http grpc"
#   rollout: ROUNDS=5 WARMUP=30 PARTS="broken leader errors"
#   restore: KEYS=1000000 VALUE_BYTES=1000 BEFORE=folder (another build, run alternately with this one)
#   PROXY_LIMITS=chart  the memory limit of our proxies: chart, none, or a number of MiB
#   KONSUL_BIN=folder   measures programs built elsewhere instead of building dist/bin
set -euo pipefail
cd "$(dirname "$0")/../.."
export PATH=$PATH:/usr/sbin:/sbin

declare -A package=([haproxy]=haproxy [nginx]=nginx-light [wrk]=wrk [h2load]=nghttp2-client [openssl]=openssl [ip]=iproute2)
[[ "${PAIRS:-}" == *caddy* ]] && package[caddy]=caddy
[ -n "${PROFILE:-}" ] && package[perf]=linux-perf
[ -n "${COUNT:-}" ] && package+=([valgrind]=valgrind [objcopy]=binutils [perf]=linux-perf)
ulimit -n "$(ulimit -Hn)"
[ "${1:-}" = cluster ] && package=([etcd]=etcd-server [etcdctl]=etcd-client [h2load]=nghttp2-client)
[ "${1:-}" = control ] && package=([dnsperf]=dnsperf [taskset]=util-linux [mosquitto]=mosquitto [h2load]=nghttp2-client)
[ "${1:-}" = sidecar ] && package=([haproxy]=haproxy [nginx]=nginx-light [openssl]=openssl [curl]=curl [wrk]=wrk [redis-server]=redis-server [redis-cli]=redis-tools)
[ "${1:-}" = proxyless ] && package=([openssl]=openssl)
[ "${1:-}" = library ] && package=([haproxy]=haproxy [openssl]=openssl)
[ "${1:-}" = wan ] && package=([nginx]=nginx-light [ip]=iproute2 [nft]=nftables)
[[ "${1:-}" =~ ^(restore|rollout)$ ]] && package=()
missing=()
for tool in "${!package[@]}"; do
  command -v "$tool" >/dev/null 2>&1 || missing+=("${package[$tool]}")
done
if [[ "${1:-}" = sidecar && "${PARTS:-attacks}" == *attacks* ]]; then
  /usr/bin/python3 -c 'import h2' 2>/dev/null || missing+=(python3-h2)
fi
if [ ${#missing[@]} -gt 0 ]; then
  if [ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null 2>&1; then
    echo "installing: ${missing[*]}"
    export DEBIAN_FRONTEND=noninteractive
    # Keep the packages from starting their services.
    if [ ! -e /usr/sbin/policy-rc.d ]; then
      trap 'rm -f /usr/sbin/policy-rc.d' EXIT
      printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d
    fi
    apt-get update -qq >/dev/null || true
    for name in "${missing[@]}"; do # one at a time, so that an unavailable package does not block the rest
      apt-get install -y -qq --no-install-recommends -o DPkg::Lock::Timeout=600 "$name" >/dev/null 2>&1 || echo "could not install $name"
    done
    [ -z "$(trap -p EXIT)" ] || { rm -f /usr/sbin/policy-rc.d; trap - EXIT; }
  else
    echo "not installed, so their benchmarks are skipped: ${missing[*]}"
  fi
fi

# shellcheck source=eng/tools/third-party.sh
. eng/tools/third-party.sh
[ "${1:-}" != proxyless ] || install_grpc_python
if [[ "${1:-}" = proxyless || "${1:-}" = sidecar && "${PARTS:-flood-node}" == *flood-node* ]]; then
  find_node || echo "could not install Node.js $node_version"
fi
if [[ "${1:-pairs}" =~ ^(pairs|all)$ && "${PAIRS:-traefik}" == *traefik* && "${LOADS:-ingress}" == *ingress* ]]; then
  conda_tool traefik traefik traefik=3 || echo "could not install traefik"
fi

if [ -z "${KONSUL_BIN:-}" ] && { [ -z "${PAIRS:-}" ] || [[ "$PAIRS" == *konsul* ]] || [[ "${1:-}" =~ ^(figures|cluster|control|restore|sidecar|proxyless|library|rollout|wan)$ ]]; }; then
  eng/build/dist.sh
fi
eng/build/dotnet.sh build bench/Konsul.Mesh.Bench -c Release -v q -nologo -clp:"NoSummary;ErrorsOnly"
[ "${1:-}" != library ] || eng/build/dotnet.sh build bench/Konsul.Mesh.Bench.App -c Release -v q -nologo -clp:"NoSummary;ErrorsOnly"
# Callgrind needs the program itself, and not a launcher.
if [[ "${1:-pairs}" =~ ^(pairs|all|sidecar)$ && -z "${COUNT:-}" ]]; then
  # shellcheck source=eng/tools/debian13-proxies.sh
  . eng/tools/debian13-proxies.sh
  use_debian13_proxies "$PWD/artifacts/bench-launchers" || echo "HAProxy 3.0 is left out, and the proxies use this machine's OpenSSL"
fi
# The simulator holds the heaps of 10,000 sidecars. OpenSSL's own defaults choose the key exchange, as in the images.
if [ "${1:-}" = control ]; then
  printf -v DOTNET_GCgen0size %x $(((2 << 30) / $(getconf _NPROCESSORS_ONLN)))
  export DOTNET_gcServer=1 DOTNET_GCDynamicAdaptationMode=0 DOTNET_GCgen0size OPENSSL_CONF=${OPENSSL_CONF:-/dev/null}
fi
isolate=()
# Node's xDS server listens on all interfaces.
if [ "${1:-}" = proxyless ] && unshare --net ip link set lo up 2>/dev/null; then
  npm ci --prefix tests/support/grpc-apps --ignore-scripts --no-audit --prefer-offline --silent
  isolate=(unshare --net sh -c 'ip link set lo up && exec "$@"' sh)
fi
# exec, so that Ctrl-C reaches the benchmark, which stops its child processes.
exec "${isolate[@]}" dotnet artifacts/bin/Konsul.Mesh.Bench/release/Konsul.Mesh.Bench.dll "$@"
