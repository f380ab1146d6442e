# For promtool test rules. One sample a minute: the mesh is healthy for 30 minutes, with values close to the thresholds, and then broken.
rule_files: [../../../../deploy/prometheus/rules.yml]

tests:
  - interval: 1m
    input_series:
      # 4% of the requests to api fail, then 14%. Requests to pay and feed fail in spite of their status 200.
      - series: konsul_mesh_requests_total{reporter="source", destination_service="api", http_response_status_code="200"}
        values: 0+600x60
      - series: konsul_mesh_requests_total{reporter="source", destination_service="api", http_response_status_code="503"}
        values: 0+25x30 850+100x29
      - series: konsul_mesh_requests_total{reporter="source", destination_service="pay", http_response_status_code="200", rpc_status_code="14"}
        values: 0x30 60+60x29
      - series: konsul_mesh_requests_total{reporter="source", destination_service="feed", http_response_status_code="200", response_flags="UC"}
        values: 0x30 60+60x29
      # The callers of slow give up, and connections to queue fail.
      - series: konsul_mesh_requests_total{reporter="source", destination_service="slow", http_response_status_code="502", response_flags="DC"}
        values: _x31 60+60x29
      - series: >-
          konsul_mesh_request_duration_seconds_bucket{reporter="source", destination_service="slow", http_response_status_code="502",
          response_flags="DC", le="10"}
        values: _x31 60+60x29
      - {series: 'konsul_mesh_tcp_connections_closed_total{reporter="source", destination_service="queue", response_flags="-"}', values: 0+60x60}
      - {series: 'konsul_mesh_tcp_connections_closed_total{reporter="source", destination_service="queue", response_flags="UF"}', values: 0x30 9+9x29}
      - {series: 'konsul_condition{instance="p1", condition="cache", severity="warning"}', values: _x31 1x29}
      # The calls to cache cannot be parsed.
      - series: konsul_mesh_requests_total{reporter="destination", destination_service="cache", http_response_status_code="400", response_flags="DPE"}
        values: 0x30 60+60x29
      # Never an alert: the destination's copy, denials, clients that leave, and a service that is hardly called.
      - series: konsul_mesh_requests_total{reporter="destination", destination_service="api", http_response_status_code="503"}
        values: 0+25x30 850+100x29
      - series: konsul_mesh_requests_total{reporter="source", destination_service="db", http_response_status_code="403", response_flags="INT"}
        values: 0+600x60
      - series: konsul_mesh_requests_total{reporter="source", destination_service="db", response_flags="DC"}
        values: 0+600x60
      - series: konsul_mesh_requests_total{reporter="source", destination_service="rare", http_response_status_code="500"}
        values: 0+1x60
      - {series: 'konsul_mesh_request_duration_seconds_bucket{reporter="source", destination_service="api", le="1"}', values: 0+60x60}
      - {series: 'konsul_mesh_request_duration_seconds_bucket{reporter="source", destination_service="api", le="+Inf"}', values: 0+60x60}
      - {series: 'konsul_proxy_authz_denied_total{source="web", destination="db"}', values: 5x30 6+1x29}
      - {series: 'konsul_proxy_upstream_healthy{instance="p1", cluster="api"}', values: 0x60}
      - {series: 'konsul_proxy_upstream_healthy{instance="p2", cluster="api"}', values: 1x30 0x29}
      - {series: 'konsul_proxy_upstream_healthy{instance="p1", cluster="alias"}', values: 0x60}
      - {series: 'konsul_proxy_upstream_redirected{instance="p1", cluster="alias"}', values: 1x60}
      - {series: 'konsul_proxy_upstream_instances{instance="p1", cluster="api"}', values: 30x60}
      - {series: 'konsul_proxy_upstream_ejected{instance="p1", cluster="api"}', values: 1x30 3x29}

      - {series: 'konsul_proxy_snapshot_age_seconds{instance="p1"}', values: 10x30 70+60x29}
      - {series: 'konsul_proxy_snapshot_age_seconds{instance="never-connected"}', values: _x31 60+60x29}
      - {series: 'konsul_proxy_snapshot_version{instance="never-connected"}', values: _x31 0x29}
      - {series: 'konsul_proxy_snapshot_age_seconds{instance="older"}', values: 0+60x60}
      - {series: 'konsul_proxy_snapshot_version{instance="older"}', values: 7x60}
      - {series: 'konsul_proxy_snapshot_rejected_total{instance="p1", type="listeners"}', values: 1x30 5+4x29}
      - {series: 'konsul_proxy_config_info{instance="p1", service_name="api", config_version="a"}', values: 1x60}
      - {series: 'konsul_proxy_config_info{instance="p2", service_name="api", config_version="a"}', values: 1x30 stale}
      - {series: 'konsul_proxy_config_info{instance="p2", service_name="api", config_version="b"}', values: _x31 1x29}
      - {series: 'konsul_proxy_config_info{instance="p3", service_name="web", config_version="c"}', values: 1x60}
      - {series: 'konsul_proxy_identity_expiry_seconds{instance="p1"}', values: 2600-60x60}
      - {series: 'konsul_proxy_redis_up_ratio{instance="p1"}', values: 1x30 0x29}
      - {series: 'konsul_proxy_bounds_reached_total{instance="p1", bound="memory"}', values: 0x30 1+1x29}
      - {series: 'konsul_proxy_bounds_reached_total{instance="p1", bound="handshake"}', values: 0+1x60}

      - {series: 'konsul_raft_leader_known{datacenter="dc1", instance="s1"}', values: 1x30 0x29}
      - {series: 'konsul_raft_leader_known{datacenter="dc1", instance="s2"}', values: 0x60}
      - {series: 'konsul_autopilot_failure_tolerance{datacenter="dc1", instance="s1"}', values: 1x30 0x29}
      - {series: 'konsul_raft_members{datacenter="dc1", instance="s1", role="voter"}', values: 3x60}
      - {series: 'konsul_raft_leader_changes_total{datacenter="dc1", instance="s1"}', values: 0x10 4x19 5+1x29}
      - {series: 'konsul_raft_commit_index{datacenter="dc1", instance="s1"}', values: 5000+1000x60}
      - {series: 'konsul_raft_applied_index{datacenter="dc1", instance="s2"}', values: 0+1000x30 30000x29}
      # dc2 has a single server and a shorter log.
      - {series: 'konsul_raft_leader_known{datacenter="dc2", instance="s4"}', values: 1x60}
      - {series: 'konsul_autopilot_failure_tolerance{datacenter="dc2", instance="s4"}', values: 0x60}
      - {series: 'konsul_raft_members{datacenter="dc2", instance="s4", role="voter"}', values: 1x60}
      - {series: 'konsul_raft_commit_index{datacenter="dc2", instance="s4"}', values: 7x60}
      - {series: 'konsul_raft_applied_index{datacenter="dc2", instance="s4"}', values: 7x60}
      - {series: 'konsul_raft_fsync_duration_seconds_bucket{instance="s1", le="0.1"}', values: 0+100x30 3090+90x29}
      - {series: 'konsul_raft_fsync_duration_seconds_bucket{instance="s1", le="0.5"}', values: 0+100x60}
      - {series: 'konsul_raft_fsync_duration_seconds_bucket{instance="s1", le="+Inf"}', values: 0+100x60}
      - {series: 'konsul_raft_disk_full{instance="s1"}', values: 0x30 1x29}
      - {series: 'konsul_server_disk_low{instance="s1", disk="audit"}', values: 0x30 1x29}
      - {series: 'konsul_server_state_quota_bytes{instance="s1"}', values: 100x60}
      - {series: 'konsul_server_state_size_bytes{instance="s1", kind="keys"}', values: 50x30 90x29}
      - {series: 'konsul_server_state_size_bytes{instance="s1", kind="services"}', values: 10x60}
      - {series: 'konsul_server_state_size_bytes{instance="s1", kind="history"}', values: 40x60}
      - {series: 'konsul_server_stalled{instance="s1"}', values: 0x30 1x29}
      - {series: 'konsul_server_audit_failing{instance="s1"}', values: 0x30 1x29}
      - {series: 'konsul_http_requests_total{route="/v1/kv/", status="200"}', values: 0+100x60}
      - {series: 'konsul_http_requests_total{route="/v1/kv/", status="500"}', values: 0+4x30 130+10x29}
      - {series: 'konsul_http_requests_total{route="/health/ready", status="503"}', values: 0+100x60}
      # A diverged server is seen briefly, because it stops.
      - {series: 'konsul_raft_state_differing{instance="s1", verdict="diverged"}', values: 0x49 1 0x9}
      - {series: 'konsul_ca_root_expiry_seconds{instance="s1"}', values: 1211460-60x60}
      - {series: 'konsul_ca_root_expiry_seconds{datacenter="dc2", instance="s4"}', values: 36000-60x60}
      - {series: 'konsul_ca_issuer_failing{datacenter="dc2", instance="s4"}', values: 0x30 1x29}
      - {series: 'konsul_ca_issuer_overdue{datacenter="dc2", instance="s4"}', values: 0x30 1x29}
      - {series: 'konsul_ca_leaf_expiry_seconds{instance="s1"}', values: 2600-60x60}
      - {series: 'konsul_peering_healthy{peer_name="east", instance="s1"}', values: 1x30 0x29}
      - {series: 'konsul_datacenter_up{datacenter="dc2", instance="s1"}', values: 1x30 0x29}
      - {series: 'konsul_cluster_replication_lag_seconds{dc="dc2", primary="dc1"}', values: 4x30 60+60x29}
      - {series: 'konsul_cluster_replication_lag_limit_seconds{dc="dc2"}', values: 30x60}

      - {series: 'up{instance="p1"}', values: 1x30 0x29}
      - {series: 'konsul_build_info{instance="p1", version="0.2.0"}', values: 1x30 stale}
      - {series: 'konsul_build_info{instance="s1", version="0.2.0"}', values: 1x60}
      - {series: 'up{instance="another-product"}', values: 0x60}

    promql_expr_test:
      - {eval_time: 30m, expr: ALERTS, exp_samples: []}
      - eval_time: 30m
        expr: round(konsul:errors:ratio5m, 0.01)
        exp_samples:
          - {labels: '{destination_service="api"}', value: 0.04}
          - {labels: '{destination_service="db"}', value: 0}
          - {labels: '{destination_service="rare"}', value: 1}
      - eval_time: 30m
        expr: round(100 * konsul:latency_p99:5m)
        exp_samples: [{labels: '{destination_service="api"}', value: 99}]
      - eval_time: 60m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="KonsulHighErrorRatio"}', value: 3}
          - {labels: '{alertname="KonsulCallsFailing"}', value: 1}
          - {labels: '{alertname="KonsulConnectionsFailing"}', value: 1}
          - {labels: '{alertname="KonsulCallersGiveUp"}', value: 1}
          - {labels: '{alertname="KonsulComponentFault"}', value: 1}
          - {labels: '{alertname="KonsulProtocolMismatch"}', value: 1}
          - {labels: '{alertname="KonsulRequestsDenied"}', value: 1}
          - {labels: '{alertname="KonsulNoHealthyUpstream"}', value: 1}
          - {labels: '{alertname="KonsulEndpointsEjected"}', value: 1}
          - {labels: '{alertname="KonsulProxyDisconnected"}', value: 2}
          - {labels: '{alertname="KonsulProxyRejectsConfiguration"}', value: 1}
          - {labels: '{alertname="KonsulConfigurationDrift"}', value: 1}
          - {labels: '{alertname="KonsulProxyCertificateExpiring"}', value: 1}
          - {labels: '{alertname="KonsulRedisDown"}', value: 1}
          - {labels: '{alertname="KonsulProxyOverloaded"}', value: 1}
          - {labels: '{alertname="KonsulNoLeader"}', value: 1}
          - {labels: '{alertname="KonsulQuorumAtRisk"}', value: 1}
          - {labels: '{alertname="KonsulLeaderFlapping"}', value: 1}
          - {labels: '{alertname="KonsulServerLagging"}', value: 1}
          - {labels: '{alertname="KonsulSlowDisk"}', value: 1}
          - {labels: '{alertname="KonsulDiskFull"}', value: 1}
          - {labels: '{alertname="KonsulDiskFilling"}', value: 1}
          - {labels: '{alertname="KonsulStateFilling"}', value: 1}
          - {labels: '{alertname="KonsulStateFull"}', value: 1}
          - {labels: '{alertname="KonsulServerStalled"}', value: 1}
          - {labels: '{alertname="KonsulAuditLogFailing"}', value: 1}
          - {labels: '{alertname="KonsulApiErrors"}', value: 1}
          - {labels: '{alertname="KonsulStateDiverged"}', value: 1}
          - {labels: '{alertname="KonsulRootCertificateExpiring"}', value: 1}
          - {labels: '{alertname="KonsulIssuerFailing"}', value: 1}
          - {labels: '{alertname="KonsulIssuerOverdue"}', value: 1}
          - {labels: '{alertname="KonsulServerCertificateExpiring"}', value: 1}
          - {labels: '{alertname="KonsulDatacenterDown"}', value: 1}
          - {labels: '{alertname="KonsulReplicationLag"}', value: 1}
          - {labels: '{alertname="KonsulPeeringDown"}', value: 1}
          - {labels: '{alertname="KonsulTargetDown"}', value: 1}

  # From minute 30, db is slow for reviews, ledger hangs for billing, and the queue of worker is idle. Only worker serves no requests.
  - interval: 1m
    input_series:
      - series: konsul_mesh_tcp_turn_duration_seconds_count{reporter="source", source_service="reviews", destination_service="db"}
        values: 0+60x60
      - series: konsul_mesh_tcp_turn_duration_seconds_sum{reporter="source", source_service="reviews", destination_service="db"}
        values: 0+0.06x30 134+132x29
      - series: konsul_mesh_tcp_turn_duration_seconds_count{reporter="source", source_service="billing", destination_service="ledger"}
        values: 0+60x30 1800x29
      - series: konsul_mesh_tcp_turn_duration_seconds_sum{reporter="source", source_service="billing", destination_service="ledger"}
        values: 0+1x30 30x29
      - series: konsul_mesh_tcp_oldest_wait_seconds{reporter="source", source_service="billing", destination_service="ledger"}
        values: _x31 60+60x29
      - series: konsul_mesh_tcp_turn_duration_seconds_count{reporter="source", source_service="worker", destination_service="queue"}
        values: 0+60x60
      - series: konsul_mesh_tcp_turn_duration_seconds_sum{reporter="source", source_service="worker", destination_service="queue"}
        values: 0+0.06x30 62+60x29
      - {series: 'konsul_mesh_request_duration_seconds_count{reporter="destination", destination_service="reviews"}', values: 0+60x60}
      - {series: 'konsul_mesh_request_duration_seconds_sum{reporter="destination", destination_service="reviews"}', values: 0+1x30 163+133x29}
      - {series: 'konsul_mesh_request_duration_seconds_count{reporter="destination", destination_service="billing"}', values: 0+60x60}
      - {series: 'konsul_mesh_request_duration_seconds_sum{reporter="destination", destination_service="billing"}', values: 0+1x30 930+900x29}
      - series: konsul_proxy_upstream_avoided{instance="p1", destination_service="api", destination_instance="n1/api", reason="unresponsive"}
        values: _x31 1x29
    promql_expr_test:
      - {eval_time: 29m, expr: 'ALERTS', exp_samples: []}
      - eval_time: 40m
        expr: count by (alertname, destination_service) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="KonsulSlowTcpService", destination_service="db"}', value: 1}
          - {labels: '{alertname="KonsulSlowTcpService", destination_service="ledger"}', value: 1}
          - {labels: '{alertname="KonsulInstanceAvoided", destination_service="api"}', value: 1}

  # A proxy that was never scraped.
  - interval: 1m
    input_series:
      - {series: 'up{job="konsul-proxy", instance="p1"}', values: 0x10}
    promql_expr_test:
      - eval_time: 6m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{labels: '{alertname="KonsulTargetDown"}', value: 1}]

  - interval: 5m
    input_series:
      - {series: 'konsul_build_info{instance="s1", version="0.2.0"}', values: 1x80}
      - {series: 'konsul_build_info{instance="p1", version="0.1.0"}', values: 1x80}
    promql_expr_test:
      - {eval_time: 5h, expr: 'ALERTS{alertstate="firing"}', exp_samples: []}
      - eval_time: 6h1m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{labels: '{alertname="KonsulVersionDrift"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'konsul_deployment_held_versions{service_name="a", state="trial"}', values: 1x10}
      - {series: 'konsul_deployment_held_versions{service_name="b", state="rejected"}', values: _x4 1x5}
      - {series: 'konsul_deployment_held_versions{service_name="", state="last_resort"}', values: _x4 1x5}
      - {series: 'konsul_deployment_verdicts_total{verdict="released"}', values: 0+1x10}
      - {series: 'konsul_deployment_verdicts_total{verdict="unjudged"}', values: 0x4 1x5}
    promql_expr_test:
      - {eval_time: 3m, expr: 'ALERTS{alertstate="firing"}', exp_samples: []}
      - eval_time: 8m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="KonsulVersionRejected"}', value: 1}
          - {labels: '{alertname="KonsulRejectedVersionServing"}', value: 1}
          - {labels: '{alertname="KonsulVersionUnjudged"}', value: 1}
