//! Transactions: two-phase commit over messages.
//!
//! ```text
//!   coordinator                        each participant
//!   prepares its part   ── Prepare ──► prepares its part, or refuses
//!   decides and settles ◄── Status ──
//!                       ── Status ───► settles
//!   finishes            ◄── Status ──
//! ```
//!
//! One rule covers every step, also after a loss of data: an actor that hears of a higher [`Status`] than its own rises
//! to it. A participant answers each update with its status, and the coordinator announces each change of its own.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::{Protocol, Serial};
use crate::command::service::check_len;
use crate::command::work::Context;
use crate::command::{Message, Work};
use crate::sale::Sale;

/// The coordinator aborts if a participant has not voted within this time. A prepared participant never times out.
pub const DECIDE_WITHIN_MS: u64 = 30_000;
/// An actor keeps at least this many closed transactions, and all that are younger than `CLOSED_KEPT_MS`.
const CLOSED_KEPT: usize = 4_096;
const CLOSED_KEPT_MS: u64 = 3_600_000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct TransactionId {
    pub serial: Serial,
    pub coordinator: SaleId,
}

/// All of a transaction. Each of its actors keeps a copy, so one survivor is enough to complete it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    pub coordinator: SaleId,
    pub participants: Vec<SaleId>,
    pub work: Work,
}

/// How far a transaction has come in one actor, in rising order. A commit outranks an abort, because a buyer may have
/// seen it. The two meet only after a loss of data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    Prepared,
    Aborted {
        refusal: Refusal,
    },
    Committed,
    /// It was committed, but a lost part cannot be redone.
    Reversed {
        refusal: Refusal,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Update {
    Prepare {
        plan: Arc<Plan>,
    },
    /// A vote, a decision, or the confirmation of one.
    Status {
        status: Status,
    },
    /// A status for a peer that may not know the transaction.
    Recap {
        plan: Arc<Plan>,
        status: Status,
    },
}

/// One actor's record of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    pub actor: SaleId,
    pub plan: Arc<Plan>,
    pub status: Status,
    /// When this actor reached the status.
    pub changed: Serial,
    /// In the coordinator, the participants that have not reported this status.
    pub waiting: BTreeSet<SaleId>,
}

stored!(TransactionId: serial coordinator);
stored!(Plan: coordinator participants work);
stored!(Status: 1 Prepared, 2 Aborted { refusal }, 3 Committed, 4 Reversed { refusal });
stored!(Update: 1 Prepare { plan }, 2 Status { status }, 3 Recap { plan status });
stored!(Transaction: actor plan status changed waiting);

impl Status {
    pub fn rank(self) -> u8 {
        match self {
            Status::Prepared => 0,
            Status::Aborted { .. } => 1,
            Status::Committed => 2,
            Status::Reversed { .. } => 3,
        }
    }

    pub(crate) fn aborted(event: SaleId, why: Rejection) -> Status {
        Status::Aborted { refusal: Refusal { event, why } }
    }
}

impl Transaction {
    pub fn is_coordinator(&self) -> bool {
        self.actor == self.plan.coordinator
    }

    /// Returns the update that reports its status. A sole participant may add details to the plan, so its vote carries
    /// the plan. So does the commit, in case the participant has lost those details and voted again.
    fn report(&self) -> Update {
        let (plan, status) = (Arc::clone(&self.plan), self.status);
        let with_plan = if self.is_coordinator() { Status::Committed } else { Status::Prepared };
        if status == with_plan && plan.participants.len() == 1 {
            Update::Recap { plan, status }
        } else {
            Update::Status { status }
        }
    }

    /// Returns the log time at which this actor aborts the transaction, if it may.
    fn deadline_ms(&self) -> Option<u64> {
        let may_abort = self.is_coordinator() || planted(Bug::ParticipantTimesOut);
        let deadline_ms = self.changed.issued_at_ms().saturating_add(DECIDE_WITHIN_MS);
        (may_abort && self.status == Status::Prepared).then_some(deadline_ms)
    }

    pub(super) fn context<'a>(&'a self, id: TransactionId, changes: &'a mut Vec<Change>) -> Context<'a> {
        Context { actor: self.actor, id, plan: &self.plan, changes }
    }
}

impl Protocol {
    pub fn overdue(&self, now_ms: u64) -> impl Iterator<Item = (&TransactionId, &Transaction)> {
        self.open.iter().filter(move |(_, it)| it.deadline_ms().is_some_and(|at_ms| at_ms <= now_ms))
    }

    /// Stores a record as open or closed, and forgets the oldest closed ones if there are too many.
    pub fn store(&mut self, id: TransactionId, record: Transaction) {
        if record.status == Status::Prepared || !record.waiting.is_empty() {
            self.closed.remove(&id);
            self.open.insert(id, record);
            return;
        }
        self.open.remove(&id);
        let recent_ms = record.changed.issued_at_ms().saturating_sub(CLOSED_KEPT_MS);
        let is_new = self.closed.insert(id, record).is_none();
        if is_new && self.closed.len().is_multiple_of(CLOSED_KEPT) {
            let mut times = Vec::from_iter(self.closed.values().map(|it| it.changed.issued_at_ms()));
            let surplus = times.len().saturating_sub(CLOSED_KEPT);
            let (_, oldest_kept_ms, _) = times.select_nth_unstable(surplus);
            let kept_from_ms = recent_ms.min(*oldest_kept_ms);
            self.closed.retain(|_, it| it.changed.issued_at_ms() >= kept_from_ms);
        }
    }
}

/// The maximum number of events in a season ticket.
pub const EVENTS_MAX: usize = 64;

/// Which event refused a transaction, and why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal {
    pub event: SaleId,
    pub why: Rejection,
}

stored!(Refusal: event why);

impl Sale {
    /// Begins a transaction whose part in this actor, the coordinator, is prepared.
    pub(crate) fn begin_transaction(&mut self, plan: Plan, changes: &mut Vec<Change>) -> TransactionId {
        let (serial, coordinator, plan) = (self.next_serial(), plan.coordinator, Arc::new(plan));
        let id = TransactionId { serial, coordinator };
        let record = self.new_record(coordinator, Arc::clone(&plan), Status::Prepared);
        self.announce_status(id, record, Update::Prepare { plan }, changes);
        id
    }

    pub(crate) fn new_record(&mut self, actor: SaleId, plan: Arc<Plan>, status: Status) -> Transaction {
        Transaction { actor, plan, status, changed: self.next_serial(), waiting: BTreeSet::new() }
    }

    pub(crate) fn receive_update(
        &mut self,
        from: SaleId,
        actor: SaleId,
        id: TransactionId,
        update: Update,
        changes: &mut Vec<Change>,
    ) {
        let Some(mut record) = self.protocol().transaction(id).cloned() else {
            match update {
                Update::Prepare { plan } => self.vote(actor, id, plan, changes),
                Update::Recap { plan, status } => self.recover_transaction(actor, id, plan, status, changes),
                // This actor has lost the transaction, and the sender's resolver follows with a recap.
                Update::Status { .. } => {}
            }
            return;
        };
        if let Update::Recap { plan, .. } = &update
            && (record.plan.participants == [from] || record.status != Status::Prepared)
            && record.status.rank() < Status::Committed.rank()
        {
            // Before a commit, adopt the details in the sender's plan. While prepared, only a sole participant's count.
            record.plan = Arc::clone(plan);
        }
        let peer_status = match update {
            Update::Prepare { .. } => Status::Prepared,
            Update::Status { status } | Update::Recap { status, .. } => status,
        };
        let status = record.status;
        let confirms = peer_status.rank() == status.rank()
            || planted(Bug::RefusalCountsAsVote) && record.is_coordinator() && status == Status::Prepared;
        if record.is_coordinator() && confirms {
            if record.waiting.remove(&from) {
                self.store_and_continue(id, record, changes);
            }
        } else if peer_status.rank() > status.rank() {
            self.raise_status(id, record, peer_status, changes);
        } else if !record.is_coordinator() || matches!(update, Update::Recap { .. }) {
            // A vote that an abort has overtaken needs no answer, but a participant that has lost the decision does.
            let update = record.report();
            self.send(from, Message::Transaction { id, update });
        }
    }

    pub(super) fn vote(&mut self, actor: SaleId, id: TransactionId, plan: Arc<Plan>, changes: &mut Vec<Change>) {
        let mut record = self.new_record(actor, plan, Status::Prepared);
        if let Some(work) = record.plan.work.part().with_details(self) {
            Arc::make_mut(&mut record.plan).work = work;
        }
        let prepared = record.plan.work.part().prepare(self, &mut record.context(id, changes));
        if let Err(why) = prepared {
            record.status = Status::aborted(actor, why);
        }
        let update = record.report();
        self.announce_status(id, record, update, changes);
    }

    /// Brings this actor's part to a higher status, and announces the result.
    pub(crate) fn raise_status(
        &mut self,
        id: TransactionId,
        mut record: Transaction,
        status: Status,
        changes: &mut Vec<Change>,
    ) {
        record.changed = self.next_serial();
        let (part, mut cx) = (record.plan.work.part(), record.context(id, changes));
        match (record.status, status) {
            (Status::Prepared, Status::Committed) => part.commit(self, &mut cx),
            (Status::Prepared, Status::Aborted { refusal }) => part.abort(self, &mut cx, refusal),
            _ => return self.repair_part(id, record, status, changes),
        }
        record.status = status;
        let update = record.report();
        self.announce_status(id, record, update, changes);
    }

    /// Sends an update from the coordinator to all participants, or from a participant to the coordinator.
    pub(super) fn announce_status(
        &mut self,
        id: TransactionId,
        mut record: Transaction,
        update: Update,
        changes: &mut Vec<Change>,
    ) {
        let message = Message::Transaction { id, update };
        if record.is_coordinator() {
            record.waiting = record.plan.participants.iter().copied().collect();
            for participant in &record.waiting {
                self.send(*participant, message.clone());
            }
        } else {
            self.send(record.plan.coordinator, message);
        }
        self.store_and_continue(id, record, changes);
    }

    /// Stores a record. A coordinator that has heard from all participants then decides, or finishes.
    pub(super) fn store_and_continue(&mut self, id: TransactionId, record: Transaction, changes: &mut Vec<Change>) {
        let has_all_replies = record.waiting.is_empty()
            || planted(Bug::FirstVoteDecides) && record.waiting.len() < record.plan.participants.len();
        let complete = (record.is_coordinator() && has_all_replies).then(|| record.clone());
        self.protocol_mut().store(id, record);
        let Some(record) = complete else {
            return;
        };
        let (part, mut cx) = (record.plan.work.part(), record.context(id, changes));
        if record.status != Status::Prepared {
            return part.finish(self, &mut cx);
        }
        let decision = match part.check_commit(self, &cx) {
            Ok(()) => Status::Committed,
            Err(why) => Status::aborted(record.actor, why),
        };
        self.raise_status(id, record, decision, changes);
    }

    pub fn check_no_import(&self) -> Result<(), Rejection> {
        match self.after_sale_header().imports.current {
            Some(_) => Err(Rejection::ImportUnderWay),
            None => Ok(()),
        }
    }
}

/// Splits the events of a new season ticket into the first and the rest. There must be at least two, all distinct.
pub(crate) fn first_and_others(events: &[SaleId]) -> Result<(SaleId, &[SaleId]), Rejection> {
    check_len(events.len(), EVENTS_MAX)?;
    let mut sorted = events.to_vec();
    sorted.sort_unstable();
    match events {
        [first, others @ ..] if !others.is_empty() && sorted.is_sorted_by(|a, b| a < b) => Ok((*first, others)),
        _ => Err(Rejection::EmptyHold),
    }
}
