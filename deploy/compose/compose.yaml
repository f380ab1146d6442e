# A small mesh for one Linux host: web calls api over mTLS. Traffic is denied until an intention allows it.
#   docker compose up -d
#   docker compose exec server /opt/konsul/konsulctl intention create --allow web api
#   curl localhost:8080          # web UI: localhost:8500/ui, Prometheus: localhost:9090
# Load the images first; see docs/guides/compose.md. The published ports have no TLS, so they stay on loopback.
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
    KONSUL_CONFIG: /run/konsul/sidecar.yaml
    KONSUL_SERVER: server:8503
    KONSUL_CA_CERT: /run/konsul/ca.pem
    KONSUL_REDIS: redis:6379
    KONSUL_PROTOCOL: http
    KONSUL_INBOUND_ADDR: 0.0.0.0:21000
    KONSUL_ADMIN_ADDR: 0.0.0.0:9090
  depends_on:
    setup: {condition: service_completed_successfully}
    redis: {condition: service_started}

services:
  server:
    <<: *konsul
    image: konsul-mesh/konsul-server:0.6.0
    hostname: server
    command: [--data-dir=/home/app/data, --acl-enabled]
    environment:
      # The management token, for konsulctl under "docker compose exec".
      CONSUL_HTTP_TOKEN_FILE: /run/konsul/token
    # In the image /home/app belongs to user 1654, and a new volume takes over its owner.
    volumes: ["server-data:/home/app", "server-secrets:/run/konsul:ro"]
    ports: ["127.0.0.1:8500:8500"]

  # Creates the tokens and the Redis password, and exits. Only a client on the server's loopback may create the first token.
  setup:
    <<: *konsul
    image: konsul-mesh/konsulctl:0.6.0
    entrypoint: [bash, /setup.sh]
    restart: "no"
    network_mode: service:server
    # A new volume's owner depends on the container engine.
    user: "0"
    cap_add: [DAC_OVERRIDE]
    volumes:
      - ./setup.sh:/setup.sh:ro
      - server-secrets:/run/konsul/server
      - redis-secrets:/run/konsul/redis
      - web-secrets:/run/konsul/web
      - api-secrets:/run/konsul/api

  # Shares rate limits between the sidecars.
  redis:
    image: redis:7.4-alpine
    command: [redis-server, /run/konsul/redis.conf, --save, ""]
    volumes: ["redis-secrets:/run/konsul:ro"]
    depends_on:
      setup: {condition: service_completed_successfully}
    restart: unless-stopped

  # Each app joins its sidecar's network namespace, as in a pod.
  web-sidecar:
    <<: *sidecar
    hostname: web
    command: [sidecar, --service=web, --service-port=8080, "--upstream=api:9191"]
    volumes: ["web-secrets:/run/konsul:ro"]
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
    volumes: ["api-secrets:/run/konsul:ro"]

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
  server-secrets:
  redis-secrets:
  web-secrets:
  api-secrets:
  prometheus-data:
