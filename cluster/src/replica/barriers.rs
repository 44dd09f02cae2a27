//! Serves read barriers in batches that share one quorum round. A read that arrives during a round waits for the next,
//! because only a round that starts after the read proves leadership for it.
//!
//! `planted` guards deliberate bugs, which only mutation tests enable.

use std::sync::Arc;

use openraft::async_runtime::WatchReceiver;
use openraft::errors::{LinearizableReadError, RaftError};
use openraft::{AsyncRuntime, LinearizerOption, ReadPolicy, ServerState};
use tokio::sync::mpsc;
use tokio::time::{Duration, timeout};

use super::adapter::Adapter;
use super::handle::Barrier;
use crate::bugs::{Bug, planted};
use crate::group::BarrierFailure;
use crate::network::heartbeat_acks::HeartbeatAcks;
use crate::types::Types;

const READERS_PER_ROUND: usize = 4_096;

pub(super) async fn run<R: AsyncRuntime>(
    raft: openraft::Raft<Types<R>, Adapter>,
    acks: Arc<HeartbeatAcks>,
    limit: Duration,
    mut queue: mpsc::Receiver<Barrier>,
) {
    let mut readers = Vec::with_capacity(64);
    while queue.recv_many(&mut readers, READERS_PER_ROUND).await > 0 {
        let outcome = timeout(limit, quorum_round(&raft, &acks, limit)).await;
        let outcome = outcome.unwrap_or(Err(BarrierFailure::Unproved));
        for reader in readers.drain(..) {
            // The reader may have stopped waiting.
            reader.send(outcome).ok();
        }
    }
}

/// Proves that this node still leads, waits until it has applied everything committed so far, and returns that index.
async fn quorum_round<R: AsyncRuntime>(
    raft: &openraft::Raft<Types<R>, Adapter>,
    acks: &HeartbeatAcks,
    limit: Duration,
) -> Result<u64, BarrierFailure> {
    if planted(Bug::ReadUnproved) {
        return unproved(raft);
    }
    let heartbeat_number = acks.next_number();
    let option = LinearizerOption::from(ReadPolicy::ReadIndex).with_wait_timeout(limit);
    let linearizer = match raft.get_read_linearizer(option).await {
        Ok(linearizer) => linearizer,
        Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(to))) => {
            return Err(BarrierFailure::NotLeader { leader: to.leader_id });
        }
        Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => {
            return Err(BarrierFailure::Unproved);
        }
        Err(RaftError::Fatal(_)) => return Err(BarrierFailure::NotLeader { leader: None }),
    };
    let metrics = raft.metrics();
    let leader = metrics.borrow_watched().id;
    let voters = || {
        let config = metrics.borrow_watched().membership_config.clone();
        config.membership().get_joint_config().clone()
    };
    let term = linearizer.read_log_id().committed_leader_id().term;
    // Wait until a majority has acknowledged a heartbeat that was sent after this round began.
    acks.confirm(leader, term, heartbeat_number, voters).await;
    if planted(Bug::ReadOvertakes) {
        return unproved(raft);
    }
    match linearizer.await_ready(raft).await {
        Ok(state) => Ok(state.read_log_id().index()),
        Err(_) => Err(BarrierFailure::NotLeader { leader: None }),
    }
}

/// Responds from the replica's local view, without proof. Only the deliberate bugs use this.
fn unproved<R: AsyncRuntime>(raft: &openraft::Raft<Types<R>, Adapter>) -> Result<u64, BarrierFailure> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    match metrics.state {
        ServerState::Leader => Ok(metrics.last_applied.map_or(0, |id| id.index)),
        _ => Err(BarrierFailure::NotLeader { leader: None }),
    }
}
