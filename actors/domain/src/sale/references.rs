//! Lets a partner identify a call by a *reference* of its own choosing, which replaces the idempotency key and later
//! finds the order.
//!
//! The node that is called derives a key from the reference, and stores the text in the command record's field for the
//! audit principal. Such a call bypasses the idempotency table, whose entries expire. Its success is stored with its
//! `Subject`, a hold or an order, and a hold passes its calls on to its order. Rejections are not stored.

pub mod attempt;
pub(crate) mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::change::{Change, Fact};
use onsale_core::digest::mix;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::outcome::Outcome;
use onsale_core::rejection::Rejection;
use onsale_core::violation::InvariantReporter;
pub use table::References;
use table::{Call, Subject};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::command::{Command, CommandKind, Request, Retry, Service};
use crate::sale::Sale;
use crate::sale::parts::OrderBook;

/// Precedes a reference in a record. No encoded principal begins with it.
pub const MARKER: u8 = 0;
/// A subject with this many calls accepts only those that return seats, whose number is bounded anyway.
const CALLS_MAX: usize = 1_024;
/// The position of the timestamp in an idempotency key.
const KEY_TIME_SHIFT: u32 = 80;

/// Returns the reference that a record has in place of a principal.
pub fn parse(principal: &[u8]) -> Option<&str> {
    str::from_utf8(principal.strip_prefix(&[MARKER])?).ok()
}

/// Returns a short hash by which a reference is indexed. Different references can share it.
pub fn fingerprint(partner: PartnerId, reference: &str) -> u32 {
    xxh3_64_with_seed(reference.as_bytes(), partner.0.into()) as u32
}

pub fn applies_to(command: &Command<'_>) -> bool {
    subject_of(PartnerId(0), command).is_some()
}

/// Returns a command's subject, and whether the command creates it.
fn subject_of(partner: PartnerId, command: &Command<'_>) -> Option<(Subject, bool)> {
    let new_hold = |id: &HoldId| Some((Subject::hold(partner, *id), true));
    let of_hold = |id: &HoldId| Some((Subject::hold(partner, *id), false));
    let new_order = |id: &OrderId| Some((Subject::order(partner, *id), true));
    let of_order = |id: &OrderId| Some((Subject::order(partner, *id), false));
    match command {
        Command::PlaceHold(it) => new_hold(&it.hold),
        Command::ChangeHold(it) => of_hold(&it.hold),
        Command::ExtendHold { hold, .. } | Command::ReleaseHold { hold } | Command::ReleaseSeats { hold, .. } => {
            of_hold(hold)
        }
        Command::ConfirmHold { order, .. } | Command::StartPayment { order, .. } => new_order(order),
        Command::CancelOrder { order } | Command::ReissueTicket { order, .. } => of_order(order),
        Command::Service(service) => match &**service {
            Service::HoldAddOns { hold, .. } | Service::HoldRenewal { hold, .. } => new_hold(hold),
            Service::MakeDeal { params } => new_order(&params.order),
            Service::PayBasket { basket, .. } => new_order(&basket.order),
            Service::RequestExchange { exchange, .. } => new_order(&exchange.trade_in.new_order),
            Service::BuySeason { order, .. } | Service::PaySeason { order, .. } => new_order(order),
            Service::AcceptGift { order, .. }
            | Service::CancelSeason { order, .. }
            | Service::DescribeBuyer { order, .. }
            | Service::DescribeCheckout { order, .. }
            | Service::DescribeOrder { order, .. }
            | Service::DescribeTicket { order, .. }
            | Service::EndGift { order, .. }
            | Service::GiveTicket { order, .. }
            | Service::JoinGroup { order, .. }
            | Service::OfferGift { order, .. }
            | Service::OfferTicket { order, .. }
            | Service::ReturnTickets { order, .. }
            | Service::SendTicket { order, .. }
            | Service::SetAnswers { order, .. } => of_order(order),
            _ => None,
        },
        _ => None,
    }
}

impl Sale {
    /// Works like `apply` for a call with a reference.
    pub fn apply_referenced(
        &mut self,
        at_ms: u64,
        request: &Request<'_>,
        reference: &str,
        changes: &mut Vec<Change>,
    ) -> Outcome {
        let Some((subject, creates)) = subject_of(request.partner, &request.command) else {
            return self.apply(at_ms, request, changes);
        };
        let mut is_new = false;
        let outcome = self.apply_with(at_ms, request, changes, |sale, request, changes| {
            sale.answer_by_reference(request, subject, creates).unwrap_or_else(|| {
                is_new = true;
                sale.decide_uncached(request, changes)
            })
        });
        if is_new && let Outcome::Done(done) = &outcome {
            self.checks_passed = true;
            let has_key = request.command.kind().about().retry != Retry::Repeated;
            let call = has_key.then(|| Call::new(request, done));
            let mut shared = self.extensions.references.take().unwrap_or_default();
            let table = Arc::make_mut(&mut shared);
            table.record(subject, call, creates.then_some(reference), self.order_book().is_placed_subject(subject));
            table.sweep(|subject| self.has_subject(subject));
            self.extensions.references = Some(shared);
            self.digest = mix(self.digest, xxh3_64(reference.as_bytes()));
            self.checks_passed = false;
        }
        outcome
    }

    /// Works like `early_rejection` for a call with a reference.
    pub fn early_referenced_rejection(&mut self, mut request: Request<'_>, now_ms: u64) -> Option<Rejection> {
        if self.has_referenced_call(&request) {
            return None;
        }
        // A derived key has no real timestamp, and must not count as expired.
        request.key.0 = u128::from(now_ms) << KEY_TIME_SHIFT;
        self.early_rejection(&request, now_ms)
    }

    pub(crate) fn has_referenced_call(&self, request: &Request<'_>) -> bool {
        self.references().is_some_and(|it| it.call(request).is_some())
    }

    /// Returns the reference with which an order was placed, or else that of its hold.
    pub fn order_reference(&self, order: OrderId) -> Option<&str> {
        self.order_references(order).next()
    }

    pub fn order_references(&self, order: OrderId) -> impl Iterator<Item = &str> {
        let entry =
            self.references().and_then(|table| table.entry(Subject::order(self.orders.get(order)?.partner, order)));
        entry.into_iter().flat_map(|entry| entry.references())
    }

    /// Returns a partner's orders that were held or placed with a reference.
    pub fn orders_by_reference(&self, partner: PartnerId, reference: &str) -> Vec<OrderId> {
        let hash = fingerprint(partner, reference);
        let candidates = self.references().into_iter().flat_map(|it| it.orders_with(hash));
        candidates
            .filter(|id| self.orders.get(*id).is_some_and(|it| it.partner == partner))
            .filter(|id| self.order_references(*id).any(|it| it == reference))
            .collect()
    }

    /// Gives reinstated orders the calls that were recorded for them.
    pub fn reinstate_references(&mut self, recorded: &References, orders: &BTreeSet<OrderId>) {
        for &id in orders {
            if let Some(order) = self.orders.get(id) {
                let table = Arc::make_mut(self.extensions.references.get_or_insert_default());
                table.adopt(recorded, Subject::order(order.partner, id));
            }
        }
    }

    pub(crate) fn erase_order_references(&mut self, order: OrderId) {
        let partner = self.orders.get(order).map(|it| it.partner);
        if let (Some(partner), Some(table)) = (partner, &mut self.extensions.references) {
            Arc::make_mut(table).erase_text(Subject::order(partner, order));
        }
    }

    pub(crate) fn has_unplaced_references(&self) -> bool {
        self.references().is_some_and(|it| it.unplaced_with_text().next().is_some())
    }

    pub(crate) fn erase_unplaced_references(&mut self) {
        self.extensions.references.iter_mut().map(Arc::make_mut).for_each(References::erase_unplaced);
    }

    fn references(&self) -> Option<&References> {
        self.extensions.references.as_deref()
    }

    /// Answers a retry, a reused reference, or a call beyond `CALLS_MAX`. Returns `None` if the call must be executed.
    fn answer_by_reference(&self, request: &Request<'_>, subject: Subject, creates: bool) -> Option<Outcome> {
        use CommandKind::*;
        let table = self.references()?;
        if let Some((earlier, call)) = table.call(request) {
            let exists = self.has_subject(earlier);
            // A hold that has ended can be placed again, but the call that released it still gets its answer.
            if call.hash == request.hash && (exists || !creates && !earlier.is_order) {
                return Some(Outcome::Done(call.done(request)));
            } else if exists {
                return Some(Outcome::Rejected(Rejection::KeyReused));
            }
        }
        let is_exempt =
            matches!(request.command.kind(), ReleaseHold | ReleaseSeats | CancelOrder | CancelSeason | ReturnTickets);
        let is_full = table.entry(subject)?.calls.len() >= CALLS_MAX;
        let refusal = Rejection::TooMuchToKeep { max: CALLS_MAX as u32 };
        (is_full && !is_exempt && (subject.is_order || !creates)).then_some(Outcome::Rejected(refusal))
    }

    pub(crate) fn check_references(&self, claim: &mut InvariantReporter<'_>) {
        if let Some(table) = self.references() {
            table.check(|subject| self.order_book().is_placed_subject(subject), claim);
        }
    }
}

impl OrderBook<'_> {
    fn is_placed_subject(self, subject: Subject) -> bool {
        subject.is_order && self.orders.get(OrderId(subject.id)).is_some()
    }
}

impl References {
    /// Updates the references after any command, because a payment or a call without one can place the order.
    #[inline(never)]
    pub(crate) fn follow(self: &mut Arc<Self>, request: &Request<'_>, changes: &[Change]) {
        for change in changes {
            match change.fact {
                Fact::HoldPlaced { hold, partner, .. } => {
                    // The ID of an ended hold is being used again.
                    let hold = Subject::hold(partner, hold);
                    if self.entry(hold).is_some() && subject_of(partner, &request.command) == Some((hold, true)) {
                        Arc::make_mut(self).remove(hold);
                    }
                }
                Fact::OrderPlaced { order, hold, partner, .. } => {
                    let (hold, order) = (Subject::hold(partner, hold), Subject::order(partner, order));
                    if self.entry(hold).or(self.entry(order)).is_some() {
                        Arc::make_mut(self).place(hold, order);
                    }
                }
                Fact::SaleReopened { .. } => *self = Arc::new(self.without_orders()),
                _ => {}
            }
        }
    }

    fn erase_unplaced(&mut self) {
        for subject in Vec::from_iter(self.unplaced_with_text()) {
            self.erase_text(subject);
        }
    }
}
