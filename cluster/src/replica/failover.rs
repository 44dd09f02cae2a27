//! Holds an election as soon as the leader is gone, instead of waiting for its lease and then the election timeout.
//!
//! The evidence is that the leader's host refuses connections, or is silent (`node::silence`). A mistaken follower is
//! harmless: it needs the pre-votes of a majority, and no read relies on the leader's lease (the time after a heartbeat
//! during which followers refuse to vote).
//!
//! Openraft cannot renew a lease that was ended, so after a false suspicion `RestoredLease` takes its place.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use onsale_map::{GroupId, NodeId};
use openraft::async_runtime::WatchReceiver;
use openraft::metrics::RaftServerMetrics;
use openraft::raft::TransferLeaderRequest;
use openraft::{AsyncRuntime, Instant as _, ServerState};
use tokio::time::{Duration, Instant, sleep};

use super::adapter::Adapter;
use super::candidacy::Candidacy;
use crate::data_dir::Identity;
use crate::network::peers::{PeerLink, Peers};
use crate::types::Types;

/// The number of pre-votes that a follower starts. The first may fail if the others have not yet noticed the loss.
const ATTEMPTS: usize = 3;
pub(super) const WITH_PRE_VOTE: bool = true;
/// How long a leader may refuse connections while its own are open, as happens when its firewall is reloaded.
const GRACE_HEARTBEATS: u32 = 6;

/// Enforces the leader's lease in openraft's place, after the leader was wrongly suspected.
#[derive(Default)]
pub(super) struct RestoredLease {
    is_restored: AtomicBool,
}

impl RestoredLease {
    /// Returns whether a pre-vote must be refused, because the leader was heard recently.
    pub(super) async fn holds<R: AsyncRuntime>(&self, raft: &openraft::Raft<Types<R>, Adapter>) -> bool {
        if !self.is_restored.load(Ordering::Acquire) {
            return false;
        }
        let lease = Duration::from_millis(raft.config().election_timeout_max);
        let is_recent =
            raft.with_raft_state(move |state| state.vote_last_modified().is_some_and(|at| at.elapsed() < lease));
        is_recent.await.unwrap_or(false)
    }
}

pub(super) struct Failover<R: AsyncRuntime> {
    pub(super) group: GroupId,
    pub(super) raft: openraft::Raft<Types<R>, Adapter>,
    pub(super) peers: Arc<Peers>,
    pub(super) candidacy: Arc<Candidacy>,
    pub(super) lease: Arc<RestoredLease>,
    pub(super) heartbeat: Duration,
}

impl<R: AsyncRuntime> Failover<R> {
    /// Runs until the replica stops. A false suspicion, a new vote or a new membership restarts the watch.
    pub(super) async fn run(self) {
        let mut server = self.raft.server_metrics();
        loop {
            let view = server.borrow_watched().clone();
            let changed = tokio::select! {
                biased;
                changed = server.changed() => changed,
                returned = self.watch(view) => match returned {
                    Some(()) => continue,
                    None => server.changed().await,
                },
            };
            if changed.is_err() {
                return;
            }
        }
    }

    /// Waits until the leader is gone, and then stands for election. Returns when the leader is back, or `None` if
    /// this replica follows no leader or has stopped.
    async fn watch(&self, view: RaftServerMetrics<Types<R>>) -> Option<()> {
        let is_follower = view.state == ServerState::Follower;
        let leader = view.current_leader.filter(|id| is_follower && *id != view.id)?;
        let members = view.membership_config.membership();
        let peer = members.get_node(&leader)?;
        let followers: Vec<_> = members.voter_ids().filter(|id| *id != leader).collect();
        let position = followers.iter().position(|id| *id == view.id)?;
        let id = Identity { node: leader, incarnation: peer.incarnation };
        let link = self.peers.link(id, &peer.address);
        let liveness = self.peers.liveness(leader);
        let is_silent = tokio::select! {
            biased;
            () = liveness.until_silent() => true,
            () = self.until_refused(leader, &link) => false,
        };
        self.lease.is_restored.store(false, Ordering::Release);

        // Simulate a leadership transfer to a node other than this one. That makes openraft end the leader's lease,
        // during which this replica would neither vote nor stand.
        let end_lease = TransferLeaderRequest::new(view.vote, leader, None);
        let result = self.raft.handle_transfer_leader(end_lease).await;
        result.ok()?.ok()?;

        let campaigning = self.campaign(position, followers.len());
        // Campaign, and then wait until the leader is back. If another is elected first, `run` cancels this.
        if is_silent {
            tokio::select! {
                biased;
                () = liveness.until_heard() => {}
                _ = campaigning => liveness.until_heard().await,
            }
        } else {
            tracing::info!(group = self.group, leader, "the leader refuses connections");
            campaigning.await?;
            let dialer = &self.peers.dialing.dialer;
            while dialer.is_refused(&link.address.get()).await {
                sleep(self.heartbeat).await;
            }
        }
        self.lease.is_restored.store(true, Ordering::Release);
        Some(())
    }

    /// Followers take turns, so that they do not split the vote. The order varies by group, to spread the leaders.
    async fn campaign(&self, position: usize, followers: usize) -> Option<()> {
        let turn = self.heartbeat / 2;
        let turns = u32::try_from(followers).ok()?;
        let own_turn = (u32::try_from(position).ok()? + self.group) % turns;
        sleep(turn / 4 + turn * own_turn).await;
        for _ in 0..ATTEMPTS {
            if self.candidacy.may_campaign() {
                self.raft.trigger().elect(WITH_PRE_VOTE).await.ok()?;
            }
            sleep(turn * turns).await;
        }
        Some(())
    }

    /// Waits until the leader's address refuses connections, and either its own connections to this node have closed or
    /// the grace period has passed.
    async fn until_refused(&self, leader: NodeId, link: &PeerLink) {
        let dialer = &self.peers.dialing.dialer;
        let mut refused_since = None;
        loop {
            if refused_since.is_none()
                && let Ok(connection) = link.control.connection_or_delay().await
            {
                connection.until_closed().await;
            }
            // A process that ends may close its listener a moment after its connections.
            sleep(self.heartbeat / 10).await;
            if !dialer.is_refused(&link.address.get()).await {
                refused_since = None;
                continue;
            }
            let refused_for = refused_since.get_or_insert_with(Instant::now).elapsed();
            if !self.peers.has_inbound(leader) || refused_for >= self.heartbeat * GRACE_HEARTBEATS {
                return;
            }
        }
    }
}
