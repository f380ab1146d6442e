#!/usr/bin/env bash
# Builds the server and proxy of released commits from the git history into the user's cache, once.
# Prints the value for PREVIOUS_DIST: COMMIT=FOLDER for each release, separated by colons.
# A commit that the history lacks is left out, and its upgrade tests are skipped.
#   eng/release/previous-release.sh [COMMIT...]           default: all releases, which PreviousRelease.cs lists too
#   eng/release/previous-release.sh --kubernetes [COMMIT] the controller and konsulctl instead; default: the newest release
#   eng/release/previous-release.sh --newest              only prints the commit of the newest release
set -euo pipefail
cd "$(dirname "$0")/../.."
releases=(64895f8 5846d51e 86b630d1 c2c15a61 b23dd919 d5244981)
newest=${releases[-1]}
[ "${1:-}" != --newest ] || { echo "$newest"; exit 0; }
prefix=release projects=(controlplane/Konsul.Mesh.Server proxy/Konsul.Mesh.Proxy)
if [ "${1:-}" = --kubernetes ]; then
  prefix=kubernetes-release projects=(controlplane/Konsul.Mesh.Kubernetes cli/Konsul.Mesh.Cli)
  set -- "${2:-$newest}"
fi
[ $# -gt 0 ] || set -- "${releases[@]}"
cache=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh

# COMMIT FOLDER
build() (
  source=$(mktemp -d)
  partial=$2.$$
  trap 'rm -rf "$source" "$partial"' EXIT
  git archive "$1" | tar -x -C "$source"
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
  [ -d "$2" ] || mv "$partial" "$2"
)

built=
for release; do
  out=$cache/$prefix-$release-$(dotnet --version)
  if [ ! -d "$out" ]; then
    if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
      echo "Release $release is not in the git history; fetch it or set PREVIOUS_DIST." >&2
      continue
    fi
    build "$release" "$out" >&2
  fi
  built+=:$release=$out
done
echo "${built#:}"
