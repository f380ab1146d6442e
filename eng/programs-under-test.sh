#!/usr/bin/env bash
# programs-under-test.sh jit|native|release [SUITE...]: builds what eng/verify.sh runs those suites on, after the solution's build.
#   jit       launchers in artifacts/programs
#   native    dist/bin. Where images can be built, these are the very programs that they contain
#   release   the same, and dist/release
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
[[ ${1:-} =~ ^(jit|native|release)$ ]] || { echo "usage: eng/programs-under-test.sh jit|native|release [SUITE...]" >&2; exit 64; }
export ARCH=$host_arch

if [ "$1" = jit ]; then
  NO_BUILD=1 eng/build.sh
elif [ -n "$(why_no_images)" ]; then
  eng/dist.sh
else
  if [ "$1" = release ]; then eng/release/build.sh; else eng/images/build.sh; fi
  export_programs "$host_arch" dist
fi

for suite in "${@:2}"; do
  case $suite in
    upgrade) eng/previous-release.sh ;;
    k8s-nodes) eng/previous-release.sh "$(eng/previous-release.sh --newest)" && eng/previous-release.sh --kubernetes ;;
  esac
done
