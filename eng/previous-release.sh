#!/usr/bin/env bash
# Builds the server and proxy of the last release from the git history into the user's cache, once, and prints their folder.
# Prints nothing when the history lacks that commit; the upgrade tests are then skipped.
set -euo pipefail
cd "$(dirname "$0")/.."
release=64895f8
out=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/release-$release-$(dotnet --version)

if [ ! -d "$out" ]; then
  if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
    echo "Release $release is not in the git history; fetch it or set PREVIOUS_DIST." >&2
    exit 0
  fi
  source=$(mktemp -d)
  partial=$out.$$
  trap 'rm -rf "$source" "$partial"' EXIT
  git archive "$release" | tar -x -C "$source"
  for project in controlplane/Konsul.Mesh.Server proxy/Konsul.Mesh.Proxy; do
    publish=(eng/dotnet.sh publish "$source/$project" -c Release -o "$partial" -v q -nologo -p:RunAnalyzers=false -p:PublishAot=false)
    # The tests start these programs dozens of times, so precompiling pays off where the compiler is available.
    "${publish[@]}" --use-current-runtime --self-contained -p:PublishReadyToRun=true >&2 || "${publish[@]}" >&2
  done
  [ -d "$out" ] || mv "$partial" "$out"
fi
echo "$out"
