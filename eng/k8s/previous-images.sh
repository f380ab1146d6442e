#!/usr/bin/env bash
# previous-images.sh DIR: loads the images of the newest release into the local cluster in DIR, and prints the folder of its chart.
# Prints nothing if the git history lacks that release. Run it after images.sh.
# The programs and the chart come from the release's commit. Its base images need a registry, so today's libraries stand in for them.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
dir=$1 work=$1/previous commit=$(eng/release/previous-release.sh --commit)
cluster() { eng/k8s/cluster.sh "$1" "$dir" "${@:2}" >/dev/null; }

# NAME [PROGRAMS...]: today's image with its settings, and with these folders in place of its programs.
load_image() {
  local archive root=$work/$1 settings programs
  archive=$(image_archive "$1" "$host_arch")
  settings=$(image_blob "$archive" "$(image_manifest "$archive" | jq -r .config.digest)" | jq -c '.config | del(.Labels)')
  unpack_image "$archive" "$root"
  rm -rf "$root/opt/konsul"
  for programs in "${@:2}"; do
    mkdir -p "$root/opt/konsul"
    cp -R "$programs/." "$root/opt/konsul"
  done
  cluster image "konsul-mesh/$1:$tag" "$root" "$settings"
  rm -r "$root"
}

git cat-file -e "$commit^{commit}" 2>/dev/null || exit 0
tag=$(git show "$commit:deploy/k8s/chart/Chart.yaml" | sed -n 's/^appVersion: //p')
server_and_proxy=$(eng/release/previous-release.sh)
controller_and_cli=$(eng/release/previous-release.sh --kubernetes)
load_image konsul-server "$server_and_proxy" "$controller_and_cli"
load_image konsul-proxy "$server_and_proxy"
load_image konsul-init # holds only nft, as it did then
git archive "$commit" deploy/k8s/chart | tar -x -C "$work"
echo "$work/deploy/k8s/chart"
