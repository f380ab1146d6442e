#!/bin/busybox sh
# shellcheck shell=dash
# The virtual machine's only process at boot. Mounts the host's files read-only at /host, and goes on with the suite's own script.
set -eu
/bin/busybox --install -s /bin
trap 'poweroff -f' EXIT

for module in /modules/*; do insmod "$module"; done
mount -t 9p -o ro,trans=virtio,version=9p2000.L,cache=loose,msize=512000 host /host
# shellcheck source=/dev/null
. /suite
