#!/usr/bin/env bash
# Stands in for ssh HOST COMMAND...: runs the command in the machine that the name resolves to, once that has booted.
set -euo pipefail
read -r address _ < <(getent ahosts "$1")

# systemd is the only child of the process in the file.
for _ in {1..600}; do
  init=$(pgrep --parent "$(cat "$MACHINES/$address.pid" 2>/dev/null || echo 0)" --exact systemd || true)
  [ -z "$init" ] || [ ! -S "/proc/$init/root/run/dbus/system_bus_socket" ] || break
  sleep 0.1
done
exec nsenter --target "$init" --net --mount --uts --ipc --pid \
  env -i HOME=/run PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin sh -c "cd && ${*:2}"
