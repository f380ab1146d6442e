#!/usr/bin/env bash
# make library: packs Konsul.Mesh.AspNetCore and Konsul.Mesh.Client into artifacts/packages. It reuses what make programs compiled.
#   ASPIRE=1         also packs Konsul.Mesh.Aspire.Hosting, which needs Aspire's packages. Once it is there, it is always packed
#   NO_BUILD=1       keeps the packages that are there
#   ANALYZERS=true   as for eng/build.sh. Without it, the next make build compiles the library's projects again
set -euo pipefail
cd "$(dirname "$0")/.."
command -v dotnet >/dev/null || { echo "library: dotnet is not on PATH; install the .NET 10 SDK" >&2; exit 69; }
[ -z "${NO_BUILD:-}" ] || [ ! -d artifacts/packages ] || exit 0

# NAME: NuGet never reads a version again once it is in its cache, so apps would keep the code of an earlier pack.
drop_outdated_copy() {
  local package file name cached
  for package in artifacts/packages/"$1".[0-9]*.nupkg; do
    file=$(basename "$package" | tr '[:upper:]' '[:lower:]')
    name=$(tr '[:upper:]' '[:lower:]' <<<"$1")
    cached=$nuget_cache/$name/$(basename "${file#"$name".}" .nupkg)
    if [ -f "$cached/$file" ] && ! cmp -s "$package" "$cached/$file"; then
      rm -rf "$cached"
      echo "Removed the earlier copy in $cached, so that apps restore the new one"
    fi
  done
}

projects=(AspNetCore Client)
if [ -n "${ASPIRE:-}" ] || compgen -G 'artifacts/packages/Konsul.Mesh.Aspire.*' >/dev/null; then projects+=(Aspire.Hosting); fi
nuget_cache=$(dotnet nuget locals global-packages --list --force-english-output | sed -n 's|^global-packages: \(.*[^/]\)/*$|\1|p')
rm -rf artifacts/packages
for project in "${projects[@]}"; do
  echo "Packing Konsul.Mesh.$project"
  eng/dotnet.sh pack "client/Konsul.Mesh.$project" -v q -nologo "-p:RunAnalyzers=${ANALYZERS:-false}" -o artifacts/packages
  drop_outdated_copy "Konsul.Mesh.$project"
done
echo "Packed in $SECONDS s. The packages are in artifacts/packages."
