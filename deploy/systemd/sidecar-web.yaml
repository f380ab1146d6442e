# /etc/konsul/sidecar-web.yaml, read by konsul-sidecar@web. Every flag of "konsul-proxy sidecar" is a key here.
service: web
service_port: 8080
protocol: http
# The app reaches api at 127.0.0.1:9191.
upstream: [api:9191]
server: 127.0.0.1:8503
# Each sidecar on a host needs its own three ports.
admin_addr: 127.0.0.1:9090
agent_addr: 127.0.0.1:8502
outbound_addr: 127.0.0.1:15001
