# /etc/konsul/server.yaml: one server for the sidecars of this host. Every flag of konsul-server is a key here.
# Enable ACLs before listening on other addresses: without them, whoever reaches the HTTP or gRPC port controls the mesh.
http_addr: 127.0.0.1:8500
grpc_addr: 127.0.0.1:8503
dns_addr: 127.0.0.1:8600
raft_addr: 127.0.0.1:7000
default_intention_policy: deny
