# When alarms about replication fire, and when they do not.
rule_files:
  - ../cluster.yaml
evaluation_interval: 15s
tests:
  - name: "ReplicasDiffer: a digest differed"
    interval: 15s
    input_series:
      - series: 'onsale_raft_digest_mismatches_total{group="3",instance="n1",job="onsale"}'
        values: '0 0 0 1 1 1 1 1 1'
    alert_rule_test:
      - eval_time: 2m
        alertname: ReplicasDiffer
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
            exp_annotations:
              summary: "A replica on n1 differs from the others"
              runbook_url: /user/replicas-differ.md
  - name: "ReplicasDiffer: a replica is stopped"
    interval: 15s
    input_series:
      - series: 'onsale_node_stopped_groups{instance="n1",job="onsale"}'
        values: '1x40'
    alert_rule_test:
      - eval_time: 2m
        alertname: ReplicasDiffer
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
            exp_annotations:
              summary: "A replica on n1 differs from the others"
              runbook_url: /user/replicas-differ.md
  - name: "ReplicasDiffer: two differ and nobody knows who is right"
    interval: 15s
    input_series:
      - series: 'onsale_node_disputed_groups{instance="n1",job="onsale"}'
        values: '1x40'
    alert_rule_test:
      - eval_time: 2m
        alertname: ReplicasDiffer
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
            exp_annotations:
              summary: "A replica on n1 differs from the others"
              runbook_url: /user/replicas-differ.md
  - name: "ReplicasDiffer: all agree"
    interval: 15s
    input_series:
      - series: 'onsale_raft_digest_mismatches_total{group="3",instance="n1",job="onsale"}'
        values: '0x40'
      - series: 'onsale_node_stopped_groups{instance="n1",job="onsale"}'
        values: '0x40'
      - series: 'onsale_node_disputed_groups{instance="n1",job="onsale"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 2m
        alertname: ReplicasDiffer
        exp_alerts: []
  - name: "GroupWithoutLeader: nobody leads"
    interval: 15s
    input_series:
      - series: 'onsale_raft_leader{group="3",instance="n1",job="onsale"}'
        values: '1 0x40'
      - series: 'onsale_raft_leader{group="3",instance="n2",job="onsale"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 2m
        alertname: GroupWithoutLeader
        exp_alerts:
          - exp_labels:
              severity: page
              group: "3"
            exp_annotations:
              summary: "Group 3 has no leader, so its sales have stopped"
              runbook_url: /user/group-without-leader.md
  - name: "GroupWithoutLeader: leadership moves"
    interval: 15s
    input_series:
      - series: 'onsale_raft_leader{group="3",instance="n1",job="onsale"}'
        values: '1 1 0x40'
      - series: 'onsale_raft_leader{group="3",instance="n2",job="onsale"}'
        values: '0 0 0 1x40'
    alert_rule_test:
      - eval_time: 2m
        alertname: GroupWithoutLeader
        exp_alerts: []
  - name: "LeadershipRestless: two nodes take it from each other"
    interval: 15s
    input_series:
      - series: 'onsale_raft_elections_won_total{group="3",instance="n1",job="onsale"}'
        values: '0+0.1x60'
      - series: 'onsale_raft_elections_won_total{group="3",instance="n2",job="onsale"}'
        values: '0+0.1x60'
    alert_rule_test:
      - eval_time: 12m
        alertname: LeadershipRestless
        exp_alerts:
          - exp_labels:
              severity: ticket
              group: "3"
            exp_annotations:
              summary: "The leader of group 3 keeps changing"
              runbook_url: /user/leadership-restless.md
  - name: "LeadershipRestless: one failover"
    interval: 15s
    input_series:
      - series: 'onsale_raft_elections_won_total{group="3",instance="n1",job="onsale"}'
        values: '1x60'
      - series: 'onsale_raft_elections_won_total{group="3",instance="n2",job="onsale"}'
        values: '0 0 0 0 1x60'
    alert_rule_test:
      - eval_time: 12m
        alertname: LeadershipRestless
        exp_alerts: []
  - name: "ApplyLag: a thousand entries wait"
    interval: 15s
    input_series:
      - series: 'onsale_raft_commit_index{group="3",instance="n1",job="onsale"}'
        values: '5000+100x40'
      - series: 'onsale_raft_apply_index{group="3",instance="n1",job="onsale"}'
        values: '4000+100x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: ApplyLag
        exp_alerts:
          - exp_labels:
              severity: page
              group: "3"
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 is slow to apply committed entries of group 3"
              runbook_url: /user/apply-lag.md
  - name: "ApplyLag: ten do"
    interval: 15s
    input_series:
      - series: 'onsale_raft_commit_index{group="3",instance="n1",job="onsale"}'
        values: '5000+100x40'
      - series: 'onsale_raft_apply_index{group="3",instance="n1",job="onsale"}'
        values: '4990+100x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: ApplyLag
        exp_alerts: []
  - name: "ApplyLag: a sale does not come to what was handed to it"
    interval: 15s
    input_series:
      - series: 'onsale_raft_commit_index{group="3",instance="n1",job="onsale"}'
        values: '1000+100x40'
      - series: 'onsale_raft_apply_index{group="3",instance="n1",job="onsale"}'
        values: '1000+100x40'
      - series: 'onsale_sale_unapplied_entries{group="3",instance="n1",job="onsale"}'
        values: '0+100x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: ApplyLag
        exp_alerts:
          - exp_labels:
              severity: page
              group: "3"
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 is slow to apply committed entries of group 3"
              runbook_url: /user/apply-lag.md
  - name: "ApplyLag: a sale has a batch before it"
    interval: 15s
    input_series:
      - series: 'onsale_sale_unapplied_entries{group="3",instance="n1",job="onsale"}'
        values: '0 128 30 128 0 128x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: ApplyLag
        exp_alerts: []
  - name: "ReplicaBehind: one has not moved"
    interval: 15s
    input_series:
      - series: 'onsale_raft_commit_index{group="3",instance="n1",job="onsale"}'
        values: '5000+1000x40'
      - series: 'onsale_raft_commit_index{group="3",instance="n2",job="onsale"}'
        values: '5000x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: ReplicaBehind
        exp_alerts:
          - exp_labels:
              severity: ticket
              group: "3"
              instance: "n2"
              job: "onsale"
            exp_annotations:
              summary: "The replica of group 3 on n2 is behind the others"
              runbook_url: /user/replica-behind.md
  - name: "ReplicaBehind: one is a little behind"
    interval: 15s
    input_series:
      - series: 'onsale_raft_commit_index{group="3",instance="n1",job="onsale"}'
        values: '5000+1000x40'
      - series: 'onsale_raft_commit_index{group="3",instance="n2",job="onsale"}'
        values: '4500+1000x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: ReplicaBehind
        exp_alerts: []
  - name: "FolderLost: one alarm, whoever tells of it, and none for a moment"
    interval: 15s
    input_series:
      - series: 'onsale_cluster_lost_folders{instance="n1",job="onsale"}'
        values: '0 1x20 0x20'
      - series: 'onsale_cluster_lost_folders{instance="n2",job="onsale"}'
        values: '0 1x20 0x20'
    alert_rule_test:
      - eval_time: 1m
        alertname: FolderLost
        exp_alerts: []
      - eval_time: 2m
        alertname: FolderLost
        exp_alerts:
          - exp_labels:
              severity: page
            exp_annotations:
              summary: "A node's data directory is lost or not mounted"
              runbook_url: /user/folder-lost.md
      - eval_time: 7m
        alertname: FolderLost
        exp_alerts: []
  - name: "PeerSilent: a node is cut off and up"
    interval: 15s
    input_series:
      - series: 'onsale_cluster_silent_peers{instance="n1",job="onsale"}'
        values: '0 2x40'
      - series: 'onsale_cluster_silent_peers{instance="n2",job="onsale"}'
        values: '0x40'
      - series: 'up{job="onsale",instance="n1"}'
        values: '1x40'
      - series: 'up{job="onsale",instance="n2"}'
        values: '1x40'
    alert_rule_test:
      - eval_time: 2m
        alertname: PeerSilent
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 cannot reach peers that are up"
              runbook_url: /user/peer-silent.md
  - name: "NodeFenced: once a node has found the fence"
    interval: 15s
    input_series:
      - series: 'onsale_cluster_fenced{instance="n1",job="onsale"}'
        values: '0x4 1x8'
    alert_rule_test:
      - eval_time: 45s
        alertname: NodeFenced
        exp_alerts: []
      - eval_time: 2m
        alertname: NodeFenced
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
            exp_annotations:
              summary: "n1 has stopped selling, because another cluster has replaced it"
              runbook_url: /user/node-fenced.md
  - name: "LeaseExpired: while a node has no lease"
    interval: 15s
    input_series:
      - series: 'onsale_cluster_lease_expired{instance="n1",job="onsale"}'
        values: '0x4 1x8'
    alert_rule_test:
      - eval_time: 45s
        alertname: LeaseExpired
        exp_alerts: []
      - eval_time: 2m
        alertname: LeaseExpired
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
            exp_annotations:
              summary: "n1 has stopped selling: it reaches neither the backup store nor the standbys"
              runbook_url: /user/node-fenced.md
  - name: "NodeGivenUp: from when a node is absent until it is back"
    interval: 15s
    input_series:
      - series: 'onsale_cluster_absent_nodes{instance="n1",job="onsale"}'
        values: '0 1x8 0x8'
    alert_rule_test:
      - eval_time: 1m
        alertname: NodeGivenUp
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "A node was unreachable for too long and is marked absent"
              runbook_url: /user/node-given-up.md
      - eval_time: 3m
        alertname: NodeGivenUp
        exp_alerts: []
  - name: "RedundancyReduced: not during a restart, but while a node stays away"
    interval: 1m
    input_series:
      - series: 'onsale_cluster_underreplicated_groups{instance="n1",job="onsale"}'
        values: '0 3 3 0 3x7 0x3'
    alert_rule_test:
      - eval_time: 7m
        alertname: RedundancyReduced
        exp_alerts: []
      - eval_time: 10m
        alertname: RedundancyReduced
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "Some groups tolerate fewer failures than they should"
              runbook_url: /user/redundancy-reduced.md
      - eval_time: 13m
        alertname: RedundancyReduced
        exp_alerts: []
  - name: "StandbyBehind: one standby hears nothing any more, another was behind for a moment"
    interval: 15s
    input_series:
      - series: 'onsale_cluster_standby_lag_seconds{instance="n4",job="onsale"}'
        values: '1+15x20'
      - series: 'onsale_cluster_standby_lag_seconds{instance="n5",job="onsale"}'
        values: '1 40 1x20'
    alert_rule_test:
      - eval_time: 30s
        alertname: StandbyBehind
        exp_alerts: []
      - eval_time: 2m
        alertname: StandbyBehind
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n4"
              job: "onsale"
            exp_annotations:
              summary: "Standby n4 is over 30 seconds behind: a forced takeover could lose orders"
              runbook_url: /user/standby-behind.md
  - name: "PeerSilent: a node is down, which has its own alarm"
    interval: 15s
    input_series:
      - series: 'onsale_cluster_silent_peers{instance="n1",job="onsale"}'
        values: '0 1x40'
      - series: 'up{job="onsale",instance="n1"}'
        values: '1x40'
      - series: 'up{job="onsale",instance="n2"}'
        values: '1 0x40'
    alert_rule_test:
      - eval_time: 2m
        alertname: PeerSilent
        exp_alerts: []
  - name: "GroupWithoutLeader: the one that stays still calls itself the leader, and cannot prove it"
    interval: 15s
    input_series:
      - series: 'onsale_raft_leader{group="3",instance="n1",job="onsale"}'
        values: '1 1 0x40'
    alert_rule_test:
      - eval_time: 2m
        alertname: GroupWithoutLeader
        exp_alerts:
          - exp_labels:
              severity: page
              group: "3"
            exp_annotations:
              summary: "Group 3 has no leader, so its sales have stopped"
              runbook_url: /user/group-without-leader.md
