//! Decides whether this node may sell, so that a cluster stops once a restore or a takeover has replaced it.
//!
//! The *witness* is the backup store. Every node reads its fence before the first sale, and then every few seconds. A
//! node that the fence names stops for good. A node that cannot read it sells, unless the cluster has a standby site,
//! which may take over. Such a node needs a *lease*, which runs from the start of the last request answered by either:
//!
//! - the witness, if it had no fence against this node;
//! - a majority of the standbys. Any answer to a poll counts, because a takeover makes them refuse this node's calls.
//!
//! The nodes of the active site pass their leases on to each other. `takeover::renewals` ends both kinds of renewal.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use onsale_log::v1::RecoveryKind;
use onsale_map::{DataDirs, Map, NodeId, Term};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::{Cluster, Node};
use crate::config::Config;
use crate::metrics::ClusterMetrics;
use crate::mutex::lock;
use crate::permit::{Permit, SalesStop};
use crate::restore::MetadataFile;
use crate::snapshot::SnapshotStore;
use crate::witness::{Succession, Witness};

/// The number of times that the witness is read during one lease.
const CHECKS_PER_LEASE: u32 = 8;
/// At startup, a node waits for the witness for the lease's duration divided by this.
const FIRST_CHECK_DIVISOR: u32 = 3;

pub(super) struct Lease {
    pub(super) permit: Arc<Permit>,
    witness: watch::Sender<Option<Arc<dyn Witness>>>,
    state: Mutex<State>,
    metrics: ClusterMetrics,
}

#[derive(Default)]
struct State {
    /// The time of the first call of `Cluster::set_witness`.
    configured_at: Option<Instant>,
    /// Whether a request to the witness has ended, with any result.
    has_queried_witness: bool,
    is_checked: bool,
    is_replaced: bool,
    expires_at: Option<Instant>,
}

impl Lease {
    pub(super) async fn open(
        config: &Config,
        store: &SnapshotStore,
        metrics: ClusterMetrics,
    ) -> std::io::Result<Lease> {
        let is_replaced = !store.read_metadata(MetadataFile::Replaced).await?.is_empty();
        Ok(Lease {
            permit: Arc::new(Permit::new(config.awaits_witness.then_some(SalesStop::Unchecked))),
            witness: watch::Sender::new(None),
            state: Mutex::new(State { is_replaced, ..State::default() }),
            metrics,
        })
    }

    pub(super) fn witness(&self) -> Option<Arc<dyn Witness>> {
        self.witness.borrow().clone()
    }

    pub(super) fn is_replaced(&self) -> bool {
        self.lock().is_replaced
    }

    pub(super) fn left_ms(&self) -> u64 {
        let state = self.lock();
        let until = state.expires_at.filter(|_| !state.is_replaced);
        until.map_or(0, |until| until.saturating_duration_since(Instant::now()).as_millis() as u64)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }
}

impl Cluster {
    /// Sets the witness, or its absence. With `Config::awaits_witness`, nothing sells before the first call.
    pub fn set_witness(&self, witness: Option<Arc<dyn Witness>>) {
        let lease = &self.inner.lease;
        lease.witness.send_replace(witness);
        lease.lock().configured_at.get_or_insert_with(Instant::now);
        if self.inner.config.awaits_witness {
            self.inner.decide_permit();
        }
    }

    /// Returns why this node must not sell, admit or reach the outside, if it must not.
    pub fn sales_stop(&self) -> Option<SalesStop> {
        self.inner.lease.permit.stop()
    }

    pub fn watch_sales_stop(&self) -> watch::Receiver<Option<SalesStop>> {
        self.inner.lease.permit.watch()
    }

    /// Returns this node's ID and the incarnation ID of its data directory.
    pub fn data_dir(&self) -> (NodeId, u64) {
        (self.inner.dir.id.node, self.inner.dir.id.incarnation)
    }

    /// Returns the time after which a new fence has stopped every old node that reads the witness or needs a lease.
    pub fn fence_delay(&self) -> Duration {
        self.inner.config.fence_delay()
    }
}

/// Returns how many of a site's standbys renew a lease.
pub(super) fn renewal_quorum(standbys: usize) -> usize {
    standbys / 2 + 1
}

impl Node {
    pub(super) async fn permit_loop(self: Arc<Self>) {
        loop {
            self.decide_permit();
            sleep(self.config.heartbeat()).await;
        }
    }

    /// Extends the lease with what the peers grant, and then sets the permit or the reason for stopping sales.
    fn decide_permit(&self) {
        let (map, lease, now) = (self.map(), &self.lease, Instant::now());
        let has_witness = lease.witness.borrow().is_some();
        // Only the active site needs a lease. A standby leads only once its site has taken over.
        let needs_lease = (has_witness || map.active_backup().is_some())
            && map.standbys().next().is_some()
            && !map.is_standby(self.config.node_id)
            && self.fence.pending_fencing(&map).is_none();
        // A map that is still being replayed may lack the standbys, but the root group has them as learners.
        let has_learners = |root: Arc<dyn crate::replica::Replica>| !root.status().learners.is_empty();
        let may_lack_standbys =
            has_witness && !lease.lock().is_checked && !self.has_current_map() && self.root().is_some_and(has_learners);
        let from_peers = self.lease_from_peers(&map);

        let mut state = lease.lock();
        state.expires_at = state.expires_at.max(from_peers);
        let until = state.expires_at.filter(|until| *until > now);
        let has_first_query_ended = state.configured_at.is_some_and(|configured_at| {
            !has_witness
                || state.has_queried_witness
                || now >= configured_at + self.config.lease() / FIRST_CHECK_DIVISOR
        });
        // Without a lease, the startup check goes on until the map can show whether one is needed.
        state.is_checked |= has_first_query_ended && (until.is_some() || !may_lack_standbys);
        let decision = if state.is_replaced {
            Err(SalesStop::Replaced)
        } else if !state.is_checked {
            Err(SalesStop::Unchecked)
        } else if needs_lease {
            until.map(Some).ok_or(SalesStop::LeaseExpired)
        } else {
            // The permit does not expire.
            Ok(None)
        };
        let earlier = lease.permit.stop();
        if lease.permit.set(decision) {
            lease.metrics.set_sales_stop(decision.err());
            match decision {
                Err(stop) => tracing::error!("{stop}"),
                Ok(_) if earlier == Some(SalesStop::LeaseExpired) => tracing::info!("the lease was renewed"),
                Ok(_) => {}
            }
        }
    }

    /// Returns the end of the longest lease that the standbys grant, or that another node of this site holds.
    fn lease_from_peers(&self, map: &Map) -> Option<Instant> {
        map.standbys().next()?;
        let (mut granted, mut shared_by_site) = (Vec::new(), None);
        for (node, (polled_at, outlook)) in self.gossip.outlooks() {
            if !map.is_standby(node) {
                shared_by_site = shared_by_site.max(Some(polled_at + Duration::from_millis(outlook.lease_left_ms)));
            } else if !outlook.is_replaced {
                granted.push(polled_at + self.config.lease());
            }
        }
        // The standbys' grant lasts for as long as a majority of their leases does.
        granted.sort_unstable();
        granted.into_iter().nth_back(renewal_quorum(map.standbys().count()) - 1).max(shared_by_site)
    }

    pub(super) async fn witness_loop(self: Arc<Self>) {
        let mut witnesses = self.lease.witness.subscribe();
        let (mut is_failing, mut fenced_term) = (false, 0);
        while !self.lease.is_replaced() {
            let witness = witnesses.borrow_and_update().clone();
            if let Some(witness) = witness {
                let result = self.check_witness(witness.as_ref()).await;
                self.lease.lock().has_queried_witness = true;
                self.decide_permit();
                match &result {
                    Err(why) if !is_failing => tracing::info!(why, "cannot check the backup store for a fence"),
                    Err(_) => {}
                    Ok(()) => self.complete_fence(witness.as_ref(), &mut fenced_term).await,
                }
                is_failing = result.is_err();
            }
            timeout(self.config.lease() / CHECKS_PER_LEASE, witnesses.changed()).await.ok();
        }
    }

    /// Reads the fence, and either renews the lease or stops this node.
    async fn check_witness(&self, witness: &dyn Witness) -> Result<(), String> {
        let queried_at = Instant::now();
        let fence = timeout(self.config.lease(), witness.fence()).await.map_err(|_| "it does not respond")??;
        if !fence.is_some_and(|fence| self.is_replaced_by(&fence)) {
            let mut state = self.lease.lock();
            state.expires_at = state.expires_at.max(Some(queried_at + self.config.lease()));
            return Ok(());
        }
        self.lease.lock().is_replaced = true;
        // A disk that hangs must not keep the node selling.
        self.decide_permit();
        if let Err(error) = self.snapshots.write_metadata(MetadataFile::Replaced, "yes\n".into()).await {
            tracing::error!(%error, "cannot record that this data directory was replaced");
        }
        Ok(())
    }

    fn is_replaced_by(&self, fence: &Succession) -> bool {
        let is_own = |(node, incarnation): &(NodeId, u64)| *node == self.dir.id.node && self.dir.matches(*incarnation);
        // A joining node replays old memberships, so the members are compared only once it has caught up.
        fence.replaced.iter().any(is_own)
            || (self.is_member() && self.has_current_map() && fence.replaces_cluster(&self.member_dirs()))
    }

    fn member_dirs(&self) -> DataDirs {
        let members = self.root().map(|root| root.members());
        members.into_iter().flatten().map(|(node, peer)| (node, peer.incarnation)).collect()
    }

    /// Writes the fence of a takeover or a recovery that could not reach the witness. `fenced_term` is the term of
    /// the last one for which this process has done so.
    async fn complete_fence(&self, witness: &dyn Witness, fenced_term: &mut Term) {
        let map = self.map();
        let kind = map.recovery.as_ref().map(|it| it.kind());
        if !matches!(kind, Some(RecoveryKind::Takeover | RecoveryKind::LostMajority))
            || *fenced_term == map.fencing.term
            || !self.leads_root()
            || !self.has_current_map()
            || self.lease.is_replaced()
        {
            return;
        }
        let succession = Succession { successors: self.member_dirs(), replaced: map.fencing.expelled_dirs() };
        let adding = async {
            match witness.fence().await? {
                Some(fence) if succession.replaced.is_subset(&fence.replaced) => Ok(true),
                _ => witness.add_fence(succession, BTreeSet::new()).await,
            }
        };
        if let Ok(Ok(_)) = timeout(self.config.lease() / CHECKS_PER_LEASE, adding).await {
            *fenced_term = map.fencing.term;
        }
    }
}
