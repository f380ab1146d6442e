# shellcheck shell=bash
# Sourced: says whether this machine can run the local cluster, and installs what that needs.
# shellcheck source=eng/tools/third-party.sh
. "$(dirname "${BASH_SOURCE[0]}")/../tools/third-party.sh"

# Prints why this machine cannot run pods; nothing when it can.
why_no_pods() {
  if [ "$(uname -s)" != Linux ] || [ "$(id -u)" != 0 ]; then
    echo "the local cluster needs root on Linux"
  elif [ ! -w /sys/fs/cgroup/memory ]; then
    echo "the local cluster needs writable cgroup v1 hierarchies"
  elif ! unshare --net --mount --pid --uts --ipc --cgroup --fork true 2>/dev/null; then
    echo "namespaces are not permitted"
  elif ! unshare --net test -e /proc/sys/net/bridge/bridge-nf-call-iptables; then
    echo "the kernel module br_netfilter is not loaded"
  fi
}

# Prints the folder with the Gateway API's CRDs and conformance manifests. Call it in the repository's root.
gateway_api_data() { realpath -m "${KONSUL_GATEWAY_API:-../shared/gateway-api}"; }

install_node_packages() {
  require_programs containerd runc jq openssl nft=nftables ip=iproute2 nginx=nginx-light redis-server curl socat wrk pgrep=procps npm \
    "${CNI_PATH:-/usr/lib/cni}/bridge=containernetworking-plugins" /usr/lib/nginx/modules/ngx_http_echo_module.so=libnginx-mod-http-echo ||
    return
  local missing=()
  if ! command -v busybox >/dev/null || ldd "$(command -v busybox)" >/dev/null 2>&1; then missing+=(busybox-static); fi
  /usr/bin/python3 -c 'import yaml' 2>/dev/null || missing+=(python3-yaml)
  install_packages "${missing[@]}"
}

# Everything the local cluster needs.
install_tools() {
  PATH=$PATH:/usr/sbin
  install_node_packages &
  install_kubernetes
  install_helm
  wait $!
}
