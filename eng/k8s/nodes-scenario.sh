#!/usr/bin/env bash
# Runs the chart on two nodes under load: an upgrade, topology hints, a drain, and the loss of a node.
# Runs on the first node (cluster.sh run) of an empty local cluster that was started with NODES=2.
#   nodes-scenario.sh PREVIOUS_CHART [STEP...]   PREVIOUS_CHART is what previous-images.sh printed; if empty, the upgrade is skipped
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/k8s/common.sh
. eng/k8s/common.sh
# shellcheck source=eng/k8s/load.sh
. eng/k8s/load.sh
# shellcheck source=eng/k8s/upgrade-steps.sh
. eng/k8s/upgrade-steps.sh
# shellcheck source=eng/k8s/node-loss-steps.sh
. eng/k8s/node-loss-steps.sh
previous_chart=${1?usage: nodes-scenario.sh PREVIOUS_CHART [STEP...]}
apps=eng/k8s/apps passed=0 skipped=0 current=start work=$(mktemp -d) notes=''

# Both nodes share the machine's CPUs, which go to the pods in proportion to their requests. The load must not starve the control plane.
values=(--set 'persistence.storageClass=local,ingressGateway.enabled=true'
  --set 'server.resources.requests.cpu=200m,controller.resources.requests.cpu=200m')

cluster() { eng/k8s/cluster.sh "$1" "$HOME" "${@:2}"; }
fail() { echo "$1" >&2; return 1; }
note() { notes+="${notes:+; }$1"; }

# NODE_PATTERN COMPONENT: the names of the release's pods there.
pods_on() {
  system get pods -l "app.kubernetes.io/component=$2" -o json |
    jq -r --arg node "^$1\$" '.items[] | select((.spec.nodeName // "" | test($node)) and .metadata.deletionTimestamp == null).metadata.name'
}

konsulctl() { system exec "$(pods_on node server | head -n 1)" -- konsulctl "$@"; }
no_pod_terminates() { ! kubectl get pods -A | grep Terminating; }

release_settles() {
  system rollout status --timeout 180s statefulset/konsul-server deployment/konsul-controller deployment/konsul-ingress-gateway
  within 60 no_pod_terminates
}

# WORKLOAD
restart() {
  shop rollout restart "$1"
  shop rollout status --timeout 120s "$1"
  within 60 no_pod_terminates
}

# NODE NUMBER
volume() {
  local path=/var/lib/volumes/server-$2
  if [ "$1" = node ]; then mkdir -p "$path"; else cluster run-on-node-2 mkdir -p "$path"; fi
  kubectl create -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: server-$2}
spec:
  storageClassName: local
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  local: {path: $path}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$1]}]}]}}
END
}

# The scheduler places the servers. All three would fit on the first node, and only one fits on the second, whose loss then leaves a quorum.
volumes() {
  kubectl create -f - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END
  volume node 1
  volume node 2
  volume node 3
  volume node-2 4
}

replicas_are_spread() {
  local component node
  for component in server controller ingress-gateway; do
    for node in node node-2; do
      [ -n "$(pods_on $node $component)" ] || fail "$node has no $component"
    done
  done
}

# CHART [HELM_OPTION...]
install_chart() {
  local caller
  volumes
  helm install konsul "$1" -n konsul-system --create-namespace --wait --timeout 5m "${values[@]}" "${@:2}"
  meshed_namespace shop
  within 30 shop apply -f $apps/nodes.yaml
  within 30 kubectl apply -f $apps/nodes-routes.yaml
  set_gateway_intention allow
  shop rollout status --timeout 180s deployment/api-a deployment/api-b statefulset/web-a statefulset/web-b
  for caller in web-a web-b outside; do within 60 is_served $caller; done
}

# CALLER: enough calls in a row pass that each gateway and each instance must have its configuration.
is_served() {
  local pattern='http://api:{80,9000}/?[1-10]'
  [ "$1" != outside ] || pattern="http://$gateway_host/?[1-20]"
  as_caller "$1" curl -sS -m 5 --fail --fail-early -H 'Connection: close' "$pattern"
}

install() {
  install_chart deploy/k8s/chart
  replicas_are_spread
}

calls_between_nodes() {
  local address
  under_load 'web-a web-b outside' calls_reach_both_nodes
  address=$(shop get pods -l app=api,home=b --field-selector spec.nodeName=node-2 -o 'jsonpath={.items[0].status.podIP}')
  prints '/ns/shop/dc/dc1/svc/web' as_caller web-a curl -sS -m 5 "http://$address:8080"
  prints '^curl: \((1|7|52|55|56)\)' curl -sS -m 5 "http://$address:8080"
}

# FIELD JSON: with that field of the Service, each caller keeps to its own node.
calls_stay_local_with() {
  shop patch service api -p "{\"spec\": {\"$1\": \"$2\"}}"
  within 30 answered_by web-a api-a
  within 30 answered_by web-b api-b
}

# FIELD
calls_spread_without() {
  shop patch service api -p "{\"spec\": {\"$1\": null}}"
  calls_reach_both_nodes
}

change_topology() {
  calls_stay_local_with trafficDistribution PreferSameNode
  calls_spread_without trafficDistribution
  calls_stay_local_with internalTrafficPolicy Local
  calls_spread_without internalTrafficPolicy
  calls_stay_local_with trafficDistribution PreferClose

  # A zone without an instance borrows the other's.
  shop scale deployment/api-b --replicas 0
  within 30 answered_by web-b api-a
  shop scale deployment/api-b --replicas 1
  within 60 answered_by web-b api-b
  calls_spread_without trafficDistribution
}

topology_hints() { under_load 'web-a web-b' change_topology; }

server_uids() { system get pods -l app.kubernetes.io/component=server --field-selector spec.nodeName=node -o 'jsonpath={..metadata.uid}'; }

drain_node_2() {
  local servers
  servers=$(server_uids)
  kubectl drain node-2 --delete-emptydir-data --timeout 120s
  shop rollout status --timeout 120s deployment/api-b
  system rollout status --timeout 120s deployment/konsul-controller deployment/konsul-ingress-gateway
  calls_reach_both_nodes

  # The evicted server waits for its volume, so the budget must keep the other two.
  prints "violate the pod's disruption budget" \
    kubectl drain node --pod-selector app.kubernetes.io/component=server --delete-emptydir-data --timeout 2s
  [ "$(server_uids)" = "$servers" ] || fail "a second server was evicted"
  prints '^Stored' konsulctl kv put during-the-drain yes
  kubectl uncordon node node-2
  release_settles
}

drain() { under_load 'web-a outside' drain_node_2; }

# Kubernetes moves no pod back by itself.
restart_moved_pods() {
  system rollout restart deployment/konsul-controller deployment/konsul-ingress-gateway
  restart deployment/api-b
  release_settles
  calls_reach_both_nodes
}

spread_again() {
  under_load 'web-a outside' restart_moved_pods
  replicas_are_spread
  prints '^node-2$' shop get pods -l app=api,home=b -o 'jsonpath={.items[*].spec.nodeName}'
}

finish() {
  local failed=$(($? != 0)) skips=''
  set +e
  if [ $failed = 1 ]; then
    [ ${#load_pids[@]} = 0 ] || stop_load >/dev/null 2>&1
    kubectl get nodes
    kubectl get pods -A -o wide
    kubectl get events -A --field-selector type=Warning,reason!=Unhealthy
    system logs -l app.kubernetes.io/part-of=konsul-mesh --prefix --tail 25 --request-timeout 10s --ignore-errors
    shop logs -l konsul.io/status=injected -c konsul-proxy --prefix --tail 15 --request-timeout 10s --ignore-errors
    echo "failed: e2e-k8s nodes $current $notes"
  fi
  rm -r "$work"
  [ $skipped = 0 ] || skips=", $skipped skipped"
  echo "$passed passed, $failed failed$skips"
}

steps=(install_previous upgrade_release mixed_sidecars upgrade_last_sidecars)
if [ -z "$previous_chart" ] && [ $# = 1 ]; then
  echo "SKIP upgrade: the git history lacks the previous release; fetch it with git fetch --unshallow"
  steps=(install) skipped=1
fi
steps+=(calls_between_nodes topology_hints drain spread_again move_leaders_to_node_2 lose_node node_returns)
[ $# = 1 ] || steps=("${@:2}")
trap finish EXIT
for current in "${steps[@]}"; do
  began=$SECONDS notes=''
  $current >/dev/null
  printf '%-32s %3d s %s\n' "$current" $((SECONDS - began)) "$notes"
  passed=$((passed + 1))
done
