# shellcheck shell=bash
# Sourced by nodes-scenario.sh: its steps that upgrade from the previous release's chart, with old and new sidecars side by side.
# shellcheck disable=SC2154 # nodes-scenario.sh sets previous_chart

chart_version() { sed -n 's/^appVersion: //p' "$1/Chart.yaml"; }

# CHART WORKLOAD...: the workloads' sidecars say that they are of that chart's version.
sidecars_are_from() {
  local workload
  for workload in "${@:2}"; do
    prints "\\b$(chart_version "$1")\\b" shop exec "$workload" -c konsul-proxy -- /opt/konsul/konsul-proxy --version
  done
}

install_previous() {
  # That release's proxy is not compiled to native code here, and so needs more memory.
  install_chart "$previous_chart" --set injector.resources.limits.memory=256Mi
  sidecars_are_from "$previous_chart" web-a-0 web-b-0 deployment/api-a deployment/api-b
}

# As deploy/k8s/README.md says to.
roll_release() {
  helm upgrade konsul deploy/k8s/chart -n konsul-system --reset-then-reuse-values --wait --timeout 5m
  release_settles
  calls_reach_both_nodes
}

upgrade_release() {
  under_load 'web-a web-b outside' roll_release
  prints "\\b$(chart_version deploy/k8s/chart)\\b" system exec konsul-server-0 -- konsul-server --version
  replicas_are_spread
}

# ZONE
roll_api() {
  restart "deployment/api-$1"
  calls_reach_both_nodes
}

# Each caller reaches both instances, so old and new sidecars call old and new ones.
mixed_sidecars() {
  restart statefulset/web-b
  under_load 'web-a web-b outside' roll_api b
  sidecars_are_from "$previous_chart" web-a-0 deployment/api-a
  sidecars_are_from deploy/k8s/chart web-b-0 deployment/api-b
}

upgrade_last_sidecars() {
  under_load 'web-a web-b outside' roll_api a
  restart statefulset/web-a
  sidecars_are_from deploy/k8s/chart web-a-0 deployment/api-a
}
