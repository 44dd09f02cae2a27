//! Compares what gates and ticket holders were told with one replica of the theatre. `procs` judges by it too.
//!
//! The theatre has no policy: a ticket enters once, and comes back for its whole price until it has entered.

use std::collections::{BTreeMap, BTreeSet};

use domain::after_sale::{EventStatus, ReversalReason};
use domain::ledger::Account;
use domain::{Money, Sale, TicketNumber};

use crate::sim::deed::{Counts, Deed};

/// The theatre's price list. It has no fees or discounts, so the takings follow from the good tickets.
pub const PRICES: &str = r#"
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
pub const CENTS: [i64; 2] = [6_000, 3_000];

/// The answers about all tickets whose purchase was acknowledged.
#[derive(Debug, Default)]
pub struct TicketBook {
    tickets: BTreeMap<TicketNumber, Told>,
    pub is_cancelled: bool,
}

/// The answers about one ticket. Scans go by their ids, and each is repeated until it is answered.
#[derive(Debug, Default)]
pub struct Told {
    pub admitted: Vec<u64>,
    pub refused: Vec<u64>,
    pub uploaded: Vec<u64>,
    /// A return or an exchange was asked for.
    pub may_be_gone: bool,
    pub is_returned: bool,
    pub is_exchanged: bool,
    /// An acknowledged goodwill refund of an order with only this ticket.
    pub goodwill_cents: Option<i64>,
}

/// The tickets and takings of one replica.
#[derive(Clone, Debug, Default)]
pub struct TicketsSeen {
    pub good: BTreeSet<TicketNumber>,
    pub scan_ids: BTreeMap<TicketNumber, Vec<u64>>,
    /// Tickets with several entries and no conflict.
    pub unnoticed: BTreeSet<TicketNumber>,
    pub is_cancelled: bool,
    pub imbalance: u64,
    /// The goodwill refunds, by order number.
    pub goodwill_cents: BTreeMap<u32, i64>,
    /// The price of the good tickets, less their goodwill refunds.
    pub worth_cents: i64,
    /// The money at providers and partners, less what is listed as unmatched.
    pub taken_cents: i64,
}

impl TicketBook {
    /// Returns a ticket's page, and notes the ticket as bought.
    pub fn of(&mut self, ticket: TicketNumber) -> &mut Told {
        self.tickets.entry(ticket).or_default()
    }

    pub fn note_scan(&mut self, ticket: TicketNumber, id: u64, passes: bool) {
        if passes {
            self.of(ticket).admitted.push(id);
        } else {
            self.of(ticket).refused.push(id);
        }
    }

    /// Returns all that is wrong on a replica at rest.
    pub fn judge(&self, seen: &TicketsSeen) -> Vec<String> {
        let wrong = self.tickets.iter().filter_map(|(ticket, told)| {
            let wrong = told.wrong(*ticket, seen)?;
            Some(format!("{ticket:?} {wrong}: {told:?}"))
        });
        let mut found: Vec<String> = wrong.collect();
        if seen.is_cancelled != self.is_cancelled {
            let (is, told) = (seen.is_cancelled, self.is_cancelled);
            found.push(format!(
                "the event is cancelled: {is}; the organiser was told: {told}"
            ));
        }
        if seen.is_cancelled && !seen.good.is_empty() {
            found.push(format!("the sweep has left {:?}", seen.good));
        }
        if seen.imbalance != 0 {
            found.push(format!("the books are uneven by {}", seen.imbalance));
        }
        let (taken, worth) = (seen.taken_cents, seen.worth_cents);
        if taken != worth {
            found.push(format!("{taken} cents are kept for tickets worth {worth}"));
        }
        found
    }

    pub fn deeds(&self) -> Counts {
        let mut deeds = Counts::default();
        for told in self.tickets.values() {
            let has_entered = !told.admitted.is_empty();
            deeds.add(Deed::Enter, has_entered.into());
            deeds.add(
                Deed::TurnAway,
                (has_entered && !told.refused.is_empty()).into(),
            );
            deeds.add(Deed::Upload, told.uploaded.len() as u64);
            deeds.add(Deed::Return, told.is_returned.into());
            deeds.add(Deed::Exchange, told.is_exchanged.into());
            deeds.add(Deed::Sweep, (self.is_cancelled && !told.may_be_gone).into());
        }
        deeds
    }
}

impl Told {
    fn wrong(&self, ticket: TicketNumber, seen: &TicketsSeen) -> Option<&'static str> {
        let scans = seen.scan_ids.get(&ticket).map_or(&[][..], Vec::as_slice);
        let kept = |id: &u64| scans.iter().filter(|kept| *kept == id).count();
        let mut acknowledged = self.admitted.iter().chain(&self.uploaded);
        let has_entered = !self.admitted.is_empty();
        let is_good = seen.good.contains(&ticket);
        let is_gone = self.is_returned || self.is_exchanged;
        let must_stay = !seen.is_cancelled && (has_entered || !self.may_be_gone);
        if self.admitted.len() > 1 {
            Some("was let in twice")
        } else if has_entered && is_gone {
            Some("was let in and taken back")
        } else if acknowledged.any(|id| kept(id) != 1) {
            Some("has an acknowledged scan that is not kept exactly once")
        } else if self.refused.iter().any(|id| kept(id) > 0) {
            Some("was used up by a scan that was refused")
        } else if self
            .goodwill_cents
            .is_some_and(|cents| seen.goodwill_cents.get(&ticket.order) != Some(&cents))
        {
            Some("has an acknowledged goodwill refund that was not made exactly once")
        } else if is_gone && is_good {
            Some("was taken back and is still good")
        } else if must_stay && !is_good {
            Some("is lost")
        } else if is_good && !has_entered && !self.refused.is_empty() {
            Some("is good and was refused at every gate")
        } else if seen.unnoticed.contains(&ticket) {
            Some("has entered twice without a conflict")
        } else {
            None
        }
    }
}

impl TicketsSeen {
    pub fn of(sale: &Sale) -> TicketsSeen {
        let taken = sale.books().balances().filter(|leg| {
            let (currency, amount) = (leg.currency, leg.amount);
            let is_cash = matches!(
                leg.account,
                Account::Provider { .. } | Account::Partner { .. } | Account::Unmatched { .. }
            );
            is_cash && Money { currency, amount }.currency() == "EUR"
        });
        let mut seen = TicketsSeen {
            is_cancelled: sale.desk().fate == EventStatus::Cancelled,
            imbalance: sale.books().imbalance(),
            taken_cents: taken.map(|leg| leg.amount).sum(),
            ..TicketsSeen::default()
        };
        for order in 0..sale.orders_placed() {
            let issued = sale.nth_order(order).map_or(0, |id| sale.issued(id));
            let reversals = sale
                .nth_order(order)
                .into_iter()
                .flat_map(|id| sale.reversals(id));
            for refund in reversals.filter(|it| it.reason == ReversalReason::Goodwill) {
                *seen.goodwill_cents.entry(order).or_default() += refund.amount();
                if sale.ticket(TicketNumber { order, place: 0 }).is_ok() {
                    seen.worth_cents -= refund.amount();
                }
            }
            for place in 0..issued as u16 {
                let number = TicketNumber { order, place };
                if let Ok(ticket) = sale.ticket(number) {
                    seen.good.insert(number);
                    seen.worth_cents += ticket.kind.map_or(0, |kind| CENTS[usize::from(kind)]);
                }
                let scans = sale.stub(number).map_or(&[][..], |stub| &stub.scans);
                let ids = scans.iter().map(|scan| scan.id);
                seen.scan_ids.insert(number, ids.collect());
                let entries = scans.iter().filter(|scan| scan.is_entry()).count();
                if entries > 1 && sale.conflicts(number).is_empty() {
                    seen.unnoticed.insert(number);
                }
            }
        }
        seen
    }
}
