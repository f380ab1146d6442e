# A Prometheus above those of the datacenters or zones. Series keep their job, instance, datacenter and zone.
scrape_configs:
  - job_name: federate
    metrics_path: /federate
    honor_labels: true
    params:
      match[]: ['{job=~"konsul-.+"}', '{__name__=~"konsul:.+"}']
    static_configs:
      - targets: [prometheus-dc1:9090, prometheus-dc2:9090]
