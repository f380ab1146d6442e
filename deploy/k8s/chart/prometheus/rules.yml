# Recording and alerting rules for Konsul Mesh. The datacenter label comes from the scrape configuration; without it, all targets
# count as one datacenter. Requests are counted by the calling proxy, which also sees those that never reach the destination.
groups:
  - name: konsul-traffic
    rules:
      - record: konsul:requests:rate5m
        expr: |-
          sum by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            rate(konsul_mesh_requests_total{reporter="source"}[5m]))
      - record: konsul:errors:rate5m
        expr: |-
          sum by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            rate(konsul_mesh_requests_total{reporter="source", http_response_status_code=~"5..|", response_flags!="DC"}[5m])
            or rate(konsul_mesh_requests_total{reporter="source", rpc_status_code=~"2|4|12|13|14|15"}[5m])
            or rate(konsul_mesh_requests_total{reporter="source", response_flags=~"UC|UT|LR"}[5m]))
          or 0 * konsul:requests:rate5m
      - record: konsul:errors:ratio5m
        expr: konsul:errors:rate5m / (konsul:requests:rate5m > 0)
      - record: konsul:latency_p99:5m
        expr: |-
          histogram_quantile(0.99,
            sum by (le, datacenter, source_namespace, source_service, destination_namespace, destination_service) (
              rate(konsul_mesh_request_duration_seconds_bucket{reporter="source"}[5m])))
      # A wait that goes on stands in for the turns that it holds up.
      - record: konsul:tcp_latency:2m
        expr: |-
          clamp_max(max by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            konsul_mesh_tcp_oldest_wait_seconds{reporter="source"}) > 5, 10)
          or sum by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            rate(konsul_mesh_tcp_turn_duration_seconds_sum{reporter="source"}[2m]))
          / (sum by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            rate(konsul_mesh_tcp_turn_duration_seconds_count{reporter="source"}[2m])) > 0)
      - record: konsul:served_latency:2m
        expr: |-
          sum by (datacenter, destination_namespace, destination_service) (
            rate(konsul_mesh_request_duration_seconds_sum{reporter="destination"}[2m]))
          / (sum by (datacenter, destination_namespace, destination_service) (
            rate(konsul_mesh_request_duration_seconds_count{reporter="destination"}[2m])) > 0)

      - alert: KonsulHighErrorRatio
        expr: |-
          sum by (datacenter, destination_namespace, destination_service) (konsul:errors:rate5m)
          / (sum by (datacenter, destination_namespace, destination_service) (konsul:requests:rate5m) > 0.1) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value | humanizePercentage }} of requests to {{ $labels.destination_service }} fail.'
          fix: Find the caller with `konsulctl edges`, then run `konsulctl explain SOURCE DESTINATION` on that call.
      # Failures that a proxy produces, as opposed to responses of the app. An idle stream that times out has the status 101 or 200.
      - alert: KonsulCallsFailing
        expr: |-
          sum by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            rate(konsul_mesh_requests_total{reporter="source", response_flags=~"UH|UF|UO|OM|NI|UC|LR"}[2m])
            or rate(konsul_mesh_requests_total{reporter="source", response_flags="UT", http_response_status_code="504"}[2m])
            or rate(konsul_mesh_requests_total{reporter="source", response_flags="UT", rpc_status_code="4"}[2m]))
          / (sum by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            rate(konsul_mesh_requests_total{reporter="source"}[2m])) > 0.1) > 0.05
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            The mesh fails {{ $value | humanizePercentage }} of the calls from {{ $labels.source_service }}
            to {{ $labels.destination_service }}.
          fix: Run `konsulctl check`, which attaches the cause if it knows one.
      - alert: KonsulConnectionsFailing
        expr: |-
          sum by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            rate(konsul_mesh_tcp_connections_closed_total{reporter="source", response_flags=~"UH|UF|UO|OM|NI"}[2m]))
          / (sum by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            rate(konsul_mesh_tcp_connections_closed_total{reporter="source"}[2m])) > 0.1) > 0.05
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            The mesh fails {{ $value | humanizePercentage }} of the TCP connections from {{ $labels.source_service }}
            to {{ $labels.destination_service }}.
          fix: Run `konsulctl check`, which attaches the cause if it knows one.
      # A caller that hedges abandons up to half of its calls, and one that leaves after over 10 s may be ending a long poll.
      - alert: KonsulCallersGiveUp
        expr: |-
          sum by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            rate(konsul_mesh_request_duration_seconds_bucket{
              reporter="source", response_flags="DC", http_response_status_code=~"|499|502", le=~"10|10.0"}[2m]))
          / (sum by (datacenter, source_namespace, source_service, destination_namespace, destination_service) (
            rate(konsul_mesh_requests_total{reporter="source"}[2m])) > 0.1) > 0.55
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.source_service }} gives up on {{ $value | humanizePercentage }} of its calls
            to {{ $labels.destination_service }} before they get a response.
          fix: Run `konsulctl check`, which says whether the calls reach the app.
      # A blocking command that falls idle looks like a slow query, so the requests to the caller must have become slow too. The usual
      # latency is the lower quartile of the last hour, which the incident does not raise for 45 minutes.
      - alert: KonsulSlowTcpService
        expr: |-
          konsul:tcp_latency:2m > 3 * quantile_over_time(0.25, konsul:tcp_latency:2m[60m]) + 0.005
          and on (datacenter, source_namespace, source_service) label_replace(label_replace(
            konsul:served_latency:2m > 3 * quantile_over_time(0.25, konsul:served_latency:2m[60m]) + 0.1,
            "source_service", "$1", "destination_service", "(.*)"), "source_namespace", "$1", "destination_namespace", "(.*)")
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.destination_service }} takes {{ $value | humanizeDuration }} to respond to {{ $labels.source_service }},
            whose own requests have become slow.
          fix: Look for slow queries, locks and overload there. `konsulctl check` shows who waits for it.
      # A caller that sends plain TCP reports no requests, so both ends are looked at.
      - alert: KonsulProtocolMismatch
        expr: |-
          sum by (datacenter, reporter, destination_namespace, destination_service) (
            rate(konsul_mesh_requests_total{response_flags="DPE", http_response_status_code="400"}[5m]))
          / (sum by (datacenter, reporter, destination_namespace, destination_service) (rate(konsul_mesh_requests_total[5m])) > 0.1) > 0.5
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Most calls to {{ $labels.destination_service }} are not HTTP, which the proxies expect.
          fix: If the service speaks another protocol, set Protocol to tcp in its service-defaults entry.
      - alert: KonsulRequestsDenied
        expr: sum by (datacenter, source, destination) (rate(konsul_proxy_authz_denied_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Intentions keep denying calls from {{ $labels.source }} to {{ $labels.destination }}.
          fix: Run `konsulctl explain SOURCE DESTINATION` on the call to see the intention. Allow the call or stop the caller.
      - alert: KonsulNoHealthyUpstream
        expr: |-
          max by (datacenter, cluster) (konsul_proxy_upstream_healthy) == 0
          unless min by (datacenter, cluster) (konsul_proxy_upstream_redirected) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No proxy has a healthy endpoint for {{ $labels.cluster }}.
          fix: Run `konsulctl check`. The name may be misspelled, the app may be down, or it may have no sidecar.
      - alert: KonsulEndpointsEjected
        expr: |-
          sum by (datacenter, cluster) (avg_over_time(konsul_proxy_upstream_ejected[5m]))
          / (sum by (datacenter, cluster) (konsul_proxy_upstream_instances) > 0) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Proxies have ejected {{ $value | humanizePercentage }} of the endpoints of {{ $labels.cluster }}.
          fix: Find the failing instances with `konsulctl proxy config endpoints` on a caller, and repair or remove them.
      - alert: KonsulInstanceAvoided
        expr: count by (datacenter, destination_namespace, destination_service, destination_instance) (konsul_proxy_upstream_avoided)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.destination_instance }} passes its health checks, but {{ $value }} callers avoid it.'
          fix: Run `konsulctl check`, which says why. Repair or restart that instance.

  - name: konsul-proxies
    rules:
      - alert: KonsulProxyDisconnected
        # The second operand skips older proxies, which report the time since the last change instead.
        expr: konsul_proxy_snapshot_age_seconds > 120 and on (job, instance) (konsul_proxy_config_info or konsul_proxy_snapshot_version == 0)
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: Proxy {{ $labels.instance }} has not heard from a server for {{ $value | humanizeDuration }}.
          fix: It runs on its last configuration. Its log says why; check its --server address, its token and the network.
      - alert: KonsulProxyRejectsConfiguration
        expr: increase(konsul_proxy_snapshot_rejected_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Proxy {{ $labels.instance }} keeps rejecting {{ $labels.type }} updates (NACK).
          fix: '`konsulctl proxy status` shows the reason, such as an upstream port that is in use.'
      - alert: KonsulConfigurationDrift
        expr: |-
          count by (datacenter, service_namespace, service_name) (
            count by (datacenter, service_namespace, service_name, config_version) (konsul_proxy_config_info)) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The proxies of {{ $labels.service_name }} run {{ $value }} different configurations.
          fix: Run `konsulctl proxy status`, then `konsulctl proxy diff` on the proxy that differs.
      - alert: KonsulProxyCertificateExpiring
        # Leaves are renewed with at least 30% of their lifetime left. With the default lifetime, this fires 8 hours before expiry.
        expr: konsul_proxy_identity_expiry_seconds / clamp_min(max_over_time(konsul_proxy_identity_expiry_seconds[1d]), 1) < 0.25
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Proxy {{ $labels.instance }} is not renewing its certificate.
          fix: Its log says why. Check its token, its clock and its connection to the servers.
      - alert: KonsulRedisDown
        expr: konsul_proxy_redis_up_ratio < 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Proxy {{ $labels.instance }} cannot reach Redis; global rate limits and sessions are degraded.
          fix: '`konsulctl check` shows the error. Check Redis and the --redis options of the proxy.'
      - alert: KonsulProxyOverloaded
        expr: rate(konsul_proxy_bounds_reached_total{bound=~"connections|memory"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Proxy {{ $labels.instance }} is closing connections at its {{ $labels.bound }} limit.
          fix: Add instances or raise the limit.

  - name: konsul-servers
    rules:
      - alert: KonsulNoLeader
        expr: max by (datacenter) (konsul_raft_leader_known) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No server knows a leader. Writes fail, and proxies keep their last configuration.
          fix: Bring back a majority of the servers, or the network between them. If they are lost, recover from quorum loss.
      - alert: KonsulQuorumAtRisk
        expr: konsul_autopilot_failure_tolerance == 0 and on (job, instance) konsul_raft_members{role="voter"} > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The cluster loses quorum if one more server fails.
          fix: Find the unhealthy server with `konsulctl raft peers`, and restart or replace it. Run three or five servers.
      - alert: KonsulLeaderFlapping
        expr: max by (datacenter) (increase(konsul_raft_leader_changes_total[30m])) > 5
        labels: {severity: warning}
        annotations:
          summary: The leader changed more than 5 times in 30 minutes.
          fix: Look for packet loss between the servers, slow disks and CPU throttling.
      - alert: KonsulServerLagging
        expr: max by (datacenter) (konsul_raft_commit_index) - on (datacenter) group_right () konsul_raft_applied_index > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Server {{ $labels.instance }} is {{ $value }} log entries behind.
          fix: Check its disk, its CPU and its connection to the leader.
      - alert: KonsulSlowDisk
        expr: histogram_quantile(0.99, rate(konsul_raft_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The p99 fsync time of server {{ $labels.instance }} is {{ $value | humanizeDuration }}.
          fix: Move its data directory to a faster disk that nothing else writes to.
      - alert: KonsulDiskFull
        expr: konsul_raft_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of server {{ $labels.instance }} is full.
          fix: >-
            Delete and purge keys, or free space on the volume of its data directory. Do not delete files inside the directory.
            If etcd holds the log, free space there and disarm its NOSPACE alarm.
      - alert: KonsulDiskFilling
        expr: konsul_server_disk_low == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.disk }} disk of server {{ $labels.instance }} is nearly full.
          fix: '`konsulctl check` shows the path. Free space on that volume or enlarge it.'
      - alert: KonsulStateFilling
        expr: sum without (kind) (konsul_server_state_size_bytes{kind!="history"}) / konsul_server_state_quota_bytes > 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The state on server {{ $labels.instance }} takes {{ $value | humanizePercentage }} of its quota.
          fix: '`konsulctl check` names the largest consumers. Delete what is not needed, or give the servers more memory.'
      - alert: KonsulStateFull
        expr: sum without (kind) (konsul_server_state_size_bytes{kind!="history"}) / konsul_server_state_quota_bytes > 0.97
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The state on server {{ $labels.instance }} has reached its quota, so most writes are refused.
          fix: '`konsulctl check` names the largest consumers. Delete what is not needed, or give the servers more memory.'
      - alert: KonsulServerStalled
        expr: konsul_server_stalled == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Server {{ $labels.instance }} cannot store or apply the replicated log.
          fix: '`konsulctl check` names the cause, such as a frozen disk. The server recovers by itself when that ends.'
      - alert: KonsulAuditLogFailing
        expr: konsul_server_audit_failing == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Server {{ $labels.instance }} cannot write its audit log, and refuses requests for secrets and ACLs.
          fix: '`konsulctl check` shows the error. Free space on the volume of --audit-file, or make the file writable.'
      - alert: KonsulApiErrors
        expr: |-
          sum by (datacenter) (rate(konsul_http_requests_total{route=~"/v[13]/.*", status=~"5.."}[5m]))
          / sum by (datacenter) (rate(konsul_http_requests_total{route=~"/v[13]/.*"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of API requests fail.'
          fix: Run `konsulctl check`. For failed writes, konsul_raft_proposals_refused_total gives the reason.
      - alert: KonsulStateDiverged
        expr: max by (datacenter, verdict) (max_over_time(konsul_raft_state_differing[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: The servers' states differ ({{ $labels.verdict }}).
          fix: Replace a diverged server, which stops itself. In a dispute, decide whose data to keep and replace the other servers.
      - alert: KonsulRootCertificateExpiring
        # An issuer's intermediates may always be that short-lived, so they have the two alerts below.
        expr: min by (datacenter) (konsul_ca_root_expiry_seconds) < 1209600 unless on (datacenter) konsul_ca_issuer_overdue
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The signing certificate of the CA expires in {{ $value | humanizeDuration }}.
          fix: Import a renewed certificate or run `konsulctl ca rotate`.
      - alert: KonsulIssuerFailing
        expr: max by (datacenter) (konsul_ca_issuer_failing) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The servers cannot get a valid intermediate CA from its issuer.
          fix: Run `konsulctl ca status` for the reason. The active CA stays in use until it expires.
      - alert: KonsulIssuerOverdue
        expr: max by (datacenter) (konsul_ca_issuer_overdue) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The intermediate CA has less than a fifth of its lifetime left. Calls fail once it expires.
          fix: Repair its issuer, or run `konsulctl ca rotate --generate` to sign with a generated root meanwhile.
      - alert: KonsulServerCertificateExpiring
        expr: konsul_ca_leaf_expiry_seconds / clamp_min(max_over_time(konsul_ca_leaf_expiry_seconds[1d]), 1) < 0.25
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Server {{ $labels.instance }} is not renewing its certificate.
          fix: Its log says why. Check that it has the key-encryption key and a correct clock.
      - alert: KonsulDatacenterDown
        expr: max by (datacenter) (konsul_datacenter_up) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Datacenter {{ $labels.datacenter }} is unreachable; proxies use its last known instances.
          fix: Check its servers and mesh gateways, and the network path to them.
      - alert: KonsulPeeringDown
        expr: max by (datacenter, peer_name) (konsul_peering_healthy) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The peering with {{ $labels.peer_name }} has no stream.
          fix: '`konsulctl peering list` says why.'
      - alert: KonsulReplicationLag
        expr: >-
          max by (dc, primary) (konsul_cluster_replication_lag_seconds)
          - on (dc) group_left max by (dc) (konsul_cluster_replication_lag_limit_seconds) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Datacenter {{ $labels.dc }} is behind {{ $labels.primary }} by {{ $value | humanizeDuration }} more than its lag limit.
          fix: Changes to intentions, config entries, ACLs and global keys are not reaching it. The log of its leader says why.

  - name: konsul-deployments
    rules:
      - alert: KonsulVersionRejected
        expr: max by (datacenter, service_namespace, service_name) (konsul_deployment_held_versions{state="rejected"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A guarded version of {{ or $labels.service_name "a service" }} was rejected, and its instances are still held.
          fix: '`konsulctl check` shows the evidence. Roll the deployment back, or run `konsulctl rollout retry SERVICE`.'
      - alert: KonsulRejectedVersionServing
        expr: max by (datacenter, service_namespace, service_name) (konsul_deployment_held_versions{state="last_resort"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A rejected version of {{ or $labels.service_name "a service" }} takes its calls, because no other instance serves.
          fix: '`konsulctl check` names it. Bring the old instances back, or roll the deployment back.'
      - alert: KonsulVersionUnjudged
        expr: sum by (datacenter) (increase(konsul_deployment_verdicts_total{verdict="unjudged"}[15m])) > 0
        labels: {severity: info}
        annotations:
          summary: A guarded version was released without being judged, because it had too few calls.
          fix: '`konsulctl rollout list` names it. Lengthen its guard, or let unjudged versions stay held.'

  - name: konsul-fleet
    rules:
      # In a job of another name, a target is known by its past metrics.
      - alert: KonsulTargetDown
        expr: up{job=~"konsul-.+"} == 0 or (up == 0 and on (job, instance) last_over_time(konsul_build_info[1d]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}.
          fix: Start the server or proxy, or remove it from the scrape configuration.
      - alert: KonsulComponentFault
        expr: max by (datacenter, job, instance, condition) (konsul_condition) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} reports the condition {{ $labels.condition }}.'
          fix: '`konsulctl check` shows its message and what to do. So does its log.'
      - alert: KonsulVersionDrift
        expr: count by (datacenter) (count by (datacenter, version) (konsul_build_info)) > 1
        for: 6h
        labels: {severity: info}
        annotations:
          summary: Servers and proxies have been running {{ $value }} different versions for 6 hours.
          fix: '`konsulctl check` lists them. Finish the upgrade.'
