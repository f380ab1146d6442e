#!/usr/bin/env bash
# make test-release: copies the files of make release out of the checkout, and uses them as a user would. Needs root.
#   eng/suites/release.sh [CHECK...]   runs only the named checks
#   ARCH                               the architectures to build and expect (default: this machine's)
#   NO_BUILD=1                         uses dist/release and the Release build as they are
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
PATH=$PATH:/usr/sbin
# shellcheck source=eng/k8s/tools.sh
. eng/k8s/tools.sh
# shellcheck source=eng/suites/checks.sh
. eng/suites/checks.sh
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
# shellcheck source=eng/suites/library-checks.sh
. eng/suites/library-checks.sh
architectures=${ARCH:-$host_arch}
skip_suite_if test-release "$(why_no_images)"
if [ -z "${NO_BUILD:-}" ]; then
  ARCH=$architectures eng/release/build.sh || abort_suite release
  eng/build/dotnet.sh build tests/e2e/Konsul.Mesh.EndToEnd.Tests -c Release -v q -nologo -clp:NoSummary || abort_suite build
fi
eng/tools/install-test-tools.sh
require_programs readelf=binutils || abort_suite tools
install_helm

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
files=$work/files unpacked=$work/konsul-mesh-$version-linux-$host_arch
cp -R dist/release "$files" || abort_suite "reading dist/release"
tar -C "$work" -xf "$files/${unpacked##*/}.tar.gz"
images_folder=$files
export NO_BUILD=1 KONSUL_IMAGES=$files
unset ARCH MAKEFLAGS MAKELEVEL

expected_files() {
  local arch name
  printf '%s\n' "Konsul.Mesh.Client.$version.nupkg" "konsul-mesh-$version.tgz" "konsul-mesh-$version-licenses.tar.gz"
  printf '%s\n' "Konsul.Mesh.AspNetCore.$version".{nupkg,spdx.json} "Konsul.Mesh.Aspire.Hosting.$version.nupkg"
  for arch in $architectures; do
    echo "konsul-mesh-$version-linux-$arch.tar.gz"
    for name in "${image_names[@]}"; do printf '%s\n' "$name-$version-linux-$arch".{oci.tar,spdx.json}; done
  done
}

checksums() {
  cd "$files"
  sha256sum --check --strict SHA256SUMS
  diff <(expected_files | sort) <(awk '{print $2}' SHA256SUMS | sort)
}

# The tarballs have the images' own programs, and those run on Debian 12's glibc and on that of RHEL 9 and Ubuntu 22.04.
programs() {
  local arch program newest
  for arch in $architectures; do
    export_programs "$arch" "$work/exported"
    tar -C "$work" -xf "$files/konsul-mesh-$version-linux-$arch.tar.gz"
    for program in "$work/konsul-mesh-$version-linux-$arch"/bin/*; do
      cmp "$program" "$work/exported/bin/${program##*/}"
      newest=$(readelf -V "$program" | grep -oP 'GLIBC_2\.\K[0-9]+' | sort -n | tail -n 1)
      [ "$newest" -le 34 ] || { echo "$program needs glibc 2.$newest"; return 1; }
    done
  done
}

# IMAGE ARCH TYPE: prints the names of that image's packages of one type. Debian's source packages, which have no arch, are left out.
sbom_names() {
  local url="^pkg:$3/"
  [ "$3" != deb ] || url+='.*arch='
  jq -r --arg url "$url" '.packages[] | select(any(.externalRefs[]?; .referenceLocator | test($url))) | .name' \
    "$files/$1-$version-linux-$2.spdx.json" | sort -u
}

# Every third-party package in an SBOM has its license text.
sbom_and_licenses() {
  local arch name package folder
  tar -C "$work" -xf "$files/konsul-mesh-$version-licenses.tar.gz"
  for arch in $architectures; do
    contains libldap2 "$(sbom_names konsul-server "$arch" deb)"
    contains preact "$(sbom_names konsul-server "$arch" npm)"
    contains KubernetesClient "$(sbom_names konsul-server "$arch" nuget)"
    contains Yarp.ReverseProxy "$(sbom_names konsul-proxy "$arch" nuget)"
    contains Microsoft.NETCore.App "$(sbom_names konsul-proxy "$arch" nuget)"
    contains nftables "$(sbom_names konsul-init "$arch" deb)"
    for name in "${image_names[@]}"; do
      folder=$work/konsul-mesh-$version-licenses/$name-linux-$arch
      for package in $(sbom_names "$name" "$arch" deb); do
        test -s "$folder/$package/copyright" || { echo "$name lacks the license of $package"; return 1; }
      done
      for package in $({ sbom_names "$name" "$arch" nuget; sbom_names "$name" "$arch" npm; } | grep -vi ^konsul); do
        grep -qF "${package#runtimepack.} " "$folder"/konsul*/THIRD-PARTY-NOTICES.txt ||
          { echo "$name lacks the license of $package"; return 1; }
      done
    done
  done
}

walkthrough() {
  KONSUL_BIN=$unpacked/bin KONSUL_WALKTHROUGH_DIR=$unpacked eng/test/xunit.sh deployments -- -class '*.ReadmeTests' | tee "$work/result"
  tail -n 1 "$work/result" | grep -xE '[0-9]+ passed, 0 failed'
}

compose() { KONSUL_COMPOSE=$unpacked/compose eng/suites/images.sh compose; }

helm_install() {
  local reason cluster=$work/cluster
  reason=$(why_no_pods)
  [ -z "$reason" ] || skip "$reason"
  install_tools
  trap 'eng/k8s/cluster.sh down "$work/cluster"' EXIT
  eng/k8s/cluster.sh up "$cluster"
  eng/k8s/images.sh "$cluster" >/dev/null
  eng/k8s/cluster.sh run "$cluster" eng/k8s/release-scenario.sh "$files/konsul-mesh-$version.tgz"
}

# RUNTIME: prints the path of a copy of publish.sh, in a checkout that pins that runtime.
publisher_pinning() {
  mkdir "$work/pinned-$1"
  cp -R --parents eng/{images,release,tools} "$work/pinned-$1"
  sed -E "s|(<PinnedRuntimeVersion>)[^<]*|\1$1|" Directory.Build.props >"$work/pinned-$1/Directory.Build.props"
  echo "$work/pinned-$1/eng/release/publish.sh"
}

# The tag workflow's push, to a registry in a network namespace of its own.
# It sets the pinned runtime itself, because a machine that cannot get that runtime builds with an older one.
publish() {
  local name arch registry=localhost:5000/example inside refusal
  install_crane || skip "crane is not installed"
  unshare --net sh -c 'ip link set lo up && exec crane registry serve --address 127.0.0.1:5000' >/dev/null 2>&1 &
  inside=(nsenter --target $! --net)
  trap 'jobs -p | xargs -r kill' EXIT
  eventually grep -qx crane "/proc/$!/comm"
  eventually "${inside[@]}" crane catalog localhost:5000
  if refusal=$("${inside[@]}" "$(publisher_pinning 11.0.999)" "$files" $registry 2>&1); then return 1; fi
  contains "konsul-cni in konsul-cni-$version-linux-$host_arch.oci.tar has Microsoft.NETCore.App" "$refusal"
  contains "konsulctl in konsul-mesh-$version-linux-$host_arch.tar.gz has Microsoft.NETCore.App" "$refusal"
  [ -z "$("${inside[@]}" crane catalog localhost:5000)" ]

  "${inside[@]}" "$(publisher_pinning 11.0.0)" "$files" $registry
  for name in "${image_names[@]}"; do
    for arch in $architectures; do
      diff <(image_manifest "$(image_archive "$name" "$arch")" | jq .layers) \
        <("${inside[@]}" crane manifest --platform "linux/$arch" "$registry/$name:$version" | jq .layers)
    done
  done
  contains "appVersion: $version" "$("${inside[@]}" helm show chart --plain-http "oci://$registry/charts/konsul-mesh" --version "$version")"
}

[ $# -gt 0 ] || set -- checksums programs sbom_and_licenses library_sbom library_api library_native walkthrough compose helm_install publish
run_checks "$@"
