# Nodes: availability, clocks, keys, certificates, disks, memory, backups and the search index.
groups:
  - name: onsale-nodes
    interval: 15s
    rules:
      - alert: Watchdog
        expr: vector(1)
        labels:
          severity: none
        annotations:
          summary: "This alert always fires. If it stops, alerting is broken"
          runbook_url: "{{ $externalURL }}/user/watchdog.md"
      - alert: NodesUnknown
        expr: absent(up{job="onsale"})
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "Prometheus has no targets in the job onsale, so most alerts cannot fire"
          runbook_url: "{{ $externalURL }}/user/nodes-unknown.md"
      - alert: ScrapesRare
        expr: count_over_time(up{job="onsale"}[5m]) < 15
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is scraped too rarely for alerts with one-minute windows"
          runbook_url: "{{ $externalURL }}/user/scrapes-rare.md"
      - alert: NodeDown
        expr: up{job="onsale"} == 0
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} is down or unreachable"
          runbook_url: "{{ $externalURL }}/user/node-down.md"
      - alert: NodeNotReady
        expr: onsale_node_ready == 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} is running but not ready"
          runbook_url: "{{ $externalURL }}/user/node-not-ready.md"
      # With last_over_time, a failed scrape does not restart the wait.
      - alert: ClockProvisional
        expr: last_over_time(onsale_clock_provisional[1m]) == 1
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "The time on {{ $labels.instance }} is not confirmed, so scheduled changes are waiting"
          runbook_url: "{{ $externalURL }}/user/clock.md"
      - alert: ClockDisagrees
        expr: last_over_time(onsale_clock_disagrees[1m]) == 1
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "The clock of {{ $labels.instance }} disagrees with the other nodes"
          runbook_url: "{{ $externalURL }}/user/clock.md"
      - alert: MasterKeyMismatch
        expr: last_over_time(onsale_master_key_mismatch[1m]) == 1
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} does not have the cluster's master key"
          runbook_url: "{{ $externalURL }}/user/master-key-mismatch.md"
      - alert: CertificateEnds
        expr: min by (instance, certificate) (onsale_certificate_left_seconds) < 14 * 86400
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: "{{ $externalURL }}/user/certificate-ends.md"
      - alert: CertificatesUnusable
        expr: onsale_certificates_unusable == 1
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} cannot load its new certificates and is still using the old ones"
          runbook_url: "{{ $externalURL }}/user/certificate-ends.md"
      - alert: FsyncSlow
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(onsale_log_fsync_seconds_bucket[2m]))) > 0.05
          or max by (instance) (max_over_time(onsale_log_write_under_way_seconds[1m])) > 1
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "Log fsyncs on {{ $labels.instance }} are slow: p99 is over 50 ms, or writes stall for over a second"
          runbook_url: "{{ $externalURL }}/user/fsync-slow.md"
      - alert: DiskFilling
        expr: >-
          onsale_node_disk_free_bytes / onsale_node_disk_bytes < 0.15
          or (predict_linear(onsale_node_disk_free_bytes[30m], 4 * 3600) < 0
          and onsale_node_disk_free_bytes / onsale_node_disk_bytes < 0.5)
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "The disk of {{ $labels.instance }} is filling up"
          runbook_url: "{{ $externalURL }}/user/disk-filling.md"
      - alert: DiskNearlyFull
        expr: >-
          onsale_node_disk_free_bytes / onsale_node_disk_bytes < 0.05
          or (predict_linear(onsale_node_disk_free_bytes[10m], 30 * 60) < 0
          and onsale_node_disk_free_bytes / onsale_node_disk_bytes < 0.25)
        for: 2m
        labels:
          severity: page
        annotations:
          summary: "The disk of {{ $labels.instance }} has under 5% free or will be full within 30 minutes"
          runbook_url: "{{ $externalURL }}/user/disk-filling.md"
      - alert: DiskFull
        expr: onsale_log_disk_full == 1
        labels:
          severity: page
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, so the node cannot record sales"
          runbook_url: "{{ $externalURL }}/user/disk-full.md"
      - alert: BackupBehind
        expr: onsale_backup_lag_seconds > 20
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "The backup from {{ $labels.instance }} is over 20 seconds behind"
          runbook_url: "{{ $externalURL }}/user/backup-behind.md"
      - alert: BackupUndrilled
        expr: max(onsale_backup_drill_age_seconds) > 2 * 86400
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "No restore drill has succeeded for two days"
          runbook_url: "{{ $externalURL }}/user/backup-undrilled.md"
      - alert: BackupNotPruned
        expr: max(onsale_backup_retention_failing) > 0
        for: 3h
        labels:
          severity: ticket
        annotations:
          summary: "Expired backup objects cannot be deleted"
          runbook_url: "{{ $externalURL }}/user/backup-not-pruned.md"
      - alert: BackupUnencrypted
        expr: max(onsale_backup_unencrypted) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "The backup is not encrypted, because its key has not been saved"
          runbook_url: "{{ $externalURL }}/user/backup-unencrypted.md"
      - alert: IndexLag
        expr: onsale_index_lag_changes > 100000 or onsale_index_sales_missing > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "The index of {{ $labels.instance }} is behind: searches miss orders and holds"
          runbook_url: "{{ $externalURL }}/user/index-lag.md"
      - alert: IndexDown
        expr: onsale_index_up == 0
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "The search index of {{ $labels.instance }} is unavailable"
          runbook_url: "{{ $externalURL }}/user/index-down.md"
      - alert: MemoryRunningOut
        expr: process_resident_memory_bytes{job="onsale"} / (onsale_node_memory_limit_bytes > 0) > 0.85
        for: 2m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory, and is killed at 100%"
          runbook_url: "{{ $externalURL }}/user/memory-running-out.md"
      - alert: FilesRunningOut
        expr: process_open_fds{job="onsale"} / process_max_fds{job="onsale"} > 0.8
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} has few file descriptors left"
          runbook_url: "{{ $externalURL }}/user/files-running-out.md"
      - alert: FiguresStandStill
        # With very many sales, one collection takes over a minute, so those nodes get five minutes.
        expr: >-
          (rate(onsale_observe_rounds_total[1m]) == 0
          unless on (instance) sum by (instance) (onsale_sale_led) > 10000
          unless on (instance) onsale_sale_silent > 100)
          or rate(onsale_observe_rounds_total[5m]) == 0
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has stopped collecting sale metrics, so alerts on them cannot fire"
          runbook_url: "{{ $externalURL }}/user/figures-stand-still.md"
