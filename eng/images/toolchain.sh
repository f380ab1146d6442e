#!/usr/bin/env bash
# toolchain.sh ARCH: in a Dockerfile's build stage, installs what eng/build/dist.sh needs beside the SDK to compile for amd64 or arm64.
set -euo pipefail
packages=(ca-certificates clang libatomic1) # Node.js links libatomic
if [ "$1" != "$(dpkg --print-architecture)" ]; then
  case $1 in
    amd64) packages+=(gcc-x86-64-linux-gnu libc6-dev-amd64-cross) ;;
    arm64) packages+=(gcc-aarch64-linux-gnu libc6-dev-arm64-cross) ;;
    *) echo "unsupported architecture \"$1\"; use amd64 or arm64" >&2; exit 64 ;;
  esac
fi
apt-get update -qq
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${packages[@]}" >/dev/null
