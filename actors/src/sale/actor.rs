//! Runs a sale as a ractor actor: startup, shutdown, and the loop that handles its queued messages in *rounds*.
//!
//! The `Owner` holds the sale's state and handles each message. *Notes* are ticks and proposal results, which have
//! their own queue. A sale is *frozen* after a panic in its logic, and *archived* once it has been offloaded from
//! memory.
//!
//! An archived sale is *dormant*: it has no ractor actor, and one plain task serves its mailbox. The `Worker` moves
//! between the two once it has handled the messages with which the sale was archived or loaded. The mailbox stays the
//! same and remembers a wake-up or a stop, so senders notice nothing.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};

use futures::FutureExt as _;
use onsale_cluster::group::Group;
use onsale_core::change::Change;
use onsale_core::ids::{Revision, SaleId};
use onsale_domain::Sale;
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, SpawnErr};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::change_log::ChangeLog;
use super::feed_marks::FeedMarks;
use super::handle::{SaleHandle, Shared};
use super::in_flight::InFlights;
use super::journal::StateImage;
use super::message::{Creation, DeliveryBody, Message, Note};
use super::owner::{Owner, SaleContext, State};
use super::time::SaleTime;
use crate::admission::AdmissionRates;
use crate::leader_task::LeaderTasks;
use crate::mailbox::{Inbox, Mailbox};
use crate::sales::level::GroupLevel;
use crate::sales::supervisor::report_crash;
use crate::size::Size;

pub(crate) struct SpawnArgs {
    pub id: SaleId,
    pub creation: Arc<Creation>,
    pub applied_index: u64,
    pub level: GroupLevel,
    pub origin: Origin,
}

pub(crate) enum Origin {
    Created(Box<Sale>),
    Restored(StateImage, FeedMarks),
    /// The sale has moved from another group. Includes its most recent changes there.
    Moved(Box<Sale>, Vec<Change>),
}

struct SaleActor;

/// The only ractor message. It starts the loop that drains the mailbox.
struct Begin;

/// Holds the worker until `Begin` moves it into its own task. Without the box, every future that it passes through
/// would reserve room for it, in each of thousands of actors.
type ActorState = Option<Box<Worker>>;

struct Worker {
    owner: Owner,
    inbox: Inbox<Message, Note>,
    rounds: u32,
    supervisor: ActorCell,
}

/// Aborts the worker's task on drop. The worker has its own task so that a wake-up polls only the mailbox, and not
/// ractor's ports and supervision.
struct WorkerTask(JoinHandle<Option<Box<Worker>>>);

impl Drop for WorkerTask {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The number of messages after which the actor yields.
const MESSAGES_PER_ROUND: usize = 256;

/// A log entry with this many commands ends the round, so that answers and acknowledgements go out before the next one.
const LONG_COMMANDS: u32 = 256;

/// Only one round in this many is timed, because a sale may run a round for every single command.
const TIMED_EVERY: u32 = 8;

/// The mailbox's capacity. Commands have a separate limit.
const MESSAGES_MAX: usize = 4096;

/// Enough for each seat to be held, sold and returned.
const CHANGES_PER_SEAT: usize = 8;
const CHANGES_MIN: usize = 512;

/// The capacity to which `CHANGES` shrinks after a round.
const CHANGES_BUFFERED: usize = 8192;

thread_local! {
    /// An empty buffer for a round's changes. One for all sales stays in the processor's cache.
    static CHANGES: Cell<Vec<Change>> = const { Cell::new(Vec::new()) };
}

/// Starts the actor of a sale under its supervisor, or leaves an archived sale dormant.
pub(crate) async fn spawn(
    args: SpawnArgs,
    context: SaleContext,
    group: Arc<dyn Group>,
    supervisor: ActorCell,
) -> Result<SaleHandle, SpawnErr> {
    let SpawnArgs { id, creation, applied_index, level, origin } = args;
    let mut recent = Vec::new();
    let group_index = onsale_map::index_in_group(applied_index);
    let mut feed_marks = FeedMarks::new(group_index);
    let state = match origin {
        Origin::Moved(sale, changes) => {
            recent = changes;
            State::live(*sale, context.config.journal_bytes)
        }
        Origin::Created(sale) => State::live(*sale, context.config.journal_bytes),
        Origin::Restored(body, marks) => {
            feed_marks = marks;
            State::from_body(body, context.config.journal_bytes)
        }
    };
    let revision = state.revision();
    if state.is_frozen() {
        context.metrics.observe_frozen();
    }
    let capacity = change_log_capacity(&state, context.config.changes_kept);
    let previous_revision = |first: &Change| Revision(first.revision.0.saturating_sub(1));
    // Seeding the log lets watchers resume after a move.
    let (mut change_log, revisions) = ChangeLog::new(recent.first().map_or(revision, previous_revision), capacity);
    change_log.push(&recent);
    let shared = Arc::new(Shared {
        id,
        group: Arc::clone(&group),
        mailbox: Mailbox::new(MESSAGES_MAX),
        queued: AtomicUsize::new(0),
        queued_max: context.config.queue_commands,
        delivered: AtomicU64::new(0),
        applied: AtomicU64::new(0),
        delivered_index: AtomicU64::new(group_index),
        wake_at_ms: AtomicU64::new(u64::MAX),
        is_listed: AtomicBool::new(false),
        is_frozen: AtomicBool::new(state.is_frozen()),
        latest_revision: revisions,
        watchers: AtomicUsize::new(0),
        leader_tasks: LeaderTasks::default(),
        admission_rates: AdmissionRates::default(),
        references: super::references::Fingerprints::of(&state).into(),
        residence: Default::default(),
        traced: Arc::default(),
        readers: Default::default(),
    });
    let now_ms = state.now_ms();
    let owner = Owner {
        id,
        context,
        group,
        shared: Arc::clone(&shared),
        creation,
        size: state.size().unwrap_or(Size::Small),
        state,
        change_log,
        applied_index,
        feed_marks,
        term: None,
        group_term: None,
        is_fenced: false,
        tail: None,
        was_used: true,
        archive_scans: 0,
        level,
        time: SaleTime::new(now_ms),
        next_proposal: 1,
        waiting: Default::default(),
        backlog: Default::default(),
        in_flight: InFlights::default(),
        group_commit: Default::default(),
        slow_commits: Some(0),
        stalled: None,
        refusals: Default::default(),
        expiring: false,
        meter: Default::default(),
        keys_until_ms: 0,
        scratch: Default::default(),
        normalizer: Default::default(),
        sellers: Default::default(),
        proposed_clock_offset: None,
        holders_compared: None,
        changes: Vec::new(),
    };
    owner.publish_residence(Some(&owner.state));
    let worker = Box::new(Worker { owner, inbox: Inbox::default(), rounds: 0, supervisor });
    if worker.owner.state.is_archived() {
        passivate(worker);
    } else {
        activate(worker).await?;
    }
    Ok(SaleHandle { shared })
}

/// Hands a loaded sale to a new actor. A failure drops the worker, which stops the sale.
async fn activate(worker: Box<Worker>) -> Result<(), SpawnErr> {
    let supervisor = worker.supervisor.clone();
    // The actor is unnamed, because ractor's registry is global and simulated nodes share a process.
    let (actor, _joined) = Actor::spawn_linked(None, SaleActor, Some(worker), supervisor).await?;
    // This fails only if the actor has already stopped.
    let _ = actor.cast(Begin);
    Ok(())
}

/// Hands an archived sale to a plain task, which runs until the sale is loaded or leaves this node.
fn passivate(worker: Box<Worker>) {
    let metrics = Arc::clone(&worker.owner.context.metrics);
    tokio::spawn(async move {
        let loaded = match AssertUnwindSafe(run(worker)).catch_unwind().await {
            Ok(Some(loaded)) => loaded,
            Ok(None) => return,
            Err(panic) => {
                let message = panic.downcast_ref::<String>().map(String::as_str);
                let why = message.or(panic.downcast_ref::<&str>().copied()).unwrap_or("a panic");
                report_crash(&metrics, &why);
                return;
            }
        };
        // Without the box, every dormant task would reserve room for ractor's startup.
        if let Err(error) = Box::pin(activate(loaded)).await {
            report_crash(&metrics, &error);
        }
    });
}

/// A small sale retains fewer changes, because a watcher can cheaply reload all of its seats.
fn change_log_capacity(state: &State, changes_max: usize) -> usize {
    let counts = match state {
        State::Live { sale, .. } => sale.counts(),
        State::Archived(archived) => archived.resident.summary.counts,
        State::Frozen(_) => Default::default(),
    };
    let seats = (counts.free + counts.held + counts.sold + counts.blocked) as usize;
    (seats * CHANGES_PER_SEAT).max(CHANGES_MIN).min(changes_max)
}

impl Actor for SaleActor {
    type Msg = Begin;
    type State = ActorState;
    type Arguments = ActorState;

    async fn pre_start(&self, _: ActorRef<Begin>, state: ActorState) -> Result<ActorState, ActorProcessingErr> {
        Ok(state)
    }

    /// Runs the worker until the sale is archived or leaves this node.
    async fn handle(&self, actor: ActorRef<Begin>, _: Begin, state: &mut ActorState) -> Result<(), ActorProcessingErr> {
        let Some(worker) = state.take() else {
            return Ok(());
        };
        let mut task = WorkerTask(tokio::spawn(run(worker)));
        match (&mut task.0).await {
            Ok(archived) => {
                if let Some(worker) = archived {
                    passivate(worker);
                }
                actor.stop(None);
                Ok(())
            }
            Err(error) => match error.try_into_panic() {
                Ok(panic) => std::panic::resume_unwind(panic),
                Err(cancelled) => Err(cancelled.into()),
            },
        }
    }
}

/// Serves the mailbox. Returns the worker, with an empty inbox, once its sale has been archived or loaded. Returns
/// `None` if the sale has stopped.
async fn run(mut worker: Box<Worker>) -> Option<Box<Worker>> {
    let was_archived = worker.owner.state.is_archived();
    let shared = Arc::clone(&worker.owner.shared);
    while shared.mailbox.wait().await {
        worker.owner.prefetch();
        shared.mailbox.take(&mut worker.inbox);
        while run_round(&mut worker) {
            tokio::task::yield_now().await;
        }
        if worker.owner.state.is_archived() {
            worker.inbox = Inbox::default();
            shared.mailbox.shrink();
        }
        if let Some(commands) = worker.owner.commands_awaited() {
            shared.mailbox.set_wake_threshold(commands);
        }
        if worker.owner.state.is_archived() != was_archived {
            return Some(worker);
        }
    }
    None
}

impl Drop for Worker {
    /// Answers all waiting callers, however the actor stops.
    fn drop(&mut self) {
        let Worker { owner, inbox, .. } = self;
        let remaining = owner.shared.mailbox.close();
        let messages = std::mem::take(&mut inbox.messages).into_iter().chain(remaining.messages);
        let has_failed = std::thread::panicking();
        // The same bug may panic again, and a second uncaught panic would abort the process.
        let result = catch_unwind(AssertUnwindSafe(|| {
            if has_failed {
                owner.report_failure();
            }
            owner.shut_down(messages);
        }));
        if result.is_err() {
            tracing::error!(sale = owner.id.0, "cannot notify all callers of a failed actor");
        }
        owner.publish_residence(None);
        if owner.state.is_frozen() {
            owner.context.metrics.observe_unfrozen();
        }
    }
}

/// Handles up to one round of messages from the inbox. Returns whether any remain.
fn run_round(worker: &mut Worker) -> bool {
    let Worker { owner, inbox, rounds, .. } = worker;
    let is_timed = rounds.is_multiple_of(TIMED_EVERY);
    *rounds = rounds.wrapping_add(1);
    let has_waiting_room = owner.has_waiting_room();
    // A sale with a waiting room times every round, to measure how busy it is.
    let started = (is_timed || has_waiting_room).then(Instant::now);
    owner.changes = CHANGES.take();
    let mut prefetched = 0;
    for number in 0..MESSAGES_PER_ROUND {
        if number >= prefetched {
            prefetched = number + owner.prefetch_for(&inbox.messages);
        }
        let Some(message) = inbox.messages.pop_front() else {
            break;
        };
        let is_long = is_long(&message);
        owner.handle(message);
        if is_long {
            break;
        }
    }
    // Notes come last, because a proposal's result must be handled after its log entry.
    if inbox.messages.is_empty() {
        for note in inbox.notes.drain(..) {
            owner.note(note);
        }
    }
    owner.finish_round();
    debug_assert!(owner.changes.is_empty());
    owner.changes.shrink_to(CHANGES_BUFFERED);
    CHANGES.set(std::mem::take(&mut owner.changes));
    if let Some(started) = started {
        let elapsed = started.elapsed();
        if is_timed {
            owner.context.metrics.observe_round(elapsed);
        }
        if has_waiting_room {
            owner.meter.record_busy(elapsed);
        }
    }
    !inbox.messages.is_empty()
}

fn is_long(message: &Message) -> bool {
    let Message::Deliver(delivery) = message else {
        return false;
    };
    matches!(delivery.body, DeliveryBody::Commands { count, .. } if count >= LONG_COMMANDS)
}
