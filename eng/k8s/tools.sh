# shellcheck shell=bash
# Sourced: finds or installs the Kubernetes tools.
# shellcheck source=eng/tools/debian-packages.sh
. "$(dirname "${BASH_SOURCE[0]}")/../tools/debian-packages.sh"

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

# NAME PROGRAM PACKAGE...: puts PROGRAM on PATH, installing the conda-forge packages into the user's cache if needed.
conda_tool() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/$1
  PATH=$prefix/bin:$PATH
  mkdir -p "${prefix%/*}"
  (
    flock 9 2>/dev/null || true # suites may run side by side
    ! command -v "$2" >/dev/null || exit 0
    command -v micromamba >/dev/null || { echo "$2 is missing: install micromamba, or put ${*:3} on PATH" >&2; exit 1; }
    echo "installing ${*:3} into $prefix"
    micromamba create -y -q -p "$prefix" -c conda-forge "${@:3}"
  ) 9>"$prefix.lock"
}

install_kubernetes() { conda_tool kubernetes-1.34 kube-apiserver kubernetes-{server,node,client}=1.34 etcd coredns; }

install_helm() { conda_tool helm-4 helm kubernetes-helm=4.2; }

# For tests/support/grpc-apps. The subshell keeps this Python off PATH.
install_grpc_python() (conda_tool grpcio "${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/grpcio/bin/python3" grpcio=1.80)

install_go() { conda_tool go go go-nocgo=1.26; }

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
