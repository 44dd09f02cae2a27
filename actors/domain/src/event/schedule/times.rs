//! Computes the start and end times of the event, its sales window, its sections and its tickets, in Unix milliseconds.

use onsale_core::change::Change;
use onsale_core::check_in::TicketClass;
use onsale_core::features::Feature;
use onsale_core::rejection::Phase;
use onsale_core::ticket::Ticket;

use crate::event::schedule::Schedule;
use crate::sale::Sale;
use crate::sale::parts::{Calendar, OrderTerms};

/// How long after its start an event without a known end is still sold online.
const LATE_SALE_MS: u64 = 15 * 60_000;

impl Sale {
    pub fn event_starts_ms(&self) -> Option<u64> {
        self.calendar().event_starts_ms()
    }

    pub fn event_ends_ms(&self) -> Option<u64> {
        self.calendar().event_ends_ms()
    }

    #[inline]
    pub fn sale_opens_ms(&self) -> Option<u64> {
        self.after_sale_header().schedule.as_ref()?.sale_opens_at_ms
    }

    /// Returns the time from which nothing is sold, or `None` if only `CloseSale` ends the sale.
    pub fn sale_closes_ms(&self) -> Option<u64> {
        let gates_ms = self.after_sale.timetable.gates_close_ms();
        // Before this feature, sales continued after the gates had closed.
        gates_ms.filter(|_| self.has(Feature::SalesGuard)).into_iter().chain(self.calendar().scheduled_close_ms()).min()
    }

    /// Returns the time from which shops and partners sell nothing.
    pub fn online_sale_closes_ms(&self) -> Option<u64> {
        self.calendar().counter_only_ms().or_else(|| self.sale_closes_ms())
    }

    /// Works like `phase_at`, for shops and partners.
    pub fn online_phase_at(&self, now_ms: u64) -> Phase {
        self.phase_until(self.online_sale_closes_ms(), now_ms.max(self.now_ms))
    }

    /// Returns the phase that buyers see. The stored phase does not change when the sales window closes, so that moving
    /// the window to a later date resumes the sale, and `CloseSale` can still end it for good.
    pub fn phase_at(&self, now_ms: u64) -> Phase {
        self.phase_until(self.sale_closes_ms(), now_ms.max(self.now_ms))
    }

    #[inline]
    pub(crate) fn phase_until(&self, closes_ms: Option<u64>, now_ms: u64) -> Phase {
        if closes_ms.is_some_and(|at_ms| at_ms <= now_ms) {
            Phase::Closed
        } else if self.phase == Phase::Open && self.sale_opens_ms() > Some(now_ms) {
            Phase::Announced
        } else {
            self.phase
        }
    }

    /// Returns when the sales window opens, if the sale is waiting for that.
    #[inline]
    pub(crate) fn opening_due_ms(&self) -> Option<u64> {
        self.sale_opens_ms().filter(|at_ms| *at_ms > self.now_ms && self.phase != Phase::Closed)
    }

    pub(crate) fn open_if_due(&mut self, changes: &mut Vec<Change>) {
        let is_due = self.sale_opens_ms().is_some_and(|at_ms| at_ms <= self.now_ms);
        if self.phase == Phase::Announced && is_due && !self.awaits_prices() {
            self.set_phase(Phase::Open, changes);
        }
    }

    /// Returns whether the sale cannot open by itself, because it has no prices.
    pub fn awaits_prices(&self) -> bool {
        self.options().opening_needs_prices && self.orders.prices().is_none() && !self.rules().test_mode
    }

    /// Opens a sale whose opening was delayed because it had no prices.
    #[cold]
    pub(crate) fn open_if_overdue(&mut self, changes: &mut Vec<Change>) {
        self.open_if_due(changes);
        self.open_with_room(changes);
    }

    pub fn section_starts_ms(&self, section: u16) -> u64 {
        self.calendar().section_starts_ms(section)
    }

    pub(crate) fn ticket_ends_ms(&self, ticket: &Ticket) -> Option<u64> {
        self.order_terms().ticket_ends_ms(ticket)
    }

    pub(crate) fn entry_ends_ms(&self, ticket: TicketClass<'_>) -> Option<u64> {
        self.calendar().entry_ends_ms(ticket)
    }

    pub(crate) fn open_with_room(&mut self, changes: &mut Vec<Change>) {
        if self.phase == Phase::Announced
            && self.room.as_ref().is_some_and(|room| room.is_open())
            && !self.awaits_prices()
        {
            self.set_phase(Phase::Open, changes);
        }
    }
}

impl Calendar<'_> {
    /// Returns `None` for an event without a date. Until the first `SetSchedule`, only a policy knows the start.
    pub(crate) fn event_starts_ms(self) -> Option<u64> {
        match self.header.schedule {
            Some(schedule) => schedule.starts_at_ms,
            None => Some(self.policy.starts_at_ms).filter(|at_ms| *at_ms > 0),
        }
    }

    /// Returns the end of the last slot or entry rule, or else the organiser's end, or else that of the default
    /// duration. `None`: the event never ends.
    pub(crate) fn event_ends_ms(self) -> Option<u64> {
        let timetable = self.timetable;
        match &self.header.schedule {
            Some(schedule) => timetable.event_ends_ms(schedule),
            None => timetable.event_ends_ms(&Schedule { starts_at_ms: self.event_starts_ms(), ..Schedule::default() }),
        }
    }

    /// Returns the time from which only the counter sells. That is soon after the start if the event's end is only
    /// assumed, because only its staff can tell whether it is over. Time slots and timetables have their own deadlines.
    #[inline]
    pub(crate) fn counter_only_ms(self) -> Option<u64> {
        let schedule = self.header.schedule.as_ref()?;
        let starts_ms = schedule.starts_at_ms?;
        let assumed_ms = starts_ms.saturating_add(schedule.default_duration_ms?);
        let (timetable, inventory) = (self.timetable, &self.policy.inventory);
        let is_assumed = Feature::LateSales.is_active_at(self.level)
            && schedule.ends_at_ms.or(schedule.sale_closes_at_ms).or(timetable.gates_close_ms()).is_none()
            && timetable.event_ends_ms(schedule) == Some(assumed_ms)
            && inventory.slots.is_empty()
            && inventory.line.as_ref().is_none_or(|line| line.minutes.is_empty());
        is_assumed.then_some(starts_ms.saturating_add(LATE_SALE_MS).min(assumed_ms))
    }

    /// Returns when the sales window closes. Returns `None` if the entry rules determine that, because they are checked
    /// per ticket.
    #[inline]
    pub(crate) fn scheduled_close_ms(self) -> Option<u64> {
        let schedule = self.header.schedule.as_ref()?;
        schedule.sale_closes_at_ms.or_else(|| match self.timetable.gates_close_ms() {
            Some(_) => None,
            None => self.event_ends_ms(),
        })
    }

    /// Returns the time from which deadlines count back: the section's slot, or else the event's last known start, or
    /// 0.
    pub(crate) fn section_starts_ms(self, section: u16) -> u64 {
        match self.timetable.slot(section) {
            Some(slot) => slot.starts_ms,
            None => self.event_starts_ms().unwrap_or(self.policy.starts_at_ms),
        }
    }

    /// Returns the time from which no gate admits a ticket.
    pub(crate) fn entry_ends_ms(self, ticket: TicketClass<'_>) -> Option<u64> {
        self.timetable.entry_ends_ms(self.policy, ticket)
    }
}

impl OrderTerms<'_> {
    /// Returns the end of the ticket's slot or entry rules, or else that of the event.
    pub(crate) fn ticket_ends_ms(self, ticket: &Ticket) -> Option<u64> {
        self.calendar.entry_ends_ms(self.book.pricing().ticket_class(ticket)).or(self.calendar.event_ends_ms())
    }
}
