//! The sales guard, which every purchase, checkout, resale and quote must pass. It checks the sale's phase and window,
//! whether the event is cancelled, time slots, and whether a gate would still admit the tickets.
//!
//! Batches, limits and passes depend on counts, so `seating` and `waiting_room` check them.
//! `docs/reference/event-files.md` has the whole table.

mod entry;
mod hold;

use onsale_core::check_in::TicketClass;
use onsale_core::features::Feature;
use onsale_core::outcome::SeatRuns;
use onsale_core::price::Price;
use onsale_core::rejection::{Phase, Rejection};

use crate::event::sections::SectionStatus;
use crate::sale::Sale;
use crate::sale::parts::{Calendar, Catalogue, Pricing};

/// The kinds of operation that the guard distinguishes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SaleAction {
    /// Takes available places: a hold, an exchange for named seats, or a late payment.
    Purchase,
    /// A purchase at the counter, the lease of an offline box office, or a reinstated order. All outlast online sales.
    Counter,
    /// A purchase of complimentary tickets or house seats, which is also possible before the sale opens.
    House,
    /// Turns a hold into an order. Existing holds are honoured after the sale is paused or closed.
    Checkout,
    /// Offers, lists or buys a ticket that was sold before.
    Resale,
    /// Asks for a price, which shops also show before the sale opens and during a pause.
    Quote,
}

impl Sale {
    /// Checks that `action` is allowed at `now_ms` for these tickets, each given by type and section. Without tickets,
    /// checks only the sale itself.
    #[inline]
    pub(crate) fn check_on_sale<'a>(
        &self,
        action: SaleAction,
        tickets: impl IntoIterator<Item = TicketClass<'a>>,
        now_ms: u64,
    ) -> Result<(), Rejection> {
        let phase = self.phase_until(self.calendar().scheduled_close_ms(), now_ms);
        if phase != Phase::Open {
            self.calendar().check_while_not_open(action, phase)?;
        }
        if matches!(action, SaleAction::Purchase | SaleAction::Resale)
            && self.calendar().counter_only_ms().is_some_and(|from_ms| from_ms <= now_ms)
        {
            return Err(Rejection::NotOnSale { phase: Phase::Closed });
        }
        // Checkouts may continue, because an operator may change the date and the entry rules in separate steps.
        if action != SaleAction::Checkout && self.entry_misses_event(now_ms) {
            return Err(Rejection::NoEntry);
        }
        tickets.into_iter().try_for_each(|ticket| self.catalogue().check_ticket_deadlines(action, ticket, now_ms))
    }

    /// Runs the guard for the tickets on the sorted `places`, taking their types from `price`.
    pub(crate) fn check_places_on_sale(
        &self,
        action: SaleAction,
        places: &SeatRuns,
        price: Option<&Price>,
    ) -> Result<(), Rejection> {
        self.check_places_at(action, places, price, self.now_ms)
    }

    pub(crate) fn check_places_at(
        &self,
        action: SaleAction,
        places: &SeatRuns,
        price: Option<&Price>,
        now_ms: u64,
    ) -> Result<(), Rejection> {
        let primary = self.seating.primary_places(places);
        let sections = self.places_of(&primary).map(|place| Some(place.section));
        self.check_on_sale(action, self.ticket_classes(sections, price), now_ms)
    }

    pub(crate) fn ticket_classes(
        &self,
        sections: impl Iterator<Item = Option<u16>>,
        price: Option<&Price>,
    ) -> impl Iterator<Item = TicketClass<'_>> {
        self.pricing().ticket_classes(sections, price)
    }
}

impl Calendar<'_> {
    fn check_while_not_open(self, action: SaleAction, phase: Phase) -> Result<(), Rejection> {
        let is_cancelled = self.header.is_event_cancelled();
        match action {
            SaleAction::House if phase == Phase::Announced => Ok(()),
            SaleAction::Purchase | SaleAction::Counter | SaleAction::House => Err(Rejection::NotOnSale { phase }),
            // Commands logged before this guard existed allowed the remaining actions in any phase, and must replay
            // alike.
            _ if !Feature::SalesGuard.is_active_at(self.level) => Ok(()),
            SaleAction::Checkout | SaleAction::Resale if is_cancelled => Err(Rejection::EventCancelled),
            SaleAction::Checkout => Ok(()),
            SaleAction::Quote if phase != Phase::Closed => Ok(()),
            SaleAction::Quote | SaleAction::Resale => Err(Rejection::NotOnSale { phase }),
        }
    }

    /// Returns whether an entry rule has ended or is missing. Otherwise, holds need not look at single tickets.
    #[inline]
    pub(crate) fn may_lack_entry(self, now_ms: u64) -> bool {
        let timetable = self.timetable;
        let has_ended = |end_ms| end_ms <= now_ms;
        (timetable.has_gaps || timetable.first_end_ms.is_some_and(has_ended))
            && Feature::SalesGuard.is_active_at(self.level)
    }
}

impl Catalogue<'_> {
    fn check_ticket_deadlines(self, action: SaleAction, ticket: TicketClass<'_>, now_ms: u64) -> Result<(), Rejection> {
        if !Feature::SalesGuard.is_active_at(self.calendar.level) {
            return Ok(());
        }
        if let Some(section) = ticket.section.filter(|it| self.seating.is_withdrawn(*it))
            && (action != SaleAction::Checkout || self.plan.status(section) != SectionStatus::Closed)
        {
            return Err(Rejection::SectionNotOnSale { section, from_ms: 0 });
        }
        // A time slot's sales deadline spares existing holds. A `from_ms` of 0 says that sales will not resume.
        if let Some(section) = ticket.section
            && let Some(slot) = self.calendar.timetable.slot(section)
            && slot.sold_until_ms <= now_ms
            && action != SaleAction::Checkout
        {
            return Err(Rejection::SectionNotOnSale { section, from_ms: 0 });
        }
        // The organiser may keep the sales window open past the event's end, but resale ends with the event.
        let assumed_end = || self.calendar.event_ends_ms().filter(|_| action == SaleAction::Resale);
        match self.calendar.entry_ends_ms(ticket).or_else(assumed_end) {
            Some(until_ms) if until_ms <= now_ms => Err(Rejection::EntryEnded { until_ms }),
            _ if !self.has_entry(ticket, now_ms) => Err(Rejection::NoEntry),
            _ => Ok(()),
        }
    }
}

impl<'a> Pricing<'a> {
    /// Pairs the sections of tickets with the types in their price.
    pub(crate) fn ticket_classes(
        self,
        sections: impl Iterator<Item = Option<u16>>,
        price: Option<&Price>,
    ) -> impl Iterator<Item = TicketClass<'a>> {
        let kind = move |at: usize| self.orders.list_of(price?)?.types.get(usize::from(price?.tickets.get(at)?.kind));
        sections
            .enumerate()
            .map(move |(at, section)| TicketClass { kind: kind(at).map_or("", |kind| &kind.id), section })
    }
}
