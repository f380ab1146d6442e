#!/usr/bin/env bash
# make images: runs every stage of every Dockerfile under buildah, and writes the images to dist/images as OCI archives.
#   ARCH="amd64 arm64"     the architectures (default: this machine's); either kind of machine builds both
#   REGISTRY=konsul-mesh   the images are named REGISTRY/NAME:VERSION
#   BASES=local|registry   make the base images from this machine's SDK and Debian's packages, or pull them
#                          (default: local for root on Debian, which has mmdebstrap and the archive's keys; else registry)
#   AOT                    see eng/restore.sh (default: on)
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
# shellcheck source=eng/images/bases.sh
. eng/images/bases.sh

usage() { echo "images: $*" >&2; exit 64; }
read -ra architectures <<<"${ARCH:-$host_arch}"
for arch in "${architectures[@]}"; do
  [[ $arch =~ ^(amd64|arm64)$ ]] || usage "ARCH must be amd64, arm64 or both, not \"$arch\""
done
registry=${REGISTRY:-konsul-mesh}
[[ $registry =~ ^[a-z0-9][a-z0-9.:-]*(/[a-z0-9][a-z0-9._-]*)*$ ]] ||
  usage "REGISTRY must be a lower-case prefix of image names, such as ghcr.io/example, not \"$registry\""
bases=registry
if [ "$(id -u)" = 0 ] && grep -qsx ID=debian /etc/os-release; then bases=local; fi
bases=${BASES:-$bases}
[[ $bases =~ ^(local|registry)$ ]] || usage "BASES must be local or registry, not \"$bases\""

require_programs buildah runc jq
[ "$bases" = registry ] || require_programs mmdebstrap

# The store is apart from the user's own, because stand-ins carry the names of public images.
# It lasts for one day and one SDK, so that no cached layer keeps a security update out of the images.
stores=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/images
store=$stores/$bases-$(date +%F)
[ "$bases" = registry ] || store+=-$(dotnet --version 2>/dev/null || true)
mkdir -p "$store"
exec 9>"$stores.lock"
flock 9
as_owner=()
[ "$(id -u)" = 0 ] || as_owner=(buildah unshare)
# A build that was killed leaves its containers mounted.
findmnt --json --list --output TARGET | jq -r --arg stores "$stores/" '.filesystems[].target | select(startswith($stores))' |
  sort -r | xargs -r -d '\n' umount
find "$stores" -mindepth 1 -maxdepth 1 ! -path "$store" -exec "${as_owner[@]}" rm -rf --one-file-system {} +
buildah() { command buildah --root "$store/root" --runroot "$store/run" "$@" 9>&-; }

# NAME: the name that container runtimes give to REGISTRY/NAME:VERSION. Without a host, that is one of Docker Hub's.
reference() {
  local host=${registry%%/*}
  [[ $host == *[.:]* || $host == localhost ]] || echo -n docker.io/
  echo "$registry/$1:$version"
}

# NAME ARCH: writes an OCI archive. With the second annotation and manifest.json, as from "docker save", containerd and
# Docker's classic image store load it under its name too.
write_archive() {
  local layout name archive manifest
  layout=$(mktemp -d) name=$(reference "$1") archive=$(image_archive "$1" "$2")
  buildah push -q "localhost/$1:$2" "oci:$layout:$name"
  jq -c --arg name "$name" '.manifests[0].annotations["io.containerd.image.name"] = $name' "$layout/index.json" >"$layout/index"
  mv "$layout/index" "$layout/index.json"
  manifest=$layout/blobs/$(jq -r '.manifests[0].digest | sub(":"; "/")' "$layout/index.json")
  jq -c --arg name "$name" 'def path: "blobs/" + (.digest | sub(":"; "/"));
    [{Config: (.config | path), RepoTags: [$name], Layers: [.layers[] | path]}]' "$manifest" >"$layout/manifest.json"
  tar -C "$layout" --owner 0 --group 0 --numeric-owner -cf "$archive.partial" oci-layout index.json manifest.json blobs
  mv "$archive.partial" "$archive"
  rm -r "$layout"
}

pull=--pull
[ "$bases" = registry ] || { make_bases; pull=--pull-never; }
commit=${SourceRevisionId:-$([ ! -e .git ] || git rev-parse HEAD)}
declare -A dockerfiles=([konsul-server]=controlplane [konsul-proxy]=proxy [konsulctl]=ctl [konsul-init]=init [konsul-cni]=cni)
mkdir -p "$images_folder" artifacts/images
for arch in "${architectures[@]}"; do
  for name in "${image_names[@]}"; do
    log=artifacts/images/$name-$arch.log
    echo "Building $name for $arch; the log is $log"
    # Debian 12's buildah does not set BUILDPLATFORM by itself.
    buildah build --layers "$pull" --network host --platform "linux/$arch" -f "Dockerfile.${dockerfiles[$name]}" -t "localhost/$name:$arch" \
      --build-arg "BUILDPLATFORM=linux/$host_arch" --build-arg "TARGETARCH=$arch" --build-arg "COMMIT=$commit" --build-arg "AOT=${AOT:-on}" \
      --label "org.opencontainers.image.version=$version" --label "org.opencontainers.image.revision=$commit" \
      ${SOURCE_URL:+--label "org.opencontainers.image.source=$SOURCE_URL"} . >"$log" 2>&1 || { tail -n 30 "$log" >&2; exit 1; }
    grep 'dist: warning' "$log" >&2 || true
    write_archive "$name" "$arch"
  done
done
echo "Wrote ${images_folder#"$PWD"/} in $SECONDS s"
