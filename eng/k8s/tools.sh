# shellcheck shell=bash
# Sourced: finds or installs what the local cluster needs.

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

install_tools() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/kubernetes-1.34 entry missing=()
  PATH=$prefix/bin:$PATH:/usr/sbin
  for entry in containerd runc buildah jq openssl nft=nftables ip=iproute2 nginx=nginx-light \
    "${CNI_PATH:-/usr/lib/cni}/bridge=containernetworking-plugins"; do
    command -v "${entry%=*}" >/dev/null || missing+=("${entry#*=}")
  done
  if ! command -v busybox >/dev/null || ldd "$(command -v busybox)" >/dev/null 2>&1; then missing+=(busybox-static); fi
  if [ ${#missing[@]} -gt 0 ]; then
    echo "installing: ${missing[*]}"
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
  fi
  if ! command -v kube-apiserver >/dev/null; then
    command -v micromamba >/dev/null || { echo "install micromamba, or put Kubernetes 1.34, etcd and CoreDNS on PATH" >&2; return 1; }
    echo "installing Kubernetes into $prefix"
    micromamba create -y -q -p "$prefix" -c conda-forge kubernetes-{server,node,client}=1.34 etcd coredns
  fi
}
