# Prometheus's alert rules for Tessera. docs/operating/monitoring.md says what to do for each alert.
#
# A critical alert means that clients or data are affected, or will be by the next failure. The label
# `job` tells clusters apart, and its value must begin with "tessera".
groups:
  - name: tessera-availability
    rules:
      - alert: TesseraHostDown
        expr: up{job=~"tessera.*"} == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The Tessera host {{ $labels.instance }} does not answer."
          description: "Run `tessera status` on another host. Start this one with `tessera up`, or replace it."

      - alert: TesseraClusterDown
        expr: max by (job) (up{job=~"tessera.*"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No host of {{ $labels.job }} answers."
          description: "Check the hosts, and the network between them and Prometheus."

      - alert: TesseraDaemonDown
        expr: tessera_daemon_up == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} on {{ $labels.instance }} is down or hangs."
          description: "Run `tessera status` and `tessera logs {{ $labels.node }}` on that host."

      - alert: TesseraDaemonRestarting
        expr: changes(tessera_daemon_start_time_seconds[15m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} on {{ $labels.instance }} keeps restarting."
          description: "`tessera logs {{ $labels.node }}` on that host shows why it exits."

      - alert: TesseraDaemonNotServing
        expr: tessera_daemon_serving == 0 and tessera_daemon_up == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} on {{ $labels.instance }} runs but does not serve."
          description: "`tessera status` on that host says what it is waiting for."

      # A primary on a host that does not answer may still serve. Only the controller can tell then.
      - alert: TesseraShardUnavailable
        expr: |
          max by (job, shard) (tessera_controller_shard_primary_live) == 0
          or (
            count by (job, shard) (tessera_shard_term)
            unless on (job, shard) tessera_replica_primary == 1
            unless on (job) up{job=~"tessera.*"} == 0
          )
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.job }} has no primary."
          description: "Its rows cannot be read or written. `tessera status` names the daemons to start."

      - alert: TesseraNoSqlDaemon
        expr: max by (job) (tessera_daemon_serving{role=~"sql|embedded"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No SQL daemon of {{ $labels.job }} accepts clients."
          description: "`tessera status` says why."

      - alert: TesseraNoController
        expr: count by (job) (tessera_daemon_up) unless on (job) tessera_controller_has_leader == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No controller of {{ $labels.job }} leads."
          description: "Failovers and schema changes are impossible. `tessera status` names the daemons to start."

      - alert: TesseraReplicasMissing
        expr: min by (job) (tessera_shard_replicas_in_sync) < min by (job) (tessera_cluster_replicas_wanted)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Some rows of {{ $labels.job }} have too few copies."
          description: "Start the storage daemons that are down, or replace their host."

      - alert: TesseraReplicasCrowded
        expr: max by (job) (tessera_controller_overcrowded_groups) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Copies of some rows of {{ $labels.job }} share a host or a zone."
          description: "`tessera status` says whether the controller can move them apart."

      # A smaller cluster never survives the loss of every host, so an alert would not help.
      - alert: TesseraHostIndispensable
        expr: |
          max by (job) (tessera_controller_host_failures_tolerated) == 0
          and count by (job) (up{job=~"tessera.*"}) >= 3
          and min by (job) (tessera_cluster_replicas_wanted) >= 2
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "The loss of one more host would stop {{ $labels.job }}."
          description: "`tessera status` names the host and the reason."

      - alert: TesseraEtcdMemberFailing
        expr: max by (job) (tessera_controller_etcd_members_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A member of the etcd of {{ $labels.job }} cannot be used."
          description: "Failovers need a majority of the members. `tessera status` names the one that fails."

      - alert: TesseraReplicasDiffer
        expr: tessera_replica_differences > 0
        labels: {severity: critical}
        annotations:
          summary: "The replicas of shard {{ $labels.shard }} of {{ $labels.job }} have different rows."
          description: "`tessera status` names the table and the replica. Run `tessera diagnose` before you repair it."

  - name: tessera-resources
    rules:
      # A full row cache is normal. Only the rows that cannot be evicted have a limit.
      - alert: TesseraPinnedMemoryNearlyFull
        expr: tessera_storage_memory_pinned_bytes / tessera_storage_memory_pinned_limit_bytes > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory for pinned tables."
          description: "At 100%, tables with STORAGE MEMORY refuse new rows. Unpin a table, or add memory."

      - alert: TesseraDiskNearlyFull
        expr: min by (job, instance) (tessera_daemon_disk_free_bytes / tessera_daemon_disk_size_bytes) < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A disk of {{ $labels.instance }} has only {{ $value | humanizePercentage }} free."
          description: "Free space on it, but delete no file of the data directory."

      - alert: TesseraDiskFull
        expr: tessera_storage_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} on {{ $labels.instance }} refuses inserts and updates, because its disk is full."
          description: "Free space on it, or delete rows or drop tables. Delete no file of the data directory."

      # The daemon usually rebuilds itself soon, but its disk still needs a look.
      - alert: TesseraFileDamaged
        expr: max_over_time(tessera_storage_file_damaged[15m]) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} on {{ $labels.instance }} has found a damaged file."
          description: "Its log names the file. Check the disk and the kernel's log on that host."

      - alert: TesseraWriteBacklog
        expr: rate(tessera_storage_throttled_seconds_total[5m]) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} on {{ $labels.instance }} slows writers, because its disk does not keep up."
          description: "Write less, use a faster disk, or add hosts."

      - alert: TesseraDiskStalled
        expr: tessera_storage_disk_stalled == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.node }} on {{ $labels.instance }} does not complete writes."
          description: "Check the disk and the kernel's log on that host."

      - alert: TesseraDiskSlow
        expr: tessera_storage_disk_slow == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} on {{ $labels.instance }} confirms commits much more slowly than the other replicas."
          description: "Check its disk and its CPU. `tessera repair` shows when its replicas move."

      - alert: TesseraRedoSyncSlow
        expr: histogram_quantile(0.99, rate(tessera_redo_sync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Syncs of the redo log of {{ $labels.node }} on {{ $labels.instance }} are slow."
          description: "Commits wait for them. Check what else uses that disk."

      # By default, one account is refused at 75%.
      - alert: TesseraConnectionsNearLimit
        expr: sum by (job, instance) (tessera_connections) / max by (job, instance) (tessera_connections_limit) > 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The SQL daemons of {{ $labels.instance }} have {{ $value | humanizePercentage }} of max_connections."
          description: "SHOW PROCESSLIST shows which clients hold them."

  - name: tessera-workload
    rules:
      # Errors that an application causes by itself, such as duplicate keys, do not count.
      - alert: TesseraStatementsFailing
        expr: |
          sum by (job) (rate(tessera_statement_errors_total{reason=~"deadlock|lock_timeout|full|cluster"}[5m]))
          / sum by (job) (rate(tessera_statement_duration_seconds_count[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the statements of {{ $labels.job }} fail."
          description: "The label `reason` of tessera_statement_errors_total tells why."

      - alert: TesseraLockWaitsLong
        expr: histogram_quantile(0.9, sum by (job, le) (rate(tessera_statement_lock_wait_seconds_bucket[5m]))) > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Statements of {{ $labels.job }} wait for locks for a long time."
          description: "The console's page Now and sys.innodb_lock_waits show the blockers."

  - name: tessera-replication-and-backups
    rules:
      - alert: TesseraReplicationStopped
        expr: max by (job, channel) (tessera_replication_channel_connected) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replication channel '{{ $labels.channel }}' of {{ $labels.job }} is not connected."
          description: "SHOW REPLICA STATUS has the error."

      - alert: TesseraReplicationLagging
        expr: max by (job, channel) (tessera_replication_channel_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replication channel '{{ $labels.channel }}' of {{ $labels.job }} is {{ $value | humanizeDuration }} behind."
          description: "SHOW REPLICA STATUS and SHOW PROCESSLIST show what it is applying."

      - alert: TesseraBinlogNotServing
        expr: tessera_binlog_serving == 0 or tessera_binlog_disk_full == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} on {{ $labels.instance }} cannot write or serve the binlog."
          description: "`tessera binlog status` says why."

      - alert: TesseraBackupFailing
        expr: tessera_backup_warnings > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The backup schedule of {{ $labels.instance }} has a problem."
          description: "`tessera status` and `tessera logs archiver` on that host describe it."
