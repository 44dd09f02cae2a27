# When alarms about a node fire, and when they do not.
rule_files:
  - ../node.yaml
evaluation_interval: 15s
tests:
  - name: "Watchdog: nothing is there at all"
    interval: 15s
    alert_rule_test:
      - eval_time: 15s
        alertname: Watchdog
        exp_alerts:
          - exp_labels:
              severity: none
            exp_annotations:
              summary: "This alert always fires. If it stops, alerting is broken"
              runbook_url: /user/watchdog.md
  - name: "NodesUnknown: the job has another name"
    interval: 15s
    input_series:
      - series: 'up{instance="n1",job="tickets"}'
        values: '1x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: NodesUnknown
        exp_alerts:
          - exp_labels:
              severity: page
              job: "onsale"
            exp_annotations:
              summary: "Prometheus has no targets in the job onsale, so most alerts cannot fire"
              runbook_url: /user/nodes-unknown.md
  - name: "NodesUnknown: all nodes are down, which NodeDown says"
    interval: 15s
    input_series:
      - series: 'up{instance="n1",job="onsale"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: NodesUnknown
        exp_alerts: []
  - name: "ScrapesRare: once a minute"
    interval: 1m
    input_series:
      - series: 'up{instance="n1",job="onsale"}'
        values: '1x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: ScrapesRare
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 is scraped too rarely for alerts with one-minute windows"
              runbook_url: /user/scrapes-rare.md
  - name: "ScrapesRare: every 15 seconds, and the node is new"
    interval: 15s
    input_series:
      - series: 'up{instance="n1",job="onsale"}'
        values: '1x80'
    alert_rule_test:
      - eval_time: 5m
        alertname: ScrapesRare
        exp_alerts: []
      - eval_time: 20m
        alertname: ScrapesRare
        exp_alerts: []
  - name: "NodeDown: it does not answer"
    interval: 15s
    input_series:
      - series: 'up{instance="n1",job="onsale"}'
        values: '1 0x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: NodeDown
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 is down or unreachable"
              runbook_url: /user/node-down.md
  - name: "NodeDown: a scrape is missed"
    interval: 15s
    input_series:
      - series: 'up{instance="n1",job="onsale"}'
        values: '1 1 0 1x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: NodeDown
        exp_alerts: []
  - name: "NodeDown: another job is down"
    interval: 15s
    input_series:
      - series: 'up{instance="x",job="other"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: NodeDown
        exp_alerts: []
  - name: "NodeNotReady: it stays unready"
    interval: 15s
    input_series:
      - series: 'onsale_node_ready{instance="n1",job="onsale"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: NodeNotReady
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 is running but not ready"
              runbook_url: /user/node-not-ready.md
  - name: "NodeNotReady: it has just started"
    interval: 15s
    input_series:
      - series: 'onsale_node_ready{instance="n1",job="onsale"}'
        values: '0 0 1x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: NodeNotReady
        exp_alerts: []
  - name: "FsyncSlow: one of ten takes over 100 ms"
    interval: 15s
    input_series:
      - series: 'onsale_log_fsync_seconds_bucket{le="0.0256",instance="n1",job="onsale"}'
        values: '0+90x40'
      - series: 'onsale_log_fsync_seconds_bucket{le="0.1024",instance="n1",job="onsale"}'
        values: '0+90x40'
      - series: 'onsale_log_fsync_seconds_bucket{le="0.2048",instance="n1",job="onsale"}'
        values: '0+100x40'
      - series: 'onsale_log_fsync_seconds_bucket{le="+Inf",instance="n1",job="onsale"}'
        values: '0+100x40'
    alert_rule_test:
      - eval_time: 4m
        alertname: FsyncSlow
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
            exp_annotations:
              summary: "Log fsyncs on n1 are slow: p99 is over 50 ms, or writes stall for over a second"
              runbook_url: /user/fsync-slow.md
  - name: "FsyncSlow: each takes 20 s, and few end"
    interval: 5s
    input_series:
      - series: 'onsale_log_fsync_seconds_bucket{le="0.0512",instance="n1",job="onsale"}'
        values: '700x60'
      - series: 'onsale_log_fsync_seconds_bucket{le="+Inf",instance="n1",job="onsale"}'
        values: '700x60'
      - series: 'onsale_log_write_under_way_seconds{instance="n1",job="onsale"}'
        values: '0 0 0.1 5.1 10.1 15.1 0.1 5.1 10.1 15.1 0.1 5.1 10.1 15.1 0.1 5.1 10.1 15.1 0.1 5.1 10.1 15.1 0.1 5.1 10.1 15.1'
    alert_rule_test:
      - eval_time: 105s
        alertname: FsyncSlow
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
            exp_annotations:
              summary: "Log fsyncs on n1 are slow: p99 is over 50 ms, or writes stall for over a second"
              runbook_url: /user/fsync-slow.md
  - name: "FsyncSlow: one took two seconds, once"
    interval: 5s
    input_series:
      - series: 'onsale_log_write_under_way_seconds{instance="n1",job="onsale"}'
        values: '0 0 0 0 0 1.9 0x60'
    alert_rule_test:
      - eval_time: 75s
        alertname: FsyncSlow
        exp_alerts: []
      - eval_time: 90s
        alertname: FsyncSlow
        exp_alerts: []
      - eval_time: 105s
        alertname: FsyncSlow
        exp_alerts: []
  - name: "FsyncSlow: all within 26 ms"
    interval: 15s
    input_series:
      - series: 'onsale_log_fsync_seconds_bucket{le="0.0256",instance="n1",job="onsale"}'
        values: '0+100x40'
      - series: 'onsale_log_fsync_seconds_bucket{le="0.1024",instance="n1",job="onsale"}'
        values: '0+100x40'
      - series: 'onsale_log_fsync_seconds_bucket{le="0.2048",instance="n1",job="onsale"}'
        values: '0+100x40'
      - series: 'onsale_log_fsync_seconds_bucket{le="+Inf",instance="n1",job="onsale"}'
        values: '0+100x40'
    alert_rule_test:
      - eval_time: 4m
        alertname: FsyncSlow
        exp_alerts: []
  - name: "DiskFilling: a tenth is free"
    interval: 15s
    input_series:
      - series: 'onsale_node_disk_free_bytes{instance="n1",job="onsale"}'
        values: '10x60'
      - series: 'onsale_node_disk_bytes{instance="n1",job="onsale"}'
        values: '100x60'
    alert_rule_test:
      - eval_time: 10m
        alertname: DiskFilling
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "The disk of n1 is filling up"
              runbook_url: /user/disk-filling.md
  - name: "DiskFilling: full in an hour at this rate"
    interval: 15s
    input_series:
      - series: 'onsale_node_disk_free_bytes{instance="n1",job="onsale"}'
        values: '450-1x130'
      - series: 'onsale_node_disk_bytes{instance="n1",job="onsale"}'
        values: '1000x130'
    alert_rule_test:
      - eval_time: 31m
        alertname: DiskFilling
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "The disk of n1 is filling up"
              runbook_url: /user/disk-filling.md
  - name: "DiskFilling: most is free, whatever it loses"
    interval: 15s
    input_series:
      - series: 'onsale_node_disk_free_bytes{instance="n1",job="onsale"}'
        values: '900-1x130'
      - series: 'onsale_node_disk_bytes{instance="n1",job="onsale"}'
        values: '1000x130'
    alert_rule_test:
      - eval_time: 31m
        alertname: DiskFilling
        exp_alerts: []
  - name: "DiskFilling: half is free and stays so"
    interval: 15s
    input_series:
      - series: 'onsale_node_disk_free_bytes{instance="n1",job="onsale"}'
        values: '450x130'
      - series: 'onsale_node_disk_bytes{instance="n1",job="onsale"}'
        values: '1000x130'
    alert_rule_test:
      - eval_time: 31m
        alertname: DiskFilling
        exp_alerts: []
  - name: "DiskNearlyFull: 4 of 100 are free"
    interval: 15s
    input_series:
      - series: 'onsale_node_disk_free_bytes{instance="n1",job="onsale"}'
        values: '40x130'
      - series: 'onsale_node_disk_bytes{instance="n1",job="onsale"}'
        values: '1000x130'
    alert_rule_test:
      - eval_time: 5m
        alertname: DiskNearlyFull
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "The disk of n1 has under 5% free or will be full within 30 minutes"
              runbook_url: /user/disk-filling.md
  - name: "DiskNearlyFull: a fifth is free, and gone in half an hour"
    interval: 15s
    input_series:
      - series: 'onsale_node_disk_free_bytes{instance="n1",job="onsale"}'
        values: '280-2x130'
      - series: 'onsale_node_disk_bytes{instance="n1",job="onsale"}'
        values: '1000x130'
    alert_rule_test:
      - eval_time: 12m
        alertname: DiskNearlyFull
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "The disk of n1 has under 5% free or will be full within 30 minutes"
              runbook_url: /user/disk-filling.md
  - name: "DiskNearlyFull: a fifth is free, and gone in hours"
    interval: 15s
    input_series:
      - series: 'onsale_node_disk_free_bytes{instance="n1",job="onsale"}'
        values: '240-0.1x130'
      - series: 'onsale_node_disk_bytes{instance="n1",job="onsale"}'
        values: '1000x130'
    alert_rule_test:
      - eval_time: 30m
        alertname: DiskNearlyFull
        exp_alerts: []
  - name: "DiskNearlyFull: a segment more, and little else"
    interval: 15s
    input_series:
      - series: 'onsale_node_disk_free_bytes{instance="n1",job="onsale"}'
        values: '120x60 110x70'
      - series: 'onsale_node_disk_bytes{instance="n1",job="onsale"}'
        values: '1000x130'
    alert_rule_test:
      - eval_time: 25m
        alertname: DiskNearlyFull
        exp_alerts: []
  - name: "DiskFull: no segment fits"
    interval: 15s
    input_series:
      - series: 'onsale_log_disk_full{instance="n1",job="onsale"}'
        values: '0 0 1x40'
    alert_rule_test:
      - eval_time: 1m
        alertname: DiskFull
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "The disk of n1 is full, so the node cannot record sales"
              runbook_url: /user/disk-full.md
  - name: "DiskFull: there is room"
    interval: 15s
    input_series:
      - series: 'onsale_log_disk_full{instance="n1",job="onsale"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 1m
        alertname: DiskFull
        exp_alerts: []
  - name: "BackupBehind: the store is away"
    interval: 15s
    input_series:
      - series: 'onsale_backup_lag_seconds{instance="n1",job="onsale"}'
        values: '2+15x20'
    alert_rule_test:
      - eval_time: 2m
        alertname: BackupBehind
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "The backup from n1 is over 20 seconds behind"
              runbook_url: /user/backup-behind.md
  - name: "BackupBehind: one write was slow"
    interval: 15s
    input_series:
      - series: 'onsale_backup_lag_seconds{instance="n1",job="onsale"}'
        values: '2 2 25 3x20'
    alert_rule_test:
      - eval_time: 1m
        alertname: BackupBehind
        exp_alerts: []
  - name: "BackupUndrilled: two drills have failed"
    interval: 15s
    input_series:
      - series: 'onsale_backup_drill_age_seconds{instance="n1",job="onsale"}'
        values: '172800+15x20'
    alert_rule_test:
      - eval_time: 3m
        alertname: BackupUndrilled
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "No restore drill has succeeded for two days"
              runbook_url: /user/backup-undrilled.md
  - name: "BackupUndrilled: there is no backup"
    interval: 15s
    input_series:
      - series: 'onsale_backup_drill_age_seconds{instance="n1",job="onsale"}'
        values: '0x20'
    alert_rule_test:
      - eval_time: 3m
        alertname: BackupUndrilled
        exp_alerts: []
  - name: "BackupNotPruned: not after one failed attempt, but after several"
    interval: 5m
    input_series:
      - series: 'onsale_backup_retention_failing{instance="n1",job="onsale"}'
        values: '1x48'
    alert_rule_test:
      - eval_time: 1h
        alertname: BackupNotPruned
        exp_alerts: []
      - eval_time: 4h
        alertname: BackupNotPruned
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "Expired backup objects cannot be deleted"
              runbook_url: /user/backup-not-pruned.md
  - name: "BackupUnencrypted: until the recovery file is downloaded"
    interval: 5m
    input_series:
      - series: 'onsale_backup_unencrypted{instance="n1",job="onsale"}'
        values: '1x6 0x6'
    alert_rule_test:
      - eval_time: 20m
        alertname: BackupUnencrypted
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "The backup is not encrypted, because its key has not been saved"
              runbook_url: /user/backup-unencrypted.md
      - eval_time: 50m
        alertname: BackupUnencrypted
        exp_alerts: []
  - name: "IndexLag: a million changes behind"
    interval: 15s
    input_series:
      - series: 'onsale_index_lag_changes{instance="n1",job="onsale"}'
        values: '1000000x80'
      - series: 'onsale_index_sales_missing{instance="n1",job="onsale"}'
        values: '0x80'
    alert_rule_test:
      - eval_time: 15m
        alertname: IndexLag
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "The index of n1 is behind: searches miss orders and holds"
              runbook_url: /user/index-lag.md
  - name: "IndexLag: a sale is not in it"
    interval: 15s
    input_series:
      - series: 'onsale_index_lag_changes{instance="n1",job="onsale"}'
        values: '0x80'
      - series: 'onsale_index_sales_missing{instance="n1",job="onsale"}'
        values: '1x80'
    alert_rule_test:
      - eval_time: 15m
        alertname: IndexLag
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "The index of n1 is behind: searches miss orders and holds"
              runbook_url: /user/index-lag.md
  - name: "IndexLag: behind in the rush, and catches up"
    interval: 15s
    input_series:
      - series: 'onsale_index_lag_changes{instance="n1",job="onsale"}'
        values: '1000000x20 0x60'
      - series: 'onsale_index_sales_missing{instance="n1",job="onsale"}'
        values: '0x80'
    alert_rule_test:
      - eval_time: 15m
        alertname: IndexLag
        exp_alerts: []
  - name: "IndexDown: the store does not open"
    interval: 15s
    input_series:
      - series: 'onsale_index_up{instance="n1",job="onsale"}'
        values: '0x60'
    alert_rule_test:
      - eval_time: 8m
        alertname: IndexDown
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "The search index of n1 is unavailable"
              runbook_url: /user/index-down.md
  - name: "IndexDown: it does"
    interval: 15s
    input_series:
      - series: 'onsale_index_up{instance="n1",job="onsale"}'
        values: '0 1x60'
    alert_rule_test:
      - eval_time: 8m
        alertname: IndexDown
        exp_alerts: []
  - name: "MemoryRunningOut: one of two nodes uses nine tenths"
    interval: 15s
    input_series:
      - series: 'process_resident_memory_bytes{instance="n1",job="onsale"}'
        values: '1800x40'
      - series: 'onsale_node_memory_limit_bytes{instance="n1",job="onsale"}'
        values: '2000x40'
      - series: 'process_resident_memory_bytes{instance="n2",job="onsale"}'
        values: '1800x40'
      - series: 'onsale_node_memory_limit_bytes{instance="n2",job="onsale"}'
        values: '8000x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: MemoryRunningOut
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 uses 90% of its memory, and is killed at 100%"
              runbook_url: /user/memory-running-out.md
  - name: "MemoryRunningOut: a peak of one minute, and an unknown limit"
    interval: 15s
    input_series:
      - series: 'process_resident_memory_bytes{instance="n1",job="onsale"}'
        values: '1000x15 1900x4 1000x20'
      - series: 'onsale_node_memory_limit_bytes{instance="n1",job="onsale"}'
        values: '2000x40'
      - series: 'process_resident_memory_bytes{instance="n2",job="onsale"}'
        values: '1800x40'
      - series: 'onsale_node_memory_limit_bytes{instance="n2",job="onsale"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: MemoryRunningOut
        exp_alerts: []
  - name: "FilesRunningOut: nine of ten are open"
    interval: 15s
    input_series:
      - series: 'process_open_fds{instance="n1",job="onsale"}'
        values: '900x40'
      - series: 'process_max_fds{instance="n1",job="onsale"}'
        values: '1000x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: FilesRunningOut
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 has few file descriptors left"
              runbook_url: /user/files-running-out.md
  - name: "FilesRunningOut: one of ten is"
    interval: 15s
    input_series:
      - series: 'process_open_fds{instance="n1",job="onsale"}'
        values: '100x40'
      - series: 'process_max_fds{instance="n1",job="onsale"}'
        values: '1000x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: FilesRunningOut
        exp_alerts: []
  - name: "FiguresStandStill: no round in two minutes"
    interval: 15s
    input_series:
      - series: 'onsale_observe_rounds_total{instance="n1",job="onsale"}'
        values: '0+7x8 56x60'
      - series: 'onsale_sale_led{size="small",instance="n1",job="onsale"}'
        values: '40x60'
      - series: 'onsale_sale_silent{instance="n1",job="onsale"}'
        values: '0x60'
    alert_rule_test:
      - eval_time: 4m15s
        alertname: FiguresStandStill
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 has stopped collecting sale metrics, so alerts on them cannot fire"
              runbook_url: /user/figures-stand-still.md
  - name: "FiguresStandStill: 50,000 sales and no round in ten minutes"
    interval: 15s
    input_series:
      - series: 'onsale_observe_rounds_total{instance="n1",job="onsale"}'
        values: '0+1x8 8x60'
      - series: 'onsale_sale_led{size="small",instance="n1",job="onsale"}'
        values: '50000x60'
      - series: 'onsale_sale_silent{instance="n1",job="onsale"}'
        values: '0x60'
    alert_rule_test:
      - eval_time: 12m
        alertname: FiguresStandStill
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 has stopped collecting sale metrics, so alerts on them cannot fire"
              runbook_url: /user/figures-stand-still.md
  - name: "FiguresStandStill: 50,000 sales, and a round takes two minutes"
    interval: 15s
    input_series:
      - series: 'onsale_observe_rounds_total{instance="n1",job="onsale"}'
        values: '0x7 1x7 2x7 3x7 4x7 5x7 6x7'
      - series: 'onsale_sale_led{size="small",instance="n1",job="onsale"}'
        values: '50000x60'
      - series: 'onsale_sale_silent{instance="n1",job="onsale"}'
        values: '0x60'
    alert_rule_test:
      - eval_time: 8m30s
        alertname: FiguresStandStill
        exp_alerts: []
  - name: "FiguresStandStill: 2,000 sales are silent, and a round takes two minutes"
    interval: 15s
    input_series:
      - series: 'onsale_observe_rounds_total{instance="n1",job="onsale"}'
        values: '0x7 1x7 2x7 3x7 4x7 5x7 6x7'
      - series: 'onsale_sale_led{size="small",instance="n1",job="onsale"}'
        values: '4000x60'
      - series: 'onsale_sale_silent{instance="n1",job="onsale"}'
        values: '2000x60'
    alert_rule_test:
      - eval_time: 8m30s
        alertname: FiguresStandStill
        exp_alerts: []
  - name: "FiguresStandStill: rounds go on"
    interval: 15s
    input_series:
      - series: 'onsale_observe_rounds_total{instance="n1",job="onsale"}'
        values: '0+7x60'
      - series: 'onsale_sale_led{size="small",instance="n1",job="onsale"}'
        values: '40x60'
      - series: 'onsale_sale_silent{instance="n1",job="onsale"}'
        values: '0x60'
    alert_rule_test:
      - eval_time: 12m
        alertname: FiguresStandStill
        exp_alerts: []
  - name: "CertificateEnds: ten days are left"
    interval: 15s
    input_series:
      - series: 'onsale_certificate_left_seconds{instance="n1",job="onsale",certificate="peer"}'
        values: '864000x60'
    alert_rule_test:
      - eval_time: 10m
        alertname: CertificateEnds
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
              certificate: "peer"
            exp_annotations:
              summary: "The peer certificate of n1 expires in 10d 0h 0m 0s"
              runbook_url: /user/certificate-ends.md
  - name: "CertificateEnds: a month is left"
    interval: 15s
    input_series:
      - series: 'onsale_certificate_left_seconds{instance="n1",job="onsale",certificate="peer"}'
        values: '2592000x60'
    alert_rule_test:
      - eval_time: 10m
        alertname: CertificateEnds
        exp_alerts: []
  - name: "CertificatesUnusable: a pair is half replaced"
    interval: 15s
    input_series:
      - series: 'onsale_certificates_unusable{instance="n1",job="onsale"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 10m
        alertname: CertificatesUnusable
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 cannot load its new certificates and is still using the old ones"
              runbook_url: /user/certificate-ends.md
  - name: "CertificatesUnusable: one was copied before the other"
    interval: 15s
    input_series:
      - series: 'onsale_certificates_unusable{instance="n1",job="onsale"}'
        values: '0x8 1x4 0x60'
    alert_rule_test:
      - eval_time: 10m
        alertname: CertificatesUnusable
        exp_alerts: []
  - name: "ClockProvisional: it lasts, and one scrape fails"
    interval: 15s
    input_series:
      - series: 'onsale_clock_provisional{instance="n1"}'
        values: '0 1 1 1 stale 1x20'
    alert_rule_test:
      - eval_time: 2m
        alertname: ClockProvisional
        exp_alerts:
          - exp_labels: {severity: page, instance: "n1"}
            exp_annotations:
              summary: "The time on n1 is not confirmed, so scheduled changes are waiting"
              runbook_url: /user/clock.md
  - name: "ClockProvisional: it ends within a minute"
    interval: 15s
    input_series:
      - series: 'onsale_clock_provisional{instance="n1"}'
        values: '0 1 1 1 0x20'
    alert_rule_test:
      - eval_time: 45s
        alertname: ClockProvisional
        exp_alerts: []
  - name: "ClockDisagrees: it lasts, and one scrape fails"
    interval: 15s
    input_series:
      - series: 'onsale_clock_disagrees{instance="n1"}'
        values: '0 1 1 1 stale 1x20'
    alert_rule_test:
      - eval_time: 2m
        alertname: ClockDisagrees
        exp_alerts:
          - exp_labels: {severity: page, instance: "n1"}
            exp_annotations:
              summary: "The clock of n1 disagrees with the other nodes"
              runbook_url: /user/clock.md
  - name: "ClockDisagrees: it ends within a minute"
    interval: 15s
    input_series:
      - series: 'onsale_clock_disagrees{instance="n1"}'
        values: '0 1 1 1 0x20'
    alert_rule_test:
      - eval_time: 45s
        alertname: ClockDisagrees
        exp_alerts: []
  - name: "MasterKeyMismatch: it lasts, and one scrape fails"
    interval: 15s
    input_series:
      - series: 'onsale_master_key_mismatch{instance="n1"}'
        values: '0 1 1 1 stale 1x20'
    alert_rule_test:
      - eval_time: 2m
        alertname: MasterKeyMismatch
        exp_alerts:
          - exp_labels: {severity: page, instance: "n1"}
            exp_annotations:
              summary: "n1 does not have the cluster's master key"
              runbook_url: /user/master-key-mismatch.md
  - name: "MasterKeyMismatch: it ends within a minute"
    interval: 15s
    input_series:
      - series: 'onsale_master_key_mismatch{instance="n1"}'
        values: '0 1 1 1 0x20'
    alert_rule_test:
      - eval_time: 45s
        alertname: MasterKeyMismatch
        exp_alerts: []
