global:
  scrape_interval: 5s

scrape_configs:
  - job_name: konsul-server
    static_configs:
      - targets: [server:8500]
  - job_name: konsul-proxy
    static_configs:
      - targets: [web-sidecar:9090, api-sidecar:9090]
