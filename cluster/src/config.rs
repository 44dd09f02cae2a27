//! Values the cluster part of a node is started with. Plain: no file, no environment; reading them
//! is the binary's.

use std::time::Duration;

use crate::types::NodeId;

/// A node as it is written down before any cluster exists.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Founder {
    pub id: NodeId,
    /// `host:port` each.
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    pub node_id: NodeId,
    /// The nodes that form a new cluster. Read on an empty disk only; empty on a node that joins.
    pub founders: Vec<Founder>,
    /// Where others reach this node: what it tells them when it takes the place of a lost one. Empty
    /// addresses leave those that the cluster knows.
    pub this: Founder,
    /// `host:port` this node listens on for its peers; what they dial stands in the map.
    pub listen_address: String,
    /// What peers show each other. Never empty in production.
    pub secret: String,
    /// How many sale groups a new cluster gets.
    pub sale_groups: u32,
    /// How many nodes carry a group.
    pub replicas: usize,
    /// Where this node stands; empty: not named. Nodes of one site and zone may fail together.
    pub site: String,
    pub zone: String,
    /// While this node leads the root group, a node that is silent for so long loses its replicas. 0: never.
    pub repair_after_ms: u64,
    pub heartbeat_ms: u64,
    pub election_min_ms: u64,
    pub election_max_ms: u64,
    /// A sync of the log that takes longer, and longer than an election, ends the process. Leaderships
    /// are handed over long before, so this may outlast what a busy or shared disk does now and then.
    pub sync_max_ms: u64,
    /// Entries of the log kept behind a snapshot, for followers a little behind.
    pub keep_entries: u64,
    /// The least time for which an applied entry stays in the log, so that a backup can read it.
    pub purge_delay_ms: u64,
    /// A group is snapshotted after so many bytes of entries.
    pub snapshot_after_bytes: u64,
    /// The least time from the end of one scrub to the next. Erasures in between share that one.
    pub scrub_pause_ms: u64,
    /// Proposed entries of one group on their way at once.
    pub in_flight_entries: usize,
    /// Proposals are merged into one entry up to this size.
    pub entry_bytes_max: usize,
    /// Replicas compare their digests after every so many entries, and when a group is at rest.
    pub digest_entries: u64,
    /// Paces followers as under load, however little is written. For the simulation, whose buyers are few.
    pub is_always_busy: bool,
    pub log: crate::log::Config,
}

impl Default for Config {
    fn default() -> Self {
        Config {
            node_id: 1,
            founders: Vec::new(),
            this: Founder::default(),
            listen_address: "127.0.0.1:7101".into(),
            secret: String::new(),
            sale_groups: 8,
            replicas: 3,
            site: String::new(),
            zone: String::new(),
            repair_after_ms: 0,
            heartbeat_ms: 250,
            election_min_ms: 1_000,
            election_max_ms: 1_500,
            sync_max_ms: 2_000,
            keep_entries: 500,
            purge_delay_ms: 0,
            scrub_pause_ms: 300_000,
            snapshot_after_bytes: 128 << 20,
            in_flight_entries: 6,
            entry_bytes_max: 256 << 10,
            digest_entries: 256,
            is_always_busy: false,
            log: crate::log::Config::default(),
        }
    }
}

impl Config {
    pub(crate) fn heartbeat(&self) -> Duration {
        Duration::from_millis(self.heartbeat_ms)
    }

    pub(crate) fn election_min(&self) -> Duration {
        Duration::from_millis(self.election_min_ms)
    }

    pub(crate) fn election_max(&self) -> Duration {
        Duration::from_millis(self.election_max_ms)
    }

    pub(crate) fn sync_max(&self) -> Duration {
        Duration::from_millis(self.sync_max_ms.max(self.election_max_ms))
    }

    /// How long a peer may take to answer before its connection is given up.
    pub(crate) fn request_limit(&self) -> Duration {
        self.election_max()
    }

    /// How long a proposal may stay without an outcome before it is called unknown.
    pub(crate) fn proposal_limit(&self) -> Duration {
        self.election_max() * 4
    }
}
