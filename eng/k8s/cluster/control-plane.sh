# shellcheck shell=bash
# Sourced by cluster.sh: the certificates, the control plane and DNS, all on the first node.
# shellcheck disable=SC2034,SC2154 # the parts of cluster.sh share their variables

# NAME SUBJECT [ALT-NAMES]: a key, a certificate and a kubeconfig.
identity() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -CA ca.crt -CAkey ca.key \
    -keyout "$1.key" -out "$1.crt" -subj "$2" \
    -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth ${3:+-addext "subjectAltName=$3"}
  cat >"$1.conf" <<END
apiVersion: v1
kind: Config
clusters: [{name: local, cluster: {server: "$api_url", certificate-authority: ca.crt}}]
users: [{name: local, user: {client-certificate: $1.crt, client-key: $1.key}}]
contexts: [{name: local, context: {cluster: local, user: local}}]
current-context: local
END
}

certificates() {
  local name api_names=DNS:kubernetes,DNS:kubernetes.default,DNS:kubernetes.default.svc,DNS:kubernetes.default.svc.cluster.local
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -keyout ca.key -out ca.crt -subj /CN=kubernetes
  openssl genrsa -out accounts.key 2048
  identity apiserver /CN=kube-apiserver "IP:$control_plane_ip,IP:$api_service_ip,$api_names"
  identity admin /O=system:masters/CN=admin
  for name in $(node_names); do
    identity "kubelet-$name" "/O=system:nodes/CN=system:node:$name" "IP:$(primary_ip "$name"),DNS:$name"
  done
}

api_server() {
  start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address "$control_plane_ip" \
    --service-cluster-ip-range "$(of_families service_nets)" \
    --tls-cert-file apiserver.crt --tls-private-key-file apiserver.key --client-ca-file ca.crt --authorization-mode Node,RBAC \
    --service-account-issuer https://kubernetes.default.svc.cluster.local \
    --service-account-key-file accounts.key --service-account-signing-key-file accounts.key \
    --kubelet-client-certificate admin.crt --kubelet-client-key admin.key --kubelet-certificate-authority ca.crt
  await kubectl get --raw /readyz
}

restart_api() {
  read_families
  kill -KILL "$(cat "$dir/kube-apiserver.pid")"
  sleep 3
  cd "$dir/pki" || exit
  api_server
}

control_plane() {
  start etcd --data-dir /var/lib/etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
  api_server
  start kube-controller-manager --kubeconfig admin.conf --leader-elect=false --secure-port 0 --root-ca-file ca.crt \
    --service-account-private-key-file accounts.key --flex-volume-plugin-dir /var/lib/flex
  start kube-scheduler --kubeconfig admin.conf --leader-elect=false --secure-port 0
}

# No forwarder: other names do not exist, and so nothing can be pulled.
cluster_dns() {
  cat >"$dir/etc/Corefile" <<END
cluster.local in-addr.arpa ip6.arpa {
  bind $control_plane_ip
  errors
  kubernetes {
    kubeconfig $dir/pki/admin.conf local
  }
}
. {
  bind $control_plane_ip
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
  start coredns -conf "$dir/etc/Corefile"
}
