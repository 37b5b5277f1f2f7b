# Alert rules for Prometheus, for `rxraft serve` and for an application with `admin()`.
# They expect one scrape job for each cluster.
groups:
  - name: rxraft
    rules:
      # A target that leaves service discovery takes its series along, `up` included. A week is as far
      # as the rule remembers a job; the second half needs no memory, but sees only the last cluster go.
      - alert: RxraftNoMetrics
        expr:
          (max by (job) (last_over_time(rxraft_server_info[7d])) unless on (job) rxraft_server_info)
          or on () absent(rxraft_server_info)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus gets metrics from no server of {{ or $labels.job "any cluster" }}.'
          description: Start the servers. If they run, check the targets, the path and the token of Prometheus. If you retired the cluster, silence this alert for a week.

      - alert: RxraftNoLeader
        expr: max by (job) (rxraft_is_leader) == 0
          or (max by (job) (up) == 0 and on (job) last_over_time(rxraft_server_info[1d]))
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} has no leader, so writes fail.'
          description: Run `rxraft status`, and start the voters that it names. If their disks are lost, see "A lost quorum" in docs/operate/troubleshooting.md.

      - alert: RxraftTwoClusters
        # Servers of version 0.2 name no identity.
        expr: count by (job) (count by (job, identity) (rxraft_cluster_info)) > 1 or sum by (job) (rxraft_is_leader) > 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} has servers of several clusters.'
          description: Run `rxraft status`. Keep one cluster, and back up, stop and empty the other servers.

      - alert: RxraftDiverged
        expr: rxraft_diverged == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'The state of {{ $labels.instance }} differs from that of other servers.'
          description: Run `rxraft compare`, and `rxraft repair` for the server that is wrong.

      # Consumers run at the leader. Another server may lack commits, and that blocks nothing.
      - alert: RxraftConsumerBlocked
        expr: max by (job, consumer, reason) (rxraft_consumer_blocked == 1 and on (job, instance) rxraft_is_leader == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The consumer {{ $labels.consumer }} of {{ $labels.job }} is {{ $labels.reason }}, and handles no commits.'
          description: Run `rxraft consumers`. It names the entry, and the commands that retry or skip it.

      - alert: RxraftConsumerStalled
        expr:
          max by (job, consumer) (rxraft_consumer_lag_commits > 0 and on (job, instance) rxraft_is_leader == 1)
          unless max by (job, consumer) (rxraft_consumer_position) > max by (job, consumer) (rxraft_consumer_position offset 2m)
          unless on (job, consumer) (rxraft_consumer_blocked == 1 and on (job, instance) rxraft_is_leader == 1)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Commits wait for the consumer {{ $labels.consumer }} of {{ $labels.job }}, which has handled none for 10 minutes.'
          description: Look for `consumer-failed` in the log of the leader, or for a handler that hangs. If no server runs this consumer any more, call `node.promises.forgetConsumer(name)`.

      - alert: RxraftNoSpareServer
        expr: min by (job) (rxraft_spare_servers) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has no server to spare. The next failure stops writes, or a server is full.'
          description: Restart nothing that works. Run `rxraft status`, and start or replace the server that is down, behind or full.

      - alert: RxraftServerDown
        expr: up == 0 and on (job) last_over_time(rxraft_server_info[1d])
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer Prometheus.'
          description: Read the last line of its log, and start it. If it runs, check the token of Prometheus.

      - alert: RxraftPeerUnreachable
        expr: max by (job, peer) (rxraft_peer_last_contact_seconds) > 5
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The leader of {{ $labels.job }} does not reach {{ $labels.peer }}.'
          description: Start that server. If it runs, look for `peer-refused` in its log, and check the network to its port for peers.

      - alert: RxraftFollowerBehind
        expr: max by (job, peer) (rxraft_peer_lag_seconds > 5 and rxraft_peer_last_contact_seconds <= 5)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.peer }} of {{ $labels.job }} is more than 5 s behind.'
          description: Give that server a faster disk or network, or write less.

      - alert: RxraftFrequentElections
        expr: max by (job) (delta(rxraft_term[15m])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} had more than 5 elections in 15 minutes.'
          description: Look for a slow disk, a busy processor or lost packets. If you have set an election timeout, remove it or raise it above your longest pause.

      - alert: RxraftSlowDisk
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(rxraft_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} needs more than 100 ms for 1 in 100 writes.'
          description: Move the data directory to a local SSD that no other program keeps busy. If the server leads, run `rxraft transfer`.

      - alert: RxraftSlowEventLoop
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(rxraft_event_loop_delay_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Timers of {{ $labels.instance }} run more than 100 ms late.'
          description: Give the server a processor core of its own, without a CPU limit and without swapping.

      - alert: RxraftOverloaded
        expr: rate(rxraft_proposals_total{outcome="overloaded"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} refuses proposals, because too many wait.'
          description: Let clients send fewer writes at a time, and look for a slow disk.

      - alert: RxraftDiskFilling
        expr: rxraft_disk_free_bytes / rxraft_disk_size_bytes < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} has less than 15 % free.'
          description: Enlarge the disk, or delete data and run `rxraft snapshot`. Never delete files in the data directory.

      - alert: RxraftDiskFull
        expr: rxraft_disk_full == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is full.'
          description: Free space outside of the data directory, or enlarge the disk. The server continues without a restart.

      - alert: RxraftNearLimit
        expr: rxraft_limit_near == 1 or rxraft_limit_used_bytes / rxraft_limit_bytes > 0.9 unless rxraft_limit_near
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is near its {{ $labels.resource }} limit.'
          description: Delete data, or raise the limit on one server after another. For memory, the warning `memory-high` in its log names the limit. See docs/operate/limits.md.

      - alert: RxraftLimitReached
        expr: rxraft_limit_reached == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} is at its {{ $labels.resource }} limit.'
          description: Delete data, or raise the limit. Until then, the cluster refuses puts, new jobs and commands with `grows`. Reads, deletes, workers and all other commands go on. A full learner of an application refuses nothing, and its own option `full$` only commands with `grows`. See docs/operate/limits.md.

      # Only the leader has these metrics, so the rule drops `instance` to last across elections.
      - alert: RxraftBackupsLate
        expr: max by (job, target) (rxraft_archive_lag_seconds > 2 * rxraft_archive_interval_seconds
          or rxraft_archive_failing == 1)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Backups of {{ $labels.job }} to {{ $labels.target }} fail, or are late.'
          description: Look for `archive-failed` in the log of the leader. `rxraft status` says what a loss of all servers would cost now.

      - alert: RxraftCertificateExpiring
        expr: rxraft_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A certificate of {{ $labels.instance }} ends within 14 days.'
          description: Replace the files. `GET /status` names the certificate, and the server needs no restart.

      # All servers have the same count. A queue that is new to Prometheus begins at 0, which `increase` would miss.
      - alert: RxraftJobsFailed
        expr: max by (job, queue) (rxraft_jobs_failures_total)
          - (max by (job, queue) (last_over_time(rxraft_jobs_failures_total[1d] offset 15m))
          or 0 * max by (job, queue) (rxraft_jobs_failures_total)) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Jobs of {{ or $labels.queue "other queues" }} in {{ $labels.job }} failed for good in the last 15 minutes.'
          description: Run `rxraft jobs list QUEUE` for the errors. Mend their cause, and run `rxraft jobs retry-all QUEUE`.

      - alert: RxraftJobsWithoutWorker
        expr: min by (job, queue) (rxraft_jobs_unattended) > 0
          and max by (job, queue) (increase(rxraft_jobs_attempts_total[5m])) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'No worker takes the jobs of {{ or $labels.queue "other queues" }} in {{ $labels.job }}.'
          description: Start a process that calls `work` on this queue, and compare the spelling of its name. If the jobs are meant to wait, pause the queue.

      - alert: RxraftJobsWaiting
        expr: min by (job, queue) (rxraft_jobs_waiting_seconds) > 900
          unless min by (job, queue) (rxraft_jobs_unattended) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Jobs of {{ or $labels.queue "other queues" }} in {{ $labels.job }} have waited for more than 15 minutes.'
          description: Run `rxraft jobs list QUEUE`, and look for a job that hangs. Otherwise add workers, or raise their concurrency, their limit or the queue's maxRunning.
