//! Proposes a change of the cluster map to this node's root replica, and waits for its outcome. If another node leads
//! the root group, the caller forwards the change to it.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use onsale_log::v1::map_change::Change;
use onsale_log::v1::{AuditRecord, MapChange, MapEntry};
use onsale_map::{Map, MapRejection, NodeId};
use prost::Message;
use tokio::sync::oneshot;

use super::machine::{ProposalId, SharedMap};
use crate::components::WallClock;
use crate::group::{Group, ProposalOutcome};

pub(crate) enum ChangeOutcome {
    Applied(Arc<Map>),
    Rejected(MapRejection),
    /// The change certainly had no effect.
    NotLeader {
        leader: Option<NodeId>,
    },
    Unknown,
}

pub(crate) struct MapChanger {
    published: Arc<SharedMap>,
    /// Set once the root replica has started.
    root: OnceLock<Arc<dyn Group>>,
    wall: Arc<dyn WallClock>,
    /// Identifies this process, so that it recognises its own proposals when they are applied.
    proposer: u64,
    next_proposal: AtomicU64,
}

impl MapChanger {
    pub(crate) fn new(published: Arc<SharedMap>, wall: Arc<dyn WallClock>, proposer: u64) -> Self {
        MapChanger { published, root: OnceLock::new(), wall, proposer, next_proposal: AtomicU64::new(0) }
    }

    pub(crate) fn set_root(&self, root: Arc<dyn Group>) {
        // There is only one root replica, so a second call is ignored.
        self.root.set(root).ok();
    }

    pub(crate) async fn propose(&self, change: Change, record: Option<AuditRecord>) -> ChangeOutcome {
        let Some(root) = self.root.get() else {
            return ChangeOutcome::NotLeader { leader: None };
        };
        let term = root.leadership().term;
        let proposal = self.next_proposal.fetch_add(1, Ordering::Relaxed);
        let id = ProposalId { proposer: self.proposer, number: proposal };
        let entry = MapEntry {
            changes: vec![MapChange {
                proposer: self.proposer,
                proposal,
                at_ms: self.wall.confirmed_ms(),
                record,
                change: Some(change),
            }],
        };
        let outcome = self.published.register_waiter(id);
        let _guard = WaitGuard { map: &self.published, id };
        let (reply, response) = oneshot::channel();
        let queued = root.propose(
            term,
            entry.encode_to_vec().into(),
            Box::new(move |proposed| {
                // The proposer may have stopped waiting.
                reply.send(proposed).ok();
            }),
        );
        if queued.is_err() {
            // The queue is full: nothing was proposed.
            return ChangeOutcome::NotLeader { leader: None };
        }
        match response.await {
            // An entry is applied before its commit is reported, so the outcome is ready.
            Ok(ProposalOutcome::Committed { .. }) => match outcome.await {
                Ok(Ok(map)) => ChangeOutcome::Applied(map),
                Ok(Err(rejection)) => ChangeOutcome::Rejected(rejection),
                Err(_) => ChangeOutcome::Unknown,
            },
            Ok(ProposalOutcome::NotLeader { leader }) => ChangeOutcome::NotLeader { leader },
            // The root group is exempt from the full-disk check. Even so, this would mean that nothing was appended.
            Ok(ProposalOutcome::DiskFull) => ChangeOutcome::NotLeader { leader: None },
            Ok(ProposalOutcome::TooLarge { .. }) => ChangeOutcome::Rejected(MapRejection::TooLarge),
            Ok(ProposalOutcome::Unknown) | Err(_) => ChangeOutcome::Unknown,
        }
    }
}

struct WaitGuard<'a> {
    map: &'a SharedMap,
    id: ProposalId,
}

impl Drop for WaitGuard<'_> {
    fn drop(&mut self) {
        self.map.remove_waiter(self.id);
    }
}
