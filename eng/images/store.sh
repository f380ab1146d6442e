# shellcheck shell=bash
# Sourced by build.sh: buildah's store of layers. It is apart from the user's own, because stand-ins carry the names of public images.
#
# A cached layer must never keep a security update out of the images. So the store is named after the versions of the Debian packages
# that end up in them, and one with another name is removed. A machine without apt cannot ask for those, and keeps its store for a day.

stores=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/images

# Prints the packages that the Dockerfiles pass to rootfs.sh, and the three that it adds by itself.
image_packages() {
  sed -sz 's/\\\n//g' Dockerfile.* | sed -nE 's|^RUN bash /rootfs.sh "[$]TARGETARCH" ([^&]*).*|\1|p'
  echo base-files ca-certificates netbase
}

# Debian 12's C library counts too, because konsul-cni is linked with it statically.
packages_checksum() {
  local packages in_images in_programs
  read -rd '' -a packages < <(image_packages) || true
  in_images=$(package_versions trixie "${packages[@]}") || return
  in_programs=$(package_versions bookworm libc6) || return
  printf '%s\n' "$in_images" "$in_programs" | cksum | tr ' ' -
}

# BASES: prints the store's folder.
choose_store() {
  local prefix=$stores/$1 checksum earlier
  [ "$1" = registry ] || prefix+=-$(dotnet --version 2>/dev/null || true)
  if ! command -v apt-get >/dev/null; then
    echo "$prefix-$(date +%F)"
  elif checksum=$(packages_checksum); then
    echo "$prefix-$checksum"
  elif earlier=$(compgen -G "$prefix-*"); then
    echo "images: warning: Debian's package lists are unavailable, so the cached layers may lack security updates" >&2
    echo "$earlier"
  else
    echo "$prefix-$(date +%F)"
  fi
}

# BASES: locks the stores until the script ends, sets store, and removes the outdated ones.
open_store() {
  local as_owner=()
  mkdir -p "$stores"
  exec 9>"$stores.lock"
  flock 9
  store=$(choose_store "$1")
  mkdir -p "$store"
  [ "$(id -u)" = 0 ] || as_owner=(buildah unshare)
  # A build that was killed leaves its containers mounted.
  findmnt --json --list --output TARGET | jq -r --arg stores "$stores/" '.filesystems[].target | select(startswith($stores))' |
    sort -r | xargs -r -d '\n' umount
  find "$stores" -mindepth 1 -maxdepth 1 ! -path "$store" -exec "${as_owner[@]}" rm -rf --one-file-system {} +
}

buildah() { command buildah --root "$store/root" --runroot "$store/run" "$@" 9>&-; }
