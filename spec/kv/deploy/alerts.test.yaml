# For `promtool test rules`.
rule_files: [../../../kv/deploy/alerts.yaml]
tests:
  - name: a healthy cluster raises no alert
    interval: 1m
    input_series:
      - series: up{job="shop"}
        values: 1x60
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_is_leader{job="shop"}
        values: 1x60
      - series: rxraft_spare_servers{job="shop"}
        values: 1x60
      - series: rxraft_term{job="shop"}
        values: 9x60
      - series: rxraft_peer_last_contact_seconds{job="shop",peer="b"}
        values: 0.05x60
      - series: rxraft_peer_lag_seconds{job="shop",peer="b"}
        values: 0x60
      - series: rxraft_proposals_total{job="shop",outcome="overloaded"}
        values: 7x60
      - series: rxraft_disk_free_bytes{job="shop"}
        values: 50x60
      - series: rxraft_disk_size_bytes{job="shop"}
        values: 100x60
      - series: rxraft_disk_full{job="shop"}
        values: 0x60
      - series: rxraft_limit_used_bytes{job="shop",resource="memory"}
        values: 50x60
      - series: rxraft_limit_bytes{job="shop",resource="memory"}
        values: 100x60
      - series: rxraft_limit_reached{job="shop",resource="memory"}
        values: 0x60
      - series: rxraft_certificate_expiry_timestamp_seconds{job="shop"}
        values: 9000000x60
      - series: rxraft_fsync_duration_seconds_bucket{job="shop",le="0.05"}
        values: 0+60x60
      - series: rxraft_fsync_duration_seconds_bucket{job="shop",le="0.25"}
        values: 0+60x60
      - series: rxraft_fsync_duration_seconds_bucket{job="shop",le="+Inf"}
        values: 0+60x60
      - series: rxraft_event_loop_delay_seconds_bucket{job="shop",le="0.05"}
        values: 0+60x60
      - series: rxraft_event_loop_delay_seconds_bucket{job="shop",le="0.25"}
        values: 0+60x60
      - series: rxraft_event_loop_delay_seconds_bucket{job="shop",le="+Inf"}
        values: 0+60x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []

  - name: a consumer that is blocked at the leader, or lags without progress, raises one alert
    interval: 1m
    input_series:
      - series: rxraft_is_leader{job="shop",instance="a"}
        values: 1x30
      - series: rxraft_is_leader{job="shop",instance="b"}
        values: 0x30
      - series: rxraft_consumer_position{job="shop",instance="a",consumer="paused"}
        values: 7x30
      - series: rxraft_consumer_lag_commits{job="shop",instance="a",consumer="paused"}
        values: 3x30
      - series: rxraft_consumer_position{job="shop",instance="a",consumer="stalled"}
        values: 1+1x5 6x25
      - series: rxraft_consumer_lag_commits{job="shop",instance="a",consumer="stalled"}
        values: 3x30
      - series: rxraft_consumer_position{job="shop",instance="a",consumer="slow"}
        values: 1 1 1 1 1 1 1 1 2x7 3x7 4x7
      - series: rxraft_consumer_lag_commits{job="shop",instance="a",consumer="slow"}
        values: 500+100x30
      - series: rxraft_consumer_position{job="shop",instance="a",consumer="idle"}
        values: 7x30
      - series: rxraft_consumer_lag_commits{job="shop",instance="a",consumer="idle"}
        values: 0x30
      - series: rxraft_consumer_blocked{job="shop",instance="a",consumer="paused",reason="paused"}
        values: 1x30
      # What a follower lacks neither raises an alert nor hides one.
      - series: rxraft_consumer_blocked{job="shop",instance="b",consumer="stalled",reason="behind"}
        values: 1x30
      - series: rxraft_consumer_lag_commits{job="shop",instance="b",consumer="idle"}
        values: 9x30
    promql_expr_test:
      - expr: count by (alertname, consumer) (ALERTS{alertstate="firing",consumer!=""})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="RxraftConsumerBlocked",consumer="paused"}', value: 1 }
      - expr: count by (alertname, consumer) (last_over_time(ALERTS{alertstate="firing",consumer!=""}[30m]))
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftConsumerBlocked",consumer="paused"}', value: 1 }
          - { labels: '{alertname="RxraftConsumerStalled",consumer="stalled"}', value: 1 }

  - name: a job of another program raises no alert
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="other"}
        values: 1x60
      - series: up{job="shop"}
        values: 0x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []

  - name: servers without a quorum have no leader
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_is_leader{job="shop"}
        values: 0x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftNoLeader"}', value: 1 }

  - name: a cluster whose servers are all down has no leader
    interval: 1m
    input_series:
      - series: up{job="shop"}
        values: 1 0x60
      - series: rxraft_server_info{job="shop"}
        values: 1 stale
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftNoLeader"}', value: 1 }
          - { labels: '{alertname="RxraftServerDown"}', value: 1 }
          - { labels: '{alertname="RxraftNoMetrics"}', value: 1 }

  - name: a follower that is down is unreachable, and not behind
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_spare_servers{job="shop"}
        values: 0x60
      - series: rxraft_peer_last_contact_seconds{job="shop",peer="b"}
        values: 0+60x60
      - series: rxraft_peer_lag_seconds{job="shop",peer="b"}
        values: 0+60x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftNoSpareServer"}', value: 1 }
          - { labels: '{alertname="RxraftPeerUnreachable"}', value: 1 }

  - name: a slow server raises an alert for each symptom
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_peer_last_contact_seconds{job="shop",peer="b"}
        values: 0.05x60
      - series: rxraft_peer_lag_seconds{job="shop",peer="b"}
        values: 9x60
      - series: rxraft_term{job="shop"}
        values: 1+1x60
      - series: rxraft_proposals_total{job="shop",outcome="overloaded"}
        values: 0+5x60
      - series: rxraft_fsync_duration_seconds_bucket{job="shop",le="0.05"}
        values: 0x60
      - series: rxraft_fsync_duration_seconds_bucket{job="shop",le="0.25"}
        values: 0+60x60
      - series: rxraft_fsync_duration_seconds_bucket{job="shop",le="+Inf"}
        values: 0+60x60
      - series: rxraft_event_loop_delay_seconds_bucket{job="shop",le="0.05"}
        values: 0x60
      - series: rxraft_event_loop_delay_seconds_bucket{job="shop",le="0.25"}
        values: 0+60x60
      - series: rxraft_event_loop_delay_seconds_bucket{job="shop",le="+Inf"}
        values: 0+60x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftFollowerBehind"}', value: 1 }
          - { labels: '{alertname="RxraftFrequentElections"}', value: 1 }
          - { labels: '{alertname="RxraftSlowDisk"}', value: 1 }
          - { labels: '{alertname="RxraftSlowEventLoop"}', value: 1 }
          - { labels: '{alertname="RxraftOverloaded"}', value: 1 }

  - name: warnings come before a resource ends
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_disk_free_bytes{job="shop"}
        values: 10x60
      - series: rxraft_disk_size_bytes{job="shop"}
        values: 100x60
      - series: rxraft_limit_used_bytes{job="shop",resource="memory"}
        values: 95x60
      - series: rxraft_limit_bytes{job="shop",resource="memory"}
        values: 100x60
      - series: rxraft_certificate_expiry_timestamp_seconds{job="shop"}
        values: 86400x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftDiskFilling"}', value: 1 }
          - { labels: '{alertname="RxraftNearLimit"}', value: 1 }
          - { labels: '{alertname="RxraftCertificateExpiring"}', value: 1 }

  - name: a server that warns of its memory raises an alert, and one with much garbage does not
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_limit_near{job="shop",instance="a",resource="memory"}
        values: 1x60
      - series: rxraft_limit_near{job="shop",instance="b",resource="memory"}
        values: 0x60
      - series: rxraft_limit_used_bytes{job="shop",instance="b",resource="memory"}
        values: 95x60
      - series: rxraft_limit_bytes{job="shop",instance="b",resource="memory"}
        values: 100x60
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftNearLimit",instance="a"}', value: 1 }

  - name: a full server raises an alert
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_disk_full{job="shop"}
        values: 1x60
      - series: rxraft_limit_reached{job="shop",resource="memory"}
        values: 1x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftDiskFull"}', value: 1 }
          - { labels: '{alertname="RxraftLimitReached"}', value: 1 }

  - name: a cluster that vanishes from service discovery raises an alert for days, beside a healthy one
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x10 stale
      - series: rxraft_server_info{job="other"}
        values: 1x1600
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples:
          - { labels: '{alertname="RxraftNoMetrics",job="shop"}', value: 1 }

  - name: a Prometheus that has never reached a server raises an alert
    interval: 1m
    input_series:
      - series: up{job="shop"}
        values: 0x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftNoMetrics"}', value: 1 }

  - name: a replaced server raises no alert
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop",server="old"}
        values: 1x10 stale
      - series: rxraft_server_info{job="shop",server="new"}
        values: _x10 1x50
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []

  - name: two leaders and a differing state raise alerts
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_is_leader{job="shop",instance="a"}
        values: 1x60
      - series: rxraft_is_leader{job="shop",instance="b"}
        values: 1x60
      - series: rxraft_diverged{job="shop",instance="b"}
        values: 1x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftTwoClusters"}', value: 1 }
          - { labels: '{alertname="RxraftDiverged"}', value: 1 }

  - name: a server of another cluster raises an alert, though that has no leader
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_is_leader{job="shop",instance="a"}
        values: 1x60
      - series: rxraft_cluster_info{job="shop",instance="a",identity="one"}
        values: 1x60
      - series: rxraft_cluster_info{job="shop",instance="b",identity="two"}
        values: 1x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftTwoClusters"}', value: 1 }

  - name: jobs that fail raise an alert for 15 minutes, also in a new queue
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_jobs_failures_total{job="shop",queue="mails"}
        values: 7x25 9x34
      - series: rxraft_jobs_failures_total{job="shop",queue="new"}
        values: _x26 200x33
      - series: rxraft_jobs_failures_total{job="shop",queue="quiet"}
        values: 7x60
    promql_expr_test:
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftJobsFailed",queue="mails"}', value: 1 }
          - { labels: '{alertname="RxraftJobsFailed",queue="new"}', value: 1 }
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: []

  - name: a queue without a worker raises one alert, and a slow queue another
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_jobs_unattended{job="shop",queue="mails"}
        values: 3x60
      - series: rxraft_jobs_attempts_total{job="shop",queue="mails"}
        values: 0x60
      - series: rxraft_jobs_waiting_seconds{job="shop",queue="mails"}
        values: 0+60x60
      - series: rxraft_jobs_unattended{job="shop",queue="video"}
        values: 0x60
      - series: rxraft_jobs_attempts_total{job="shop",queue="video"}
        values: 0x60
      - series: rxraft_jobs_waiting_seconds{job="shop",queue="video"}
        values: 0+60x60
    promql_expr_test:
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RxraftJobsWithoutWorker",queue="mails"}', value: 1 }
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftJobsWithoutWorker",queue="mails"}', value: 1 }
          - { labels: '{alertname="RxraftJobsWaiting",queue="video"}', value: 1 }

  - name: jobs that each scrape finds just before their start raise no alert
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_jobs_unattended{job="shop",queue="mails"}
        values: 1x60
      - series: rxraft_jobs_attempts_total{job="shop",queue="mails"}
        values: 0+1x60
      - series: rxraft_jobs_waiting_seconds{job="shop",queue="mails"}
        values: 0.01x60
    promql_expr_test:
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []

  - name: backups that fail or are late raise an alert, and punctual ones none
    interval: 1m
    input_series:
      - series: rxraft_server_info{job="shop"}
        values: 1x60
      - series: rxraft_archive_failing{job="shop",target="down"}
        values: 1x60
      - series: rxraft_archive_lag_seconds{job="shop",target="slow"}
        values: 7200+60x60
      - series: rxraft_archive_interval_seconds{job="shop",target="slow"}
        values: 3600x60
      - series: rxraft_archive_lag_seconds{job="shop",target="fine"}
        values: 0+60x60
      - series: rxraft_archive_interval_seconds{job="shop",target="fine"}
        values: 3600x60
    promql_expr_test:
      - expr: count by (alertname, target) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RxraftBackupsLate",target="down"}', value: 1 }
          - { labels: '{alertname="RxraftBackupsLate",target="slow"}', value: 1 }
