#!/usr/bin/env bash
# make package: writes dist/konsul-mesh-VERSION-OS-ARCH.tar.gz, the NuGet packages dist/*.nupkg and dist/SHA256SUMS.
# Unlike make release, it needs no container tools. NO_BUILD=1 packs dist/bin as it is.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
# shellcheck source=eng/release/common.sh
. eng/release/common.sh
[ -n "${NO_BUILD:-}" ] || eng/build/dist.sh
for folder in dist/bin dist/notices; do
  [ -d $folder ] || { echo "package: $folder is missing; run make dist" >&2; exit 1; }
done

rm -f dist/konsul-mesh-*.tar.gz dist/Konsul.Mesh.*.nupkg dist/SHA256SUMS
os=$(uname -s | tr '[:upper:]' '[:lower:]')
write_tarball dist "$os-$(oci_arch "${ARCH:-$host_arch}")" dist
write_nuget_packages dist
cd dist
files=(konsul-mesh-*.tar.gz Konsul.Mesh.*.nupkg)
checksums "${files[@]}" >SHA256SUMS
printf 'Wrote dist/%s\n' "${files[@]}" SHA256SUMS
