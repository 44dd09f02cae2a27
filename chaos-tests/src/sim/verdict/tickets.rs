//! Compares the responses to scans, returns and exchanges with one replica's final state. Both the simulation's
//! `THEATRE` event and `procs` use these checks.
//!
//! The event has no policy, so a ticket enters once, and can be returned for its full price until then. If the event is
//! cancelled, a background *sweep* refunds all its orders.

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::orders::Money;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::money::ledger::Account;
use onsale_domain::sale::after_sale::{EventStatus, ReversalReason};

use crate::sim::coverage::{Activity, Counts};

/// The event's price list. It has no fees or discounts, so the revenue follows from the valid tickets.
pub(crate) const PRICES: &str = r#"
currency = "EUR"
tax = 7
[[type]]
id = "adult"
[[type]]
id = "child"
[prices]
Any = { adult = 60, child = 30 }
"#;
/// The same prices in cents, by ticket type.
pub(crate) const CENTS: [i64; 2] = [6_000, 3_000];

/// The responses about all tickets whose purchase was acknowledged.
#[derive(Debug, Default)]
pub struct TicketHistory {
    tickets: BTreeMap<TicketNumber, TicketRecord>,
    pub is_cancelled: bool,
}

/// The responses about one ticket. Scans are listed by ID, and each is retried until it is answered.
#[derive(Debug, Default)]
pub struct TicketRecord {
    pub admitted: Vec<u64>,
    pub refused: Vec<u64>,
    /// Scans that a gate made offline and uploaded later.
    pub uploaded: Vec<u64>,
    /// Whether a return or an exchange was attempted.
    pub may_be_gone: bool,
    pub is_returned: bool,
    pub is_exchanged: bool,
    /// An acknowledged goodwill refund of an order with only this ticket.
    pub goodwill_cents: Option<i64>,
}

/// The tickets and revenue of one replica.
#[derive(Clone, Debug, Default)]
pub struct TicketsView {
    pub valid: BTreeSet<TicketNumber>,
    pub scan_ids: BTreeMap<TicketNumber, Vec<u64>>,
    /// Tickets that entered more than once without being listed as a conflict.
    pub missed_conflicts: BTreeSet<TicketNumber>,
    pub is_cancelled: bool,
    pub imbalance: u64,
    /// The goodwill refunds, by order number.
    pub goodwill_cents: BTreeMap<u32, i64>,
    /// The price of the valid tickets, less their goodwill refunds.
    pub worth_cents: i64,
    /// The money at providers and partners, less what is listed as unmatched.
    pub revenue_cents: i64,
}

impl TicketHistory {
    /// Returns a ticket's record, and registers the ticket as bought.
    pub fn entry(&mut self, ticket: TicketNumber) -> &mut TicketRecord {
        self.tickets.entry(ticket).or_default()
    }

    pub(crate) fn note_scan(&mut self, ticket: TicketNumber, id: u64, is_admitted: bool) {
        if is_admitted {
            self.entry(ticket).admitted.push(id);
        } else {
            self.entry(ticket).refused.push(id);
        }
    }

    /// Returns the violations on a replica that has converged.
    pub fn check(&self, view: &TicketsView) -> Vec<String> {
        let errors = self.tickets.iter().filter_map(|(ticket, record)| {
            let error = record.check(*ticket, view)?;
            Some(format!("{ticket:?} {error}: {record:?}"))
        });
        let mut errors: Vec<String> = errors.collect();
        if view.is_cancelled != self.is_cancelled {
            let (actual, expected) = (view.is_cancelled, self.is_cancelled);
            errors.push(format!("the event is cancelled: {actual}; acknowledged: {expected}"));
        }
        if view.is_cancelled && !view.valid.is_empty() {
            errors.push(format!("the sweep has left {:?}", view.valid));
        }
        if view.imbalance != 0 {
            errors.push(format!("the ledger is unbalanced by {}", view.imbalance));
        }
        let (revenue, worth) = (view.revenue_cents, view.worth_cents);
        if revenue != worth {
            errors.push(format!("{revenue} cents are kept for tickets worth {worth}"));
        }
        errors
    }

    pub fn coverage(&self) -> Counts {
        let mut coverage = Counts::default();
        for record in self.tickets.values() {
            let has_entered = !record.admitted.is_empty();
            coverage.add(Activity::Enter, has_entered.into());
            let was_refused_reentry = has_entered && !record.refused.is_empty();
            coverage.add(Activity::RefuseEntry, was_refused_reentry.into());
            coverage.add(Activity::Upload, record.uploaded.len() as u64);
            coverage.add(Activity::Return, record.is_returned.into());
            coverage.add(Activity::Exchange, record.is_exchanged.into());
            let was_swept = self.is_cancelled && !record.may_be_gone;
            coverage.add(Activity::Sweep, was_swept.into());
        }
        coverage
    }
}

impl TicketRecord {
    fn check(&self, ticket: TicketNumber, view: &TicketsView) -> Option<&'static str> {
        let scans = view.scan_ids.get(&ticket).map_or(&[][..], Vec::as_slice);
        let count = |id: &u64| scans.iter().filter(|it| *it == id).count();
        let mut acknowledged = self.admitted.iter().chain(&self.uploaded);
        let has_entered = !self.admitted.is_empty();
        let is_valid = view.valid.contains(&ticket);
        let is_gone = self.is_returned || self.is_exchanged;
        // Short of cancelling the event, only a return or an exchange voids a ticket, and neither works after entry.
        let must_be_valid = !view.is_cancelled && (has_entered || !self.may_be_gone);
        if self.admitted.len() > 1 {
            Some("was let in twice")
        } else if has_entered && is_gone {
            Some("entered and was also returned or exchanged")
        } else if acknowledged.any(|id| count(id) != 1) {
            Some("has an acknowledged scan that is not kept exactly once")
        } else if self.refused.iter().any(|id| count(id) > 0) {
            Some("was used up by a scan that was refused")
        } else if self.goodwill_cents.is_some_and(|cents| view.goodwill_cents.get(&ticket.order) != Some(&cents)) {
            Some("has an acknowledged goodwill refund that was not made exactly once")
        } else if is_gone && is_valid {
            Some("is valid after a return or exchange")
        } else if must_be_valid && !is_valid {
            Some("is lost")
        } else if is_valid && !has_entered && !self.refused.is_empty() {
            Some("is valid but was refused at every gate")
        } else if view.missed_conflicts.contains(&ticket) {
            // An offline gate cannot prevent a second entry, but the sale must report it after the upload.
            Some("has entered twice without a conflict")
        } else {
            None
        }
    }
}

impl TicketsView {
    pub fn new(sale: &Sale) -> TicketsView {
        // Money that matches no order has a negative balance in `Unmatched`, so adding that account deducts it.
        let revenue = sale.ledger().balances().filter(|leg| {
            let (currency, amount) = (leg.currency, leg.amount);
            let is_cash =
                matches!(leg.account, Account::Held { .. } | Account::Partner { .. } | Account::Unmatched { .. });
            is_cash && Money { currency, amount }.currency() == "EUR"
        });
        let mut view = TicketsView {
            is_cancelled: sale.after_sale_header().status == EventStatus::Cancelled,
            imbalance: sale.ledger().imbalance(),
            revenue_cents: revenue.map(|leg| leg.amount).sum(),
            ..TicketsView::default()
        };
        for order in 0..sale.orders_placed() {
            let order_id = sale.nth_order(order);
            let issued = order_id.map_or(0, |id| sale.issued_ticket_count(id));
            let reversals = order_id.into_iter().flat_map(|id| sale.reversals(id));
            for refund in reversals.filter(|it| it.reason == ReversalReason::Goodwill) {
                *view.goodwill_cents.entry(order).or_default() += refund.amount();
                // Goodwill goes only to one-ticket orders. A voided ticket is worth nothing, so there is nothing to
                // deduct.
                if sale.ticket(TicketNumber { order, place: 0 }).is_ok() {
                    view.worth_cents -= refund.amount();
                }
            }
            for place in 0..issued as u16 {
                let number = TicketNumber { order, place };
                if let Ok(ticket) = sale.ticket(number) {
                    view.valid.insert(number);
                    view.worth_cents += ticket.kind.map_or(0, |kind| CENTS[usize::from(kind)]);
                }
                let scans = sale.ticket_record(number).map_or(&[][..], |stub| &stub.scans);
                let ids = scans.iter().map(|scan| scan.id);
                view.scan_ids.insert(number, ids.collect());
                let entries = scans.iter().filter(|scan| scan.is_entry()).count();
                if entries > 1 && sale.conflicts(number).is_empty() {
                    view.missed_conflicts.insert(number);
                }
            }
        }
        view
    }
}
