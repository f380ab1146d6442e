# /etc/konsul/server.yaml: one server for the sidecars of this host. Every flag of konsul-server is a key here.
# Other addresses need ACLs. "konsulctl init cluster" writes such a file.
http_addr: 127.0.0.1:8500
grpc_addr: 127.0.0.1:8503
dns_addr: 127.0.0.1:8600
raft_addr: 127.0.0.1:7000
default_intention_policy: deny
