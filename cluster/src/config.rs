//! The settings of a node's cluster layer. The server reads them from its configuration file and environment.

use std::time::Duration;

use onsale_map::NodeId;

/// A node's ID and addresses (each `host:port`), as configured before the cluster exists.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Founder {
    pub id: NodeId,
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    pub node_id: NodeId,
    /// The nodes that form a new cluster. Read on an empty disk only; empty on a node that joins.
    pub founders: Vec<Founder>,
    /// This node's advertised addresses, which it announces when it replaces a lost node. An empty address keeps the
    /// one in the cluster map.
    pub this: Founder,
    /// The `host:port` on which this node listens for peers. Peers dial the address in the cluster map.
    pub listen_address: String,
    /// The shared secret that authenticates peers. Never empty in production.
    pub secret: String,
    /// How many sale groups a new cluster gets.
    pub sale_groups: u32,
    /// The number of replicas of each group, unless the map has one. See `Map::replicas_or`.
    pub replicas: usize,
    /// This node's location, or empty if unspecified. Nodes in the same site and zone may fail together.
    pub site: String,
    pub zone: String,
    /// While this node leads the root group, it moves replicas off nodes that are silent this long, outside on-sales. 0
    /// disables that.
    pub repair_after_ms: u64,
    pub heartbeat_ms: u64,
    pub election_min_ms: u64,
    pub election_max_ms: u64,
    /// The process halts if a log sync takes longer than both this and an election timeout. Leadership is transferred
    /// long before that, so the limit can be high enough to tolerate a busy or shared disk.
    pub sync_max_ms: u64,
    /// The number of entries that a snapshot covers but the log retains, for slightly lagging followers.
    pub keep_entries: u64,
    /// The minimum time for which an applied entry stays in the log, so that a backup can read it.
    pub purge_delay_ms: u64,
    /// A group takes a snapshot after this many bytes of entries.
    pub snapshot_after_bytes: u64,
    /// The minimum pause between scrubs, which remove erased data from disk. Erasures during a pause share a scrub.
    pub scrub_pause_ms: u64,
    /// The maximum number of uncommitted entries that a group proposes.
    pub in_flight_entries: usize,
    /// Proposals are merged into one entry up to this size.
    pub entry_bytes_max: usize,
    /// Replicas compare their state digests at this interval of entries, and when a group is idle.
    pub digest_entries: u64,
    /// Paces followers as if under heavy load. The simulation needs this, because it has few buyers.
    pub is_always_busy: bool,
    /// Whether this node's data is being migrated from a lower log level. The application then calls
    /// `Cluster::allow_migration` and `Cluster::end_migration`.
    pub migrates: bool,
    /// Whether nothing sells until the application has called `Cluster::set_witness`. Otherwise no fence is read.
    pub awaits_witness: bool,
    /// The duration of a lease. It must be the same on all nodes.
    pub lease_ms: u64,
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
            migrates: false,
            awaits_witness: false,
            lease_ms: 15_000,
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

    pub(crate) fn lease(&self) -> Duration {
        Duration::from_millis(self.lease_ms)
    }

    /// Returns a lease, and a margin for entries in flight and for clocks that run at different rates.
    pub(crate) fn fence_delay(&self) -> Duration {
        self.lease() + self.lease() / 5
    }

    /// Returns how long a peer may send nothing. A busy machine can stall a process for a good part of a second.
    pub(crate) fn silence_timeout(&self) -> Duration {
        self.election_min().max(Duration::from_secs(1))
    }

    pub(crate) fn sync_timeout(&self) -> Duration {
        Duration::from_millis(self.sync_max_ms.max(self.election_max_ms))
    }

    /// Returns how long a peer may take to respond before its connection is dropped.
    pub(crate) fn request_timeout(&self) -> Duration {
        self.election_max()
    }

    /// Returns how long a proposal may be pending before its outcome is reported as unknown.
    pub(crate) fn proposal_timeout(&self) -> Duration {
        self.election_max() * 4
    }
}
