# shellcheck shell=bash
# Sourced by cluster.sh: the nodes' addresses, and the link between the nodes.
# shellcheck disable=SC2034,SC2154 # the parts of cluster.sh share their variables

declare -A service_nets=([IPv4]=10.96.0.0/24 [IPv6]=fd00:10:96::/112)
declare -A api_service_ips=([IPv4]=10.96.0.1 [IPv6]=fd00:10:96::1)
declare -A node_ips=([node/IPv4]=10.244.0.1 [node/IPv6]=fd00:10:244::1 [node-2/IPv4]=10.244.1.1 [node-2/IPv6]=fd00:10:244:1::1)
declare -A pod_nets=([node/IPv4]=10.244.0.0/24 [node/IPv6]=fd00:10:244::/64 [node-2/IPv4]=10.244.1.0/24 [node-2/IPv6]=fd00:10:244:1::/64)
declare -A lan_macs=([node]=02:00:00:00:01:01 [node-2]=02:00:00:00:01:02)

# Reads the cluster's IP families, and sets the control plane's addresses in the primary one.
read_families() {
  IFS=, read -ra families <"$dir/families"
  control_plane_ip=$(primary_ip node)
  api_service_ip=${api_service_ips[${families[0]}]}
  api_url=https://$control_plane_ip:6443
  [ "${families[0]}" = IPv4 ] || api_url="https://[$control_plane_ip]:6443"
}

# NODE
primary_ip() { echo "${node_ips[$1/${families[0]}]}"; }

# TABLE [NODE]: prints its values for the cluster's IP families, separated by commas.
of_families() {
  local -n table=$1
  local family values=''
  for family in "${families[@]}"; do values+=,${table[${2:+$2/}$family]}; done
  echo "${values#,}"
}

# The bridge of this node's pods holds the node's addresses.
pod_bridge() {
  local family address
  ip link set lo up
  ip link add cni0 address 02:00:00:00:00:01 type bridge
  ip link set cni0 up
  for family in "${families[@]}"; do
    address=${node_ips[$node/$family]}/${pod_nets[$node/$family]#*/}
    if [ "$family" = IPv6 ]; then
      echo 0 >/proc/sys/net/ipv6/conf/all/disable_ipv6
      echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
      ip address add "$address" dev cni0 nodad
    else
      ip address add "$address" dev cni0
    fi
    ip route add "${service_nets[$family]}" dev cni0
  done
}

# PEER: routes to that node and its pods over lan0.
# The neighbor entries are permanent, so that packets for a lost node vanish. A failed lookup would tell their sender.
route_to() {
  local family peer_ip
  ip link set lan0 up
  for family in "${families[@]}"; do
    peer_ip=${node_ips[$1/$family]}
    ip neighbor add "$peer_ip" dev lan0 lladdr "${lan_macs[$1]}" nud permanent
    ip route add "${pod_nets[$1/$family]}" via "$peer_ip" dev lan0 onlink src "${node_ips[$node/$family]}"
  done
}

# On the first node lan0 is a bridge, so that its routes outlast the second node.
create_lan() {
  ip link add lan0 address "${lan_macs[node]}" type bridge
  route_to node-2
}

# PID: gives the second node, whose first process that is, its lan0.
plug_in_second_node() {
  ip link add node-2 type veth peer name lan0 address "${lan_macs[node-2]}" netns "$1"
  ip link set node-2 master lan0 up
}

unplug_second_node() { ip link delete node-2; }

join_lan() {
  await ip link show lan0
  route_to node
}
