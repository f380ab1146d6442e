#!/usr/bin/env bash
# fetch.sh DIR: unpacks Debian 13's kernel and a static BusyBox into DIR, unless they are there. Delete DIR to get a newer kernel.
set -euo pipefail
# shellcheck source=eng/tools/debian-packages.sh
. "$(dirname "$0")/../../tools/debian-packages.sh"

packages() {
  local description
  description=$(other_apt apt-cache show linux-image-amd64)
  grep -oP -m 1 '^Depends: \Klinux-image-\S+' <<<"$description" && echo busybox-static
}

unpack_packages "$1" trixie packages
