#!/usr/bin/env bash
# Runs the programs of a released commit, records what they store and the names that they offer in
# tests/support/Konsul.Mesh.Releases/Data/COMMIT, and lists that folder in Data/SHA256SUMS. Needs etcd, Vault and MariaDB.
#   eng/release/record-release.sh [--replace] COMMIT   spelled as in eng/release/previous-release.sh
#   --replace       records a release again; without it, existing recordings are an error
#   PREVIOUS_DIST   the release's programs, as COMMIT=FOLDER (default: built by eng/release/previous-release.sh)
#   PREVIOUS_CLI    the release's konsulctl (default: built by the same script)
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
if [ $# -ne 1 ] || [[ ! $1 =~ ^[0-9a-f]{7,40}$ ]]; then
  echo "usage: eng/release/record-release.sh [--replace] COMMIT" >&2
  exit 64
fi
commit=$1

if [ -z "$replace" ] && compgen -G "$data/$commit/*.tar.br" >/dev/null; then
  echo "record-release: $commit is already recorded in $data; pass --replace to overwrite its recordings" >&2
  exit 73
fi

if [ -z "${PREVIOUS_DIST:-}" ]; then
  PREVIOUS_DIST=$(eng/release/previous-release.sh "$commit")
fi
if [ -z "${PREVIOUS_CLI:-}" ]; then
  controller_and_cli=$(eng/release/previous-release.sh --kubernetes "$commit")
  PREVIOUS_CLI=${controller_and_cli#*=}/konsulctl
fi
export PREVIOUS_DIST PREVIOUS_CLI
[ -n "${NO_BUILD:-}" ] || eng/build/dotnet.sh build $project -c Release -v q -nologo -p:RunAnalyzers=false

# A recorder that fails halfway must leave the fixtures as they were.
recordings=$(mktemp -d)
trap 'rm -rf "$recordings"' EXIT
dotnet artifacts/bin/Konsul.Mesh.Releases/release/Konsul.Mesh.Releases.dll "$commit" "$recordings"
# The commit's gate has checked this file against its code. Commits up to 0.4.0 lack it.
if git cat-file -e "$commit:$names" 2>/dev/null; then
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
