//! The relay: the leader task that delivers an actor's messages, and aborts its overdue transactions.
//!
//! Its work is derived from replicated state (`onsale_domain::protocol`), so the next leader continues. Each peer has a
//! task of its own, so one that does not respond delays no other.

pub mod legacy;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::packages::seasons::StepReply;
use onsale_domain::protocol::Batch;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::leader_task::LeaderTask;
use crate::sale::SaleHandle;

/// A client for the leader of any actor, on this node or another.
#[async_trait]
pub trait SaleClient: Send + Sync {
    /// Works like `ask`, and also returns the number of seats in the answer, if the client knows it.
    async fn ask_for_seats(&self, event: SaleId, command: &Service) -> (StepReply, Option<u32>) {
        (self.ask(event, command).await, None)
    }

    /// Sends a command and returns its answer within a few seconds.
    async fn ask(&self, event: SaleId, command: &Service) -> StepReply;

    /// Returns the Raft term of the last forced takeover that has started, or 0.
    fn takeover_term(&self) -> u64 {
        0
    }
}

/// Set once, when the node has started.
pub(crate) type SaleClientSlot = Arc<OnceLock<Arc<dyn SaleClient>>>;

/// The polling interval doubles from the minimum to the maximum while there is no job to start.
const POLL_MIN: Duration = Duration::from_millis(2);
const POLL_MAX: Duration = Duration::from_millis(32);
/// The delay after a job that made no progress.
const BACK_OFF: Duration = Duration::from_millis(250);
const JOBS_MAX: usize = 256;

/// Jobs with the same key run one after another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Expiry,
    Import,
    Seasons,
    Peer(SaleId),
    Legacy(legacy::Key),
}

/// `resolved_term` is the term of the last forced takeover from which the actor has recovered.
enum Job {
    Expire { resolved_term: u64 },
    Import(Box<Service>),
    AdvanceSeasons,
    Deliver { batch: Batch, resolved_term: u64 },
    Legacy(Box<legacy::Job>),
}

#[inline]
pub(crate) fn is_needed(sale: &Sale) -> bool {
    let has_import = sale.after_sale_header().imports.current.is_some();
    has_import || !sale.protocol().is_idle() || sale.has_seasons_due() || legacy::is_needed(sale)
}

/// Delivers a batch and acknowledges it. Returns whether both succeeded.
pub async fn deliver(actors: &dyn SaleClient, batch: &Batch) -> bool {
    let is_gone = match actors.ask(batch.to, &batch.delivery()).await {
        StepReply::Done => false,
        StepReply::Gone => true,
        StepReply::Refused(_) | StepReply::Nothing => return false,
    };
    actors.ask(batch.from, &batch.acknowledgement(is_gone)).await == StepReply::Done
}

/// Returns the jobs that can start beside the `busy` ones. They begin after `last` and wrap around, so that none
/// starves.
fn due_jobs(sale: &Sale, actor: SaleId, now_ms: u64, busy: &[Key], last: Key) -> Vec<(Key, Job)> {
    let protocol = sale.protocol();
    let mut keys = Vec::from_iter(protocol.overdue(now_ms).next().map(|_| Key::Expiry));
    keys.push(Key::Import);
    keys.extend(sale.can_advance_seasons().then_some(Key::Seasons));
    keys.extend(protocol.outgoing.keys().copied().map(Key::Peer));
    keys.extend(legacy::keys(sale).map(Key::Legacy));
    keys.retain(|key| busy.binary_search(key).is_err());
    keys.sort_by_key(|key| (*key <= last, *key));
    let jobs = keys.into_iter().filter_map(|key| {
        let job = match key {
            Key::Expiry => Job::Expire { resolved_term: protocol.takeover_term },
            Key::Import => Job::Import(Box::new(sale.import_command_due(now_ms)?)),
            Key::Seasons => Job::AdvanceSeasons,
            Key::Peer(peer) => {
                Job::Deliver { batch: protocol.next_batch(actor, peer), resolved_term: protocol.takeover_term }
            }
            Key::Legacy(key) => Job::Legacy(Box::new(legacy::job(sale, key, now_ms)?)),
        };
        Some((key, job))
    });
    jobs.take(JOBS_MAX - busy.len()).collect()
}

async fn perform(actors: Arc<dyn SaleClient>, actor: SaleId, job: Job) {
    let has_advanced = match job {
        // A takeover may have lost a decision to commit, so nothing expires until the actor has recovered.
        Job::Expire { resolved_term } => {
            resolved_term >= actors.takeover_term()
                && actors.ask(actor, &Service::ExpireTransactions).await == StepReply::Done
        }
        Job::Import(command) => actors.ask(actor, &command).await == StepReply::Done,
        Job::AdvanceSeasons => actors.ask(actor, &Service::AdvanceSeasons).await == StepReply::Done,
        // A takeover may also have lost the report that a gift card is spent.
        Job::Deliver { batch, resolved_term } => {
            (resolved_term >= actors.takeover_term() || !batch.grants_gift_card()) && deliver(&*actors, &batch).await
        }
        Job::Legacy(job) => job.perform(&*actors).await,
    };
    if !has_advanced {
        sleep(BACK_OFF).await;
    }
}

/// Runs until the actor has no work under way, or this replica no longer leads it.
pub(crate) async fn run(sale: SaleHandle, actors: SaleClientSlot) {
    let mut tasks: BTreeMap<Key, JoinHandle<()>> = BTreeMap::new();
    let (actor, mut last, mut pause) = (sale.id(), Key::Expiry, POLL_MIN);
    while let Some(actors) = actors.get() {
        tasks.retain(|_, task| !task.is_finished());
        let busy = Vec::from_iter(tasks.keys().copied());
        let read = sale
            .read_as_leader(move |sale, now_ms| is_needed(sale).then(|| due_jobs(sale, actor, now_ms, &busy, last)));
        let Some(jobs) = read.await.ok().flatten().flatten() else {
            break;
        };
        pause = POLL_MAX.min(pause * 2);
        for (key, job) in jobs {
            (last, pause) = (key, POLL_MIN);
            tasks.insert(key, tokio::spawn(perform(Arc::clone(actors), actor, job)));
        }
        sleep(pause).await;
    }
    tasks.values().for_each(JoinHandle::abort);
    sale.shared.leader_tasks.mark_stopped(LeaderTask::Relay);
}
