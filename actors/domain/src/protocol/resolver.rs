//! Completes, compensates or reports the transactions of which a loss of data has left only a part.
//!
//! Each actor sends its peers a *recap* (plan and status) of each recent transaction. If any actor has committed, the
//! others redo their parts. If one cannot, the others compensate. What changes is recorded as a [`Discrepancy`].

use std::sync::Arc;

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use onsale_core::stored::is_default;

use super::{Plan, Protocol, Refusal, Serial, Status, Transaction, TransactionId, Update};
use crate::command::Service;
use crate::sale::Sale;

/// Events are reinstated one by one, and `orders reinstate` starts the resolver after the last. If that command is
/// interrupted, the resolver starts after this time.
const REINSTATE_WITHIN_MS: u64 = 600_000;

/// Something that an operator should know after a loss of data. It is kept until they dismiss it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Discrepancy {
    pub serial: Serial,
    /// The kind of work, such as "exchange".
    pub subject: String,
    pub orders: Vec<(SaleId, OrderId)>,
    pub finding: Finding,
}

/// What happened to the reporting actor's part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// It was lost, and has been carried out again.
    Redone,
    /// It was lost, and cannot be carried out again.
    Lost { why: Rejection },
    /// It has been undone, because the peer's part is lost.
    Compensated { peer: SaleId },
    /// It stays in effect, although the peer's part is lost.
    Kept { peer: SaleId },
    /// A shared limit is exceeded by this many uses, or minor units of a budget.
    Overspent { excess: i64 },
}

stored!(Discrepancy: serial subject orders finding);
stored!(Finding:
    1 Redone,
    2 Lost { why },
    3 Compensated { peer },
    4 Kept { peer },
    9 Overspent { excess },
);

impl Protocol {
    pub fn needs_attention(&self) -> bool {
        !self.is_idle() || self.reinstated_at_ms.is_some() || !self.discrepancies.is_empty()
    }

    pub fn transactions(&self) -> impl Iterator<Item = (&TransactionId, &Transaction)> {
        self.open.iter().chain(&self.closed)
    }
}

impl Sale {
    /// Returns the command that starts the resolver, if that is due. `term` is that of the last forced takeover.
    pub fn due_resolution(&self, term: u64, now_ms: u64) -> Option<Service> {
        let protocol = self.protocol();
        let is_due = match protocol.reinstated_at_ms {
            Some(at_ms) => at_ms.saturating_add(REINSTATE_WITHIN_MS) <= now_ms,
            None => protocol.takeover_term < term && !is_default(&self.extensions),
        };
        let epoch = now_ms.max(protocol.serial.epoch.saturating_add(1));
        is_due.then_some(Service::ResolveTakeover { epoch, term, events: Vec::new() })
    }

    /// Restores the transactions and discrepancies of reinstated orders. If only a peer's part was reinstated, that
    /// peer's recap leads to a redo here.
    pub fn reinstate_transactions(
        &mut self,
        recorded: &Protocol,
        is_reinstated: impl Fn(OrderId) -> bool,
        now_ms: u64,
    ) {
        let mut records = Vec::from_iter(recorded.transactions());
        records.sort_by_key(|(_, it)| it.changed.number);
        for (&id, record) in records {
            let known = self.protocol().transaction(id);
            if record.status.rank() >= Status::Committed.rank()
                && known.is_none_or(|it| it.status.rank() < record.status.rank())
                && record.plan.work.part().is_applied(self, &record.context(id, &mut Vec::new()))
            {
                let record = self.new_record(record.actor, Arc::clone(&record.plan), record.status);
                self.protocol_mut().store(id, record);
            }
        }
        for found in &recorded.discrepancies {
            if found.orders.iter().any(|(_, order)| is_reinstated(*order)) {
                self.report_discrepancy(&found.subject, found.orders.clone(), found.finding.clone());
            }
        }
        self.protocol_mut().reinstated_at_ms = Some(now_ms);
    }

    /// Ends a transaction that was open at a restore point as this actor's `later` record shows. Running it again could
    /// give another result, and the orders that followed could then not be reinstated.
    pub fn repeat_outcome(&mut self, id: TransactionId, later: &Transaction) {
        let changes = &mut Vec::new();
        if later.status == Status::Committed && self.protocol().transaction(id).is_none() {
            self.recover_transaction(later.actor, id, Arc::clone(&later.plan), Status::Prepared, changes);
        }
        let record = self.protocol().transaction(id).cloned();
        if let Some(record) = record.filter(|it| it.status.rank() < later.status.rank()) {
            let plan = Arc::clone(&later.plan);
            self.raise_status(id, Transaction { plan, ..record }, later.status, changes);
        }
    }

    /// Records a discrepancy, unless the same one is listed.
    pub(crate) fn report_discrepancy(&mut self, subject: &str, orders: Vec<(SaleId, OrderId)>, finding: Finding) {
        let is_same = |it: &Discrepancy| it.orders == orders && it.finding == finding && it.subject == subject;
        if !self.protocol().discrepancies.iter().any(is_same) {
            let discrepancy = Discrepancy { serial: self.next_serial(), subject: subject.to_owned(), orders, finding };
            self.protocol_mut().discrepancies.push(discrepancy);
        }
    }

    /// Recaps the open transactions and those that changed since `since_ms`, in the order in which they happened here.
    pub(crate) fn restate_transactions(&mut self, since_ms: u64, changes: &mut Vec<Change>) {
        let protocol = self.protocol();
        let recent = protocol.closed.iter().filter(|(_, it)| it.changed.issued_at_ms() >= since_ms);
        let recent = recent.filter(|(_, it)| it.is_coordinator() || !planted(Bug::OnlyCoordinatorRecaps));
        let mut records = Vec::from_iter(recent.chain(&protocol.open).map(|(id, it)| (*id, it.clone())));
        records.sort_by_key(|(_, it)| it.changed.number);
        for (id, mut record) in records {
            if record.status == Status::Prepared {
                // The participants get their full time to vote again.
                record.changed = self.next_serial();
            }
            self.recap(id, record, changes);
        }
    }

    /// Handles the recap of a transaction that this actor has lost, or has forgotten because it is old.
    pub(super) fn recover_transaction(
        &mut self,
        actor: SaleId,
        id: TransactionId,
        plan: Arc<Plan>,
        peer_status: Status,
        changes: &mut Vec<Change>,
    ) {
        // A coordinator without a record cannot have decided to commit, unless a participant says so.
        let presumed = Status::aborted(actor, Rejection::SeasonTimedOut);
        let mut record = self.new_record(actor, plan, presumed);
        // After an abort, a part that is in effect belongs to a later attempt.
        if !matches!(peer_status, Status::Aborted { .. })
            && record.plan.work.part().is_applied(self, &record.context(id, changes))
        {
            record.status = Status::Committed;
        } else if peer_status == Status::Prepared && !record.is_coordinator() {
            return self.vote(actor, id, record.plan, changes);
        }
        if peer_status.rank() > record.status.rank() {
            self.repair_part(id, record, peer_status, changes);
        } else {
            self.recap(id, record, changes);
        }
    }

    /// Makes a change of status that only a loss of data can cause.
    pub(super) fn repair_part(
        &mut self,
        id: TransactionId,
        mut record: Transaction,
        mut status: Status,
        changes: &mut Vec<Change>,
    ) {
        let (part, mut cx) = (record.plan.work.part(), record.context(id, changes));
        let finding = match (record.status, status) {
            (Status::Prepared, Status::Reversed { refusal }) => {
                part.abort(self, &mut cx, refusal);
                None
            }
            (Status::Committed, Status::Reversed { refusal }) => {
                let peer = refusal.event;
                Some(if part.undo(self, &mut cx, refusal) {
                    Finding::Compensated { peer }
                } else {
                    Finding::Kept { peer }
                })
            }
            (_, Status::Committed) if !part.is_applied(self, &cx) && !planted(Bug::LostPartIgnored) => {
                Some(match part.redo(self, &mut cx) {
                    Ok(()) => Finding::Redone,
                    Err(why) if !part.is_reversed_by(why) => Finding::Lost { why },
                    Err(why) => {
                        let refusal = Refusal { event: record.actor, why };
                        status = Status::Reversed { refusal };
                        Finding::Lost { why }
                    }
                })
            }
            _ => None,
        };
        if matches!(status, Status::Reversed { .. }) && !part.is_applied(self, &cx) {
            part.write_off(self, &cx);
        }
        if let Some(finding) = finding {
            self.report_discrepancy(part.name(), record.plan.orders(), finding);
        }
        if matches!(status, Status::Reversed { .. }) {
            self.protocol_mut().abandon_watched_orders(&record.plan);
        }
        record.status = status;
        self.recap(id, record, changes);
    }

    pub(crate) fn recap(&mut self, id: TransactionId, record: Transaction, changes: &mut Vec<Change>) {
        let (plan, status) = (Arc::clone(&record.plan), record.status);
        self.announce_status(id, record, Update::Recap { plan, status }, changes);
    }

    /// Stops waiting for a peer that does not exist, and reports the transactions that were committed with it.
    pub(crate) fn abandon_transactions(&mut self, peer: SaleId, changes: &mut Vec<Change>) {
        let shared = self.protocol().transactions();
        let shared = shared.filter(|(id, it)| id.coordinator == peer || it.waiting.contains(&peer));
        for (id, mut record) in Vec::from_iter(shared.map(|(id, it)| (*id, it.clone()))) {
            if record.status == Status::Prepared {
                self.raise_status(id, record, Status::aborted(peer, Rejection::EventCancelled), changes);
                continue;
            }
            let is_reported = record.status == Status::Committed && !self.seating.rules().test_mode;
            if is_reported {
                self.report_discrepancy(record.plan.work.name(), record.plan.orders(), Finding::Kept { peer });
            }
            record.waiting.remove(&peer);
            self.store_and_continue(id, record, changes);
            // The next run of the resolver would report it again.
            if is_reported {
                self.protocol_mut().closed.remove(&id);
            }
        }
    }
}
