//! Keeps the places of cancelled tickets off sale while their visitors are inside.

use onsale_core::change::{Change, SeatState};
use onsale_core::ids::SeatRef;
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::seating::OCCUPIED;
use onsale_core::ticket::Ticket;

use crate::sale::Sale;

impl Sale {
    /// Returns the places of the tickets whose last scan is an entry.
    pub(crate) fn occupied_places(&self, tickets: &[Ticket]) -> SeatRuns {
        let is_inside = |ticket: &&Ticket| {
            self.ticket_record(ticket.number).is_some_and(|record| record.is_inside())
                && !self.is_section_cancelled(ticket)
        };
        let inside: Vec<Ticket> = tickets.iter().filter(is_inside).copied().collect();
        if inside.is_empty() || self.is_event_cancelled() {
            return SeatRuns::default();
        }
        self.seats().places_of_tickets(&inside)
    }

    /// Takes newly released places off sale. Standing places cannot be blocked, so they are counted as sold instead.
    /// Returns those standing places.
    pub(crate) fn occupy(&mut self, places: &SeatRuns, changes: &mut Vec<Change>) -> Vec<SeatRun> {
        let is_seat = |place: &SeatRef| self.seating.is_seated(place.section);
        let seats: Vec<SeatRef> = self.places_of(places).filter(is_seat).collect();
        if let Ok(found) = self.seating.check_free(&seats) {
            let runs = self.seating.block(found, Some(OCCUPIED));
            self.emit_seats(&runs, SeatState::Free, SeatState::Blocked, changes);
        }
        let mut standing = places.as_slice().to_vec();
        standing.retain(|run| self.seating.occupy_standing(*run));
        self.emit_seats(&standing, SeatState::Free, SeatState::Sold, changes);
        standing
    }

    /// Puts the occupied seats on sale again, when an event in test mode is reset.
    pub(crate) fn release_occupied(&mut self, changes: &mut Vec<Change>) {
        let runs = self.seating.unblock(self.seating.blocked_for(OCCUPIED));
        self.emit_seats(&runs, SeatState::Blocked, SeatState::Free, changes);
    }
}
