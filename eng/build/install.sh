#!/usr/bin/env bash
# make install: the programs, systemd units and example configuration, below $DESTDIR$PREFIX.
# With NO_BUILD=1, or under sudo, an existing dist/bin is installed as it is.
set -euo pipefail
cd "$(dirname "$0")/../.."
prefix=${PREFIX:-/usr/local}
[[ $prefix != \~/* ]] || prefix=$HOME/${prefix#*/}
[[ $prefix == /* ]] || { echo "install: PREFIX must be an absolute path, not \"$prefix\"" >&2; exit 64; }
prefix=${prefix%/}
root=${DESTDIR:-}$prefix
bin=$root/bin units=$root/lib/systemd/system examples=$root/share/konsul-mesh

# .NET 11 needs x86-64-v2. glibc's loader lists that level, and adds "supported" if the processor has it.
lacks_x86_64_v2() {
  [ "$(uname -sm)" = "Linux x86_64" ] && LC_ALL=C /lib64/ld-linux-x86-64.so.2 --help 2>&1 | grep -x ' *x86-64-v2' >/dev/null
}

# The files below DESTDIR are for another machine, so this one's processor says nothing about them.
if [ -z "${DESTDIR:-}" ] && lacks_x86_64_v2; then
  echo "install: this processor lacks x86-64-v2, so the programs would abort at their start. Nothing was installed." >&2
  echo "In a virtual machine, choose a CPU type such as host in place of qemu64 or kvm64; see docs/guides/install.md#processors" >&2
  exit 69
fi

umask 022
if ! mkdir -p "$bin" "$units" "$examples" 2>/dev/null || [ ! -w "$bin" ]; then
  echo "install: cannot write to ${root:-/}; use sudo, or PREFIX=\$HOME/.local" >&2
  exit 73
fi
if [ -z "${NO_BUILD:-}${SUDO_USER:-}" ] || [ ! -d dist/bin ]; then eng/build/dist.sh; fi

install -m 755 dist/bin/{konsul-server,konsul-proxy,konsulctl} "$bin/"
install -m 644 deploy/systemd/*.yaml "$examples/"
for unit in deploy/systemd/*.service; do
  BIN=${prefix//%/%%}/bin awk '
    match($1, /^Exec[A-Za-z]+=[-+]*\/usr\/local\/bin/) {
      key = substr($1, 1, index($1, "="))
      path = substr($1, length(key) + 1, index($1, "/") - length(key) - 1) ENVIRON["BIN"] substr($1, RLENGTH + 1)
      $1 = key (path ~ / / ? "\"" path "\"" : path)
    } 1' "$unit" >"$units/${unit##*/}"
done
echo "Installed $(dist/bin/konsul-server --version), konsul-proxy and konsulctl in $bin"
