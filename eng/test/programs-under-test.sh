#!/usr/bin/env bash
# programs-under-test.sh jit|native|release: builds what eng/test/verify.sh runs the suites on, after the solution's build.
#   jit       launchers in artifacts/programs
#   native    dist/bin. Where images can be built, these are the very programs that they contain
#   release   the same, and dist/release
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
[[ ${1:-} =~ ^(jit|native|release)$ ]] || { echo "usage: eng/test/programs-under-test.sh jit|native|release" >&2; exit 64; }
export ARCH=$host_arch

if [ "$1" = jit ]; then
  NO_BUILD=1 eng/build/programs.sh
elif [ -n "$(why_no_images)" ]; then
  eng/build/dist.sh
else
  if [ "$1" = release ]; then eng/release/build.sh; else eng/images/build.sh; fi
  export_programs "$host_arch" dist
fi
