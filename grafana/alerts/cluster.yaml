# Replication: leadership, lag and consistency.
groups:
  - name: onsale-cluster
    interval: 15s
    rules:
      - alert: ReplicasDiffer
        expr: >-
          sum by (instance) (increase(onsale_raft_digest_mismatches_total[15m])) > 0
          or sum by (instance) (onsale_node_stopped_groups) > 0
          or sum by (instance) (onsale_node_disputed_groups) > 0
        labels:
          severity: page
        annotations:
          summary: "A replica on {{ $labels.instance }} differs from the others"
          runbook_url: "{{ $externalURL }}/user/replicas-differ.md"
      - alert: GroupWithoutLeader
        expr: sum by (group) (onsale_raft_leader) == 0
        for: 15s
        labels:
          severity: page
        annotations:
          summary: "Group {{ $labels.group }} has no leader, so its sales have stopped"
          runbook_url: "{{ $externalURL }}/user/group-without-leader.md"
      - alert: NodeFenced
        expr: max by (instance) (onsale_cluster_fenced) > 0
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has stopped selling, because another cluster has replaced it"
          runbook_url: "{{ $externalURL }}/user/node-fenced.md"
      - alert: LeaseExpired
        expr: max by (instance) (onsale_cluster_lease_expired) > 0
        for: 15s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has stopped selling: it reaches neither the backup store nor the standbys"
          runbook_url: "{{ $externalURL }}/user/node-fenced.md"
      - alert: LeadershipRestless
        expr: sum by (group) (increase(onsale_raft_elections_won_total[10m])) > 4
        labels:
          severity: ticket
        annotations:
          summary: "The leader of group {{ $labels.group }} keeps changing"
          runbook_url: "{{ $externalURL }}/user/leadership-restless.md"
      - alert: ApplyLag
        expr: >-
          onsale_raft_commit_index - onsale_raft_apply_index > 500
          or onsale_sale_unapplied_entries > 500
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} is slow to apply committed entries of group {{ $labels.group }}"
          runbook_url: "{{ $externalURL }}/user/apply-lag.md"
      - alert: ReplicaBehind
        expr: >-
          max by (group) (onsale_raft_commit_index)
          - on (group) group_right () onsale_raft_commit_index > 2000
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "The replica of group {{ $labels.group }} on {{ $labels.instance }} is behind the others"
          runbook_url: "{{ $externalURL }}/user/replica-behind.md"
      - alert: FolderLost
        expr: max(onsale_cluster_lost_folders) > 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "A node's data directory is lost or not mounted"
          runbook_url: "{{ $externalURL }}/user/folder-lost.md"
      - alert: NodeGivenUp
        expr: max(onsale_cluster_absent_nodes) > 0
        labels:
          severity: ticket
        annotations:
          summary: "A node was unreachable for too long and is marked absent"
          runbook_url: "{{ $externalURL }}/user/node-given-up.md"
      - alert: RedundancyReduced
        expr: max(onsale_cluster_underreplicated_groups) > 0
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "Some groups tolerate fewer failures than they should"
          runbook_url: "{{ $externalURL }}/user/redundancy-reduced.md"
      - alert: StandbyBehind
        expr: onsale_cluster_standby_lag_seconds > 30
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "Standby {{ $labels.instance }} is over 30 seconds behind: a forced takeover could lose orders"
          runbook_url: "{{ $externalURL }}/user/standby-behind.md"
      - alert: PeerSilent
        expr: >-
          onsale_cluster_silent_peers
          > on () group_left () (count(up{job="onsale"} == 0) or vector(0))
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} cannot reach peers that are up"
          runbook_url: "{{ $externalURL }}/user/peer-silent.md"
