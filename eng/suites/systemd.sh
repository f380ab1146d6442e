#!/usr/bin/env bash
# make test-systemd: the shipped units under this machine's systemd, with their sandbox. It is the first process of a virtual machine,
# so nothing on the host changes.
#   eng/suites/systemd.sh [CHECK...]   runs the installation and then only these checks of eng/suites/systemd/checks.sh
#   NO_BUILD=1                         uses dist/bin as it is
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/suites/checks.sh
. eng/suites/checks.sh
# shellcheck source=eng/suites/vm/machine.sh
. eng/suites/vm/machine.sh

[ "$(id -u)" = 0 ] || skip_suite_if systemd "the machine boots from the host's files, which only root can all read"
require_machine systemd
require_programs /lib/systemd/systemd=systemd curl jq busybox || abort_suite "systemd: the tools could not be installed"
[ -n "${NO_BUILD:-}" ] || eng/build/dist.sh || abort_suite "systemd: the build failed"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
accelerator=(-accel tcg -cpu Westmere -smp 2)
if kvm_works; then accelerator=("${kvm[@]}"); fi

pack_initramfs eng/suites/systemd/boot.sh "$PWD/eng/suites/systemd/checks.sh" "$@"
boot 1200 systemd.show_status=false "${accelerator[@]}" | grep -av --line-buffered '^\[' | tee "$work/console" || true
counts=$(grep -aE '^[0-9]+ passed, ' "$work/console") || abort_suite "systemd: the checks did not end"
[[ $counts == *' 0 failed'* ]]
