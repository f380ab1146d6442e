# shellcheck shell=bash
# Sourced: one function for each third-party program that a suite installs for itself, and that make prepare installs ahead of it.
# shellcheck source=eng/tools/debian-packages.sh
. "$(dirname "${BASH_SOURCE[0]}")/debian-packages.sh"
# shellcheck source=eng/tools/node.sh
. "$(dirname "${BASH_SOURCE[0]}")/node.sh"

# shellcheck disable=SC2034 # the scripts that source this use it
kernel_folder=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/debian-13-kernel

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

install_actionlint() { conda_tool actionlint actionlint actionlint=1.7; }

install_ruff() { conda_tool ruff ruff ruff=0.16; }

install_syft() { conda_tool syft syft syft=1; }

install_crane() { conda_tool crane crane crane; }

install_compose() { conda_tool compose docker-compose docker-compose; }

install_podman() {
  require_programs podman runc iptables readelf=binutils /usr/lib/podman/netavark=netavark /usr/lib/podman/aardvark-dns=aardvark-dns
}

install_qemu() { require_programs qemu-system-x86_64=qemu-system-x86 cpio xz=xz-utils; }

# Argo CD runs health scripts in an implementation of Lua 5.1.
install_lua() { require_programs lua5.1; }

# For the network of Nomad's sidecars.
install_cni_bridge() { require_programs socat /usr/sbin/iptables=iptables /usr/lib/cni/bridge=containernetworking-plugins; }
