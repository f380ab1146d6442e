#!/usr/bin/env bash
# publish.sh FOLDER REGISTRY: pushes the images and the chart of a release, such as dist/release, to a registry such as ghcr.io/example.
# Each image becomes REGISTRY/NAME:VERSION for all its architectures, and the chart oci://REGISTRY/charts/konsul-mesh.
# It pushes nothing if a program in the folder's tarballs or images has a .NET runtime older than PinnedRuntimeVersion.
# Log in first with "buildah login" and "helm registry login". A registry on loopback is reached without TLS.
set -euo pipefail
[ $# = 2 ] || { sed -n '2,5s/^# //p' "$0" >&2; exit 64; }
KONSUL_IMAGES=$(realpath "$1") registry=$2
cd "$(dirname "$0")/../.."
# shellcheck source=eng/tools/third-party.sh
. eng/tools/third-party.sh
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
require_programs buildah
install_helm

chart=$KONSUL_IMAGES/konsul-mesh-$version.tgz
[ -e "$chart" ] || { echo "publish: $chart is missing; is this the folder of release $version?" >&2; exit 66; }
(cd "$KONSUL_IMAGES" && sha256sum --check --strict --quiet SHA256SUMS)
eng/release/check-runtime.sh "$KONSUL_IMAGES"
buildah_options=() helm_options=()
if [[ $registry =~ ^(localhost|127\.0\.0\.1)[:/] ]]; then
  buildah_options=(--tls-verify=false) helm_options=(--plain-http)
fi

store=$(mktemp -d)
trap 'rm -rf "$store"' EXIT
manifest() { buildah --storage-driver vfs --root "$store/root" --runroot "$store/run" manifest "$@"; }
for name in "${image_names[@]}"; do
  manifest create "$name" >/dev/null
  for archive in "$KONSUL_IMAGES/$name-$version"-linux-*.oci.tar; do manifest add "$name" "oci-archive:$archive" >/dev/null; done
  manifest push -q --all "${buildah_options[@]}" "$name" "docker://$registry/$name:$version"
  echo "Pushed $registry/$name:$version"
done

# The chart goes last, so that it never names an image that is not there yet.
helm push "${helm_options[@]}" "$chart" "oci://$registry/charts"
