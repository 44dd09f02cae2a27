//! Decides whether a replica may vote and stand for election. Openraft starts with elections disabled, and this module
//! enables them. Openraft sees only node IDs, which is not enough while a replica receives the log from its start: each
//! old membership takes effect when it is appended, and one in which this node was alone would elect it immediately.
//!
//! - A replica stands only if the newest membership in its log has this data directory's incarnation ID.
//! - A replica that returns to a node neither votes nor stands until its log reaches the membership that removed it.
//!   That index is stored in a file, to survive restarts. An outdated copy of a data directory likewise waits for the
//!   entries that it had acknowledged.
//! - A replica does not stand while another process may be running on a copy of this data directory.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use onsale_map::GroupId;

use crate::bugs::{Bug, planted};
use crate::data_dir::DataDir;
use crate::snapshot::SnapshotStore;

/// The replica consults this before each vote, and its leadership watcher keeps it up to date.
pub(super) struct Candidacy {
    group: GroupId,
    dir: DataDir,
    snapshots: SnapshotStore,
    /// The log index that a returning replica must reach first; 0 when nothing is missing.
    required_index: AtomicU64,
    /// Set once no other process is found to use this node's identity.
    is_verified: Arc<AtomicBool>,
    /// Whether elections are currently enabled in openraft.
    may_campaign: AtomicBool,
}

impl Candidacy {
    /// Loads the index that the group's previous replica on this node recorded, if any.
    pub(super) async fn load(
        group: GroupId,
        dir: DataDir,
        snapshots: SnapshotStore,
        is_verified: Arc<AtomicBool>,
    ) -> io::Result<Self> {
        let required_index = snapshots.removal_index(group).await?.unwrap_or(0);
        Ok(Candidacy {
            group,
            dir,
            snapshots,
            required_index: AtomicU64::new(required_index),
            is_verified,
            may_campaign: AtomicBool::new(false),
        })
    }

    pub(super) fn may_vote(&self) -> bool {
        self.required_index.load(Ordering::Acquire) == 0
    }

    pub(super) fn may_campaign(&self) -> bool {
        self.may_campaign.load(Ordering::Acquire)
    }

    pub(super) async fn abstain_until(&self, index: u64) {
        // Update memory first, so that the limit applies to this process even if the write fails.
        let previous = self.required_index.fetch_max(index, Ordering::AcqRel);
        let index = index.max(previous);
        if let Err(error) = self.snapshots.save_removal(self.group, index).await {
            let group = self.group;
            tracing::warn!(group, %error, "cannot record that this replica lacks acknowledged entries: after a restart it \
                 may vote too early");
        }
    }

    /// Takes the last log index and this node's incarnation ID in the newest membership. Returns whether the replica
    /// may stand for election, but only if that has changed.
    pub(super) async fn update(&self, last_log: u64, member_incarnation: Option<u64>) -> Option<bool> {
        if !self.may_vote() && last_log >= self.required_index.load(Ordering::Acquire) {
            match self.snapshots.clear_removal(self.group).await {
                Ok(()) => self.required_index.store(0, Ordering::Release),
                Err(error) => {
                    let group = self.group;
                    tracing::warn!(group, %error, "cannot record that this replica has caught up, so it does not vote yet");
                }
            }
        }
        let is_member = member_incarnation.is_some_and(|incarnation| self.dir.matches(incarnation));
        let may_campaign = is_member && self.may_vote() && self.is_verified.load(Ordering::Acquire);
        // A deliberate bug, which only mutation tests enable.
        let may_campaign = may_campaign || planted(Bug::StandsAsAnother);
        let changed = self.may_campaign.swap(may_campaign, Ordering::AcqRel) != may_campaign;
        changed.then_some(may_campaign)
    }
}
