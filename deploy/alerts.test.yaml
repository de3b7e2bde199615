# Unit tests for the alerting rules. Run `promtool test rules alerts.test.yaml` in this directory.
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - name: PartitionsLeaderless
    interval: 15s
    input_series:
      - series: 'bellwether_cluster_leaderless_partitions{job="bellwether",instance="n1"}'
        values: '0 3x20'
      - series: 'bellwether_cluster_leaderless_partitions{job="bellwether",instance="n2"}'
        values: '0x21'
    alert_rule_test:
      - { eval_time: 30s, alertname: BellwetherPartitionsLeaderless, exp_alerts: [] }
      - eval_time: 1m
        alertname: BellwetherPartitionsLeaderless
        exp_alerts:
          - exp_labels: { severity: page, job: bellwether }
            exp_annotations: { summary: 'Offline partitions (no leader): 3' }
  - name: PartitionsUnderMinInsync
    interval: 15s
    input_series:
      - series: 'bellwether_cluster_under_min_insync_partitions{job="bellwether",instance="n1"}'
        values: '0 2x20'
    alert_rule_test:
      - { eval_time: 1m, alertname: BellwetherPartitionsUnderMinInsync, exp_alerts: [] }
      - eval_time: 2m
        alertname: BellwetherPartitionsUnderMinInsync
        exp_alerts:
          - exp_labels: { severity: page, job: bellwether }
            exp_annotations:
              { summary: 'Partitions below min_insync_replicas, which reject writes with acks=all: 2' }
  - name: Controller
    interval: 15s
    input_series:
      - series: 'bellwether_controller{job="bellwether",instance="n1"}'
        values: '1 0x20'
      - series: 'bellwether_controller{job="bellwether",instance="n2"}'
        values: '0x21'
    alert_rule_test:
      - { eval_time: 30s, alertname: BellwetherController, exp_alerts: [] }
      - eval_time: 1m
        alertname: BellwetherController
        exp_alerts:
          - exp_labels: { severity: page, job: bellwether }
            exp_annotations: { summary: 'The cluster has 0 active controllers instead of 1' }
  - name: RefusingWrites
    interval: 15s
    input_series:
      - series: 'bellwether_refusing_writes{job="bellwether",instance="n1"}'
        values: '0 1x20'
    alert_rule_test:
      - { eval_time: 30s, alertname: BellwetherRefusingWrites, exp_alerts: [] }
      - eval_time: 1m
        alertname: BellwetherRefusingWrites
        exp_alerts:
          - exp_labels: { severity: page, job: bellwether, instance: 'n1' }
            exp_annotations: { summary: 'n1 is rejecting produce requests because its disk is full' }
  - name: BallastUsed
    interval: 15s
    input_series:
      - series: 'bellwether_refusing_writes{job="bellwether",instance="n1"}'
        values: '0 1x20'
      - series: 'bellwether_ballast_used{job="bellwether",instance="n1"}'
        values: '0 1x20'
    alert_rule_test:
      - { eval_time: 30s, alertname: BellwetherBallastUsed, exp_alerts: [] }
      - eval_time: 1m
        alertname: BellwetherBallastUsed
        exp_alerts:
          - exp_labels: { severity: page, job: bellwether, instance: 'n1' }
            exp_annotations:
              {
                summary: 'The disk of n1 is full and the broker is using the space reserved by its ballast file',
              }
  - name: BrokerSilent
    interval: 15s
    input_series:
      - series: 'bellwether_cluster_brokers{job="bellwether",instance="n1",state="silent"}'
        values: '0 1x20'
      - series: 'bellwether_cluster_brokers{job="bellwether",instance="n1",state="heard"}'
        values: '3 2x20'
    alert_rule_test:
      - { eval_time: 1m, alertname: BellwetherBrokerSilent, exp_alerts: [] }
      - eval_time: 2m
        alertname: BellwetherBrokerSilent
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether }
            exp_annotations: { summary: 'Unreachable brokers: 1' }
  - name: BrokerUnready
    interval: 15s
    input_series:
      - series: 'bellwether_ready{job="bellwether",instance="n1"}'
        values: '1 0x20'
      - series: 'bellwether_unready_reason{job="bellwether",instance="n1",reason="CATCHING_UP"}'
        values: '0x21'
      - series: 'bellwether_ready{job="bellwether",instance="n2"}'
        values: '1 0x20'
      - series: 'bellwether_unready_reason{job="bellwether",instance="n2",reason="CATCHING_UP"}'
        values: '0 1x20'
    alert_rule_test:
      - { eval_time: 1m, alertname: BellwetherBrokerUnready, exp_alerts: [] }
      - eval_time: 2m
        alertname: BellwetherBrokerUnready
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1' }
            exp_annotations: { summary: 'n1 is failing its readiness check' }
  - name: PartitionsUnderReplicated
    interval: 15s
    input_series:
      - series: 'bellwether_cluster_under_replicated_partitions{job="bellwether",instance="n1"}'
        values: '0 7x40'
    alert_rule_test:
      - { eval_time: 5m, alertname: BellwetherPartitionsUnderReplicated, exp_alerts: [] }
      - eval_time: 6m
        alertname: BellwetherPartitionsUnderReplicated
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether }
            exp_annotations: { summary: 'Under-replicated partitions: 7' }
  - name: PartitionsNotPreferred
    interval: 15s
    input_series:
      - series: 'bellwether_cluster_not_preferred_partitions{job="bellwether",instance="n1"}'
        values: '0 7x200'
    alert_rule_test:
      - { eval_time: 30m, alertname: BellwetherPartitionsNotPreferred, exp_alerts: [] }
      - eval_time: 31m
        alertname: BellwetherPartitionsNotPreferred
        exp_alerts:
          - exp_labels: { severity: info, job: bellwether }
            exp_annotations: { summary: 'Partitions not led by their preferred leader: 7' }
  - name: ReassignmentStuck
    interval: 15s
    input_series:
      - series: 'bellwether_cluster_reassignments{job="bellwether",instance="n1"}'
        values: '0 4x400'
    alert_rule_test:
      - { eval_time: 1h, alertname: BellwetherReassignmentStuck, exp_alerts: [] }
      - eval_time: 61m
        alertname: BellwetherReassignmentStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether }
            exp_annotations:
              { summary: 'Partition reassignments have been in progress for an hour (currently 4)' }
  - name: LeadershipUnstable
    interval: 15s
    input_series:
      - series: 'bellwether_cluster_partitions{job="bellwether",instance="n1"}'
        values: '3x80'
      - series: 'bellwether_leadership_changes_total{job="bellwether",instance="n1",cause="HEARTBEAT_MISSED"}'
        values: '0+1x80'
      - series: 'bellwether_leadership_changes_total{job="bellwether",instance="n1",cause="REQUESTED"}'
        values: '0+9x80'
    alert_rule_test:
      - { eval_time: 1m, alertname: BellwetherLeadershipUnstable, exp_alerts: [] }
      - eval_time: 5m
        alertname: BellwetherLeadershipUnstable
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether }
            exp_annotations:
              { summary: 'Partitions averaged more than two unplanned leader changes in the last 15 minutes' }
  - name: LinkDown
    interval: 15s
    input_series:
      - series: 'bellwether_peer_up{job="bellwether",instance="n1",peer="n2"}'
        values: '1 0x20'
      - series: 'bellwether_peer_up{job="bellwether",instance="n1",peer="n3"}'
        values: '1x21'
    alert_rule_test:
      - { eval_time: 2m, alertname: BellwetherLinkDown, exp_alerts: [] }
      - eval_time: 3m
        alertname: BellwetherLinkDown
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1', peer: 'n2' }
            exp_annotations: { summary: 'The link between n1 and broker n2 is down' }
  - name: LinkUnstable
    interval: 15s
    input_series:
      - series: 'bellwether_peer_losses_total{job="bellwether",instance="n1",peer="n2",cause="HEARTBEAT_MISSED"}'
        values: '0+1x40'
    alert_rule_test:
      - { eval_time: 30s, alertname: BellwetherLinkUnstable, exp_alerts: [] }
      - eval_time: 5m
        alertname: BellwetherLinkUnstable
        exp_alerts:
          - exp_labels:
              { severity: warning, job: bellwether, instance: 'n1', peer: 'n2', cause: 'HEARTBEAT_MISSED' }
            exp_annotations:
              {
                summary: 'The link between n1 and broker n2 went down more than 3 times in 15 minutes: HEARTBEAT_MISSED',
              }
  - name: LinkSlow
    interval: 15s
    input_series:
      - series: 'bellwether_peer_round_trip_seconds_bucket{job="bellwether",le="0.032",instance="n1",peer="n2"}'
        values: '0+0x60'
      - series: 'bellwether_peer_round_trip_seconds_bucket{job="bellwether",le="0.512",instance="n1",peer="n2"}'
        values: '0+10x60'
      - series: 'bellwether_peer_round_trip_seconds_bucket{job="bellwether",le="+Inf",instance="n1",peer="n2"}'
        values: '0+10x60'
    alert_rule_test:
      - { eval_time: 4m, alertname: BellwetherLinkSlow, exp_alerts: [] }
      - eval_time: 10m
        alertname: BellwetherLinkSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1', peer: 'n2' }
            exp_annotations: { summary: 'The p99 round-trip time from n1 to broker n2 is 507.2ms' }
  - name: WritesSlow
    interval: 15s
    input_series:
      - series: 'bellwether_produce_seconds_bucket{job="bellwether",le="0.032",instance="n1",acks="all"}'
        values: '0+0x60'
      - series: 'bellwether_produce_seconds_bucket{job="bellwether",le="0.512",instance="n1",acks="all"}'
        values: '0+10x60'
      - series: 'bellwether_produce_seconds_bucket{job="bellwether",le="+Inf",instance="n1",acks="all"}'
        values: '0+10x60'
      - series: 'bellwether_produce_seconds_bucket{job="bellwether",le="0.032",instance="n2",acks="none"}'
        values: '0+0x60'
      - series: 'bellwether_produce_seconds_bucket{job="bellwether",le="0.512",instance="n2",acks="none"}'
        values: '0+10x60'
      - series: 'bellwether_produce_seconds_bucket{job="bellwether",le="+Inf",instance="n2",acks="none"}'
        values: '0+10x60'
    alert_rule_test:
      - { eval_time: 4m, alertname: BellwetherWritesSlow, exp_alerts: [] }
      - eval_time: 10m
        alertname: BellwetherWritesSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1' }
            exp_annotations: { summary: 'The p99 latency of produce requests with acks=all on n1 is 507.2ms' }
  - name: CallsFail
    interval: 15s
    input_series:
      - series: 'bellwether_calls_total{job="bellwether",instance="n1",operation="fetch",code="OK"}'
        values: '0+98x60'
      - series: 'bellwether_calls_total{job="bellwether",instance="n1",operation="fetch",code="UNAVAILABLE"}'
        values: '0+2x60'
    alert_rule_test:
      - { eval_time: 4m, alertname: BellwetherCallsFail, exp_alerts: [] }
      - eval_time: 10m
        alertname: BellwetherCallsFail
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether }
            exp_annotations: { summary: '2% of client requests are failing with UNAVAILABLE or INTERNAL' }
  - name: Defect
    interval: 15s
    input_series:
      - series: 'bellwether_defects_total{job="bellwether",instance="n1"}'
        values: '0 0 1x20'
    alert_rule_test:
      - { eval_time: 15s, alertname: BellwetherDefect, exp_alerts: [] }
      - eval_time: 1m
        alertname: BellwetherDefect
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1' }
            exp_annotations: { summary: 'n1 logged an internal error' }
  - name: DiskSlow
    interval: 15s
    input_series:
      - series: 'bellwether_fsync_seconds_bucket{job="bellwether",le="0.032",instance="n1"}'
        values: '0+0x60'
      - series: 'bellwether_fsync_seconds_bucket{job="bellwether",le="0.512",instance="n1"}'
        values: '0+10x60'
      - series: 'bellwether_fsync_seconds_bucket{job="bellwether",le="+Inf",instance="n1"}'
        values: '0+10x60'
    alert_rule_test:
      - { eval_time: 4m, alertname: BellwetherDiskSlow, exp_alerts: [] }
      - eval_time: 10m
        alertname: BellwetherDiskSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1' }
            exp_annotations: { summary: 'The p99 journal write latency on n1 is 507.2ms' }
  - name: DiskFillsUp
    interval: 15s
    input_series:
      - series: 'bellwether_disk_free_bytes{job="bellwether",instance="n1"}'
        values: '10000000000-10000000x300'
      - series: 'bellwether_disk_reserve_bytes{job="bellwether",instance="n1"}'
        values: '268435456x300'
    alert_rule_test:
      - { eval_time: 5m, alertname: BellwetherDiskFillsUp, exp_alerts: [] }
      - eval_time: 30m
        alertname: BellwetherDiskFillsUp
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1' }
            exp_annotations: { summary: 'The disk of n1 is predicted to be full within four hours' }
  - name: EventLoopDelayed
    interval: 15s
    input_series:
      - series: 'bellwether_event_loop_delay_seconds{job="bellwether",instance="n1",percentile="99"}'
        values: '0.08x60'
    alert_rule_test:
      - { eval_time: 4m, alertname: BellwetherEventLoopDelayed, exp_alerts: [] }
      - eval_time: 6m
        alertname: BellwetherEventLoopDelayed
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1', percentile: '99' }
            exp_annotations: { summary: 'The p99 event loop delay on n1 is 80ms' }
  - name: FilesNearLimit
    interval: 15s
    input_series:
      - series: 'process_open_fds{job="bellwether",instance="n1"}'
        values: '900x60'
      - series: 'process_max_fds{job="bellwether",instance="n1"}'
        values: '1000x60'
      - series: 'bellwether_ready{job="bellwether",instance="n1"}'
        values: '1x60'
      - series: 'process_open_fds{job="bellwether",instance="other"}'
        values: '900x60'
      - series: 'process_max_fds{job="bellwether",instance="other"}'
        values: '1000x60'
    alert_rule_test:
      - { eval_time: 4m, alertname: BellwetherFilesNearLimit, exp_alerts: [] }
      - eval_time: 6m
        alertname: BellwetherFilesNearLimit
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1' }
            exp_annotations: { summary: 'n1 is using 90% of its file descriptor limit' }
  - name: StreamsNearLimit
    interval: 15s
    input_series:
      - series: 'bellwether_streams{job="bellwether",instance="n1",kind="watch"}'
        values: '950x60'
      - series: 'bellwether_streams{job="bellwether",instance="n1",kind="produce"}'
        values: '5000x60'
      - series: 'bellwether_streams{job="bellwether",instance="n1",kind="consume"}'
        values: '32000x60'
      - series: 'bellwether_memory_limit_bytes{job="bellwether",instance="n1",budget="produce"}'
        values: '134217728x60'
      - series: 'bellwether_memory_limit_bytes{job="bellwether",instance="n1",budget="consume"}'
        values: '134217728x60'
    alert_rule_test:
      - { eval_time: 4m, alertname: BellwetherStreamsNearLimit, exp_alerts: [] }
      - eval_time: 6m
        alertname: BellwetherStreamsNearLimit
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1', kind: consume }
            exp_annotations: { summary: 'n1 has 32000 open consume streams, over 90% of the limit' }
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1', kind: watch }
            exp_annotations: { summary: 'n1 has 950 open watch streams, over 90% of the limit' }
  - name: Degraded
    interval: 15s
    input_series:
      - series: 'bellwether_degraded{job="bellwether",instance="n1",reason="SLOW_DISKS"}'
        values: '1x60'
    alert_rule_test:
      - { eval_time: 4m, alertname: BellwetherDegraded, exp_alerts: [] }
      - eval_time: 6m
        alertname: BellwetherDegraded
        exp_alerts:
          - exp_labels: { severity: warning, job: bellwether, instance: 'n1', reason: SLOW_DISKS }
            exp_annotations: { summary: 'n1 is degraded: SLOW_DISKS' }
  - name: ConsumerBehind
    interval: 15s
    input_series:
      - series: 'bellwether_consumer_lag_seconds{job="bellwether",instance="n1",group="billing",topic="orders"}'
        values: '700x100'
    alert_rule_test:
      - { eval_time: 9m, alertname: BellwetherConsumerBehind, exp_alerts: [] }
      - eval_time: 11m
        alertname: BellwetherConsumerBehind
        exp_alerts:
          - exp_labels: { severity: info, job: bellwether, group: billing, topic: orders }
            exp_annotations: { summary: 'Consumer group billing lags by 11m 40s on topic orders' }
  - name: TwoReleases
    interval: 15s
    input_series:
      - series: 'bellwether_build_info{job="bellwether",instance="n1",version="0.1.0"}'
        values: '1x400'
      - series: 'bellwether_build_info{job="bellwether",instance="n2",version="0.2.0"}'
        values: '1x400'
    alert_rule_test:
      - { eval_time: 30m, alertname: BellwetherTwoReleases, exp_alerts: [] }
      - eval_time: 61m
        alertname: BellwetherTwoReleases
        exp_alerts:
          - exp_labels: { severity: info, job: bellwether }
            exp_annotations: { summary: 'Brokers have been running 2 different versions for an hour' }
