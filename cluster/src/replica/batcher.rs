//! Merges a group's waiting proposals into log entries. There is no fixed batching delay: the next entry fills up while
//! earlier ones commit. Each entry in flight holds a `Slot`, which limits their number.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use onsale_map::{GroupId, NodeId, ROOT_GROUP, Term};
use openraft::AsyncRuntime;
use openraft::errors::ClientWriteError;
use openraft::raft::ClientWriteResult;
use tokio::sync::{mpsc, watch};
use tokio::time::{Duration, Instant, timeout};

use super::adapter::Adapter;
use super::handle::Proposal;
use super::outstanding::PendingProposals;
use super::slots::{SMALL_WAIT, Slot, Slots};
use crate::bugs::{Bug, planted};
use crate::group::{Leadership, ProposalOutcome, ProposeReply};
use crate::log::Log;
use crate::metrics::GroupMetrics;
use crate::permit::Permit;
use crate::responder::Callback;
use crate::types::{CommittedLeaderId, Payload, Types};

const RECV_MAX: usize = 1024;

pub(super) struct Batcher<R: AsyncRuntime> {
    pub(super) group: GroupId,
    pub(super) node: NodeId,
    pub(super) log: Log,
    pub(super) permit: Arc<Permit>,
    pub(super) raft: openraft::Raft<Types<R>, Adapter>,
    pub(super) outstanding: Arc<PendingProposals>,
    pub(super) leadership: watch::Receiver<Leadership>,
    pub(super) slots: Slots,
    pub(super) entry_bytes_max: usize,
    pub(super) proposal_timeout: Duration,
    pub(super) metrics: GroupMetrics,
}

impl<R: AsyncRuntime> Batcher<R> {
    pub(super) async fn run(self, mut queue: mpsc::Receiver<Proposal>) {
        let mut waiting: VecDeque<Proposal> = VecDeque::new();
        let mut received = Vec::with_capacity(RECV_MAX);
        while let Some(mut slot) = self.slots.acquire().await {
            if waiting.is_empty() {
                let mut stopped = self.leadership.clone();
                tokio::select! {
                    biased;
                    () = until_stopped(&mut stopped) => break,
                    count = queue.recv_many(&mut received, RECV_MAX) => if count == 0 { break },
                }
                waiting.extend(received.drain(..));
            }
            let gathering = self.gather(&mut waiting, &mut queue, &mut slot);
            // What was gathered stays in `waiting` when the time is up.
            timeout(SMALL_WAIT, gathering).await.ok();
            self.refuse_stale(&mut waiting);
            self.refuse_without_permit(&mut waiting);
            self.refuse_if_disk_full(&mut waiting);
            self.refuse_too_large(&mut waiting);
            if !waiting.is_empty() {
                self.propose(&mut waiting, slot).await;
            }
        }
        for proposal in waiting {
            (proposal.reply)(self.not_leader());
        }
        queue.close();
        while let Some(proposal) = queue.recv().await {
            (proposal.reply)(self.not_leader());
        }
    }

    /// Collects more proposals until the entry is full, or `slots` lets a small entry start.
    async fn gather(&self, waiting: &mut VecDeque<Proposal>, queue: &mut mpsc::Receiver<Proposal>, slot: &mut Slot) {
        let mut bytes: usize = waiting.iter().map(|proposal| proposal.entry.len()).sum();
        loop {
            while waiting.len() < RECV_MAX
                && let Ok(proposal) = queue.try_recv()
            {
                bytes += proposal.entry.len();
                waiting.push_back(proposal);
            }
            if waiting.len() >= RECV_MAX || self.slots.is_full(bytes) {
                return;
            }
            tokio::select! {
                biased;
                () = self.slots.admit_small(slot) => return,
                proposal = queue.recv() => match proposal {
                    Some(proposal) => {
                        bytes += proposal.entry.len();
                        waiting.push_back(proposal);
                    }
                    None => return,
                },
            }
        }
    }

    /// Refuses the proposals of a term in which this node no longer leads. They are certainly never appended.
    fn refuse_stale(&self, waiting: &mut VecDeque<Proposal>) {
        let leader_term = self.term_if_leader();
        if waiting.iter().all(|it| Some(it.term) == leader_term) {
            return;
        }
        let outcome = self.not_leader();
        let (stale, current): (VecDeque<_>, VecDeque<_>) =
            std::mem::take(waiting).into_iter().partition(|proposal| Some(proposal.term) != leader_term);
        *waiting = current;
        for proposal in stale {
            (proposal.reply)(outcome);
        }
    }

    /// Refuses sale proposals while this node may not sell (see `permit`). Callers see it as not being the leader.
    fn refuse_without_permit(&self, waiting: &mut VecDeque<Proposal>) {
        if self.group == ROOT_GROUP || self.permit.is_valid() {
            return;
        }
        for proposal in waiting.drain(..) {
            (proposal.reply)(ProposalOutcome::NotLeader { leader: None });
        }
    }

    /// Refuses sale proposals while the disk has no space for the next segment. The rest of the current segment is
    /// reserved for votes, memberships and the root group, through which an operator frees space.
    fn refuse_if_disk_full(&self, waiting: &mut VecDeque<Proposal>) {
        if self.group == ROOT_GROUP || waiting.is_empty() || !self.log.is_full() {
            return;
        }
        for proposal in waiting.drain(..) {
            (proposal.reply)(ProposalOutcome::DiskFull);
        }
    }

    fn refuse_too_large(&self, waiting: &mut VecDeque<Proposal>) {
        let bytes_max = self.log.entry_bytes_max();
        for proposal in take_oversized(waiting, bytes_max) {
            (proposal.reply)(ProposalOutcome::TooLarge { bytes_max });
        }
    }

    async fn propose(&self, waiting: &mut VecDeque<Proposal>, slot: Slot) {
        let bytes_max = self.entry_bytes_max.min(self.log.entry_bytes_max());
        let (term, entry, replies) = merge(waiting, bytes_max);
        self.metrics.observe_entry(replies.len());
        let deadline = Instant::now() + self.proposal_timeout;
        let id = self.outstanding.insert(term, deadline, replies, slot);
        let outstanding = self.outstanding.clone();
        let responder = Callback::new(move |result| outstanding.resolve(id, outcome::<R>(result)));
        let writing = self.raft.write(Payload(entry)).with_leader(CommittedLeaderId::new(term)).responder(responder);
        // A stopped replica drops the responder, which notifies the callers.
        writing.await.ok();
    }

    fn term_if_leader(&self) -> Option<Term> {
        let leadership = *self.leadership.borrow();
        (leadership.leader == Some(self.node)).then_some(leadership.term)
    }

    fn not_leader(&self) -> ProposalOutcome {
        let leader = self.leadership.borrow().leader;
        ProposalOutcome::NotLeader { leader: leader.filter(|id| *id != self.node) }
    }
}

/// Waits until the replica stops, which closes the leadership channel.
async fn until_stopped(leadership: &mut watch::Receiver<Leadership>) {
    while leadership.changed().await.is_ok() {}
}

fn take_oversized(waiting: &mut VecDeque<Proposal>, bytes_max: usize) -> VecDeque<Proposal> {
    let fits = |proposal: &Proposal| proposal.entry.len() <= bytes_max;
    if waiting.iter().all(fits) {
        return VecDeque::new();
    }
    let (fitting, large) = std::mem::take(waiting).into_iter().partition(fits);
    *waiting = fitting;
    large
}

/// Merges leading proposals of one term into an entry of up to `bytes_max`. Returns the term, the entry and the
/// callbacks. A single proposal is not copied.
fn merge(waiting: &mut VecDeque<Proposal>, bytes_max: usize) -> (Term, Bytes, Vec<ProposeReply>) {
    let term = waiting.front().map_or(0, |first| first.term);
    let mut bytes = 0;
    let mut count = 0;
    for proposal in waiting.iter() {
        let fits = count == 0 || bytes + proposal.entry.len() <= bytes_max;
        if !fits || proposal.term != term {
            break;
        }
        bytes += proposal.entry.len();
        count += 1;
    }
    if count == 1
        && let Some(only) = waiting.pop_front()
    {
        return (term, only.entry, vec![only.reply]);
    }
    let mut merged = BytesMut::with_capacity(bytes);
    let mut replies = Vec::with_capacity(count);
    for proposal in waiting.drain(..count) {
        merged.extend_from_slice(&proposal.entry);
        replies.push(proposal.reply);
    }
    (term, merged.freeze(), replies)
}

fn outcome<R: AsyncRuntime>(result: Option<ClientWriteResult<Types<R>>>) -> ProposalOutcome {
    match result {
        Some(Ok(written)) => ProposalOutcome::Committed { index: written.log_id.index },
        // Never appended.
        Some(Err(ClientWriteError::ForwardToLeader(to))) => ProposalOutcome::NotLeader { leader: to.leader_id },
        // A deliberate bug, which only mutation tests enable.
        Some(Err(_)) | None if planted(Bug::DiscardedIsFailed) => ProposalOutcome::NotLeader { leader: None },
        // Discarded here, but perhaps committed elsewhere; or the replica stopped.
        Some(Err(_)) | None => ProposalOutcome::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proposal(term: Term, bytes: &'static [u8]) -> Proposal {
        Proposal { term, entry: Bytes::from_static(bytes), reply: Box::new(|_| {}) }
    }

    #[test]
    fn proposals_are_merged_up_to_the_size_of_an_entry() {
        let mut waiting = VecDeque::from([b"aaa", b"bbb", b"ccc"].map(|it| proposal(7, it)));
        let (term, entry, replies) = merge(&mut waiting, 6);
        assert_eq!((term, &entry[..], replies.len()), (7, &b"aaabbb"[..], 2));
        assert_eq!(waiting.len(), 1);
    }

    #[test]
    fn large_proposal_gets_its_own_entry() {
        let mut waiting: VecDeque<_> = [proposal(7, b"larger"), proposal(7, b"b")].into();
        let (_, entry, replies) = merge(&mut waiting, 2);
        assert_eq!((&entry[..], replies.len()), (&b"larger"[..], 1));
    }

    #[test]
    fn terms_are_not_mixed() {
        let mut waiting: VecDeque<_> = [proposal(7, b"a"), proposal(8, b"b")].into();
        let (term, _, replies) = merge(&mut waiting, 100);
        assert_eq!((term, replies.len()), (7, 1));
    }
}
