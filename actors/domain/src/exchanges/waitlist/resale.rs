//! Reserves a ticket that is offered for resale for one waiting buyer after another (a *turn*), taken from the waiting
//! list or the waiting room's queue.
//!
//! Each is notified, and once nobody is left, anybody can buy it. A seller sets the price and offers one ticket at a
//! time, so a party that does not buy keeps its position.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{BuyerId, PartnerId, SeatRef};
use onsale_core::orders::Deal;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::seating::LimitUsage;
use onsale_core::stored;
use onsale_core::ticket::{Ticket, TicketNumber};
use onsale_core::venue::{Attributes, SectionPlan};

use super::{HEAD_START_MS, Party};
use crate::orders::outbox::OutboxTopic;
use crate::sale::Sale;
use crate::sale::parts::Catalogue;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResaleTurns {
    turns: Arc<BTreeMap<TicketNumber, ResaleTurn>>,
    /// When the first turn ends.
    pub(crate) due_ms: Option<u64>,
}

/// The time in which only one buyer can buy an offer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResaleTurn {
    pub partner: PartnerId,
    pub buyer: BuyerId,
    pub until_ms: u64,
    progress: Progress,
}

/// How far an offer has gone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Progress {
    /// The visitor number from which the list's parties have not been asked.
    next_party: u32,
    /// For each lane of the room, the place from which visitors have not been asked.
    next_places: Vec<u32>,
}

/// The number of offers that are reserved for each buyer.
type TurnCounts = BTreeMap<(PartnerId, BuyerId), u32>;

stored!(ResaleTurns: turns due_ms);
stored!(ResaleTurn: partner buyer until_ms progress);
stored!(Progress: next_party next_places);

impl ResaleTurns {
    fn change(&mut self, change: impl FnOnce(&mut BTreeMap<TicketNumber, ResaleTurn>)) {
        change(Arc::make_mut(&mut self.turns));
        self.due_ms = self.turns.values().map(|turn| turn.until_ms).min();
    }

    pub(crate) fn resale_turn(&self, ticket: TicketNumber) -> Option<&ResaleTurn> {
        self.turns.get(&ticket)
    }

    /// Ends the turns at an offer that was withdrawn or bought.
    pub(crate) fn end_resale_turns(&mut self, ticket: TicketNumber) {
        if self.resale_turn(ticket).is_some() {
            self.change(|turns| _ = turns.remove(&ticket));
        }
    }
}

impl Sale {
    pub fn resale_turn(&self, ticket: TicketNumber) -> Option<&ResaleTurn> {
        self.extensions.resale_turns.resale_turn(ticket)
    }

    pub fn resale_turns_of(&self, partner: PartnerId, buyer: BuyerId) -> impl Iterator<Item = TicketNumber> {
        let turns = self.extensions.resale_turns.turns.iter();
        turns.filter(move |(_, it)| (it.partner, it.buyer) == (partner, buyer)).map(|(ticket, _)| *ticket)
    }

    /// Reserves a new offer for the first waiting buyer. A change of its price leaves a running turn alone.
    pub(crate) fn start_resale_turns(&mut self, ticket: TicketNumber) {
        if self.has(Feature::ResaleTurns)
            && self.resale_turn(ticket).is_none()
            && let Some(turn) = self.give_turn(ticket, Progress::default(), &mut self.turn_counts())
        {
            self.extensions.resale_turns.change(|turns| _ = turns.insert(ticket, turn));
        }
    }

    /// Counts a resold ticket towards what its buyer's party waits for.
    pub(crate) fn count_resale(&mut self, partner: PartnerId, buyer: BuyerId) {
        let is_buyer = |party: &Party| (party.partner, party.buyer) == (partner, buyer);
        let at = self.extensions.waitlist.waiting.iter().position(is_buyer);
        let Some(at) = at.filter(|_| self.has(Feature::ResaleTurns)) else {
            return;
        };
        let waiting = Arc::make_mut(&mut self.extensions.waitlist.waiting);
        match waiting.get_mut(at) {
            Some(party) if party.wanted.tickets > 1 => party.wanted.tickets = party.wanted.tickets.saturating_sub(1),
            _ => self.vault.remove_visitor(waiting.remove(at).visitor),
        }
        if waiting.is_empty() {
            self.extensions.waitlist.due_ms = None;
        }
    }

    /// Passes on the offers whose turn has ended. A turn goes on during a pause, and while its buyer pays.
    #[cold]
    pub(crate) fn pass_resale_turns_on(&mut self) {
        let now_ms = self.now_ms;
        let mut ended = Vec::new();
        self.extensions.resale_turns.change(|turns| ended.extend(turns.extract_if(.., |_, it| it.until_ms <= now_ms)));
        let (mut counts, mut next) = (self.turn_counts(), Vec::new());
        for (ticket, turn) in ended {
            let turn = if !self.is_on_resale(ticket) {
                None
            } else if self.phase_at(now_ms) == Phase::Paused || self.has_pending_resale(ticket, now_ms) {
                Some(ResaleTurn { until_ms: now_ms.saturating_add(Deal::PAYING_MS), ..turn })
            } else {
                self.give_turn(ticket, turn.progress, &mut counts)
            };
            next.extend(turn.map(|turn| (ticket, turn)));
        }
        self.extensions.resale_turns.change(|turns| turns.extend(next));
    }

    fn turn_counts(&self) -> TurnCounts {
        let mut counts = TurnCounts::new();
        for (_, turn) in self.extensions.resale_turns.turns.iter().filter(|(ticket, _)| self.is_on_resale(**ticket)) {
            let count = counts.entry((turn.partner, turn.buyer)).or_default();
            *count = count.saturating_add(1);
        }
        counts
    }

    /// Finds the next buyer who wants the ticket. They are notified, unless they have a turn at another one already.
    fn give_turn(
        &mut self,
        number: TicketNumber,
        mut progress: Progress,
        counts: &mut TurnCounts,
    ) -> Option<ResaleTurn> {
        let ticket = self.ticket(number).ok().filter(|it| !self.catalogue().is_for_wheelchair_party(it.place))?;
        self.check_resellable(&ticket, None, self.now_ms).ok()?;
        let (visitor, partner, buyer) = self
            .next_party_for(&ticket, &mut progress, counts)
            .or_else(|| self.next_visitor_for_resale(&mut progress, counts))?;
        let until_ms = self.now_ms.saturating_add(self.turn_ms(HEAD_START_MS, Deal::PAYING_MS, ticket.place.section));
        let count = counts.entry((partner, buyer)).or_default();
        if *count == 0 {
            self.after_sale.notify(self.level, self.now_ms, visitor, OutboxTopic::ResaleReserved { until_ms });
        }
        *count = count.saturating_add(1);
        Some(ResaleTurn { partner, buyer, until_ms, progress })
    }

    fn next_party_for(
        &self,
        ticket: &Ticket,
        progress: &mut Progress,
        counts: &TurnCounts,
    ) -> Option<(u32, PartnerId, BuyerId)> {
        let line = self.inventory().line.as_ref();
        let wants = |party: &&Party| {
            let turns = counts.get(&(party.partner, party.buyer)).copied().unwrap_or(0);
            let usage = LimitUsage { tickets: turns.saturating_add(1), places: 0 };
            let limit = self.seating.check_limits(party.partner, party.buyer, party.channel, usage);
            turns < u32::from(party.wanted.tickets)
                && party.wanted.section.is_none_or(|it| it == ticket.place.section)
                && party.wanted.trip.as_deref().and_then(|stops| line?.trip(stops)) == ticket.trip
                && !matches!(limit, Err(Rejection::LimitPerBuyer { .. }))
                && self.can_be_notified(party.visitor, party.partner)
                && self.check_resellable(ticket, Some(party.channel), self.now_ms).is_ok()
        };
        let waiting = &self.extensions.waitlist.waiting;
        let first = waiting.partition_point(|party| party.visitor < progress.next_party);
        let party = waiting.iter().skip(first).find(wants)?;
        progress.next_party = party.visitor.saturating_add(1);
        Some((party.visitor, party.partner, party.buyer))
    }

    fn next_visitor_for_resale(
        &self,
        progress: &mut Progress,
        counts: &TurnCounts,
    ) -> Option<(u32, PartnerId, BuyerId)> {
        let (visitor, status) =
            self.room.as_ref()?.next_waiting(&mut progress.next_places, |number, partner, id, party| {
                let buyer = BuyerId(id.0);
                let turns = counts.get(&(partner, buyer)).copied().unwrap_or(0);
                self.can_be_notified(number, partner)
                    && turns.saturating_add(self.seating.tickets_of_buyer(partner, buyer)) < u32::from(party)
            })?;
        Some((status.number, status.partner, BuyerId(visitor.0)))
    }

    fn can_be_notified(&self, visitor: u32, partner: PartnerId) -> bool {
        self.vault.visitor(visitor).is_some() && self.check_seller(partner).is_ok()
    }
}

impl Catalogue<'_> {
    /// Such a place gets no turns, because the list does not know who needs one.
    fn is_for_wheelchair_party(self, place: SeatRef) -> bool {
        let Some(SectionPlan::Seated { rows, .. }) = self.venue.sections.get(usize::from(place.section)) else {
            return false;
        };
        rows.iter().flat_map(|row| &row.seats).nth(place.seat as usize).is_some_and(|it| {
            it.attributes.contains(Attributes::ACCESSIBLE) || it.attributes.contains(Attributes::COMPANION)
        })
    }
}
