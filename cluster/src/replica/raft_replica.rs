//! Starts a replica with its background tasks, and implements [`Replica`] on top of openraft.
//!
//! A *lease* here is Raft's leader lease, not the site lease: the time after a heartbeat in which a follower refuses
//! to vote. A vote is `committed` once a majority has granted it, so it names an elected leader, not a candidate.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};

use async_trait::async_trait;
use futures::stream::{BoxStream, StreamExt};
use onsale_map::{GroupId, NodeId};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, InitializeError, RaftError};
use openraft::raft::{AppendEntriesRequest, AppendError, TransferLeaderRequest, VoteRequest, VoteResponse};
use openraft::{AsyncRuntime, ChangeMembers};
use tokio::task::JoinHandle;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::adapter::{Adapter, Progress};
use super::batcher::Batcher;
use super::candidacy::Candidacy;
use super::digests::Digests;
use super::failover::{Failover, RestoredLease, WITH_PRE_VOTE};
use super::freshness::Freshness;
use super::handle::Handle;
use super::leadership::Watcher;
use super::outstanding::PendingProposals;
use super::purges::Purges;
use super::slots::Slots;
use super::{
    GroupStatus, MembersFailure, Replica, ReplicaStartFailure, ReplicaState, TransferRefused, barriers, raft_config,
    status,
};
use crate::components::Components;
use crate::config::Config;
use crate::data_dir::DataDir;
use crate::group::Group;
use crate::log::Log;
use crate::machine::Machine;
use crate::metrics::ClusterMetrics;
use crate::mutex::lock;
use crate::network::Network;
use crate::network::heartbeat_acks::HeartbeatAcks;
use crate::network::peers::Peers;
use crate::network::rivals::Rivals;
use crate::snapshot::{SnapshotFile, SnapshotStore};
use crate::types::{LogId, Membership, Peer, SnapshotMeta, Types, Vote};
use crate::wire::{Append, AppendRefused, AppendResult, Ballot, BallotResult};

type Raft<R> = openraft::Raft<Types<R>, Adapter>;

/// The maximum lag, in entries, of a voter that may receive the leadership.
const TRANSFER_LAG_MAX: u64 = 1_000;

/// Former voters remain as learners until they are removed separately.
const KEEP_AS_LEARNERS: bool = true;

const CANNOT_VOTE_YET: &str = "this replica cannot vote yet: it has just started or is catching up";

/// The dependencies that all replicas of a node share.
pub(crate) struct ReplicaContext {
    pub(crate) config: Config,
    pub(crate) components: Components,
    pub(crate) dir: DataDir,
    /// Set once no other process is found to use this node's identity.
    pub(crate) is_verified: Arc<AtomicBool>,
    pub(crate) permit: Arc<crate::permit::Permit>,
    pub(crate) log: Log,
    pub(crate) snapshots: SnapshotStore,
    pub(crate) peers: Arc<Peers>,
    pub(crate) metrics: ClusterMetrics,
    /// Counts replica starts, to give each run its own ID.
    pub(crate) started: AtomicU64,
}

/// Restores a replica from its snapshot and log, and starts it.
pub(crate) async fn start<R: AsyncRuntime>(
    context: &ReplicaContext,
    group: GroupId,
    machine: impl FnOnce(Arc<dyn Group>) -> Arc<dyn Machine>,
) -> Result<Arc<dyn Replica>, ReplicaStartFailure> {
    let config = &context.config;
    let node = config.node_id;
    let failure = |reason: String| ReplicaStartFailure::Raft { group, why: reason };
    let unreadable = |source| ReplicaStartFailure::Snapshot { group, source };
    let newest = context.snapshots.newest(group).await;
    let newest = newest.map_err(unreadable)?;
    // Without this check, openraft would apply the remaining entries to an empty state.
    let covered = newest.as_ref().and_then(|(meta, _)| meta.last_log_id);
    if context.log.purged(group) > covered {
        let reason = "its snapshot is missing, and the log no longer has the entries that the snapshot \
             covered";
        return Err(failure(reason.into()));
    }
    let (snapshots, is_verified) = (context.snapshots.clone(), context.is_verified.clone());
    let candidacy = Candidacy::load(group, context.dir, snapshots, is_verified).await;
    let candidacy = Arc::new(candidacy.map_err(unreadable)?);
    let settings = raft_config::build(config).map_err(|error| failure(error.to_string()))?;

    // Build the state machine, and start openraft on it.
    let metrics = context.metrics.group(group);
    let (handle, queues) = Handle::new(group, node);
    let machine = machine(handle.clone());
    let weak_machine = Arc::downgrade(&machine);
    let wall = context.components.wall.clone();
    let progress = Progress::new(newest, metrics.clone(), wall);
    let run = context.started.fetch_add(1, Ordering::Relaxed);
    let run_id = xxh3_64_with_seed(&run.to_le_bytes(), context.components.seed);
    let (digests, mut digest_queue) = Digests::new(run_id, config.digest_entries);
    let digests = Arc::new(digests);
    let adapter = Adapter::new(group, machine.clone(), context.snapshots.clone(), progress.clone(), digests.clone());
    let collector = digests.clone();
    let digest_task =
        context.components.spawn(async move { while collector.collect(&mut digest_queue).await.is_some() {} });
    let acks = Arc::new(HeartbeatAcks::default());
    let rivals = Arc::new(Rivals::new(config.heartbeat()));
    let raft = Raft::<R>::new(
        node,
        Arc::new(settings),
        Network::<R>::new(
            group,
            context.peers.clone(),
            metrics.clone(),
            acks.clone(),
            rivals.clone(),
            config.is_always_busy,
        ),
        context.log.group::<R>(group),
        adapter,
    )
    .await
    .map_err(|fatal| failure(fatal.to_string()))?;

    // Start the background tasks.
    let pending_proposals = Arc::new(PendingProposals::default());
    let ready = Arc::new(AtomicBool::new(false));
    let freshness = Arc::new(Freshness::new(Instant::now()));
    let components = &context.components;
    let batcher = Batcher {
        group,
        node,
        permit: context.permit.clone(),
        log: context.log.clone(),
        raft: raft.clone(),
        outstanding: pending_proposals.clone(),
        leadership: queues.leadership.subscribe(),
        slots: Slots::new(config.in_flight_entries),
        entry_bytes_max: config.entry_bytes_max,
        proposal_timeout: config.proposal_timeout(),
        metrics: metrics.clone(),
    };
    let watcher = Watcher {
        group,
        node,
        raft: raft.clone(),
        machine,
        outstanding: pending_proposals,
        leadership: queues.leadership,
        applied_term: progress.applied_term.subscribe(),
        progress: progress.clone(),
        halt: components.halt.clone(),
        heartbeat: config.heartbeat(),
        quorum_timeout: config.election_max(),
        candidacy: candidacy.clone(),
        ready: ready.clone(),
        freshness: freshness.clone(),
        metrics,
    };
    let cluster_metrics = context.metrics.clone();
    let barriers = barriers::run(raft.clone(), acks, config.election_max(), queues.barriers);
    let watch_task = components.spawn(watcher.run());
    // The batcher exits with the watcher, and then refuses the remaining proposals.
    components.spawn(batcher.run(queues.proposals));
    let barrier_task = components.spawn(barriers);
    let leader_lease = Arc::<RestoredLease>::default();
    let failover = Failover {
        lease: leader_lease.clone(),
        group,
        raft: raft.clone(),
        peers: context.peers.clone(),
        candidacy: candidacy.clone(),
        heartbeat: config.heartbeat(),
    };
    components.spawn(failover.run());
    Ok(Arc::new(RaftReplica {
        group,
        node,
        raft,
        handle,
        machine: weak_machine,
        progress,
        digests,
        candidacy,
        leader_lease,
        rivals,
        ready,
        freshness,
        barrier_task,
        digest_task,
        watch_task: Mutex::new(Some(watch_task)),
        purges: Purges::default(),
        cluster_metrics,
    }))
}

struct RaftReplica<R: AsyncRuntime> {
    group: GroupId,
    node: NodeId,
    raft: Raft<R>,
    handle: Arc<Handle>,
    /// A weak reference, so that the machine and its actors stop with openraft, even if others still hold this replica.
    machine: Weak<dyn Machine>,
    progress: Arc<Progress>,
    digests: Arc<Digests>,
    candidacy: Arc<Candidacy>,
    leader_lease: Arc<RestoredLease>,
    rivals: Arc<Rivals>,
    ready: Arc<AtomicBool>,
    freshness: Arc<Freshness>,
    barrier_task: JoinHandle<()>,
    digest_task: JoinHandle<()>,
    watch_task: Mutex<Option<JoinHandle<()>>>,
    purges: Purges,
    cluster_metrics: ClusterMetrics,
}

#[async_trait]
impl<R: AsyncRuntime> Replica for RaftReplica<R> {
    fn handle(&self) -> Arc<dyn Group> {
        self.handle.clone()
    }

    fn status(&self) -> GroupStatus {
        status::from_metrics(self.group, &self.raft.metrics().borrow_watched())
    }

    fn is_ready(&self) -> bool {
        self.ready.load(Ordering::Acquire)
    }

    fn may_lead(&self) -> bool {
        self.candidacy.may_campaign()
    }

    fn member_incarnation(&self, node: NodeId) -> Option<u64> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let members = metrics.membership_config.membership();
        members.get_node(&node).map(|peer| peer.incarnation)
    }

    fn committed_incarnation(&self, node: NodeId) -> Option<u64> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let members = metrics.committed_membership_config.membership();
        members.get_node(&node).map(|peer| peer.incarnation)
    }

    fn members(&self) -> BTreeMap<NodeId, Peer> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let members = metrics.membership_config.membership().nodes();
        members.map(|(node, peer)| (*node, peer.clone())).collect()
    }

    fn has_membership(&self, members: &Membership) -> bool {
        self.raft.metrics().borrow_watched().membership_config.membership() == members
    }

    fn membership_log_id(&self) -> Option<LogId> {
        *self.raft.metrics().borrow_watched().committed_membership_config.log_id()
    }

    fn backlog(&self) -> u64 {
        let status = self.status();
        let waiting = self.machine.upgrade().map_or(0, |machine| machine.backlog());
        status.committed.saturating_sub(status.applied) + waiting
    }

    fn freshness(&self) -> &Freshness {
        &self.freshness
    }

    fn last_erasure_index(&self) -> u64 {
        self.machine.upgrade().map_or(0, |machine| machine.erased())
    }

    fn machine(&self) -> Option<Arc<dyn Machine>> {
        self.machine.upgrade()
    }

    fn bytes_since_snapshot(&self) -> u64 {
        self.progress.bytes_since_snapshot.load(Ordering::Relaxed)
    }

    fn digests(&self) -> Arc<Digests> {
        self.digests.clone()
    }

    async fn request_digest(&self) {
        // `with_state_machine` would log an error whenever the caller has stopped waiting.
        let (sender, finished) = tokio::sync::oneshot::channel();
        let call = self.raft.external_state_machine_request(move |adapter: &mut Adapter| {
            Box::pin(async move {
                // A stopped machine reports its error to openraft with the next entry.
                adapter.request_digest().await.ok();
                sender.send(()).ok();
            })
        });
        if call.await.is_ok() {
            finished.await.ok();
        }
    }

    fn append_stream(&self, input: BoxStream<'static, Append>) -> BoxStream<'static, Result<AppendResult, String>> {
        let outcomes = self.raft.stream_append(input.map(to_append_request::<R>));
        outcomes.map(|it| it.map(from_append_result).map_err(|fatal| fatal.to_string())).boxed()
    }

    async fn append(&self, append: Append) -> Result<AppendResult, String> {
        let (sender, committed, at) = (append.vote.leader_id, append.leader_commit, Instant::now());
        let request = to_append_request::<R>(append);
        let response = self.raft.append_entries(request).await;
        let response = response.map_err(|error| error.to_string())?;
        // A new leader knows what is committed only once it has committed an entry of its own.
        if let Some(committed) = committed
            && committed.committed_leader_id().term == sender.term
            && !matches!(response, Err(AppendError::HigherVote(_)))
        {
            self.freshness.record_commit(sender.voted_for, committed.index, at);
        }
        Ok(from_append_result(response))
    }

    async fn vote(&self, ballot: Ballot) -> Result<BallotResult, String> {
        if !self.candidacy.may_vote() {
            return Err(CANNOT_VOTE_YET.into());
        }
        let own_vote = self.raft.metrics().borrow_watched().vote;
        let response = self.raft.vote(to_vote_request::<R>(ballot, own_vote)).await;
        response.map(from_vote_response).map_err(|error| error.to_string())
    }

    async fn pre_vote(&self, ballot: Ballot) -> Result<BallotResult, String> {
        if !self.candidacy.may_vote() {
            return Err(CANNOT_VOTE_YET.into());
        }
        let (candidate, candidate_last) = (ballot.vote.leader_id.voted_for, ballot.last_log_id);
        let response = self.raft.pre_vote(VoteRequest::new(ballot.vote, ballot.last_log_id)).await;
        let response = response.map(from_vote_response).map_err(|error| error.to_string())?;
        // The response carries this replica's own vote.
        let has_leader = response.vote.committed;
        // Openraft no longer enforces the lease of a leader that `failover.rs` has wrongly suspected, so do that here.
        if has_leader && self.leader_lease.holds(&self.raft).await {
            return Ok(BallotResult { granted: false, ..response });
        }
        if response.granted {
            // This replica now briefly requests no pre-votes itself, so that the two do not split the vote.
            self.rivals.record_grant(candidate);
        }
        // A follower that the leader updates less often (see `network/pace.rs`) may time out first, but cannot win with
        // its shorter log. So this replica starts an election without waiting for its own timeout. Openraft ignores
        // that while the leader is alive. With more than three voters, several would do so and split the vote.
        if candidate_last < response.last_log_id
            && has_leader
            && self.candidacy.may_campaign()
            && self.status().voters.len() == 3
        {
            self.raft.trigger().elect(WITH_PRE_VOTE).await.ok();
        }
        Ok(response)
    }

    /// The inner error is this replica's reason for declining the transfer. The outer one means that it has stopped.
    async fn accept_transfer(
        &self,
        from: Vote,
        to: NodeId,
        last_log_id: Option<LogId>,
    ) -> Result<Result<(), String>, String> {
        if to == self.node && !self.candidacy.may_campaign() {
            return Ok(Err(CANNOT_VOTE_YET.into()));
        }
        let request = TransferLeaderRequest::new(from, to, last_log_id);
        match self.raft.handle_transfer_leader(request).await {
            Ok(response) => Ok(response.map_err(|error| error.to_string())),
            Err(fatal) => Err(fatal.to_string()),
        }
    }

    async fn install(&self, vote: Vote, meta: SnapshotMeta, file: SnapshotFile) -> Result<Vote, String> {
        let snapshot = openraft::Snapshot { meta, snapshot: file };
        let installed = self.raft.install_full_snapshot(vote, snapshot).await;
        installed.map(|response| response.vote).map_err(|fatal| fatal.to_string())
    }

    async fn initialize(&self, members: BTreeMap<NodeId, Peer>) -> Result<(), MembersFailure> {
        match self.raft.initialize(members).await {
            // `NotAllowed` means that the replica already has a vote or a log, so there is nothing to initialise.
            Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
            Err(error) => Err(MembersFailure::Refused(error.to_string())),
        }
    }

    async fn add_learner(&self, node: NodeId, peer: Peer) -> Result<(), MembersFailure> {
        let waits_until_caught_up = false;
        let added = self.raft.add_learner(node, peer, waits_until_caught_up).await;
        added.map(drop).map_err(members_failure)
    }

    async fn set_voters(&self, voters: BTreeSet<NodeId>) -> Result<(), MembersFailure> {
        let change = ChangeMembers::ReplaceAllVoters(voters);
        let changed = self.raft.change_membership(change, KEEP_AS_LEARNERS).await;
        changed.map(drop).map_err(members_failure)
    }

    async fn remove_learners(&self, nodes: BTreeSet<NodeId>) -> Result<(), MembersFailure> {
        let change = ChangeMembers::RemoveNodes(nodes);
        let changed = self.raft.change_membership(change, KEEP_AS_LEARNERS).await;
        changed.map(drop).map_err(members_failure)
    }

    async fn transfer_to(&self, to: NodeId) -> Result<(), TransferRefused> {
        let status = self.status();
        // A transfer that will be refused must not pause the machine.
        if status.state == ReplicaState::Leader
            && to != self.node
            && status.voters.contains(&to)
            && status.lag.get(&to).is_some_and(|lag| *lag <= TRANSFER_LAG_MAX)
            && let Some(machine) = self.machine.upgrade()
        {
            tokio::time::timeout(super::PREPARE_TIMEOUT, machine.prepare_transfer()).await.ok();
        }
        self.transfer_at_once(to).await
    }

    async fn transfer_at_once(&self, to: NodeId) -> Result<(), TransferRefused> {
        let status = self.status();
        if status.state != ReplicaState::Leader {
            return Err(TransferRefused::NotLeader { leader: status.leader });
        }
        if to == self.node {
            return Ok(());
        }
        if !status.voters.contains(&to) {
            return Err(TransferRefused::NotAVoter(to));
        }
        let lag = status.lag.get(&to);
        if lag.is_none_or(|lag| *lag > TRANSFER_LAG_MAX) {
            return Err(TransferRefused::Lags(to));
        }
        self.raft.trigger().transfer_leader(to).await.map_err(|_| TransferRefused::Stopped)
    }

    async fn take_snapshot(&self) -> Result<(), String> {
        self.raft.trigger().snapshot().await.map_err(|fatal| fatal.to_string())
    }

    async fn purge(&self, upto: u64) -> Result<(), String> {
        let step = self.purges.next_index(upto);
        self.raft.trigger().purge_log(step).await.map_err(|fatal| fatal.to_string())
    }

    async fn abstain_until(&self, index: u64) {
        self.candidacy.abstain_until(index).await;
    }

    async fn shutdown(&self) {
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(group = self.group, %error, "a replica did not stop cleanly");
        }
        let watch_task = lock(&self.watch_task).take();
        // The watcher resolves the pending proposals, so wait for it.
        if let Some(task) = watch_task {
            task.await.ok();
        }
        self.cluster_metrics.remove_group(self.group);
        // Aborting drops the channels of waiting readers, which wakes them.
        self.barrier_task.abort();
        self.digest_task.abort();
    }
}

fn to_append_request<R: AsyncRuntime>(append: Append) -> AppendEntriesRequest<Types<R>> {
    AppendEntriesRequest {
        vote: append.vote,
        prev_log_id: append.prev_log_id,
        entries: append.entries,
        leader_commit: append.leader_commit,
    }
}

fn from_append_result<R: AsyncRuntime>(result: openraft::raft::AppendResult<Types<R>>) -> AppendResult {
    result.map_err(|error| match error {
        AppendError::Conflict { log_id, hint: _ } => AppendRefused::Conflict(log_id),
        AppendError::HigherVote(vote) => AppendRefused::HigherVote(vote),
    })
}

/// Converts a ballot for openraft, which ignores a leader's lease if the request names that leader as the source of a
/// transfer. A ballot only has a flag for this. But the target of a transfer campaigns in the term after its leader's,
/// so the source is the leader in `own_vote` if the ballot's term is exactly one higher. Otherwise the flag is ignored.
fn to_vote_request<R: AsyncRuntime>(ballot: Ballot, own_vote: Vote) -> VoteRequest<Types<R>> {
    let is_next_term = own_vote.leader_id.term.checked_add(1) == Some(ballot.vote.leader_id.term);
    let leadership_transfer_from = (ballot.leadership_transfer && is_next_term).then_some(own_vote);
    VoteRequest { vote: ballot.vote, last_log_id: ballot.last_log_id, leadership_transfer_from }
}

fn from_vote_response<R: AsyncRuntime>(response: VoteResponse<Types<R>>) -> BallotResult {
    BallotResult { vote: response.vote, last_log_id: response.last_log_id, granted: response.vote_granted }
}

fn members_failure<R: AsyncRuntime>(error: RaftError<Types<R>, ClientWriteError<Types<R>>>) -> MembersFailure {
    match error {
        RaftError::APIError(ClientWriteError::ForwardToLeader(to)) => {
            MembersFailure::NotLeader { leader: to.leader_id }
        }
        other => MembersFailure::Refused(other.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use openraft::impls::TokioRuntime;

    use super::*;

    #[test]
    fn transfer_ends_only_the_lease_of_the_preceding_term() {
        let own_vote = Vote::new_committed(5, 1);
        let ended_lease = |term, leadership_transfer| {
            let ballot = Ballot { vote: Vote::new(term, 2), last_log_id: None, leadership_transfer };
            to_vote_request::<TokioRuntime>(ballot, own_vote).leadership_transfer_from
        };
        assert_eq!(ended_lease(6, true), Some(own_vote));
        assert_eq!([ended_lease(6, false), ended_lease(5, true), ended_lease(7, true)], [None; 3]);
    }
}
