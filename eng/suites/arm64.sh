#!/usr/bin/env bash
# make test-arm64: builds the arm64 images, and runs the smoke suite and the image tests on their programs. Needs root.
# On another architecture, qemu-user runs them. NO_BUILD=1 uses the existing archives and Release build.
#   KONSUL_IMAGES   the folder with the OCI archives (default: dist/images)
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
# shellcheck source=eng/suites/checks.sh
. eng/suites/checks.sh
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
skip_suite_if test-arm64 "$(why_no_images)"
# shellcheck source=eng/test/steps.sh
. eng/test/steps.sh

if [ -z "${NO_BUILD:-}" ]; then
  ARCH=arm64 step images eng/images/build.sh || abort_suite images
  step build eng/build/dotnet.sh build tests/e2e/Konsul.Mesh.EndToEnd.Tests -c Release -v q -nologo || abort_suite build
  eng/tools/install-test-tools.sh
fi

# The programs run on the libraries of the server's image.
root=$PWD/artifacts/arm64/root programs=$PWD/artifacts/arm64/bin
rm -rf artifacts/arm64
for name in konsul-server konsul-proxy; do unpack_image "$(image_archive $name arm64)" "$root" || abort_suite "unpacking $name"; done
if [ "$host_arch" = arm64 ]; then
  programs=$root/opt/konsul
else
  require_programs qemu-aarch64-static=qemu-user-static || abort_suite tools
  mkdir -p "$programs"
  for program in "$root"/opt/konsul/*; do
    command=$(printf '%q ' env "$emulator_setting" "$(emulator arm64)" -L "$root" "$program")
    printf '#!/bin/bash\nexec %s "$@"\n' "$command" >"$programs/${program##*/}"
  done
  chmod +x "$programs"/*
fi

export NO_BUILD=1
KONSUL_BIN=$programs step smoke eng/test/xunit.sh smoke -- -parallelMode none
ARCH=arm64 step test-images eng/suites/images.sh
summarize arm64
