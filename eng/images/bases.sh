# shellcheck shell=bash
# Sourced by build.sh: makes the Dockerfiles' base images without a registry. Nothing of them ends up in a final image.
# shellcheck source=eng/tools/node.sh
. eng/tools/node.sh

# IMAGE TAR: commits the files as an image.
commit_base() {
  local container
  container=$(buildah from scratch)
  buildah add -q "$container" "$2" /
  buildah config --env PATH=/usr/sbin:/usr/bin:/sbin:/bin "$container"
  buildah commit -q --rm "$container" "$1" >/dev/null
}

# IMAGE: the Dockerfiles take only /usr/share/dotnet from it, so this machine's SDK stands in.
sdk_base() {
  local sdk container
  command -v dotnet >/dev/null || { echo "images: dotnet is not on PATH; install the .NET 11 SDK, or set BASES=registry" >&2; return 69; }
  sdk=$(dirname "$(realpath "$(command -v dotnet)")")
  container=$(buildah from scratch)
  buildah copy -q "$container" "$sdk" /usr/share/dotnet
  buildah commit -q --rm "$container" "$1" >/dev/null
}

# IMAGE: the Dockerfiles take only /usr/local from it, so this machine's Node.js and npm stand in, with the libraries installed beside them.
node_base() {
  local node prefix root
  find_node || { echo "images: install Node.js $node_version or later with npm, or set BASES=registry" >&2; return 69; }
  node=$(node -p process.execPath) root=$(mktemp -d)
  prefix=${node%/bin/node}
  mkdir -p "$root"/usr/local/{bin,lib/node_modules}
  cp "$node" "$root/usr/local/bin/"
  ldd "$node" | awk -v prefix="$prefix/" 'index($3, prefix) == 1 { print $3 }' | xargs -r cp -t "$root/usr/local/lib"
  cp -RL "$(dirname "$(realpath "$(command -v npm)")")/.." "$root/usr/local/lib/node_modules/npm"
  ln -s ../lib/node_modules/npm/bin/npm-cli.js "$root/usr/local/bin/npm"
  tar -C "$root" -cf "$root.tar" usr
  commit_base "$1" "$root.tar"
  rm -r "$root" "$root.tar"
}

# IMAGE SUITE: a minimal Debian, as the official image is. It also trusts this machine's own CAs, which a package mirror may need.
debian_base() {
  local tar
  tar=$(mktemp --suffix .tar)
  mkdir -p /usr/local/share/ca-certificates
  # shellcheck disable=SC2016 # mmdebstrap passes the root as $1
  mmdebstrap --quiet --variant=minbase --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt=force-unsafe-io \
    --customize-hook='mkdir -p "$1/usr/local/share"' --customize-hook='copy-in /usr/local/share/ca-certificates /usr/local/share' \
    "$2" "$tar"
  commit_base "$1" "$tar"
  rm "$tar"
}

# Makes each base image that the Dockerfiles name and the store lacks.
make_bases() {
  local image
  while read -r image; do
    ! buildah inspect --type image "$image" >/dev/null 2>&1 || continue
    echo "Making a stand-in for $image"
    case $image in
      */dotnet/sdk:*) sdk_base "$image" ;;
      */node:*) node_base "$image" ;;
      */debian:12-slim) debian_base "$image" bookworm ;;
      */debian:13-slim) debian_base "$image" trixie ;;
      *) echo "images: there is no stand-in for $image; set BASES=registry" >&2; return 69 ;;
    esac </dev/null
  done < <(sed -nE 's/^FROM --platform=\S+ (\S+) AS .*/\1/p' Dockerfile.* | sort -u)
}
