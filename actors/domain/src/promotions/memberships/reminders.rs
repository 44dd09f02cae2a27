//! Reminds members to renew. Each morning, `SweepOrders` reads a plan's orders in batches, so no command that changes a
//! card has to schedule or cancel a reminder.

use onsale_core::collections::Table;
use onsale_core::features::Feature;
use onsale_core::rejection::Phase;
use onsale_core::stored;
use onsale_core::ticket::{Ticket, TicketNumber};

use super::{Card, CardKey, CardStatus, Day, Period};
use crate::event::schedule::DAY_MS;
use crate::orders::outbox::OutboxTopic;
use crate::sale::Sale;

/// A reminder is due in this many last days of a card, or in the last third of a shorter period.
const NOTICE_DAYS: u16 = 30;
/// The local time at which a day's pass starts.
const MORNING_MS: u64 = 9 * 3_600_000;

/// Needs `Feature::MembershipReminders`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Reminders {
    /// The day of the latest pass over the orders.
    day: Day,
    /// The number of the order at which that pass continues, unless it has finished.
    next_order: Option<u32>,
    /// The last day of each card when its member was reminded, or needed no reminder.
    settled: Table<CardKey, Day>,
}

stored!(Reminders: day next_order settled);

impl Reminders {
    /// Keeps a restore from repeating the reminders that were sent later.
    pub(super) fn keep_later(&mut self, later: &Reminders) {
        for (card, last) in later.settled.iter() {
            self.settled.set(card, last);
        }
    }

    /// Moving a card's end by a few days causes no second reminder.
    fn is_due(&self, card: &Card, today: Day) -> bool {
        let (last, days) = (card.period.last, notice_days(card.period));
        needs_renewal(card)
            && last.saturating_sub(today) < days
            && self.settled.get(card.key).is_none_or(|it| it.abs_diff(last) >= days)
    }
}

fn notice_days(Period { first, last }: Period) -> u16 {
    last.saturating_sub(first).saturating_add(1).div_ceil(3).min(NOTICE_DAYS)
}

fn needs_renewal(card: &Card) -> bool {
    card.status == CardStatus::Active && card.can_renew
}

impl Sale {
    /// Returns the card that a queued reminder is about, unless it has been renewed or has ended since.
    pub fn card_to_renew(&self, number: TicketNumber) -> Option<Card> {
        self.member_card(&self.ticket(number).ok()?, self.now_ms).filter(needs_renewal)
    }

    /// Returns whether a pass over the cards is due or unfinished at a time.
    pub(crate) fn has_card_reminders_at(&self, now_ms: u64) -> bool {
        let Some((all, plan)) = self.memberships().zip(self.membership_plan()) else {
            return false;
        };
        let today = plan.day(now_ms.saturating_sub(MORNING_MS));
        self.has(Feature::MembershipReminders)
            && self.phase() != Phase::Closed
            && (all.reminders.next_order.is_some() || all.reminders.day < today.min(all.last_day))
    }

    /// Spares a new plan its first pass, in which every card would be too new for a reminder.
    pub(crate) fn skip_todays_reminders(&mut self) {
        let day = self.membership_plan().map(|it| it.day(self.now_ms.saturating_sub(MORNING_MS)));
        if let Some(day) = day.filter(|_| self.has(Feature::MembershipReminders)) {
            self.memberships_mut().reminders.day = day;
        }
    }

    /// Continues the day's pass for up to `max` orders.
    pub(crate) fn remind_members(&mut self, max: u32) {
        let Some(plan) = self.membership_plan().filter(|_| self.has_card_reminders_at(self.now_ms)) else {
            return;
        };
        let (day, today) = (plan.day(self.now_ms.saturating_sub(MORNING_MS)), plan.day(self.now_ms));
        // Nobody can renew while the sale is paused. A later pass finds those cards.
        let count = if self.phase_at(self.now_ms) == Phase::Open { self.orders_placed() } else { 0 };
        let first = self.memberships().and_then(|it| it.reminders.next_order).unwrap_or(0);
        let end = first.saturating_add(max).min(count);
        for number in first..end {
            let tickets = self.nth_order(number).and_then(|it| self.tickets(it).ok());
            for ticket in tickets.unwrap_or_default() {
                self.remind_member(&ticket, today);
            }
        }
        let reminders = &mut self.memberships_mut().reminders;
        (reminders.day, reminders.next_order) = (day, (end < count).then_some(end));
    }

    fn remind_member(&mut self, ticket: &Ticket, today: Day) {
        let is_due = |card: &Card| self.memberships().is_some_and(|it| it.reminders.is_due(card, today));
        let Some(card) = self.member_card(ticket, self.now_ms).filter(is_due) else {
            return;
        };
        // An order's emails go to its buyer, who may have given the card away or been erased.
        let is_given = self.ticket_record(ticket.number).is_some_and(|it| it.is_given);
        let address = card.contact.as_ref().map_or(0, |it| it.tags.mail);
        // Staff have a day to undo a wrong import.
        let is_new = self.order(card.order).is_none_or(|it| self.now_ms.saturating_sub(it.placed_at_ms) < DAY_MS);
        if is_given || address == 0 || is_new {
            return;
        }
        // One email covers an address's cards that end together. None is needed if it has a later card.
        let (last, cards) = (card.period.last, self.cards_of_address(address));
        let has_later = cards.iter().any(|it| it.period.last > last && it.status != CardStatus::Ended);
        let settled = &mut self.memberships_mut().reminders.settled;
        for covered in cards.iter().filter(|it| it.period.last == last).chain([&card]) {
            settled.set(covered.key, last);
        }
        if !has_later {
            self.notify(card.order, OutboxTopic::MembershipEnding { place: card.number.place });
        }
    }
}
