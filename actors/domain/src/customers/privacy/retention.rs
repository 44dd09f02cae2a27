//! Decides from when the retention of personal data counts.
//!
//! For most events, that is their last date. A calendar of time slots and a membership can go on selling for years, so
//! each of their orders counts from its own tickets.

use onsale_core::bounds::TIME_MAX_MS;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::ticket::Ticket;

use crate::orders::vault::{Origin, VaultEntry};
use crate::sale::Sale;
use crate::sale::after_sale::EventStatus;

/// How long a calendar's reminders and waiting list may wait for a slot before their retention starts.
const WAIT_MAX_MS: u64 = 366 * 86_400_000;

/// The retention of one event's data. A time of 0 means that the event has no date.
#[derive(Clone, Copy)]
pub struct Retention<'a> {
    sale: &'a Sale,
    is_by_order: bool,
    /// No retention counts from before this time.
    pub earliest_ms: u64,
    /// The event's start, its end, the end of its entry or that of its last card, whichever is last.
    pub latest_ms: u64,
}

impl Sale {
    /// `starts_at_ms` is the start that the cluster map has.
    pub fn retention(&self, starts_at_ms: u64) -> Retention<'_> {
        let header = self.after_sale_header();
        let postponed_ms = match header.status {
            EventStatus::Postponed { starts_at_ms, .. } => starts_at_ms,
            EventStatus::AsPlanned | EventStatus::Cancelled => 0,
        };
        let start_ms = starts_at_ms.max(postponed_ms).max(self.policy().starts_at_ms);
        let latest_ms = self
            .policy()
            .entry
            .rules
            .iter()
            .flat_map(|rule| [rule.from_ms, rule.until_ms])
            .filter(|at_ms| *at_ms < TIME_MAX_MS)
            .chain(header.schedule.and_then(|it| it.explicit_end_ms()))
            .chain([self.member_cards().cards_end_ms()])
            .fold(start_ms, u64::max);
        let keeps_selling = self.membership_plan().is_some() || !self.slots().is_empty();
        let is_by_order = keeps_selling && self.has(Feature::RetentionByOrder);
        Retention { sale: self, is_by_order, earliest_ms: if is_by_order { start_ms } else { latest_ms }, latest_ms }
    }
}

impl Retention<'_> {
    pub fn overdue(self, now_ms: u64) -> impl Iterator<Item = u32> {
        let vault = &self.sale.vault;
        let candidates = vault.overdue(self.earliest_ms, now_ms);
        candidates.filter(move |number| vault.get(*number).is_some_and(|it| self.until_ms(it) <= now_ms))
    }

    pub fn until_ms(self, entry: &VaultEntry) -> u64 {
        self.sale.vault.retained_until_ms(entry, self.starts_ms(entry))
    }

    pub fn starts_ms(self, entry: &VaultEntry) -> u64 {
        let own_ms = match (entry.origin, entry.origin.order()) {
            // An unpaid order has no tickets yet, and loses its envelopes when it is abandoned.
            (Origin::Checkout { .. }, _) => self.latest_ms,
            (_, Some(order)) => self.order_ends_ms(order),
            (_, None) => self.latest_ms.min(entry.at_ms.saturating_add(WAIT_MAX_MS)),
        };
        // A gift card's recipient is needed until the card is sent.
        own_ms.max(self.earliest_ms).max(entry.at_ms).max(entry.envelope.tags.sends_at_ms.unwrap_or(0))
    }

    /// Returns when an order's tickets end, with those that they were exchanged for, because those keep its envelopes.
    pub(crate) fn order_ends_ms(self, order: OrderId) -> u64 {
        if !self.is_by_order {
            return self.latest_ms;
        }
        let ends = self.sale.descendants(order).into_iter().filter_map(|order| match self.sale.tickets(order) {
            Ok(tickets) => tickets.iter().map(|it| self.ticket_ends_ms(it)).max(),
            Err(_) => self.sale.reversals(order).last().map(|it| it.at_ms),
        });
        ends.max().unwrap_or(0)
    }

    fn ticket_ends_ms(self, ticket: &Ticket) -> u64 {
        let (sale, section) = (self.sale, ticket.place.section);
        if let Some(ends_ms) = sale.member_cards().card_ends_ms(ticket) {
            ends_ms
        } else if sale.calendar().follows_slot(section) {
            sale.ticket_starts_ms(ticket)
        } else {
            let entry_ends_ms = sale.entry_ends_ms(sale.ticket_class(ticket)).filter(|at_ms| *at_ms < TIME_MAX_MS);
            entry_ends_ms.max(sale.slot(section).map(|it| it.starts_ms)).unwrap_or(self.latest_ms)
        }
    }
}
