#!/usr/bin/env bash
# make e2e-k8s: provides clusters and the images, then runs the pod scenarios. A failed scenario does not stop the others.
#   ONLY="NAME..."           only these scenarios, on the local cluster:
#                              gateway, guard             the Gateway API, and guarded Deployments; each installs and removes the chart
#                              comparison, egress         compare.sh, and calls that leave the mesh
#                              library, helm              the .NET library in pods, and the chart with unmodified apps
#                              tutorial                   the commands of docs/tutorial-kubernetes.md
#                              kustomize                  scenario.sh
#                              cni                        the CNI plugin, with compare.sh under Pod Security "restricted"
#                              nodes                      an upgrade, a drain and a lost node, on two nodes
#                              platforms                  platform-scenario.sh and ipv6-scenario.sh, on an IPv6-only cluster
#                            The first six share a cluster. Of those, the last four also share one installation of the chart.
#   CLUSTER=local (default)  clusters in namespaces of their own, removed afterwards
#   CLUSTER=kubeconfig       scenario.sh on the current context. For kind, Docker builds the images; other clusters must pull them
set -euo pipefail
cd "$(dirname "$0")/../.."

require() {
  local tool
  for tool; do command -v "$tool" >/dev/null || { echo "CLUSTER=kubeconfig needs $tool on PATH" >&2; exit 69; }; done
}

scenarios=(gateway guard comparison egress library helm tutorial kustomize cni nodes platforms)
only=${ONLY:-}
read -ra selected <<<"${only//,/ }"
for name in "${selected[@]}"; do
  [[ " ${scenarios[*]} " == *" $name "* ]] || { echo "ONLY has no scenario \"$name\"; use ${scenarios[*]}" >&2; exit 64; }
done
wants() { [[ ${#selected[@]} -eq 0 || " ${selected[*]} " == *" $1 "* ]]; }

case ${CLUSTER:-local} in
  kubeconfig)
    [[ ${selected[*]} =~ ^(kustomize)?$ ]] || { echo "CLUSTER=kubeconfig runs only the scenario kustomize" >&2; exit 64; }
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
dir=$work/cluster results=$work/results failed=()
chmod 755 "$work"
touch "$results"
trap 'eng/k8s/cluster.sh down "$dir" && rm -r "$work"' EXIT

# [PART...]: replaces any earlier cluster with an empty one, which has these parts of images.sh.
new_cluster() {
  eng/k8s/cluster.sh down "$dir" && eng/k8s/cluster.sh up "$dir" && eng/k8s/images.sh "$dir" "$@" >/dev/null &&
    echo "images loaded at $SECONDS s"
}
scenario() { eng/k8s/cluster.sh run "$dir" "eng/k8s/$1.sh" "${@:2}" | tee -a "$results"; }
compare() { eng/k8s/compare.sh "$dir" | tee -a "$results"; }

# NAME COMMAND...: runs the command if that scenario is wanted, and notes a failure.
attempt() {
  wants "$1" || return 0
  local began=$SECONDS
  "${@:2}" || failed+=("$1")
  echo "$1 took $((SECONDS - began)) s"
}

# Keeps the cluster that the previous scenario has left, or starts one.
shared_cluster() { [ -e "$dir" ] || new_cluster; }

# COMMAND...: runs a scenario that installs and removes the chart. A failure may leave anything behind, so the cluster goes with it.
with_own_installation() {
  shared_cluster && "$@" && return
  eng/k8s/cluster.sh down "$dir"
  return 1
}

# Two scenarios need this image, and a cluster gets it once.
load_library_image() {
  [ -e "$dir/has-library-image" ] || { eng/k8s/library/image.sh "$dir" >/dev/null && touch "$dir/has-library-image"; }
}

run_gateway() { scenario gateway-scenario "$(gateway_api_data)"; }
run_guard() { load_library_image && eng/k8s/guard/images.sh "$dir" >/dev/null && scenario guard-scenario "$(gateway_api_data)"; }

# A failure skips the last step, which frees the installation for the next scenario.
run_library() {
  load_library_image && scenario library-scenario && return
  eng/k8s/cluster.sh run "$dir" eng/k8s/library-scenario.sh remove_apps >/dev/null
  return 1
}

run_tutorial() { new_cluster apps && scenario tutorial-scenario; }
run_kustomize() { new_cluster && scenario scenario; }

run_cni() {
  local code=0
  new_cluster && scenario cni-scenario install || return
  RESTRICTED=1 compare || code=1
  scenario cni-scenario --installed && return $code
}

run_nodes() {
  local previous_chart
  NODES=2 new_cluster && previous_chart=$(eng/k8s/previous-images.sh "$dir") && scenario nodes-scenario "$previous_chart"
}

# The platform scenario shares the IPv6 cluster, as on EKS, unless the kernel lacks IPv6.
run_platforms() {
  local code=0
  if [ ! -e /proc/net/if_inet6 ]; then
    printf 'SKIP IPv6: the kernel lacks it\n0 passed, 0 failed, 1 skipped\n' | tee -a "$results"
    new_cluster && scenario platform-scenario
    return
  fi
  IP_FAMILIES=IPv6 new_cluster || return
  scenario platform-scenario || code=1
  scenario ipv6-scenario && return $code
}

# The Gateway API scenario starts without that API's CRDs. The scenario helm is the last, because it uninstalls the shared release.
attempt gateway with_own_installation run_gateway
attempt guard with_own_installation run_guard
if wants comparison || wants egress || wants library || wants helm; then
  if shared_cluster && scenario helm-scenario install; then
    attempt comparison compare
    attempt egress scenario egress-scenario
    attempt library run_library
    attempt helm scenario helm-scenario --installed
  else
    failed+=("the chart's installation")
  fi
fi
for name in tutorial kustomize cni nodes platforms; do attempt $name run_$name; done

[ ${#failed[@]} -eq 0 ] || printf 'failed: e2e-k8s %s\n' "${failed[@]}"
# A scenario that could not start has printed no count.
awk -v least=${#failed[@]} '/^[0-9]+ passed, / {passed += $1; failed += $3; skipped += $5}
  END {print passed + 0 " passed, " (failed > least ? failed : least) " failed" (skipped ? ", " skipped " skipped" : "")}' "$results"
[ ${#failed[@]} -eq 0 ]
