#!/usr/bin/env bash
# Runs the programs of the newest release, records what they store and the names that they offer in
# tests/support/Konsul.Mesh.Releases/Data/COMMIT, and lists that folder in Data/SHA256SUMS. Needs etcd, Vault, MariaDB and PostgreSQL.
#   eng/release/record-release.sh [--replace] [ARCHIVE...]
#   ARCHIVE         such as raft or sidecar (default: all that Recorder.cs lists, and the names)
#   --replace       records an archive again; without it, an existing one is an error
#   PREVIOUS_DIST   the folder of the release's server and proxy (default: built by eng/release/previous-release.sh)
#   PREVIOUS_CLI    the release's konsulctl (default: built by the same script, if the archive "login" needs it)
#   NO_BUILD=1      uses the existing Release build of the recorder
set -euo pipefail
cd "$(dirname "$0")/../.."
project=tests/support/Konsul.Mesh.Releases
data=$project/Data
names=tests/unit/Konsul.Mesh.Docs.Tests/Names/Golden/names.txt

replace=
if [ "${1:-}" = --replace ]; then
  replace=1
  shift
fi
commit=$(eng/release/previous-release.sh --commit)

for archive in "${@:-*}"; do
  if [ -z "$replace" ] && compgen -G "$data/$commit/$archive.tar.br" >/dev/null; then
    echo "record-release: $data/$commit/$archive.tar.br exists already; pass --replace to overwrite it" >&2
    exit 73
  fi
done

PREVIOUS_DIST=${PREVIOUS_DIST:-$(eng/release/previous-release.sh)}
if [ $# = 0 ] || [[ " $* " == *" login "* ]]; then
  PREVIOUS_CLI=${PREVIOUS_CLI:-$(eng/release/previous-release.sh --kubernetes)/konsulctl}
fi
export PREVIOUS_DIST PREVIOUS_CLI
[ -n "${NO_BUILD:-}" ] || eng/build/dotnet.sh build $project -c Release -v q -nologo -p:RunAnalyzers=false

# A recorder that fails halfway must leave the fixtures as they were.
recordings=$(mktemp -d)
trap 'rm -rf "$recordings"' EXIT
dotnet artifacts/bin/Konsul.Mesh.Releases/release/Konsul.Mesh.Releases.dll "$recordings" "$@"
# The commit's gate has checked this file against its code.
if [ $# = 0 ]; then
  git show "$commit:$names" >"$recordings/names.txt"
fi
mkdir -p "$data/$commit"
cp "$recordings"/* "$data/$commit"

# A file keeps its listed checksum unless it was just recorded, so this never accepts a change to another fixture.
cd $data
for file in "$commit"/*; do
  if [ -e "$recordings/${file#*/}" ]; then
    others=$(awk -v file="$file" '$2 != file' SHA256SUMS)
    echo "$others" >SHA256SUMS
  fi
  grep -qF "  $file" SHA256SUMS || sha256sum "$file" >>SHA256SUMS
done
LC_ALL=C sort -k 2 -o SHA256SUMS SHA256SUMS
echo "Recorded $commit"
