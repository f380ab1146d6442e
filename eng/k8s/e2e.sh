#!/usr/bin/env bash
# make e2e-k8s: provides a cluster and the images, then runs compare.sh and the scenarios.
#   ONLY=cni                 cni-scenario.sh alone, with compare.sh under Pod Security "restricted", on the local cluster
#   ONLY=gateway             gateway-scenario.sh alone, on the local cluster
#   ONLY=library             library-scenario.sh alone, on the local cluster
#   ONLY=nodes               nodes-scenario.sh alone, on a local cluster of two nodes
#   ONLY=platforms           platform-scenario.sh and ipv6-scenario.sh alone, on an IPv6-only local cluster
#   CLUSTER=local (default)  clusters in namespaces of their own, removed afterwards
#   CLUSTER=kubeconfig       scenario.sh on the current context. For kind, Docker builds the images; any other cluster must be able to pull them
set -euo pipefail
cd "$(dirname "$0")/../.."

require() {
  local tool
  for tool; do command -v "$tool" >/dev/null || { echo "CLUSTER=kubeconfig needs $tool on PATH" >&2; exit 69; }; done
}

[[ ${ONLY:-} =~ ^(cni|gateway|library|nodes|platforms)?$ ]] ||
  { echo "ONLY must be cni, gateway, library, nodes or platforms, not \"$ONLY\"" >&2; exit 64; }
case ${CLUSTER:-local} in
  kubeconfig)
    require kubectl jq openssl
    context=$(kubectl config current-context)
    if [[ $context == kind-* ]]; then
      require docker kind
      for pair in controlplane=konsul-server proxy=konsul-proxy; do
        image=$(grep -ohE "konsul-mesh/${pair#*=}:\S+" "Dockerfile.${pair%=*}")
        # The Dockerfiles use BUILDPLATFORM, which the legacy builder lacks.
        DOCKER_BUILDKIT=1 docker build -f "Dockerfile.${pair%=*}" -t "$image" .
        kind load docker-image --name "${context#kind-}" "$image"
      done
    fi
    exec eng/k8s/scenario.sh --clean-up
    ;;
  local) ;;
  *) echo "CLUSTER must be local or kubeconfig, not \"$CLUSTER\"" >&2; exit 64 ;;
esac

# shellcheck source=eng/k8s/tools.sh
. eng/k8s/tools.sh
# shellcheck source=eng/images/common.sh
. eng/images/common.sh
reason=$(why_no_pods)
if [ -n "$reason" ]; then
  cat <<END
SKIP e2e-k8s: $reason.
To run the kustomize scenario on kind (needs Docker with 4 CPUs, kind, kubectl, jq and openssl):

    kind create cluster --name konsul-e2e --wait 5m
    make e2e-k8s CLUSTER=kubeconfig
    kind delete cluster --name konsul-e2e

0 passed, 0 failed, 1 skipped
END
  exit 0
fi

install_tools
[ -n "${NO_BUILD:-}" ] || eng/images/build.sh
# The workloads outside the cluster run the images' programs too.
export_programs "$host_arch" dist
echo "tools and images ready at $SECONDS s"
work=$(mktemp -d)
dir=$work/cluster results=$work/results code=0
chmod 755 "$work"
trap 'eng/k8s/cluster.sh down "$dir" && rm -r "$work"' EXIT

# Replaces any earlier cluster with an empty one.
new_cluster() {
  eng/k8s/cluster.sh down "$dir"
  eng/k8s/cluster.sh up "$dir"
  eng/k8s/images.sh "$dir" >/dev/null
  echo "images loaded at $SECONDS s"
}
scenario() { eng/k8s/cluster.sh run "$dir" "eng/k8s/$1.sh" "${@:2}" | tee -a "$results"; }
library_scenario() { eng/k8s/library/image.sh "$dir" >/dev/null && scenario library-scenario; }

if [ "${ONLY:-}" = gateway ]; then
  new_cluster
  scenario gateway-scenario "$(gateway_api_data)" || code=1
elif [ "${ONLY:-}" = library ]; then
  new_cluster
  library_scenario || code=1
elif [ -z "${ONLY:-}" ]; then
  new_cluster
  if scenario helm-scenario install; then
    eng/k8s/compare.sh "$dir" | tee -a "$results" || code=1
    scenario egress-scenario || code=1
    { scenario helm-scenario --installed && library_scenario && scenario gateway-scenario "$(gateway_api_data)" && scenario scenario; } ||
      code=1
  else
    code=1
  fi
fi

if [ "${ONLY:-cni}" = cni ]; then
  new_cluster
  if scenario cni-scenario install; then
    RESTRICTED=1 eng/k8s/compare.sh "$dir" | tee -a "$results" || code=1
    scenario cni-scenario --installed || code=1
  else
    code=1
  fi
fi

if [ "${ONLY:-nodes}" = nodes ]; then
  NODES=2 new_cluster
  { previous_chart=$(eng/k8s/previous-images.sh "$dir") && scenario nodes-scenario "$previous_chart"; } || code=1
fi

# The platform scenario shares the IPv6 cluster, as on EKS, unless the kernel lacks IPv6.
if [ "${ONLY:-platforms}" = platforms ]; then
  if [ -e /proc/net/if_inet6 ]; then export IP_FAMILIES=IPv6; fi
  new_cluster
  scenario platform-scenario || code=1
  if [ -e /proc/net/if_inet6 ]; then
    scenario ipv6-scenario || code=1
  else
    printf 'SKIP IPv6: the kernel lacks it\n0 passed, 0 failed, 1 skipped\n' | tee -a "$results"
  fi
fi
awk '/^[0-9]+ passed, / {passed += $1; failed += $3; skipped += $5}
  END {print passed + 0 " passed, " failed + 0 " failed" (skipped ? ", " skipped " skipped" : "")}' "$results"
exit $code
