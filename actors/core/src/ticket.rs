//! Tickets and the validity of their codes. A code is computed from the event's secret, the ticket's number and its
//! generation, so nothing is stored for a ticket until it is reissued.

use std::sync::Arc;

use crate::ids::{OrderId, SeatRef};
use crate::inventory::Trip;

/// Identifies a ticket by its order's index in the sale and its own position in the order, both zero-based.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TicketNumber {
    pub order: u32,
    pub place: u16,
}

/// A ticket that was reissued `generation` times. Codes of earlier generations are invalid.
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
    /// The index of its type in the order's price list, or `None` if the order has no price.
    pub kind: Option<u16>,
    /// Its seat or standing place. For a pass or trip this is the first one, and `Sale::places_of_ticket` returns all.
    pub place: SeatRef,
    /// The stops of a train or bus ticket.
    pub trip: Option<Trip>,
    /// The section of its trip's last leg, or that of `place`.
    pub last_section: u16,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TicketCodes {
    /// Signs the codes of all tickets. Once set, only `LeaveTestMode` replaces it.
    pub secret: Option<[u8; 32]>,
    /// Sorted by ticket, without duplicates.
    pub reissued: Arc<Vec<Reissued>>,
}

impl TicketCodes {
    fn find(&self, ticket: TicketNumber) -> Result<usize, usize> {
        self.reissued.binary_search_by_key(&ticket, |entry| entry.ticket)
    }

    pub fn generation(&self, ticket: TicketNumber) -> u16 {
        let at = self.find(ticket).ok();
        let entry = at.and_then(|at| self.reissued.get(at));
        entry.map_or(0, |entry| entry.generation)
    }

    pub fn generations(&self) -> impl Iterator<Item = (TicketNumber, u16)> {
        self.reissued.iter().map(|it| (it.ticket, it.generation))
    }

    /// Advances the ticket's generation, which invalidates its current code.
    pub fn reissue(&mut self, ticket: TicketNumber) {
        let found = self.find(ticket);
        let reissued = Arc::make_mut(&mut self.reissued);
        match found {
            Ok(at) => {
                if let Some(entry) = reissued.get_mut(at) {
                    entry.generation = entry.generation.saturating_add(1);
                }
            }
            Err(at) => reissued.insert(at, Reissued { ticket, generation: 1 }),
        }
    }

    /// Resets every ticket to generation 0.
    pub fn clear(&mut self) {
        self.reissued = Arc::default();
    }

    /// Returns whether the entries are sorted and refer to existing tickets. `count` returns an order's number of
    /// tickets.
    pub fn is_valid(&self, count: impl Fn(u32) -> Option<u32>) -> bool {
        self.reissued.is_sorted_by(|a, b| a.ticket < b.ticket)
            && self.reissued.iter().all(|entry| {
                entry.generation > 0
                    && count(entry.ticket.order).is_some_and(|count| u32::from(entry.ticket.place) < count)
            })
    }
}

stored!(TicketNumber: order place);
