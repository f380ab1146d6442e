#!/usr/bin/env bash
# Installs deploy/k8s/base and samples as shipped in kubectl's cluster, and restarts every part under load.
# --clean-up removes them at the end.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/k8s/common.sh
. eng/k8s/common.sh
namespaces=(konsul-system mesh-sample konsul-e2e) clean_up=${1:-} passed=0 current=install

sample() { kubectl -n mesh-sample "$@"; }
requests() { kubectl -n konsul-e2e logs load; }
token=$(openssl rand -hex 32)
api() { kubectl get --raw "/api/v1/namespaces/konsul-system/services/konsul-server:8500/proxy/v1/$1?token=${2-$token}"; }
konsulctl() { system exec konsul-server-0 -- konsulctl "$@"; }

finish() {
  local failed=$(($? != 0))
  set +e
  if [ $failed = 1 ]; then
    kubectl get pods -A -o wide
    system logs -l app.kubernetes.io/name=konsul-server --prefix --tail 30
    sample logs -l app.kubernetes.io/component=app --all-containers --prefix --tail 30
    echo "failed: e2e-k8s $current"
  fi
  [ -z "$clean_up" ] || kubectl delete namespace --ignore-not-found "${namespaces[@]}"
  echo "$passed passed, $failed failed"
}

servers_ready() {
  system wait --for condition=Ready --timeout 0 pod/konsul-server-{0,1,2} &&
    api operator/autopilot/health | jq -e '.Healthy and (.Servers | length == 3)'
}

pods() { sample get pods "$@" -o json | jq -c '.items[] | select(.metadata.deletionTimestamp | not)'; }

# Every pod is a node with a passing instance and sidecar at the pod's address, and nothing else is registered.
catalog_equals_pods() {
  local running path
  running=$(pods | jq -r '"\(.metadata.name) \(.status.podIP)"' | sort)
  for path in service connect; do
    diff <(echo "$running") <({ api "health/$path/api"; api "health/$path/web"; } |
      jq -r '.[] | "\(.Node.Node) \(.Service.Address)\([.Checks[] | select(.Status != "passing") | " " + .CheckID] | join(""))"' | sort) || return
  done
  diff <(echo "$running") <(api catalog/nodes | jq -r '.[] | select(.Node | startswith("konsul-server-") | not) | "\(.Node) \(.Address)"' | sort)
}

served_since() { requests | awk -v least=$(($1 + 20)) '{ok = /^hello from api/ ? ok + 1 : 0} END {exit !(NR >= least && ok >= 20)}'; }
web_responds() { sample exec deploy/web -c app -- sh -c 'wget -q -O - http://127.0.0.1:8080/ 2>&1; true' | grep "$1"; }
rolled_out() { sample rollout status "deployment/$1" --timeout 180s; }

install() {
  kubectl apply -f deploy/k8s/base/namespace.yaml
  openssl rand -base64 32 | system create secret generic konsul-kek --from-file=kek=/dev/stdin
  openssl rand -hex 32 | system create secret generic konsul-join --from-file=token=/dev/stdin
  system create secret generic konsul-management-token --from-literal "token=$token"
  kubectl apply -k deploy/k8s/base
  kubectl apply -k deploy/k8s/samples
  kubectl create namespace konsul-e2e
  within 180 servers_ready
  if api agent/connect/ca/leaf/api ''; then return 1; fi
  konsulctl ca roots --pem | sample create secret generic konsul-ca-roots --from-file=ca.pem=/dev/stdin
  local service
  for service in web api; do
    konsulctl acl token create --service-identity $service -o json | jq -j .SecretID |
      sample create secret generic $service-token --from-file=token=/dev/stdin
  done
  rolled_out api
  rolled_out web
  within 30 web_responds 403
  konsulctl intention create --allow web api
  within 30 web_responds 'hello from api'
  within 30 sample exec deploy/api -c app -- timeout 2 wget -q -O - http://web/
  kubectl -n konsul-e2e apply -f eng/k8s/load.yaml
  kubectl -n konsul-e2e wait --for condition=Ready --timeout 120s pod/load
}

# UIDS: one per line
pods_gone() {
  local uids
  uids=$(system get pods -o jsonpath='{.items[*].metadata.uid}') && ! grep -qF "$1" <<<"$uids"
}

# kubectl's own wait can hang when a StatefulSet recreates a pod under the same name.
delete_servers() {
  local old
  old=$(system get pod "${@/#/konsul-server-}" --no-headers -o custom-columns=:.metadata.uid)
  system delete pod "${@/#/konsul-server-}" --wait=false
  within 180 pods_gone "$old"
  within 180 servers_ready
}

roll_servers() {
  system rollout restart statefulset/konsul-server
  system rollout status statefulset/konsul-server --timeout 300s
  within 60 servers_ready
}

roll() {
  sample rollout restart "deployment/$1"
  rolled_out "$1"
}

scale_api() {
  sample scale deployment/api --replicas "$1"
  rolled_out api
}

# Signals the sidecar of one api pod from its node, since a container cannot kill its own first process. Sets victim.
signal_sidecar() {
  local ip node
  read -r victim ip node < <(pods -l app.kubernetes.io/name=api | jq -rs '.[0] | "\(.metadata.name) \(.status.podIP) \(.spec.nodeName)"')
  kubectl -n konsul-e2e run "signal-$passed" --restart Never --image "$(awk '/image:/{print $2}' eng/k8s/load.yaml)" \
    --overrides "{\"spec\": {\"hostPID\": true, \"nodeName\": \"$node\", \"securityContext\": {\"runAsUser\": 1654}}}" --command -- \
    sh -c "cd /proc; found=\$(grep -slw 'service-addres[s]=$ip' [0-9]*/cmdline); kill -$1 \${found%/*}"
  kubectl -n konsul-e2e wait --for 'jsonpath={.status.phase}=Succeeded' --timeout 60s "pod/signal-$passed"
}

kill_sidecar() {
  signal_sidecar KILL
  sample wait --for 'jsonpath={.status.initContainerStatuses[0].restartCount}=1' --timeout 60s "pod/$victim"
  sample wait --for condition=Ready --timeout 60s "pod/$victim"
}

# NODE: prints the ID of its api instance, if that is critical.
critical_instance() {
  api health/service/api | jq -er --arg node "$1" '.[] | select(.Node.Node == $node and any(.Checks[]; .Status == "critical")).Service.ID'
}

# The sidecar gets no chance to deregister, as when a node dies. A third of this mesh is then silent, which suspends reaping.
lose_pod() {
  signal_sidecar STOP
  sample delete pod "$victim" --grace-period 1 --wait=false
  within 20 critical_instance "$victim"
  within 30 served_since "$(requests | wc -l)"
  konsulctl service deregister --node "$victim" "$(critical_instance "$victim")"
}

# Sidecars still follow the servers after all of it.
deny() {
  konsulctl intention delete web api
  within 10 web_responds 403
}

# MAX-FAILURES COMMAND...
step() {
  local began=$SECONDS acted log failures
  current=${*:2}
  "${@:2}" >/dev/null
  acted=$SECONDS
  within 30 catalog_equals_pods
  acted=$((SECONDS - acted))
  within 30 served_since "$(requests | wc -l)"
  log=$(requests | tail -n +$((seen + 1)))
  seen=$((seen + $(wc -l <<<"$log")))
  failures=$(grep -vc '^hello from api' <<<"$log" || true)
  printf '%-22s %3d s, %4d requests, %d failed; catalog matched after %d s\n' "$current" $((SECONDS - began)) "$(wc -l <<<"$log")" "$failures" $acted
  [ "$failures" -le "$1" ] || { grep -v -m 20 '^hello from api' <<<"$log"; return 1; }
  passed=$((passed + 1))
}

existing=$(kubectl get namespace --ignore-not-found -o name "${namespaces[@]}")
[ -z "$existing" ] || { echo "this test restarts and deletes pods, and the cluster already has: $existing" >&2; exit 1; }
trap finish EXIT
seen=0
step 0 install
for server in 0 1 2; do step 0 delete_servers $server; done
step 0 delete_servers 0 1 2
step 0 roll_servers
step 0 roll api
step 0 roll web
step 0 scale_api 4
step 0 scale_api 2
# A crash may fail what the two clients have in flight.
step 2 kill_sidecar
step 4 lose_pod
current=deny
deny >/dev/null
passed=$((passed + 1))
