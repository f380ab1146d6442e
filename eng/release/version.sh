#!/usr/bin/env bash
# make version: copies the version in Directory.Build.props to the files that cannot read it: chart, manifests and image names.
#   eng/release/version.sh --check   changes nothing, and fails if a copy differs
set -euo pipefail
cd "$(dirname "$0")/../.."
[[ ${1:-} =~ ^(--check)?$ ]] || { echo "usage: eng/release/version.sh [--check]" >&2; exit 64; }
version=$(sed -nE 's|.*<Version>(.*)</Version>.*|\1|p' Directory.Build.props)
[[ $version =~ ^[0-9]+\.[0-9]+\.[0-9]+$ ]] || { echo "version: Directory.Build.props has \"$version\", not MAJOR.MINOR.PATCH" >&2; exit 65; }
before_copy='konsul-(server|proxy|init|cni)[:-]|konsulctl:|^konsulctl |konsul-mesh-|app\.kubernetes\.io/version: "|^(version|appVersion): '
copy="($before_copy)[0-9]+\\.[0-9]+\\.[0-9]+"

status=0
while read -r file; do
  if [ $# -eq 0 ]; then
    sed -i -E "s#$copy#\\1$version#g" "$file"
  elif ! sed -E "s#$copy#\\1$version#g" "$file" | cmp -s - "$file"; then
    echo "$file names a version other than $version; run make version"
    status=1
  fi
done < <(grep -rlE --exclude-dir=node_modules "$copy" Dockerfile.* README.md deploy docs tests/e2e/Konsul.Mesh.Manifests.Tests/Fault.cs)
exit $status
