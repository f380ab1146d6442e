# The Prometheus of one datacenter. Replace the targets with your servers' HTTP addresses and your proxies' admin or health addresses.
# "konsulctl init prometheus" writes a configuration that finds them by itself.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [rules.yml]

scrape_configs:
  - job_name: konsul-server
    # Keeps the datacenter label of konsul_datacenter_up, which names the remote datacenter.
    honor_labels: true
    static_configs:
      - targets: [server-1:8500]
        labels: {datacenter: dc1, zone: a}
      - targets: [server-2:8500]
        labels: {datacenter: dc1, zone: b}
      - targets: [server-3:8500]
        labels: {datacenter: dc1, zone: c}

  - job_name: konsul-proxy
    static_configs:
      - targets: [web-1:9090, api-1:9090]
        labels: {datacenter: dc1, zone: a}

  # Node agents, if you run any. Their --agent-addr is on loopback by default.
  - job_name: konsul-agent
    honor_labels: true
    static_configs:
      - targets: [node-1:8500]
        labels: {datacenter: dc1, zone: a}
