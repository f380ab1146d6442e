# shellcheck shell=bash
# Sourced by bench.sh. Runs HAProxy 3.0, the host's HAProxy and konsul-proxy on Debian 13's libraries, which the images use too, so that
# all three have the same OpenSSL. Launchers start them through that release's dynamic loader, and nothing is installed on the host.
# shellcheck source=eng/tools/debian-packages.sh
. eng/tools/debian-packages.sh

debian13_root=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/debian13-proxies
debian13_libraries=$debian13_root/usr/lib/x86_64-linux-gnu

debian13_packages() {
  echo haproxy libc6 libcap2 libcrypt1 libgcc-s1 libjemalloc2 liblua5.4-0 libopentracing-c-wrapper0t64 libopentracing1 libpcre2-8-0 \
    libssl3t64 libstdc++6 libzstd1 zlib1g
}

# LAUNCHER PROGRAM
write_launcher() {
  mkdir -p "${1%/*}"
  printf '#!/usr/bin/env bash\nexec %q --library-path %q %q "$@"\n' \
    "$debian13_libraries/ld-linux-x86-64.so.2" "$debian13_libraries" "$(realpath "$2")" >"$1"
  chmod +x "$1"
}

# BIN FOLDER: fills FOLDER with a launcher for BIN's proxy and a link to its server. Fails for a JIT build, which cannot start that way.
wrap_programs() {
  write_launcher "$2/konsul-proxy" "$1/konsul-proxy"
  ln -sf "$(realpath "$1/konsul-server")" "$2/konsul-server"
  "$2/konsul-proxy" --version >/dev/null 2>&1
}

# FOLDER: writes the launchers there, and points PATH, KONSUL_BIN and BEFORE at them. After a failure, those are unchanged.
use_debian13_proxies() {
  [ "$(uname -m)" = x86_64 ] && command -v haproxy >/dev/null || return
  unpack_packages "$debian13_root" trixie debian13_packages || return
  rm -rf "$1"
  wrap_programs "${KONSUL_BIN:-dist/bin}" "$1/konsul" || return
  [ -z "${BEFORE:-}" ] || wrap_programs "$BEFORE" "$1/before" || return
  write_launcher "$1/peers/haproxy" "$(command -v haproxy)"
  write_launcher "$1/peers/haproxy3" "$debian13_root/usr/sbin/haproxy"
  export PATH=$1/peers:$PATH KONSUL_BIN=$1/konsul BEFORE=${BEFORE:+$1/before}
}
