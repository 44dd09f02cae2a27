//! Raft and cluster metrics. Groups are few and fixed, so the group ID is safe to use as a label.

use std::time::Duration;

use onsale_map::{GroupId, Term};
use prometheus::core::Collector;
use prometheus::{
    Gauge, GaugeVec, Histogram, HistogramOpts, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts, Registry,
};

use crate::permit::SalesStop;

const GROUP: &[&str] = &["group"];

/// Histogram buckets for snapshots. A quiet group takes milliseconds, a stadium a fraction of a second, and a full disk
/// much longer.
const SNAPSHOT_SECONDS: [f64; 6] = [0.005, 0.025, 0.1, 0.5, 2.5, 10.0];

/// Created once per node, and cheap to clone.
#[derive(Clone)]
pub(crate) struct ClusterMetrics {
    leader: IntGaugeVec,
    term: IntGaugeVec,
    commit_index: IntGaugeVec,
    apply_index: IntGaugeVec,
    snapshot_index: IntGaugeVec,
    snapshot_timestamp: GaugeVec,
    /// Both snapshot histograms cover all groups.
    snapshot_write_seconds: Histogram,
    snapshot_install_seconds: Histogram,
    in_flight: IntGaugeVec,
    elections_won: IntCounterVec,
    pre_votes: IntCounterVec,
    entries: IntCounterVec,
    /// Covers all groups, because per-group buckets would make up most of a node's series.
    proposals_per_entry: Histogram,
    /// Replicas compare hashes of their state (digests) at the same log index to detect divergence.
    digest_agreed: IntGaugeVec,
    digest_mismatches: IntCounterVec,
    silent_peers: IntGauge,
    unreachable_from: IntGauge,
    unrecognised: IntGauge,
    absent_nodes: IntGauge,
    replaced: IntGauge,
    lease_expired: IntGauge,
    underreplicated: IntGauge,
    standby_lag: Gauge,
}

impl ClusterMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<Self> {
        let gauge = |name: &str, help: &str| register(registry, IntGaugeVec::new(Opts::new(name, help), GROUP)?);
        let counter = |name: &str, help: &str| register(registry, IntCounterVec::new(Opts::new(name, help), GROUP)?);
        let node_gauge = |name: &str, help: &str| register(registry, IntGauge::new(name, help)?);
        let snapshot_seconds = |name: &str, help: &str| {
            let options = HistogramOpts::new(name, help).buckets(SNAPSHOT_SECONDS.to_vec());
            register(registry, Histogram::with_opts(options)?)
        };
        let timestamp = Opts::new(
            "onsale_raft_snapshot_timestamp_seconds",
            "Unix time at which this replica last wrote or installed a snapshot, or its \
             start time if it has done neither since it started.",
        );
        let batch_sizes =
            HistogramOpts::new("onsale_raft_proposals_per_entry", "Proposals batched into one log entry.")
                .buckets(prometheus::exponential_buckets(1.0, 2.0, 9)?);
        Ok(ClusterMetrics {
            underreplicated: node_gauge(
                "onsale_cluster_underreplicated_groups",
                "Groups on this node whose live voters tolerate fewer failures than \
             the number of replicas requires.",
            )?,
            absent_nodes: node_gauge(
                "onsale_cluster_absent_nodes",
                "Nodes marked absent after being unreachable for longer than \
             cluster.repair_after_s.",
            )?,
            replaced: node_gauge(
                "onsale_cluster_fenced",
                "1 if this node has stopped selling for good, because another cluster has replaced its own.",
            )?,
            lease_expired: node_gauge(
                "onsale_cluster_lease_expired",
                "1 if this node has stopped selling, because neither the backup store nor the standby site responds.",
            )?,
            standby_lag: register(
                registry,
                Gauge::new(
                    "onsale_cluster_standby_lag_seconds",
                    "Replication lag of this standby's slowest group, in seconds. 0 on other nodes.",
                )?,
            )?,
            leader: gauge(
                "onsale_raft_leader",
                "1 if this node leads the group and a quorum has recently confirmed it.",
            )?,
            term: gauge("onsale_raft_term", "The group's Raft term on this node.")?,
            commit_index: gauge("onsale_raft_commit_index", "Index of the last committed entry.")?,
            apply_index: gauge("onsale_raft_apply_index", "Index of the last entry applied.")?,
            snapshot_index: gauge(
                "onsale_raft_snapshot_index",
                "Index of the last entry in this replica's snapshot. The log is retained \
                 from shortly before it.",
            )?,
            snapshot_timestamp: register(registry, GaugeVec::new(timestamp, GROUP)?)?,
            snapshot_write_seconds: snapshot_seconds(
                "onsale_raft_snapshot_write_seconds",
                "Time from deciding to take a snapshot until it is durable, including \
                 retries, in seconds.",
            )?,
            snapshot_install_seconds: snapshot_seconds(
                "onsale_raft_snapshot_install_seconds",
                "Time to install a snapshot after receiving it from the leader, in seconds.",
            )?,
            in_flight: gauge(
                "onsale_raft_in_flight_entries",
                "Entries proposed by this node that have no outcome yet.",
            )?,
            elections_won: counter("onsale_raft_elections_won_total", "Elections won by this node.")?,
            pre_votes: counter("onsale_raft_pre_votes_total", "Pre-votes requested by this node.")?,
            entries: counter("onsale_raft_entries_total", "Entries proposed by this node.")?,
            proposals_per_entry: register(registry, Histogram::with_opts(batch_sizes)?)?,
            digest_agreed: gauge(
                "onsale_raft_digest_agreed_index",
                "Index of the last entry at which this replica's digest agreed with the majority.",
            )?,
            digest_mismatches: counter(
                "onsale_raft_digest_mismatches_total",
                "Digest mismatches on this replica. Either the replica stopped, or no \
                 majority could settle the mismatch.",
            )?,
            silent_peers: node_gauge(
                "onsale_cluster_silent_peers",
                "Peers that did not respond to this node's last request.",
            )?,
            unreachable_from: node_gauge(
                "onsale_cluster_unreachable_from_peers",
                "Peers that respond to this node, but report that they cannot reach it.",
            )?,
            unrecognised: node_gauge(
                "onsale_cluster_lost_folders",
                "Peers running on a data directory that the cluster does not recognise, because \
             the original is lost or not mounted.",
            )?,
        })
    }

    pub(crate) fn set_silent_peers(&self, peers: usize) {
        self.silent_peers.set(saturating_i64(peers));
    }

    pub(crate) fn set_unreachable_from(&self, peers: usize) {
        self.unreachable_from.set(saturating_i64(peers));
    }

    pub(crate) fn set_sales_stop(&self, stop: Option<SalesStop>) {
        self.replaced.set((stop == Some(SalesStop::Replaced)).into());
        self.lease_expired.set((stop == Some(SalesStop::LeaseExpired)).into());
    }

    pub(crate) fn set_absent_nodes(&self, nodes: usize) {
        self.absent_nodes.set(saturating_i64(nodes));
    }

    pub(crate) fn set_underreplicated_groups(&self, groups: usize) {
        self.underreplicated.set(saturating_i64(groups));
    }

    pub(crate) fn set_standby_lag(&self, lag: Duration) {
        self.standby_lag.set(lag.as_secs_f64());
    }

    pub(crate) fn set_unrecognised_peers(&self, peers: usize) {
        self.unrecognised.set(saturating_i64(peers));
    }

    /// Removes the gauges of a replica that has left this node, so that they do not stay stale. Counters remain.
    pub(crate) fn remove_group(&self, group: GroupId) {
        let label = group.to_string();
        for gauges in [
            &self.leader,
            &self.term,
            &self.commit_index,
            &self.apply_index,
            &self.snapshot_index,
            &self.in_flight,
            &self.digest_agreed,
        ] {
            // A replica that never ran has no series.
            gauges.remove_label_values(&[label.as_str()]).ok();
        }
        let timestamps = &self.snapshot_timestamp;
        timestamps.remove_label_values(&[label.as_str()]).ok();
    }

    pub(crate) fn group(&self, group: GroupId) -> GroupMetrics {
        let label = group.to_string();
        let label = [label.as_str()];
        GroupMetrics {
            leader: self.leader.with_label_values(&label),
            term: self.term.with_label_values(&label),
            commit_index: self.commit_index.with_label_values(&label),
            apply_index: self.apply_index.with_label_values(&label),
            snapshot_index: self.snapshot_index.with_label_values(&label),
            snapshot_timestamp: self.snapshot_timestamp.with_label_values(&label),
            snapshot_write_seconds: self.snapshot_write_seconds.clone(),
            snapshot_install_seconds: self.snapshot_install_seconds.clone(),
            in_flight: self.in_flight.with_label_values(&label),
            elections_won: self.elections_won.with_label_values(&label),
            pre_votes: self.pre_votes.with_label_values(&label),
            entries: self.entries.with_label_values(&label),
            proposals_per_entry: self.proposals_per_entry.clone(),
            digest_agreed: self.digest_agreed.with_label_values(&label),
            digest_mismatches: self.digest_mismatches.with_label_values(&label),
        }
    }
}

pub fn register<C: Collector + Clone + 'static>(registry: &Registry, collector: C) -> prometheus::Result<C> {
    registry.register(Box::new(collector.clone()))?;
    Ok(collector)
}

/// One group's metrics, with the label already resolved.
#[derive(Clone)]
pub(crate) struct GroupMetrics {
    leader: IntGauge,
    term: IntGauge,
    commit_index: IntGauge,
    apply_index: IntGauge,
    snapshot_index: IntGauge,
    snapshot_timestamp: Gauge,
    snapshot_write_seconds: Histogram,
    snapshot_install_seconds: Histogram,
    in_flight: IntGauge,
    elections_won: IntCounter,
    pre_votes: IntCounter,
    entries: IntCounter,
    proposals_per_entry: Histogram,
    digest_agreed: IntGauge,
    digest_mismatches: IntCounter,
}

impl GroupMetrics {
    pub(crate) fn observe_entry(&self, proposals: usize) {
        self.entries.inc();
        self.proposals_per_entry.observe(proposals as f64);
    }

    pub(crate) fn count_election_won(&self) {
        self.elections_won.inc();
    }

    pub(crate) fn count_pre_vote(&self) {
        self.pre_votes.inc();
    }

    pub(crate) fn set_digest_agreed(&self, index: u64) {
        self.digest_agreed.set(saturating_i64(index));
    }

    pub(crate) fn count_digest_mismatch(&self) {
        self.digest_mismatches.inc();
    }

    pub(crate) fn set_snapshot(&self, index: u64) {
        self.snapshot_index.set(saturating_i64(index));
    }

    /// Resets the gauges that would be misleading for a stopped replica.
    pub(crate) fn set_stopped(&self) {
        self.leader.set(0);
        self.in_flight.set(0);
    }

    /// Sets the time of the newest snapshot, given in Unix milliseconds.
    pub(crate) fn set_snapshot_time(&self, at_ms: u64) {
        self.snapshot_timestamp.set(at_ms as f64 / 1000.0);
    }

    pub(crate) fn observe_snapshot_written(&self, elapsed: Duration) {
        self.snapshot_write_seconds.observe(elapsed.as_secs_f64());
    }

    pub(crate) fn observe_snapshot_installed(&self, elapsed: Duration) {
        self.snapshot_install_seconds.observe(elapsed.as_secs_f64());
    }

    pub(crate) fn set_progress(&self, leads: bool, term: Term, committed: u64, applied: u64, in_flight: usize) {
        self.leader.set(leads.into());
        self.term.set(saturating_i64(term));
        self.commit_index.set(saturating_i64(committed));
        self.apply_index.set(saturating_i64(applied));
        self.in_flight.set(saturating_i64(in_flight));
    }
}

/// Converts a value for Prometheus, whose integer gauges are signed.
fn saturating_i64(value: impl TryInto<i64>) -> i64 {
    value.try_into().unwrap_or(i64::MAX)
}
