#!/usr/bin/env bash
# make conformance: runs the Gateway API project's conformance suite on new local clusters, and writes to artifacts/conformance.
#   SUITE=FILE               the suite as a test binary (go test -c)
#   IMAGES=DIR               docker or OCI archives (*.tar) of the images that the suite names. Default: images, beside SUITE
#   SIDECARS=on|off|both     whether the backends have sidecars. Default: both, one after the other
#   RUN=REGEX                only the tests whose whole name matches, such as 'HTTPRouteWeight|TLSRoute.*'
#   NO_BUILD=1               use the mesh's images in KONSUL_IMAGES (default: dist/images) as they are
set -euo pipefail

# CODE MESSAGE
die() { echo "conformance: $2" >&2; exit "$1"; }

[ -n "${SUITE:-}" ] || die 64 "set SUITE to the suite's test binary: make conformance SUITE=FILE"
[[ -f $SUITE && -x $SUITE ]] || die 66 "SUITE must be an executable file, and $SUITE is not"
binary=$(realpath "$SUITE")
suite_images=$(realpath -m "${IMAGES:-${binary%/*}/images}")
case ${SIDECARS:-both} in
  on | off) modes=("$SIDECARS") ;;
  both) modes=(on off) ;;
  *) die 64 "SIDECARS must be on, off or both, not \"$SIDECARS\"" ;;
esac

cd "$(dirname "$0")/../.."
# shellcheck source=eng/k8s/tools.sh
. eng/k8s/tools.sh
# shellcheck source=eng/images/common.sh
. eng/images/common.sh

reason=$(why_no_pods)
[ -z "$reason" ] || die 69 "$reason"
crds=$(gateway_api_data)/crds
[ -d "$crds" ] || die 66 "$crds is missing; set KONSUL_GATEWAY_API to a folder with the Gateway API's crds/"
python3 -B eng/k8s/conformance/inputs.py "$binary" "$suite_images" "${RUN:-}"

[ -n "${NO_BUILD:-}" ] || eng/images/build.sh
archives=("$suite_images"/*.tar)
for name in konsul-server konsul-proxy konsul-init; do
  archive=$(image_archive $name "$host_arch")
  [ -e "$archive" ] || die 66 "$archive is missing; run make images"
  archives+=("$archive")
done
install_tools

work=$(mktemp -d)
dir=$work/cluster results=$work/results code=0
chmod 755 "$work"
trap 'eng/k8s/cluster.sh down "$dir" && rm -r "$work"' EXIT

for mode in "${modes[@]}"; do
  eng/k8s/cluster.sh down "$dir"
  IP_FAMILIES='' eng/k8s/cluster.sh up "$dir" # the default has IPv4 first, which the load balancer needs
  for archive in "${archives[@]}"; do eng/k8s/cluster.sh load "$dir" "$archive" >/dev/null; done
  eng/k8s/cluster.sh run "$dir" eng/k8s/conformance-scenario.sh "$binary" "$crds" "$mode" "${RUN:-}" | tee -a "$results" || code=1
done

awk '/^[0-9]+ passed, / {passed += $1; failed += $3; skipped += $5}
  END {print passed + 0 " passed, " failed + 0 " failed, " skipped + 0 " skipped"; exit !passed}' "$results" || code=1
exit $code
