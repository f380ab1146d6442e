#!/usr/bin/env bash
# Installs the chart with the CNI plugin, and starts pods under Pod Security "restricted" while the plugin is missing, late or overwritten.
# Runs on the node of a local cluster (cluster.sh run).
#   cni-scenario.sh [STEP...]    only these steps
#   cni-scenario.sh --installed  every step after install
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/k8s/common.sh
. eng/k8s/common.sh
passed=0 current=start work=$(mktemp -d) rewriter=''
bin=/var/lib/cni/bin config=/var/lib/cni/net.d/10-bridge.conflist original=/var/lib/cni/bridge.original
restricted=pod-security.kubernetes.io/enforce=restricted batch_size=25

# The node's label switches the DaemonSet on and off.
values=(--set 'injector.resources.requests.cpu=10m,crds.keep=false'
  --set "cni.enabled=true,cni.namespace=kube-system,cni.binDir=$bin,cni.confDir=${config%/*},cni.nodeSelector.cni=wanted")

konsulctl() { system exec konsul-server-0 -- konsulctl "$@"; }
daemons() { kubectl -n kube-system "$1" -l app.kubernetes.io/name=konsul-cni "${@:2}"; }
web() { shop exec web -c app -- "$@"; }

# FILTER: creates the objects that it makes with the functions of apps/unprivileged.jq.
create() { jq -n -L eng/k8s/apps "include \"unprivileged\"; $1" | shop create -f -; }

# NAMESPACE POD CONTAINER: the IDs of the runtime's containers, running or not. POD is a regular expression, and the sandbox has no name.
containers() {
  local name='labels."io.kubernetes.container.name"'==$3
  [ -n "$3" ] || name='labels."io.cri-containerd.kind"==sandbox'
  ctr containers list -q "labels.\"io.kubernetes.pod.namespace\"==$1,labels.\"io.kubernetes.pod.name\"~=^$2\$,$name"
}

# NAMESPACE POD CONTAINER: the process IDs of those that run.
processes() { ctr tasks list | grep -Ff <(containers "$@") | awk '$3 == "RUNNING" {print $2}'; }
count_running() { processes "$@" | wc -l; }
daemon_pid() { processes kube-system 'konsul-cni-.*' konsul-cni; }

start_daemon() {
  kubectl label --overwrite node node cni=wanted
  within 90 daemons wait pods --for condition=Ready --timeout 5s
}

remove_daemon() {
  kubectl label node node cni-
  daemons wait pods --for delete --timeout 60s
}

node_is_untouched() {
  cmp $config $original
  [ "$(ls ${config%/*})" = "${config##*/}" ]
  [ "$(cd $bin && echo *)" = 'bridge host-local loopback' ]
}

unmeshed_pod_runs() {
  create "unmeshed(\"plain-$1\")"
  shop wait --for jsonpath='{.status.phase}'=Succeeded --timeout 90s "pod/plain-$1"
}

install() {
  cp $config $original
  kubectl label node node cni=wanted
  kubectl create namespace konsul-system
  kubectl label namespace konsul-system $restricted
  helm install konsul deploy/k8s/chart -n konsul-system --wait --timeout 5m "${values[@]}"
  start_daemon
  prints '^bridge konsul-cni$' jq -r '[.plugins[].type] | join(" ")' $config
}

restricted_pods_are_captured() {
  local ip
  meshed_namespace shop $restricted
  shop create configmap api --from-literal \
    "default.conf=server { listen 8080; listen 8081; return 200 'api \$http_x_forwarded_client_cert\n'; }"
  shop create service clusterip api --tcp 80:8080
  within 30 create api
  create 'pod("web"; "sleep 86400")'
  shop wait --for condition=Ready --timeout 120s pod/api pod/web
  prints '^konsul-proxy$' shop get pod web -o 'jsonpath={.spec.initContainers[*].name}'
  within 30 prints ' 403$' web curl -s -m 10 -w ' %{http_code}\n' http://api
  intentions api web:allow | shop apply -f -
  within 30 prints '^api .*/ns/shop/dc/dc1/svc/web' web curl -s -m 10 http://api
  ip=$(shop get pod api -o 'jsonpath={.status.podIP}')
  prints '^curl: \((1|7|52|55|56)\)' curl -sS -m 5 "http://$ip:8080"
  prints '^api $' curl -sS -m 5 "http://$ip:8081"
  prints '^0$' grep -c 'without the plugin' <(daemons logs --tail -1)
}

# BATCH: starts its pods, and sees that their sidecars run but no app does.
start_held_batch() {
  create "range($batch_size) | caller(\"$1-\\(.)\")"
  within 180 prints "^$batch_size\$" count_running shop "$1-.*" konsul-proxy
  unmeshed_pod_runs "$1"
  prints '^$' containers shop "$1-.*" app
}

# BATCH PHASES
count_in_phase() { shop get pods -l "batch=$1" -o 'jsonpath={range .items[*]}{.status.phase}{"\n"}{end}' | grep -cE "$2" || true; }

# BATCH: a pod fails if its app ran uncaptured.
batch_succeeds() {
  local succeeded
  within 240 prints "^$batch_size\$" count_in_phase "$1" 'Succeeded|Failed'
  succeeded=$(count_in_phase "$1" Succeeded)
  echo "$succeeded of $batch_size apps were captured" >"$work/detail"
  [ "$succeeded" = $batch_size ] || { cat "$work/detail" >&2; return 1; }
  shop delete pods -l "batch=$1" --wait=false
}

plugin_missing() {
  remove_daemon
  node_is_untouched
  create 'job("nightly")'
  start_held_batch missing
  within 60 prints '^error +kubernetes-network' konsulctl check
  prints 'Node node' konsulctl check
  prints '^api .*svc/web' web curl -s -m 10 http://api
  prints '^$' containers shop 'nightly-.*' app
  start_daemon
  batch_succeeds missing
  shop wait --for condition=Complete --timeout 60s job/nightly
  within 60 prints '^ok +kubernetes-network' konsulctl check
}

# The runtime runs the plugin, but its daemon does not answer, and is then killed.
plugin_late() {
  local pid
  pid=$(daemon_pid)
  kill -STOP "$pid"
  start_held_batch late
  kill -KILL "$pid"
  batch_succeeds late
}

# As a primary plugin that keeps restoring its file. The plugin's program is then lost too, as in an update of the node's packages.
plugin_overwritten() {
  while sleep 0.2; do cp $original $config.new && mv $config.new $config; done &
  rewriter=$!
  create "range($batch_size) | caller(\"overwritten-\\(.)\")"
  batch_succeeds overwritten
  kill $rewriter
  rewriter=''
  prints 'overwritten-[0-9]+, whose network was set up without the plugin' daemons logs --tail -1
  within 10 grep konsul-cni $config
  rm $bin/konsul-cni
  within 10 test -x $bin/konsul-cni
}

# A new kubelet does not wait for the old one's postStart hooks, so the sidecars must have exited by the time it looks.
kubelet_restarts() {
  remove_daemon
  start_held_batch kubelet
  eng/k8s/cluster.sh restart-kubelet "$HOME"
  unmeshed_pod_runs restarted
  prints '^$' containers shop 'kubelet-.*' app
  within 60 prints 'has not captured this pod' shop get pod kubelet-0 -o 'jsonpath={.status.initContainerStatuses[0].lastState}'
  start_daemon
  batch_succeeds kubelet
}

has_sandbox_other_than() { processes shop survivor '' | grep -vx "$1"; }

# What a reboot does to a pod: its processes and its network are gone, while its status says that it is initialized and running.
sandbox_is_lost() {
  local sandbox first_app
  create 'pod("survivor"; call + "; exec sleep 86400") | .spec.restartPolicy = "Always"'
  shop wait --for condition=Ready --timeout 90s pod/survivor
  remove_daemon
  sandbox=$(processes shop survivor '') first_app=$(containers shop survivor app)
  # shellcheck disable=SC2046
  kill -KILL "$sandbox" $(processes shop survivor konsul-proxy) $(processes shop survivor app)
  within 60 has_sandbox_other_than "$sandbox"
  within 60 prints '^1$' count_running shop survivor konsul-proxy
  unmeshed_pod_runs rebooted
  [ "$(containers shop survivor app)" = "$first_app" ]
  start_daemon
  within 90 prints '"ready":true.*"restartCount":1' shop get pod survivor -o 'jsonpath={.status.containerStatuses[0]}'
  within 30 prints '^api .*svc/web' shop logs survivor -c app
}

# A tenant can write the request by hand. Text in it fails that pod alone, and never reaches nft.
forged_request() {
  create 'pod("model"; "true")' >/dev/null
  shop get pod model -o json | jq '{apiVersion, kind, metadata: {name: "forged", annotations: .metadata.annotations}, spec}
    | (.spec.initContainers[0].env[] | select(.name == "CNI_CAPTURE").value) |=
      (fromjson | .excludeOutboundCidrs = ["10.0.0.0/8 } return; flush ruleset"] | tojson)' | shop create -f -
  within 60 prints 'CNI_CAPTURE of container konsul-proxy is invalid' shop get events --field-selector involvedObject.name=forged
  shop wait --for jsonpath='{.status.phase}'=Succeeded --timeout 90s pod/model
  shop delete pod forged --timeout 60s
}

# If the configuration named a plugin that the runtime cannot find, no pod would start on the node.
wrong_directory() {
  mkdir -p /var/lib/cni/other
  helm upgrade konsul deploy/k8s/chart -n konsul-system "${values[@]}" --set cni.binDir=/var/lib/cni/other
  within 90 prints 'cni.binDir has none' kubectl -n kube-system get events --field-selector reason=Unhealthy
  node_is_untouched
  unmeshed_pod_runs misconfigured
  helm upgrade konsul deploy/k8s/chart -n konsul-system --wait --timeout 2m "${values[@]}"
  within 90 grep konsul-cni $config
}

uninstall() {
  helm uninstall konsul -n konsul-system --wait --timeout 3m
  within 60 prints '^$' daemons get pods -o name
  node_is_untouched
  unmeshed_pod_runs uninstalled
  kubectl delete namespace shop konsul-system --timeout 180s
}

finish() {
  local failed=$(($? != 0))
  set +e
  if [ $failed = 1 ]; then
    kubectl get pods -A -o wide
    kubectl get events -A --field-selector type=Warning | tail -n 30
    daemons logs --tail 30
    echo "failed: e2e-k8s cni $current"
  fi
  [ -z "$rewriter" ] || kill "$rewriter"
  rm -r "$work"
  echo "$passed passed, $failed failed"
}

steps=(install restricted_pods_are_captured plugin_missing plugin_late plugin_overwritten kubelet_restarts sandbox_is_lost forged_request
  wrong_directory uninstall)
[ "${1:-}" != --installed ] || set -- "${steps[@]:1}"
[ $# = 0 ] || steps=("$@")
trap finish EXIT
for current in "${steps[@]}"; do
  began=$SECONDS
  : >"$work/detail"
  $current >/dev/null
  printf '%-32s %3d s %s\n' "$current" $((SECONDS - began)) "$(cat "$work/detail")"
  passed=$((passed + 1))
done
