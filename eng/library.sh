#!/usr/bin/env bash
# make library: packs Konsul.Mesh.AspNetCore and Konsul.Mesh.Client into artifacts/packages. It reuses what make programs compiled.
#   ASPIRE=1         also packs Konsul.Mesh.Aspire.Hosting, which needs Aspire's packages
#   NO_BUILD=1       keeps the packages that are there
#   ANALYZERS=true   as for eng/build.sh. Without it, the next make build compiles the library's projects again
set -euo pipefail
cd "$(dirname "$0")/.."
command -v dotnet >/dev/null || { echo "library: dotnet is not on PATH; install the .NET 10 SDK" >&2; exit 69; }
[ -z "${NO_BUILD:-}" ] || [ ! -d artifacts/packages ] || exit 0

rm -rf artifacts/packages
for project in AspNetCore Client ${ASPIRE:+Aspire.Hosting}; do
  echo "Packing Konsul.Mesh.$project"
  eng/dotnet.sh pack "client/Konsul.Mesh.$project" -v q -nologo "-p:RunAnalyzers=${ANALYZERS:-false}" -o artifacts/packages
done
echo "Packed in $SECONDS s. The packages are in artifacts/packages."
