# shellcheck shell=bash
# Sourced by nodes-scenario.sh: its steps in which the second node is lost without warning, and returns.
# shellcheck disable=SC2154 # nodes-scenario.sh sets work, and load.sh gateway_host

# A sidecar stops using a silent instance after about 1.5 s. The rest is for a busy machine.
detection_seconds=3

# The lease's holder is POD_ID.
active_controller() { system get lease konsul-controller -o 'jsonpath={.spec.holderIdentity}' | cut -d _ -f 1; }
controller_leads_on_node_2() { [ "$(active_controller)" = "$(pods_on node-2 controller)" ]; }

# COLUMN: of that server's row in the list of Raft peers.
peer_on_node_2() { konsulctl raft peers | awk -v name="$(pods_on node-2 server)" -v column="$1" '$2 == name {print $column}'; }
server_leads_on_node_2() { [ "$(peer_on_node_2 4)" = leader ]; }

move_leaders_to_node_2() {
  if ! controller_leads_on_node_2; then
    # The deleted controller's successor must not start before the other one has the lease.
    kubectl cordon node node-2
    system delete pod "$(active_controller)"
    within 30 controller_leads_on_node_2
    kubectl uncordon node node-2
    release_settles
  fi
  replicas_are_spread
  server_leads_on_node_2 || prints '^Transferred' konsulctl raft transfer-leader --id "$(peer_on_node_2 1)"
  within 10 server_leads_on_node_2
}

# Asks the first node's gateway, because kube-proxy sends calls to the lost one until Kubernetes notices the loss.
gateway_status() {
  local address
  address=$(system get pod "$(pods_on node ingress-gateway)" -o 'jsonpath={.status.podIP}')
  curl -s -m 10 -o /dev/null -w '%{http_code}\n' -H "Host: $gateway_host" "http://$address:8080"
}

# ACTION: until Kubernetes notices the loss, the API server may call the lost node's webhook, and time out.
set_gateway_intention() { intentions api web:allow "default/ingress-gateway:$1" | shop apply -f -; }

catalog_has_only_the_first_node() {
  local nodes
  nodes=$(konsulctl service get api -n shop -o json | jq -r '.[].Node.Meta["konsul-pod-host"]')
  [ "$nodes" = node ]
}

# LOST_AT: the failed calls, except POSTs that the sidecar may have sent to the lost node before it could know. It must not repeat those.
avoidable_failures() {
  failed_calls | awk -v lost_at="$1" -v detection=$detection_seconds '{
    was_in_flight = $2 + $5 >= lost_at && $2 <= lost_at + detection
    if (!($3 == "POST" && $4 == 502 && was_in_flight)) print
  }'
}

lose_node() {
  local lost_at began
  start_load web-a
  calls_reach_both_nodes
  lost_at=$(uptime_seconds) began=$SECONDS
  cluster lose-node-2

  within 15 konsulctl kv put after-the-loss yes
  note "writes after $((SECONDS - began)) s"
  within 75 set_gateway_intention deny
  within 60 prints '^403$' gateway_status
  note "a new intention after $((SECONDS - began)) s"
  kubectl wait --for condition=Ready=Unknown --timeout 90s node/node-2
  within 30 catalog_has_only_the_first_node
  note "deregistered after $((SECONDS - began)) s"

  # A new pod needs the webhook, a login, a certificate and the catalog.
  restart deployment/api-a
  stop_load
  no_calls_from avoidable_failures "$lost_at"
}

boot_node_2() {
  cluster start-node-2
  within 30 set_gateway_intention allow
  within 120 answered_by web-a api-a api-b
  release_settles
  shop wait --for condition=Ready --timeout 120s pod/web-b-0
}

node_returns() {
  under_load web-a boot_node_2
  within 30 prints '^yes$' system exec "$(pods_on node-2 server)" -- konsulctl kv get after-the-loss
  within 30 prints '^200$' gateway_status
  within 30 prints 'svc/web' as_caller web-b curl -sS -m 5 http://api
}
