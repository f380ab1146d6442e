#!/usr/bin/env bash
# check-runtime.sh FOLDER: fails if a program in a release's tarballs or images has a .NET runtime older than PinnedRuntimeVersion.
# A program is one file, so this reads the runtime's version from the PROGRAM.deps.json that ships with the program's licenses.
set -euo pipefail
shopt -s nullglob
[ $# = 1 ] || { sed -n '2s/^# //p' "$0" >&2; exit 64; }
release=$(realpath "$1")
cd "$(dirname "$0")/../.."
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
require_programs jq
pinned=$(sed -nE 's|.*<PinnedRuntimeVersion>(.*)</PinnedRuntimeVersion>.*|\1|p' Directory.Build.props)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
is_refused=

refuse() { echo "check-runtime: $*" >&2; is_refused=1; }

# VERSION: a prerelease precedes its version, which sort knows only if a tilde joins the two.
reaches_pinned() { printf '%s\n' "$pinned" "$1" | tr - '~' | sort --check=quiet --version-sort; }

# ARCHIVE PROGRAMS NOTICES: checks each program in the folder PROGRAMS against its manifest in the folder NOTICES.
check_programs() {
  local path program subject packs pack
  for path in "$2"/*; do
    program=${path##*/}
    subject="$program in ${1##*/}"
    packs=$(jq -r '.libraries | keys[] | select(startswith("runtimepack.")) | ltrimstr("runtimepack.")' "$3/$program/$program.deps.json")
    [ -n "$packs" ] || refuse "$subject names no runtime"
    for pack in $packs; do
      reaches_pinned "${pack#*/}" || refuse "$subject has ${pack%/*} ${pack#*/}, which is older than $pinned"
    done
  done
}

for tarball in "$release/konsul-mesh-$version"-linux-*.tar.gz; do
  root=$(mktemp -d -p "$work")
  tar -xzf "$tarball" -C "$root" --strip-components 1
  check_programs "$tarball" "$root/bin" "$root/notices"
done
for image in "$release"/*.oci.tar; do
  root=$(mktemp -d -p "$work")
  unpack_image "$image" "$root"
  check_programs "$image" "$root/opt/konsul" "$root/usr/share/doc"
done
if [ -n "$is_refused" ]; then
  echo "check-runtime: runtimes before $pinned lack security fixes. Update the .NET SDK, and run make release again." >&2
  exit 65
fi
