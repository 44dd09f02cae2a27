//! Finds the replica or the node that answers for an event. Both transports ask it.

pub mod cluster_map;
pub mod peer;

use std::sync::Arc;

use actors::SaleHandle;
use cluster::level::Level;
use domain::ids::SaleId;
use proto::log::v1::PutListing;

pub use self::cluster_map::ClusterRouter;
use crate::gateway::PeerChannel;
use crate::privacy::MasterFile;
use crate::recommend::AlsoBought;

/// An event as the cluster map has it.
#[derive(Clone, Debug, PartialEq)]
pub struct EventEntry {
    pub sale: SaleId,
    pub name: String,
    pub venue: String,
    pub organiser: String,
    pub starts_at_ms: i64,
    pub test_mode: bool,
    pub series_id: Option<u64>,
    pub details: proto::log::v1::SaleDetails,
    pub listing: Option<Arc<PutListing>>,
}

/// Where a sale's leader is.
pub enum Owner {
    Here,
    /// On the node this connection leads to.
    There(PeerChannel),
    /// Nobody leads at the moment.
    Nobody,
}

/// What is on sale and who has it, from this node's memory.
pub trait Router: Send + Sync + 'static {
    fn event(&self, sale: SaleId) -> Option<EventEntry>;
    /// Events with a larger id, in order, at most `count`.
    fn events_after(&self, after: SaleId, count: usize) -> Vec<EventEntry>;
    /// The replica on this node.
    fn replica(&self, sale: SaleId) -> Option<SaleHandle>;
    /// Returns whether a replica on this node has caught up with its group. Until then it shows the sale's past.
    fn has_caught_up(&self, replica: &SaleHandle) -> bool;
    fn keeper(&self, sale: SaleId) -> Owner;
    /// Recovered and caught up.
    fn is_ready(&self) -> bool;
    /// Returns the level that the cluster's logs have reached: commands of a later one wait for it.
    fn log_level(&self) -> Level;
    /// Returns the master key's file. A node that was given none refuses personal data.
    fn master_file(&self) -> Arc<MasterFile> {
        Arc::default()
    }
    /// Returns the separate shop instances that have announced themselves.
    #[doc(hidden)]
    fn shops(&self) -> Option<&crate::shops::Shops> {
        None
    }
    /// Returns the node's recommendations, if it has an index.
    fn also_bought(&self) -> Option<Arc<AlsoBought>> {
        None
    }
    /// Returns the cluster, once it has started.
    fn cluster(&self) -> Option<&cluster::Cluster> {
        None
    }
}
