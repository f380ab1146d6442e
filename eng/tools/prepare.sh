#!/usr/bin/env bash
# make prepare: fetches and builds what the suites need and no edit changes, into the user's cache. It takes only idle CPU time, so it can
# run while you write code. Each suite still prepares what it finds missing.
#   eng/tools/prepare.sh [PART...]   default: all of these
#     tools                third-party programs from Debian and conda-forge, and the kernel of the virtual machine
#     bases                the base images and the compilers of make images
#     release              the server and the proxy of the newest release
#     kubernetes-release   its controller and konsulctl
# shellcheck disable=SC2317 # the parts are called by name
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
PATH=$PATH:/usr/sbin
# shellcheck source=eng/k8s/tools.sh
. eng/k8s/tools.sh
# shellcheck source=eng/images/common.sh
. eng/images/common.sh

prepare_tools() {
  local tool code=0
  eng/tools/install-test-tools.sh
  for tool in actionlint ruff syft crane compose grpc_python tools podman lua cni_bridge; do "install_$tool" || code=1; done
  eng/tools/grpc-go.sh || code=1
  if [ "$(uname -sm)" = "Linux x86_64" ]; then install_qemu && eng/suites/vm/fetch.sh "$kernel_folder" || code=1; fi
  return "$code"
}

prepare_bases() {
  local reason
  reason=$(why_no_images)
  [ -n "$reason" ] || { eng/images/build.sh --bases; return; }
  echo "The base images are left out, because $reason."
}

prepare_release() { eng/release/previous-release.sh >/dev/null; }

prepare_kubernetes-release() { eng/release/previous-release.sh --kubernetes >/dev/null; }

[ $# -gt 0 ] || set -- tools bases release kubernetes-release
for part; do
  declare -F "prepare_$part" >/dev/null ||
    { echo "prepare: there is no part \"$part\"; use tools, bases, release or kubernetes-release" >&2; exit 64; }
done
[ -n "${PREPARES_WHEN_IDLE:-}" ] || PREPARES_WHEN_IDLE=1 exec eng/test/idle.sh eng/tools/prepare.sh "$@"

status=0
for part; do
  began=$SECONDS
  echo "Preparing $part"
  if "prepare_$part"; then
    echo "Prepared $part in $((SECONDS - began)) s"
  else
    echo "failed: prepare $part"
    status=1
  fi
done
exit $status
