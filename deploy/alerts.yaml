# Prometheus alerting rules for a Bellwether cluster. Scrape all brokers of a cluster under one job.
# Alerts with severity "page" indicate that clients are already affected.
# docs/OPERATIONS.md#alerts describes each alert and how to resolve it.
groups:
  - name: bellwether
    rules:
      - alert: BellwetherPartitionsLeaderless
        expr: max by (job) (bellwether_cluster_leaderless_partitions) > 0
        for: 10s
        labels: { severity: page }
        annotations:
          summary: 'Offline partitions (no leader): {{ $value }}'
      - alert: BellwetherPartitionsUnderMinInsync
        expr: max by (job) (bellwether_cluster_under_min_insync_partitions) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: 'Partitions below min_insync_replicas, which reject writes with acks=all: {{ $value }}'
      - alert: BellwetherController
        expr: sum by (job) (bellwether_controller) != 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: 'The cluster has {{ $value }} active controllers instead of 1'
      - alert: BellwetherRefusingWrites
        expr: bellwether_refusing_writes == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} is rejecting produce requests because its disk is full'
      - alert: BellwetherBallastUsed
        expr: bellwether_ballast_used == 1 and bellwether_refusing_writes == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is full and the broker is using the space reserved by its ballast file'
      - alert: BellwetherBrokerSilent
        expr: max by (job) (bellwether_cluster_brokers{state="silent"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Unreachable brokers: {{ $value }}'
      - alert: BellwetherBrokerUnready
        expr: >-
          bellwether_ready == 0
          unless on (job, instance) bellwether_unready_reason{reason="CATCHING_UP"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is failing its readiness check'
      - alert: BellwetherPartitionsUnderReplicated
        expr: max by (job) (bellwether_cluster_under_replicated_partitions) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Under-replicated partitions: {{ $value }}'
      - alert: BellwetherPartitionsNotPreferred
        expr: max by (job) (bellwether_cluster_not_preferred_partitions) > 0
        for: 30m
        labels: { severity: info }
        annotations:
          summary: 'Partitions not led by their preferred leader: {{ $value }}'
      - alert: BellwetherReassignmentStuck
        expr: max by (job) (bellwether_cluster_reassignments) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'Partition reassignments have been in progress for an hour (currently {{ $value }})'
      - alert: BellwetherLeadershipUnstable
        expr: >-
          sum by (job) (increase(bellwether_leadership_changes_total{cause!~"CREATED|REQUESTED|SHUTDOWN|BALANCED|REASSIGNED"}[15m]))
          > 2 * max by (job) (bellwether_cluster_partitions)
        labels: { severity: warning }
        annotations:
          summary: 'Partitions averaged more than two unplanned leader changes in the last 15 minutes'
      - alert: BellwetherLinkDown
        expr: bellwether_peer_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The link between {{ $labels.instance }} and broker {{ $labels.peer }} is down'
      - alert: BellwetherLinkUnstable
        expr: increase(bellwether_peer_losses_total[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: 'The link between {{ $labels.instance }} and broker {{ $labels.peer }} went down more than 3 times in 15 minutes: {{ $labels.cause }}'
      - alert: BellwetherLinkSlow
        expr: histogram_quantile(0.99, rate(bellwether_peer_round_trip_seconds_bucket[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The p99 round-trip time from {{ $labels.instance }} to broker {{ $labels.peer }} is {{ $value | humanizeDuration }}'
      - alert: BellwetherWritesSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (rate(bellwether_produce_seconds_bucket{acks="all"}[5m]))) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The p99 latency of produce requests with acks=all on {{ $labels.instance }} is {{ $value | humanizeDuration }}'
      - alert: BellwetherCallsFail
        expr: >-
          sum by (job) (rate(bellwether_calls_total{code=~"UNAVAILABLE|INTERNAL"}[5m]))
          / sum by (job) (rate(bellwether_calls_total[5m])) > 0.01
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of client requests are failing with UNAVAILABLE or INTERNAL'
      - alert: BellwetherDefect
        expr: increase(bellwether_defects_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} logged an internal error'
      - alert: BellwetherDiskSlow
        expr: histogram_quantile(0.99, rate(bellwether_fsync_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The p99 journal write latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}'
      - alert: BellwetherDiskFillsUp
        expr: predict_linear(bellwether_disk_free_bytes[1h], 4 * 3600) < bellwether_disk_reserve_bytes
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is predicted to be full within four hours'
      - alert: BellwetherEventLoopDelayed
        expr: bellwether_event_loop_delay_seconds{percentile="99"} > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The p99 event loop delay on {{ $labels.instance }} is {{ $value | humanizeDuration }}'
      - alert: BellwetherFilesNearLimit
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) bellwether_ready
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its file descriptor limit'
      - alert: BellwetherStreamsNearLimit
        expr: bellwether_streams{kind="watch"} > 900 or bellwether_streams > on (job, instance, kind) 0.9 * label_replace(bellwether_memory_limit_bytes, "kind", "$1", "budget", "(.+)") / 4096
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value }} open {{ $labels.kind }} streams, over 90% of the limit'
      - alert: BellwetherDegraded
        expr: bellwether_degraded == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is degraded: {{ $labels.reason }}'
      - alert: BellwetherConsumerBehind
        expr: max by (job, group, topic) (bellwether_consumer_lag_seconds) > 600
        for: 10m
        labels: { severity: info }
        annotations:
          summary: 'Consumer group {{ $labels.group }} lags by {{ $value | humanizeDuration }} on topic {{ $labels.topic }}'
      - alert: BellwetherTwoReleases
        expr: count by (job) (count by (job, version) (bellwether_build_info)) > 1
        for: 1h
        labels: { severity: info }
        annotations:
          summary: 'Brokers have been running {{ $value }} different versions for an hour'
