#!/usr/bin/env bash
# Builds programs of the newest release from the git history into the user's cache, once, and prints their folder.
# If the history lacks that release, it prints nothing, and the upgrade tests are skipped.
#   eng/release/previous-release.sh                the server and the proxy; the folder is the value for PREVIOUS_DIST
#   eng/release/previous-release.sh --kubernetes   the controller and konsulctl instead
#   eng/release/previous-release.sh --commit       only prints the release's commit
set -euo pipefail
cd "$(dirname "$0")/../.."
commit=d5244981 # PreviousRelease.cs names it too
case $* in
  '') prefix=release projects=(controlplane/Konsul.Mesh.Server proxy/Konsul.Mesh.Proxy) ;;
  --kubernetes) prefix=kubernetes-release projects=(controlplane/Konsul.Mesh.Kubernetes cli/Konsul.Mesh.Cli) ;;
  --commit) echo $commit; exit 0 ;;
  *) echo "usage: eng/release/previous-release.sh [--kubernetes | --commit]" >&2; exit 64 ;;
esac
folder=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/$prefix-$commit-$(dotnet --version)

build() (
  source=$(mktemp -d)
  partial=$folder.$$
  trap 'rm -rf "$source" "$partial"' EXIT
  git archive $commit | tar -x -C "$source"
  files=
  for project in "${projects[@]}"; do files+="${files:+, }\"$project/${project##*/}.csproj\""; done
  echo "{\"solution\": {\"path\": \"Konsul.Mesh.sln\", \"projects\": [$files]}}" >"$source/release.slnf"
  publish=(eng/build/dotnet.sh publish "$source/release.slnf" -c Release -v q -nologo
    -p:RunAnalyzers=false -p:PublishAot=false -p:BuildUi=false)
  # The tests start these programs dozens of times, so precompiling pays off where the compiler is available.
  if ! "${publish[@]}" --use-current-runtime --self-contained -p:PublishReadyToRun=true -p:PublishReadyToRunComposite=false; then
    rm -rf "$source/artifacts/publish"
    "${publish[@]}"
  fi
  mkdir -p "$partial"
  for project in "${projects[@]}"; do cp -R "$source/artifacts/publish/${project##*/}"/*/. "$partial"; done
  [ -d "$folder" ] || mv "$partial" "$folder"
)

if [ ! -d "$folder" ]; then
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "The release $commit is not in the git history; fetch it or set PREVIOUS_DIST." >&2
    exit 0
  fi
  build >&2
fi
echo "$folder"
