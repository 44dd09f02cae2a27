//! Whether a replica may vote and stand for election. Openraft begins with elections switched off and
//! this switches them on; its own rules see numbers of nodes, and a number alone does not say enough
//! while a replica is sent the group's log from its start: every former membership counts as soon as it
//! is appended, and one of a time when this node was alone would make it a leader at once.
//!
//! *It stands only as itself*: while the newest membership in its log names this very folder.
//!
//! *It does not come back half*: a replica that returns to a folder it once left waits until its log
//! reaches the membership that let it go, and gives no vote before. That place stands in a file, because
//! the node may be started again on the way. A folder that was set back to an older copy waits likewise
//! for what it had acknowledged.
//!
//! *It does not stand twice*: while another process may speak in the name of a copy of this folder.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::bugs::{Bug, planted};
use crate::folder::Folder;
use crate::snapshot::SnapshotStore;
use crate::types::GroupId;

/// Shared by the replica, which asks it before each vote, and its watch, which keeps it up to date.
pub(super) struct Candidacy {
    group: GroupId,
    folder: Folder,
    snapshots: SnapshotStore,
    /// The log index that a returning replica must reach first; 0 when nothing is missing.
    missing_to: AtomicU64,
    settled: Arc<AtomicBool>,
    /// What openraft was told last.
    stands: AtomicBool,
}

impl Candidacy {
    /// Reads what the last replica of the group on this node left behind.
    pub(super) async fn read(
        group: GroupId,
        folder: Folder,
        snapshots: SnapshotStore,
        settled: Arc<AtomicBool>,
    ) -> io::Result<Self> {
        let missing_to = snapshots.let_go_at(group).await?.unwrap_or(0);
        Ok(Candidacy {
            group,
            folder,
            snapshots,
            missing_to: AtomicU64::new(missing_to),
            settled,
            stands: AtomicBool::new(false),
        })
    }

    pub(super) fn may_vote(&self) -> bool {
        self.missing_to.load(Ordering::Acquire) == 0
    }

    pub(super) fn may_stand(&self) -> bool {
        self.stands.load(Ordering::Acquire)
    }

    pub(super) async fn must_reach(&self, index: u64) {
        // At once in memory: what cannot be written down holds at least for this process.
        let known = self.missing_to.fetch_max(index, Ordering::AcqRel);
        let index = index.max(known);
        if let Err(error) = self.snapshots.note_let_go(self.group, index).await {
            let group = self.group;
            tracing::warn!(group, %error, "cannot record that this replica lacks acknowledged entries: after a restart it \
                 may vote too early");
        }
    }

    /// Takes note of how far the log reaches and by which life its newest membership lists this node.
    /// Returns whether the replica may stand for election, when that has changed.
    pub(super) async fn look(&self, last_log: u64, listed: Option<u64>) -> Option<bool> {
        if !self.may_vote() && last_log >= self.missing_to.load(Ordering::Acquire) {
            match self.snapshots.clear_let_go(self.group).await {
                Ok(()) => self.missing_to.store(0, Ordering::Release),
                Err(error) => {
                    let group = self.group;
                    tracing::warn!(group, %error, "cannot record that this replica has caught up, so it does not vote yet");
                }
            }
        }
        let is_itself = listed.is_some_and(|life| self.folder.is_meant_by(life));
        let stands = is_itself && self.may_vote() && self.settled.load(Ordering::Acquire);
        let stands = stands || planted(Bug::StandsAsAnother);
        let changed = self.stands.swap(stands, Ordering::AcqRel) != stands;
        changed.then_some(stands)
    }
}
