//! Tickets and the validity of their codes. A code is computed from the event's secret, the ticket's number and its
//! generation, so nothing is stored for a ticket until it is reissued.

use std::sync::Arc;

use crate::ids::{OrderId, SeatRef};
use crate::inventory::Trip;

/// A ticket by its order's number in the sale and its place there, both counted from 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TicketNumber {
    pub order: u32,
    pub place: u16,
}

/// A ticket that was given out anew so many times: older codes are dead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reissued {
    pub ticket: TicketNumber,
    pub generation: u16,
}

/// A ticket of a paid order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket {
    pub number: TicketNumber,
    pub order: OrderId,
    pub generation: u16,
    /// Its type in the order's price list; `None`: the order has no price.
    pub kind: Option<u16>,
    /// Its head: `Sale::places_of_ticket` has the others.
    pub place: SeatRef,
    /// The stops of a ticket on a line.
    pub trip: Option<Trip>,
    /// The section of its trip's last leg, or that of its head.
    pub last_section: u16,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TicketCodes {
    /// Signs the codes of all tickets. The first one stays.
    pub secret: Option<[u8; 32]>,
    /// Sorted by ticket, each once.
    pub reissued: Arc<Vec<Reissued>>,
}

impl TicketCodes {
    fn find(&self, ticket: TicketNumber) -> Result<usize, usize> {
        self.reissued
            .binary_search_by_key(&ticket, |known| known.ticket)
    }

    pub(crate) fn generation(&self, ticket: TicketNumber) -> u16 {
        let at = self.find(ticket).ok();
        let known = at.and_then(|at| self.reissued.get(at));
        known.map_or(0, |known| known.generation)
    }

    /// Makes the ticket's next code the good one.
    pub(crate) fn reissue(&mut self, ticket: TicketNumber) {
        let found = self.find(ticket);
        let reissued = Arc::make_mut(&mut self.reissued);
        match found {
            Ok(at) => {
                if let Some(known) = reissued.get_mut(at) {
                    known.generation = known.generation.saturating_add(1);
                }
            }
            Err(at) => {
                let generation = 1;
                reissued.insert(at, Reissued { ticket, generation });
            }
        }
    }

    /// Forgets what was given out anew.
    pub(crate) fn clear(&mut self) {
        self.reissued = Arc::default();
    }

    /// Returns whether each entry is of a ticket that there is; `places` says how many an order has.
    pub(crate) fn is_sound(&self, places: impl Fn(u32) -> Option<u32>) -> bool {
        self.reissued.is_sorted_by(|a, b| a.ticket < b.ticket)
            && (self.reissued.iter()).all(|known| {
                known.generation > 0
                    && places(known.ticket.order)
                        .is_some_and(|places| u32::from(known.ticket.place) < places)
            })
    }
}

stored!(TicketNumber: order place);
