# A small mesh for one Linux host: web calls api over mTLS. Traffic is denied until an intention allows it.
#   docker compose up -d
#   docker compose exec server /opt/konsul/konsulctl intention create --allow web api
#   curl localhost:8080          # web UI: localhost:8500/ui, Prometheus: localhost:9090
# Load the images first; see docs/guides/compose.md. ACLs are off, so ports are published on loopback only.
name: konsul-mesh

x-konsul: &konsul
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 40s
  tmpfs: [/tmp]

x-sidecar: &sidecar
  <<: *konsul
  image: konsul-mesh/konsul-proxy:0.6.0
  # The cache holds the sidecar's private key, so it stays in memory.
  tmpfs: [/tmp, "/var/lib/konsul:mode=1777"]
  environment:
    KONSUL_SERVER: server:8503
    KONSUL_REDIS: redis:6379
    KONSUL_PROTOCOL: http
    KONSUL_INBOUND_ADDR: 0.0.0.0:21000
    KONSUL_ADMIN_ADDR: 0.0.0.0:9090
    KONSUL_ADMIN_ALLOW_WRITE_FROM: 127.0.0.0/8
  depends_on: [server, redis]

services:
  server:
    <<: *konsul
    image: konsul-mesh/konsul-server:0.6.0
    hostname: server
    command: [--data-dir=/home/app/data]
    # In the image /home/app belongs to user 1654, and a new volume takes over its owner.
    volumes: ["server-data:/home/app"]
    ports: ["127.0.0.1:8500:8500"]

  # Shares rate limits between the sidecars.
  redis:
    image: redis:7.4-alpine
    command: [redis-server, --save, "", --protected-mode, "no"]
    restart: unless-stopped

  # Each app joins its sidecar's network namespace, as in a pod.
  web-sidecar:
    <<: *sidecar
    hostname: web
    command: [sidecar, --service=web, --service-port=8080, "--upstream=api:9191"]
    ports: ["127.0.0.1:8080:8080"]

  web:
    image: nginxinc/nginx-unprivileged:1.27.3-alpine
    network_mode: service:web-sidecar
    volumes: ["./web.conf:/etc/nginx/conf.d/default.conf:ro"]
    restart: unless-stopped

  api-sidecar:
    <<: *sidecar
    hostname: api
    command: [sidecar, --service=api, --service-port=8080]

  api:
    image: nginxinc/nginx-unprivileged:1.27.3-alpine
    network_mode: service:api-sidecar
    volumes: ["./api.conf:/etc/nginx/conf.d/default.conf:ro"]
    restart: unless-stopped

  prometheus:
    image: prom/prometheus:v3.5.0
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/prometheus]
    volumes: ["./prometheus.yml:/etc/prometheus/prometheus.yml:ro", "prometheus-data:/prometheus"]
    ports: ["127.0.0.1:9090:9090"]
    restart: unless-stopped

volumes:
  server-data:
  prometheus-data:
