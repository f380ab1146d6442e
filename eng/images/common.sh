# shellcheck shell=bash
# Sourced in the repository's root: what the images are called, and where make images puts them.
# shellcheck disable=SC2034 # the scripts that source this use the variables
# shellcheck source=eng/tools/debian-packages.sh
. eng/tools/debian-packages.sh

version=$(sed -nE 's|.*<Version>(.*)</Version>.*|\1|p' Directory.Build.props)
oci_arch() { sed 's/x86_64/amd64/; s/aarch64/arm64/' <<<"$1"; }
host_arch=$(oci_arch "$(uname -m)")
image_names=(konsul-server konsul-proxy konsulctl konsul-init konsul-cni)
images_folder=${KONSUL_IMAGES:-$PWD/dist/images}

# NAME ARCH
image_archive() { echo "$images_folder/$1-$version-linux-$2.oci.tar"; }

# Prints why this machine cannot build or run images; nothing when it can.
why_no_images() {
  if [ "$(uname -s)" != Linux ] || [ "$(id -u)" != 0 ]; then
    echo "containers need root on Linux"
  elif ! unshare --net --mount --pid --fork true 2>/dev/null; then
    echo "namespaces are not permitted"
  fi
}

# ARCHIVE DIGEST: prints a blob of an OCI archive.
image_blob() { tar -xOf "$1" "blobs/${2/://}"; }

# ARCHIVE
image_manifest() { image_blob "$1" "$(tar -xOf "$1" index.json | jq -r '.manifests[0].digest')"; }

# ARCHIVE FOLDER: unpacks the image's files. No layer of ours deletes a file, so there are no whiteouts to apply.
unpack_image() {
  local layer
  mkdir -p "$2"
  for layer in $(image_manifest "$1" | jq -r '.layers[].digest'); do
    image_blob "$1" "$layer" | tar -xz -C "$2" --keep-directory-symlink
  done
}

# ARCH FOLDER: takes the programs and their notices out of the images, to FOLDER/bin and FOLDER/notices.
export_programs() {
  local root
  root=$(mktemp -d)
  unpack_image "$(image_archive konsul-server "$1")" "$root"
  unpack_image "$(image_archive konsul-proxy "$1")" "$root"
  rm -rf "${2:?}/bin" "$2/notices"
  mkdir -p "$2/notices"
  mv "$root/opt/konsul" "$2/bin"
  mv "$root"/usr/share/doc/konsul* "$2/notices/"
  rm -rf "$root"
}

# ARCH: prints the path of qemu-user for that architecture. It is a static program, so it also runs inside an image.
emulator() { command -v "qemu-$(sed 's/amd64/x86_64/; s/arm64/aarch64/' <<<"$1")-static"; }

# By default the JIT writes code through a second mapping. Debian 12's qemu-user misses that, and runs a stale translation.
emulator_setting=DOTNET_EnableWriteXorExecute=0
