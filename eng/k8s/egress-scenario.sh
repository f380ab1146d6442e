#!/usr/bin/env bash
# Egress from unmodified apps, on a chart installed with terminatingGateway.enabled=true and one replica. Runs on the node.
# The outside hosts are a pod without a sidecar in the namespace egress-outside.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/k8s/common.sh
. eng/k8s/common.sh
passed=0 current=start work=$(mktemp -d) domain=egress-outside.svc.cluster.local
pay=pay.$domain other=other.$domain refused='^curl: \((7|35|52|55|56)\)'

own() { kubectl -n egress "$@"; }
outside() { kubectl -n egress-outside "$@"; }
konsulctl() { system exec -i konsul-server-0 -- konsulctl "$@"; }

# NAMESPACE CURL-ARGUMENT...
call() { kubectl -n "$1" exec web -c web -- curl -sS --stderr - -m 15 --cacert /tmp/ca.crt -w ' %{http_code}\n' "${@:2}"; }

# HOST: connects and sends nothing.
greeting() { own exec web -c web -- socat -u -T 2 "TCP4:$1:2525" -; }

# KIND NAME SPEC
resource() { printf 'apiVersion: konsul.io/v1alpha1\nkind: %s\nmetadata: {name: %s}\nspec: %s\n' "$@"; }

# NAME PROTOCOL ADDRESS PORT
allow() {
  resource ServiceDefaults "$1" "{protocol: $2, destination: {addresses: ['$3'], port: $4}}" | own apply -f -
  intentions "$1" web:allow | own apply -f -
}

finish() {
  local failed=$(($? != 0))
  set +e
  if [ $failed = 1 ]; then
    kubectl get pods -A -o wide
    own get servicedefaults,serviceintentions
    system logs deployment/konsul-terminating-gateway --tail 25
    own logs web -c konsul-proxy --tail 25
    konsulctl explain egress/web "$pay:443" </dev/null
    echo "failed: e2e-k8s egress $current"
  fi
  system delete --ignore-not-found --timeout 60s meshes.konsul.io/mesh terminatinggateways.konsul.io/terminating-gateway >/dev/null
  kubectl delete namespace --ignore-not-found --timeout 120s egress egress-neighbor egress-outside >/dev/null
  rm -r "$work"
  echo "$passed passed, $failed failed"
}

# NAMESPACE: the copy is read back, because `kubectl exec` can lose a short standard input on a busy node.
copy_ca() {
  kubectl -n "$1" exec -i web -c web -- sh -c 'cat >/tmp/ca.crt' <"$work/tls.crt" &&
    kubectl -n "$1" exec web -c web -- cat /tmp/ca.crt | cmp - "$work/tls.crt"
}

deploy() {
  local namespace
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=outside \
    -addext "subjectAltName=DNS:$pay,DNS:$other" -keyout "$work/tls.key" -out "$work/tls.crt" 2>/dev/null
  kubectl create namespace egress-outside
  outside create secret tls outside --cert "$work/tls.crt" --key "$work/tls.key"
  within 30 outside apply -f eng/k8s/apps/outside.yaml
  for namespace in egress egress-neighbor; do
    meshed_namespace $namespace
    within 30 kubectl -n $namespace run web --labels app=web --image konsul-mesh/e2e-apps:test \
      --overrides '{"spec": {"terminationGracePeriodSeconds": 1}}' --command -- sleep 86400
    kubectl -n $namespace wait --for condition=Ready --timeout 180s pod/web
    within 30 copy_ca $namespace
  done
  outside wait --for condition=Ready --timeout 180s pod/outside
  system rollout status --timeout 180s deployment/konsul-terminating-gateway
  gateway_ip=$(system get pod -l app.kubernetes.io/name=konsul-terminating-gateway -o 'jsonpath={.items[0].status.podIP}')
  neighbor_ip=$(kubectl -n egress-neighbor get pod web -o 'jsonpath={.status.podIP}')
  other_ip=$(outside get service other -o 'jsonpath={.spec.clusterIP}')
}

passthrough_is_reported() {
  within 30 prints '^pay ' call egress "https://$pay"
  within 60 prints "$pay:443" konsulctl edges egress/web
}

suggest_and_rehearse() {
  printf -- '---\nKind: mesh\nTransparentProxy: {MeshDestinationsOnlyNamespaces: [egress]}\n' >"$work/change.yaml"
  prints "^deny .*$pay:443" konsulctl intention rehearse --allow-gaps -f - <"$work/change.yaml"
  konsulctl intention suggest --egress --namespace egress >>"$work/change.yaml"
  konsulctl intention rehearse --allow-gaps -f - <"$work/change.yaml"
}

default_deny() {
  resource Mesh mesh '{transparentProxy: {meshDestinationsOnlyNamespaces: [egress]}}' | system apply -f -
  within 30 prints "$refused" call egress "https://$pay"
  prints '^pay ' call egress-neighbor "https://$pay"
  resource Mesh mesh '{}' | prints 'must be in namespace' own apply -f -
}

https_by_name() {
  resource TerminatingGateway terminating-gateway "{services: [{name: '*', namespace: egress}]}" | system apply -f -
  allow pay tcp "$pay" 443
  within 90 prints "^pay $gateway_ip\$" call egress "https://$pay"
  prints "$refused" call egress "https://$other"
  prints "^pay $neighbor_ip\$" call egress-neighbor "https://$pay"
  # The gateway is refused a certificate until its token covers the new link. It reports the end of that error within a second.
  within 5 konsulctl explain egress/web "$pay:443"
  prints 'denies the call' konsulctl explain egress/web "$other:443"
}

false_sni() { prints '^pay ' call egress --resolve "$pay:443:$other_ip" "https://$pay"; }

http_by_wildcard() {
  allow sites http "*.$domain" 80
  within 90 prints "^other $gateway_ip\$" call egress "http://$other"
  prints '^pay ' call egress -H "Host: $pay" "http://$other"
  resource ServiceIntentions sites \
    '{destination: {name: sites}, sources: [{name: web, permissions: [{action: allow, http: {pathPrefix: /v1}}]}]}' | own apply -f -
  within 30 prints ' 403$' call egress "http://$pay/admin"
  prints '^pay ' call egress "http://$pay/v1"
}

server_speaks_first() {
  allow by-name tcp "$pay" 2525
  allow by-range tcp "$other_ip/32" 2525
  within 90 prints '^hello$' greeting "$pay"
  within 90 prints '^hello$' greeting "$other"
}

withdrawal_ends_connections() {
  own exec web -c web -- sh -c "(socat -u TCP4:$pay:2525 -; echo ended) </dev/null >/tmp/held 2>&1 &"
  within 30 own exec web -c web -- grep -q hello /tmp/held
  prints '^0$' own exec web -c web -- grep -c ended /tmp/held
  intentions by-name web:deny | own apply -f -
  within 30 own exec web -c web -- grep -q ended /tmp/held
}

trap finish EXIT
for current in deploy passthrough_is_reported suggest_and_rehearse default_deny https_by_name false_sni http_by_wildcard \
  server_speaks_first withdrawal_ends_connections; do
  began=$SECONDS
  $current </dev/null >/dev/null
  printf '%-32s %3d s\n' "$current" $((SECONDS - began))
  passed=$((passed + 1))
done
