#!/usr/bin/env bash
# make images: runs every stage of every Dockerfile under buildah, and writes the images to dist/images as OCI archives.
#   ARCH="amd64 arm64"     the architectures (default: this machine's); either kind of machine builds both
#   REGISTRY=konsul-mesh   the images are named REGISTRY/NAME:VERSION
#   BASES=local|registry   make the base images from this machine's SDK and Debian's packages, or pull them
#                          (default: local for root on Debian, which has mmdebstrap and the archive's keys; else registry)
#   AOT                    see eng/build/restore.sh (default: on)
#   SourceRevisionId       the commit that the images name. By default, images of the same inputs are kept with their commit
#   eng/images/build.sh --bases   only prepares what the sources cannot change: the base images and the compilers
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
# shellcheck source=eng/images/bases.sh
. eng/images/bases.sh
# shellcheck source=eng/build/program-inputs.sh
. eng/build/program-inputs.sh

usage() { echo "images: $*" >&2; exit 64; }
[[ $* =~ ^(--bases)?$ ]] || usage "the only option is --bases"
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

# shellcheck source=eng/images/store.sh
. eng/images/store.sh
open_store "$bases"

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

# Prints a checksum of everything but the commit that goes into the images.
inputs_checksum() {
  local program
  {
    echo "${store##*/} $registry ${AOT:-on} ${SOURCE_URL:-}"
    cksum Dockerfile.* .dockerignore eng/build/stamp.sh eng/images/{bases,build,rootfs,toolchain}.sh
    for program in "${programs[@]}"; do source_checksums "$program"; done
  } | cksum
}

# ARCH INPUTS: prints what must still hold for the archives to be reused.
build_record() {
  local name
  echo "$2"
  for name in "${image_names[@]}"; do cksum "$(image_archive "$name" "$1")" 2>/dev/null || true; done
}

# ARCH: prints the commit that the archives name.
commit_of() {
  local archive
  archive=$(image_archive konsul-proxy "$1")
  image_blob "$archive" "$(image_manifest "$archive" | jq -r .config.digest)" | jq -r '.config.Labels["org.opencontainers.image.revision"]'
}

# ARCH INPUTS
is_up_to_date() {
  [ "$(cat "artifacts/images/$1.record" 2>/dev/null)" = "$(build_record "$1" "$2")" ] || return
  [ -z "${SourceRevisionId:-}" ] || [ "$(commit_of "$1")" = "$SourceRevisionId" ]
}

# NAME ARCH
build_image() {
  local log=artifacts/images/$1-$2.log
  echo "Building $1 for $2; the log is $log"
  # Debian 12's buildah does not set BUILDPLATFORM by itself.
  buildah build --layers "$pull" --network host --platform "linux/$2" -f "Dockerfile.${dockerfiles[$1]}" -t "localhost/$1:$2" \
    --build-arg "BUILDPLATFORM=linux/$host_arch" --build-arg "TARGETARCH=$2" --build-arg "COMMIT=$commit" --build-arg "AOT=${AOT:-on}" \
    --label "org.opencontainers.image.version=$version" --label "org.opencontainers.image.revision=$commit" \
    ${SOURCE_URL:+--label "org.opencontainers.image.source=$SOURCE_URL"} . 2>&1 | tee "$log" |
    sed -unE '/^(Compiling |Published |  (built|published|still) |dist: warning)/p' || { tail -n 30 "$log" >&2; exit 1; }
  write_archive "$1" "$2"
}

# ARCH: caches the layers that precede the sources. They are the same in the Dockerfiles of all programs.
build_toolchain() {
  echo "Preparing the compilers for $1"
  sed '/^COPY \. \.$/,$d' Dockerfile.proxy >artifacts/images/Dockerfile.toolchain
  buildah build -q --layers "$pull" --network host --platform "linux/$1" -f artifacts/images/Dockerfile.toolchain \
    --build-arg "BUILDPLATFORM=linux/$host_arch" --build-arg "TARGETARCH=$1" . >/dev/null
}

pull=--pull
[ "$bases" = registry ] || pull=--pull-never
commit=${SourceRevisionId:-$([ ! -e .git ] || git rev-parse HEAD)}
declare -A dockerfiles=([konsul-server]=controlplane [konsul-proxy]=proxy [konsulctl]=ctl [konsul-init]=init [konsul-cni]=cni)
mkdir -p "$images_folder" artifacts/images
if [ "${1:-}" = --bases ]; then
  [ "$bases" = registry ] || make_bases
  for arch in "${architectures[@]}"; do build_toolchain "$arch"; done
  exit
fi

for arch in "${architectures[@]}"; do
  inputs=$(inputs_checksum)
  if is_up_to_date "$arch" "$inputs"; then
    echo "The images for $arch are up to date. They were built at commit $(commit_of "$arch" | cut -c 1-12)."
    continue
  fi
  rm -f "artifacts/images/$arch.record"
  [ "$bases" = registry ] || make_bases
  for name in "${image_names[@]}"; do build_image "$name" "$arch"; done
  [ "$(inputs_checksum)" != "$inputs" ] || build_record "$arch" "$inputs" >"artifacts/images/$arch.record"
done
echo "${images_folder#"$PWD"/} is ready after $SECONDS s"
