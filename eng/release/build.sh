#!/usr/bin/env bash
# make release: writes every file of a release to dist/release; docs/reference/release-files.md lists them. It publishes nothing.
#   ARCH="amd64 arm64"     the architectures (default: both)
#   REGISTRY=konsul-mesh   where the images will be published. The archives, the chart and the Compose file name it
#   SOURCE_URL             the repository's address, for the images' labels and the NuGet packages
#   BASES, AOT             see eng/images/build.sh
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/tools/third-party.sh
. eng/tools/third-party.sh
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
# shellcheck source=eng/release/common.sh
. eng/release/common.sh
export ARCH=${ARCH:-amd64 arm64}

eng/release/version.sh --check
if [ -e .git ] && [ -n "$(git status --porcelain)" ]; then
  echo "release: warning: the checkout has uncommitted changes, which the commit in --version does not show" >&2
fi
install_helm
install_syft
echo "A release takes about 20 minutes for each architecture on two cores. Programs that have not changed are not compiled again."
SourceRevisionId=${SourceRevisionId:-$([ ! -e .git ] || git rev-parse HEAD)} eng/images/build.sh

# dist/release is replaced only when everything is written.
work=$PWD/artifacts/release
out=$work/files licenses=konsul-mesh-$version-licenses
rm -rf "$work"
mkdir -p "$out" "$work/$licenses"

# NAME ARCH: copies the license texts out of the image. Debian's copyright files refer to common-licenses.
collect_licenses() {
  local folder=$work/$licenses/$1-linux-$2
  unpack_image "$(image_archive "$1" "$2")" "$work/root"
  mkdir "$folder"
  find "$work/root/usr/share/doc" -xtype l -delete
  cp -RL "$work"/root/usr/share/doc/* "$work/root/usr/share/common-licenses" "$folder/"
  find "$folder" -name '*.json' -delete
  find "$folder" -type d -empty -delete
  rm -rf "$work/root"
}

# NAME ARCH
write_sbom() {
  local archive
  archive=$(image_archive "$1" "$2")
  SYFT_CHECK_FOR_APP_UPDATE=false syft scan -q "oci-archive:$archive" --source-name "$1" --source-version "$version" \
    -o "spdx-json=$out/$(basename "$archive" .oci.tar).spdx.json"
}

for arch in $ARCH; do
  echo "Packaging for $arch"
  for name in "${image_names[@]}"; do
    cp "$(image_archive "$name" "$arch")" "$out/"
    write_sbom "$name" "$arch"
    collect_licenses "$name" "$arch"
  done
  export_programs "$arch" "$work/$arch"
  write_tarball "$work/$arch" "linux-$arch" "$out"
done

echo "Packing the NuGet packages"
write_nuget_packages "$out"
describe_library "$work/$licenses" "$out"
cp NOTICE "$work/$licenses/"
tar -C "$work" --owner 0 --group 0 --numeric-owner -czf "$out/$licenses.tar.gz" "$licenses"
stage_deployments "$work/stage"
helm package "$work/stage/deploy/k8s/chart" --destination "$out" >/dev/null
(cd "$out" && files=(*) && checksums "${files[@]}" >SHA256SUMS)

rm -rf dist/release
mv "$out" dist/release
rm -rf "$work"
echo "Wrote dist/release in $SECONDS s"
