# shellcheck shell=bash
# Sourced by the scripts that need programs from Debian.

# PACKAGE...: installs them, or names them and returns 69 where that is not possible.
# It waits for another installation, such as the demo's, which runs beside it in the gate.
install_packages() {
  [ $# -gt 0 ] || return 0
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
    echo "install these packages first: $*" >&2
    return 69
  fi
  echo "installing: $*"
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends -o DPkg::Lock::Timeout=600 "$@" >/dev/null
}

# PROGRAM[=PACKAGE]...: installs the packages of the programs that are missing. An absolute path may name any file.
require_programs() {
  local entry wanted missing=()
  for entry; do
    wanted=${entry%=*}
    [[ $wanted == /* && -e $wanted ]] || command -v "$wanted" >/dev/null || missing+=("${entry#*=}")
  done
  install_packages "${missing[@]}"
}

# SUITE...: makes the current folder the home of other_apt, and fetches the package lists of these Debian suites into it.
# That apt has sources and lists of its own, so nothing is installed and the host may run another release.
fetch_package_lists() {
  local keyring=/usr/share/keyrings/debian-archive-keyring.gpg suite archive
  require_programs $keyring=debian-archive-keyring >&2 || return # Ubuntu does not install it by default
  mkdir -p lists/partial
  touch status
  for suite; do
    archive=debian
    [[ $suite != *-security ]] || archive=debian-security
    echo "deb [arch=amd64 signed-by=$keyring] http://deb.debian.org/$archive $suite main"
  done >sources.list
  other_apt apt-get update --error-on=any
}

# FOLDER "SUITE..." COMMAND...: unpacks packages of other Debian suites into the folder, unless it exists. The command prints their names,
# and may call other_apt.
unpack_packages() (
  target=$1
  [ ! -d "$target" ] || exit 0
  mkdir -p "${target%/*}"
  staging=$(mktemp -d "$target.XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  cd "$staging" || exit
  mkdir unpacked
  # shellcheck disable=SC2086 # one word for each suite
  fetch_package_lists $2 || exit
  wanted=$("${@:3}") || exit
  echo "downloading into $target: $(xargs <<<"$wanted")"
  # shellcheck disable=SC2086 # one word for each package
  other_apt apt-get download $wanted || exit
  for package in ./*.deb; do dpkg-deb --extract "$package" unpacked || exit; done
  mv unpacked "$target"
)

# RELEASE PACKAGE...: prints the name and newest version of these packages and their dependencies, with Debian's security updates.
package_versions() (
  lists=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/package-lists/$1
  mkdir -p "$lists" && cd "$lists" || exit
  fetch_package_lists "$1" "$1-updates" "$1-security" >&2 || exit
  installation=$(other_apt apt-get install --simulate --no-install-recommends "${@:2}") || exit
  sed -nE 's/^Inst (\S+) \((\S+) .*/\1 \2/p' <<<"$installation" | LC_ALL=C sort
)

# PROGRAM ARGUMENT...: runs apt-get or apt-cache on the lists of fetch_package_lists.
other_apt() {
  "$1" -qq -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=/dev/null -o "Dir::State::Lists=$PWD/lists" \
    -o "Dir::State::Status=$PWD/status" -o "Dir::Cache=$PWD" -o APT::Architecture=amd64 -o Acquire::Languages=none \
    -o "APT::Sandbox::User=$(id -un)" "${@:2}"
}
