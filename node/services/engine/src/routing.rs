//! The [`Router`] trait, through which the gRPC and HTTP APIs find an event's local replica or its leader.

pub mod cluster_map;
pub mod peer;

use std::any::Any;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_actors::codec::answer::FailureReason;
use onsale_actors::sale::ReadFailure;
use onsale_core::ids::SaleId;
use onsale_core::product::SaleKind;
use onsale_log::v1::PutListing;
use onsale_map::level::Level;

pub use self::cluster_map::ClusterRouter;
use crate::gateway::PeerChannel;
use crate::privacy::MasterKeyFile;
use crate::query_handlers::Handlers;

#[derive(Clone, Debug, PartialEq)]
pub struct EventEntry {
    pub sale: SaleId,
    pub kind: SaleKind,
    pub name: String,
    pub venue: String,
    pub organiser: String,
    pub starts_at_ms: i64,
    pub test_mode: bool,
    pub series_id: Option<u64>,
    pub details: onsale_log::v1::SaleDetails,
    pub listing: Option<Arc<PutListing>>,
}

pub enum LeaderLocation {
    Here,
    /// On the peer that this channel connects to.
    There(PeerChannel),
    Nobody,
}

/// The node's `customers::Customers`, which is built on the router.
pub trait CustomerService: Any + Send + Sync {
    /// Answers an encoded call for an event's leader.
    fn serve(&self, event: SaleId, call: Bytes) -> BoxFuture<'_, Result<Bytes, FailureReason>>;
}

/// Looks up events and their locations in this node's memory.
pub trait Router: Send + Sync + 'static {
    fn event(&self, sale: SaleId) -> Option<EventEntry>;
    /// Returns up to `count` events with IDs above `after`, in order.
    fn events_after(&self, after: SaleId, count: usize) -> Vec<EventEntry>;
    fn replica(&self, sale: SaleId) -> Option<SaleHandle>;
    /// Returns the local replica of an event or an organiser.
    fn actor(&self, id: SaleId) -> Option<SaleHandle> {
        self.replica(id)
    }
    /// Returns whether a local replica has caught up with its group and has not moved away. If not, it is stale.
    fn has_caught_up(&self, replica: &SaleHandle) -> bool;
    fn leader_location(&self, sale: SaleId) -> LeaderLocation;
    /// Returns whether the node has recovered and caught up.
    fn is_ready(&self) -> bool;
    /// Returns the cluster's log format version. Commands that need a later one cannot be used yet.
    fn log_level(&self) -> Level;
    /// Returns the master key's file. A node that was given none refuses personal data.
    fn master_file(&self) -> Arc<MasterKeyFile> {
        Arc::default()
    }
    /// Returns the separate shop instances that have announced themselves.
    fn shops(&self) -> Option<&crate::shops::Shops> {
        None
    }
    fn customers(&self) -> Option<Arc<dyn CustomerService>> {
        None
    }
    fn query_handlers(&self) -> Option<&Handlers> {
        None
    }
    fn local_sales(&self) -> Option<&onsale_actors::Sales> {
        None
    }
    /// Returns the index of events by organiser and time, once the cluster has started.
    fn timeline(&self) -> Option<crate::timeline::View<'_>> {
        None
    }
    /// Returns the cluster, once it has started.
    fn cluster(&self) -> Option<&onsale_cluster::Cluster> {
        None
    }
}

/// Converts the failure of a local read to the reason that a caller on any node gets.
pub(crate) fn read_failed(failure: ReadFailure) -> FailureReason {
    match failure {
        ReadFailure::Frozen => FailureReason::SaleFrozen,
        ReadFailure::Stopped | ReadFailure::Unproved(_) => FailureReason::NoLeader,
    }
}
