//! Decides who may join the waiting list, holds available tickets for its parties, and ends those *reservations*.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::IdempotencyKey;
use onsale_core::orders::NewPrice;
use onsale_core::price::{PurchaseOptions, ShortString, TicketChoice};
use onsale_core::rejection::Rejection;
use onsale_core::seating::{LimitUsage, Picked, Supply, Terms};

use super::{Party, Waitlist};
use crate::command::{Command, CommandKind, Request, SeatEffect};
use crate::event::on_sale::SaleAction;
use crate::event::policy::Policy;
use crate::sale::Sale;

impl Party {
    fn to_hold(&self) -> PlaceHold<'static> {
        PlaceHold {
            hold: self.hold,
            buyer: self.buyer,
            ttl_ms: 0,
            lines: &[],
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        }
    }

    fn to_request(&self) -> Request<'static> {
        Request {
            partner: self.partner,
            channel: self.channel,
            key: IdempotencyKey::NONE,
            hash: 0,
            command: Command::PlaceHold(self.to_hold()),
        }
    }
}

impl Sale {
    /// Serves the list if a command may have made tickets available, or ended a reservation.
    #[cold]
    pub(crate) fn serve_waitlist_after(&mut self, kind: CommandKind, first_change: usize, changes: &mut Vec<Change>) {
        use CommandKind::{EraseEnvelopes, PostponeEvent, SetSchedule, SkipGap};
        let is_affected = match kind.about().seats {
            SeatEffect::Takes => false,
            SeatEffect::Frees => true,
            SeatEffect::Neither => {
                changes.len() > first_change || matches!(kind, EraseEnvelopes | PostponeEvent | SetSchedule | SkipGap)
            }
        };
        if is_affected {
            self.serve_waitlist(changes);
        }
    }

    #[cold]
    pub(crate) fn serve_waitlist(&mut self, changes: &mut Vec<Change>) {
        self.checks_passed = true;
        self.end_reservations(changes);
        if self.check_on_sale(SaleAction::Purchase, [], self.now_ms).is_ok() {
            self.reserve_for_parties(changes);
        }
        let starts = self.inventory().batches.iter().map(|batch| batch.from_ms);
        let next_ms = starts.filter(|from_ms| *from_ms > self.now_ms).min();
        let list = &mut self.extensions.waitlist;
        list.due_ms = next_ms.filter(|_| !list.waiting.is_empty());
    }

    /// Removes the parties whose hold has ended, and releases the holds of those who have left or were erased.
    fn end_reservations(&mut self, changes: &mut Vec<Change>) {
        let mut reserved = core::mem::take(&mut self.extensions.waitlist.reserved);
        Arc::make_mut(&mut reserved).retain(|party| {
            match self.seating.check_hold(party.hold, party.partner) {
                Err(_) => self.vault.remove_visitor(party.visitor),
                Ok(_) if self.vault.visitor(party.visitor).is_some() => return true,
                // The party has gone, but its hold stays if a payment or a basket depends on it.
                Ok(_) if self.orders.check_no_open_payment(party.hold).is_err() => {}
                Ok(_) if self.basket_of_hold(party.hold).is_some() => {}
                Ok(held) => _ = self.release_held(held, changes),
            }
            false
        });
        self.extensions.waitlist.reserved = reserved;
    }

    /// A party that does not fit is skipped, and keeps its position.
    fn reserve_for_parties(&mut self, changes: &mut Vec<Change>) {
        let mut available = self.available_admissions();
        if available == 0 {
            return;
        }
        let Waitlist { mut waiting, mut reserved, due_ms } = core::mem::take(&mut self.extensions.waitlist);
        // Thousands of parties want the same, so each request fails only once.
        let (mut unavailable, supply) = (Vec::new(), self.supply());
        Arc::make_mut(&mut waiting).retain(|party| {
            if u32::from(party.wanted.tickets) > available
                || unavailable.iter().any(|(channel, wanted)| *channel == party.channel && *wanted == party.wanted)
                || self.vault.visitor(party.visitor).is_none()
                || self.check_party(party).is_err()
            {
                return true;
            }
            let Some((picked, price, section)) = self.pick_for(party, &supply) else {
                unavailable.push((party.channel, party.wanted.clone()));
                return true;
            };
            let reserve_ms = self.reservation_ms(party, section);
            let terms = Terms { seats: party.wanted.tickets.into(), ttl_ms: reserve_ms as u32 };
            let done = self.hold_picked(&party.to_request(), &party.to_hold(), terms, picked, price, changes);
            self.notify_visitor(party.visitor, done.deadline_ms);
            Arc::make_mut(&mut reserved).push(Party { reserve_ms, ..party.clone() });
            available = self.available_admissions();
            false
        });
        self.extensions.waitlist = Waitlist { waiting, reserved, due_ms };
    }

    fn reservation_ms(&self, party: &Party, section: u16) -> u64 {
        let configured_ms = self.options().waitlist_reserve_ms.unwrap_or(party.reserve_ms);
        self.turn_ms(configured_ms, self.seating.default_ttl_ms(party.channel).into(), section)
    }

    /// Caps `configured_ms` at half the time that is left to sell the tickets, so that they can still pass on, but not
    /// below `hold_ms`, the time of an ordinary purchase.
    pub(super) fn turn_ms(&self, configured_ms: u64, hold_ms: u64, section: u16) -> u64 {
        let ends = [self.section_starts_ms(section), self.calendar().scheduled_close_ms().unwrap_or(0)];
        let left_ms = ends.into_iter().filter_map(|at_ms| at_ms.checked_sub(self.now_ms)).min();
        let half_ms = left_ms.unwrap_or(u64::MAX) >> 1;
        configured_ms.min(half_ms.max(hold_ms))
    }

    /// Runs the checks that depend on the party itself, and not on what it wants.
    fn check_party(&self, party: &Party) -> Result<(), Rejection> {
        self.seats().check_new_hold_id(party.hold)?;
        let usage = LimitUsage { tickets: party.wanted.tickets.into(), places: 0 };
        self.check_seller(party.partner)?;
        self.seating.check_limits(party.partner, party.buyer, party.channel, usage)
    }

    /// Rejects a party that could never be served, and one that can buy now: the list must not be a way to a long hold.
    pub(crate) fn check_may_wait(&mut self, party: &Party) -> Result<(), Rejection> {
        let (asked, max) = (party.wanted.tickets.into(), self.channel_limits(party.channel).hold_seats_max);
        if asked > max {
            return Err(Rejection::TooManySeats { asked, max });
        }
        if let Some(section) = party.wanted.section
            && usize::from(section) >= self.venue.sections.len()
        {
            return Err(Rejection::UnknownSection { section });
        }
        let trip = party.wanted.trip.as_deref().copied();
        let options = PurchaseOptions { trip, ..PurchaseOptions::default() };
        if self.trip(&options)?.is_none() && self.inventory().line.is_some() {
            return Err(Rejection::TripInvalid);
        }
        self.check_party(party)?;
        if self.check_on_sale(SaleAction::Purchase, [], self.now_ms).is_ok()
            && let Some((picked, ..)) = self.pick_for(party, &self.supply())
        {
            self.seating.cancel_pick(picked);
            let phase = self.phase_at(self.now_ms);
            return Err(Rejection::PhaseForbids { phase });
        }
        Ok(())
    }

    /// Picks and prices the best places, with the first ticket type that is sold for them. Also returns a section that
    /// has their start time.
    fn pick_for(&mut self, party: &Party, supply: &[Supply]) -> Option<(Picked, Option<NewPrice>, u16)> {
        let count = u16::from(party.wanted.tickets);
        // The empty choice comes first, and selects the default ticket type.
        let mut choices = vec![Vec::new()];
        if let Some((_, current)) = self.price_list() {
            let kinds = current.list.types.iter().filter_map(|it| ShortString::new(&it.id));
            choices.extend(kinds.map(|kind| vec![TicketChoice { kind, count }]));
        }
        let (request, candidates) = (party.to_request(), self.policy().candidate_lines(party, supply));
        let empty = self.transient_hold(party.hold, party.buyer, party.partner, party.channel);
        for tickets in choices {
            let trip = party.wanted.trip.as_deref().copied();
            let options = PurchaseOptions { tickets, trip, ..PurchaseOptions::default() };
            for (line, section) in &candidates {
                let is_in_section = matches!(line, HoldLine::BestAvailable { section_count: 1, .. });
                let section_list = is_in_section.then_some(*section);
                let cmd = PlaceHold {
                    lines: core::slice::from_ref(line),
                    sections: section_list.as_slice(),
                    options: Some(&options),
                    ..party.to_hold()
                };
                let pick =
                    |sale: &mut Sale, cmd: &PlaceHold<'_>| sale.pick_replacement(&request, cmd, &empty, None, false);
                let result = if self.calendar().may_lack_entry(self.now_ms) {
                    self.with_open_entry(SaleAction::Purchase, &cmd, self.now_ms, pick)
                } else {
                    pick(self, &cmd)
                };
                if let Ok((picked, price)) = result {
                    return Some((picked, price, *section));
                }
            }
        }
        None
    }
}

impl Policy {
    /// Returns the requests to try, each with a section that has places for it.
    fn candidate_lines(&self, party: &Party, supply: &[Supply]) -> Vec<(HoldLine, u16)> {
        let (quantity, wanted) = (u16::from(party.wanted.tickets), party.wanted.section);
        // A party may sit in several sections, but not in several time slots.
        let is_by_section = wanted.is_some() || !self.inventory().slots.is_empty();
        let seats = HoldLine::BestAvailable {
            quantity,
            category: CategoryChoice::Any,
            section_count: is_by_section.into(),
            accessible: false,
            split: true,
        };
        let mut lines = Vec::new();
        for supply in supply {
            let section = supply.section;
            if supply.available == 0 || supply.is_add_on || wanted.is_some_and(|it| it != section) {
                continue;
            }
            if !supply.is_seated {
                lines.push((HoldLine::General { section, quantity }, section));
            } else if is_by_section || lines.iter().all(|(line, _)| *line != seats) {
                lines.push((seats, section));
            }
        }
        lines
    }
}
