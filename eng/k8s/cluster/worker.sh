# shellcheck shell=bash
# Sourced by cluster.sh: what runs pods on a node.
# shellcheck disable=SC2034,SC2154 # the parts of cluster.sh share their variables

declare -A zones=([node]=zone-a [node-2]=zone-b)

# NAME:TAG ROOT [JSON]: writes a docker archive of one layer to stdout.
archive() {
  local tmp arch
  tmp=$(mktemp -d -p "$dir")
  arch=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
  tar -C "$2" --numeric-owner -cf "$tmp/layer.tar" .
  jq -n --arg arch "$arch" --arg sum "$(sha256sum <"$tmp/layer.tar" | cut -c1-64)" --argjson config "${3:-null}" \
    '{architecture: $arch, os: "linux", config: ($config // {}), rootfs: {type: "layers", diff_ids: ["sha256:" + $sum]}}' \
    >"$tmp/config.json"
  jq -n --arg name "$1" '[{Config: "config.json", RepoTags: [$name], Layers: ["layer.tar"]}]' >"$tmp/manifest.json"
  tar -C "$tmp" -c manifest.json config.json layer.tar
  rm -r "$tmp"
}

pod_network() {
  local family ranges=''
  # These belong to the network namespace.
  echo 1 >/proc/sys/net/ipv4/ip_forward
  echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
  for family in "${families[@]}"; do
    [ "$family" = IPv4 ] || echo 1 >/proc/sys/net/bridge/bridge-nf-call-ip6tables
    ranges+="${ranges:+, }[{\"subnet\": \"${pod_nets[$node/$family]}\", \"gateway\": \"${node_ips[$node/$family]}\"}]"
  done

  # The node has its own copy of the plugins, so that a DaemonSet can add one.
  mkdir -p /var/lib/cni/{bin,net.d}
  cp "$cni"/{bridge,host-local,loopback} /var/lib/cni/bin/
  cat >/var/lib/cni/net.d/10-bridge.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "ranges": [$ranges]}}]}
END
}

container_runtime() {
  cat >"$node_dir/etc/containerd.toml" <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  restrict_oom_score_adj = true # a lower score takes CAP_SYS_RESOURCE
  disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = "/var/lib/cni/bin"
  conf_dir = "/var/lib/cni/net.d"
END
  start containerd --config "$node_dir/etc/containerd.toml"
  await ctr version
  install -D "$(command -v busybox)" "$node_dir/pause/bin/sleep"
  archive localhost/pause:1 "$node_dir/pause" '{"Entrypoint": ["/bin/sleep", "2147483647"], "User": "65535:65535"}' | ctr images import -
}

configure_kubelet() {
  cat >"$node_dir/etc/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {x509: {clientCAFile: "$dir/pki/ca.crt"}}
tlsCertFile: "$dir/pki/kubelet-$node.crt"
tlsPrivateKeyFile: "$dir/pki/kubelet-$node.key"
clusterDNS: ["$control_plane_ip"]
clusterDomain: cluster.local
cgroupDriver: cgroupfs
protectKernelDefaults: true
oomScoreAdj: $(cat /proc/self/oom_score_adj)
maxOpenFiles: $(ulimit -Hn)
failSwapOn: false
makeIPTablesUtilChains: false
volumePluginDir: /var/lib/flex
imageGCHighThresholdPercent: 100 # an image that is collected cannot be pulled again
evictionHard: {memory.available: 100Mi}
END
}

start_kubelet() {
  start kubelet --config "$node_dir/etc/kubelet.yaml" --kubeconfig "kubelet-$node.conf" --node-ip "$(of_families node_ips "$node")" \
    --node-labels "topology.kubernetes.io/region=region-1,topology.kubernetes.io/zone=${zones[$node]}"
}

restart_kubelet() {
  local pid
  read_families
  pid=$(cat "$node_dir/kubelet.pid")
  kill -KILL "$pid"
  await test ! -e "/proc/$pid"
  cd "$dir/pki" || exit
  start_kubelet
}

worker() {
  mount_cgroups
  mask_kernel_settings
  mount --make-rshared / # with containers only: unshare has cut the tie to the machine's mounts
  pod_network
  container_runtime
  configure_kubelet
  start_kubelet
  await kubectl wait --for condition=Ready "node/$node"
  start kube-proxy --kubeconfig admin.conf --proxy-mode nftables --cluster-cidr "$(of_families pod_nets "$node")" \
    --oom-score-adj "$(cat /proc/self/oom_score_adj)" \
    --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
  await kubectl --server https://kubernetes.default.svc.cluster.local --request-timeout 2s get --raw /readyz # DNS and kube-proxy
}

# For claims without a class, each used once. "local", because fsGroup does not apply to a hostPath.
local_volumes() {
  local i
  for i in $(seq 12); do
    mkdir -p "/var/lib/volumes/$i"
    cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: local-$i}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /var/lib/volumes/$i}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node]}]}]}}
END
  done | kubectl create --validate=false -f -
}
