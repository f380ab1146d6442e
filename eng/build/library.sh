#!/usr/bin/env bash
# make library: packs Konsul.Mesh.AspNetCore and Konsul.Mesh.Client into artifacts/packages. It reuses what make programs compiled.
#   ASPIRE=1         also packs Konsul.Mesh.Aspire.Hosting, which needs Aspire's packages. Once it is there, it is always packed
#   NO_BUILD=1       keeps the packages that are there
#   ANALYZERS=true   as for eng/build/programs.sh. Without it, the next make build compiles the library's projects again
set -euo pipefail
cd "$(dirname "$0")/../.."
command -v dotnet >/dev/null || { echo "library: dotnet is not on PATH; install the .NET 11 SDK" >&2; exit 69; }
[ -z "${NO_BUILD:-}" ] || [ ! -d artifacts/packages ] || exit 0

# NAME: NuGet never reads a version again once it is in its cache, so apps would keep the code of an earlier pack.
drop_outdated_copy() {
  local package version name cached_folder cached_package
  package=$(compgen -G "artifacts/packages/$1.[0-9]*.nupkg")
  version=$(basename "${package#*/"$1".}" .nupkg | tr '[:upper:]' '[:lower:]')
  name=$(tr '[:upper:]' '[:lower:]' <<<"$1")
  cached_folder=$nuget_cache/$name/$version
  cached_package=$cached_folder/$name.$version.nupkg
  if [ -f "$cached_package" ] && ! cmp -s "$package" "$cached_package"; then
    rm -rf "$cached_folder"
    echo "Removed the earlier copy in $cached_folder, so that apps restore the new one"
  fi
}

projects=(AspNetCore Client)
if [ -n "${ASPIRE:-}" ] || compgen -G 'artifacts/packages/Konsul.Mesh.Aspire.*' >/dev/null; then projects+=(Aspire.Hosting); fi
nuget_cache=$(dotnet nuget locals global-packages --list --force-english-output | sed -n 's|^global-packages: \(.*[^/]\)/*$|\1|p')
rm -rf artifacts/packages
for project in "${projects[@]}"; do
  echo "Packing Konsul.Mesh.$project"
  eng/build/dotnet.sh pack "client/Konsul.Mesh.$project" -v q -nologo "-p:RunAnalyzers=${ANALYZERS:-false}" -o artifacts/packages
  drop_outdated_copy "Konsul.Mesh.$project"
done
echo "Packed in $SECONDS s. The packages are in artifacts/packages."
