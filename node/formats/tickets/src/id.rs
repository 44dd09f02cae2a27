//! The ticket ID that codes contain, and its text form `ORDER-TICKET-GENERATION-FINGERPRINT`.

use std::fmt;
use std::str::FromStr;

use onsale_core::ticket::{Ticket, TicketNumber};

/// Identifies one issue of a ticket: `1042-3-0-9f3a21` is the third ticket of order 1042, as first issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TicketId {
    pub number: TicketNumber,
    /// Increases when the ticket is reissued, which invalidates its earlier codes.
    pub generation: u16,
    /// A fingerprint of the order: the low bits of its ID. Order numbers are reused after a test sale is reset.
    pub fingerprint: u32,
}

const FINGERPRINT_MASK: u128 = 0xff_ffff;

impl From<&Ticket> for TicketId {
    fn from(ticket: &Ticket) -> TicketId {
        TicketId {
            number: ticket.number,
            generation: ticket.generation,
            fingerprint: TicketId::fingerprint(ticket.order),
        }
    }
}

impl TicketId {
    pub fn fingerprint(order: onsale_core::ids::OrderId) -> u32 {
        (order.0 & FINGERPRINT_MASK) as u32
    }

    pub fn matches_order(&self, order: onsale_core::ids::OrderId) -> bool {
        self.fingerprint == TicketId::fingerprint(order)
    }

    /// Reads a number as people type it: `1042-3`, `1042/3`, `1042 3`.
    pub fn read_short(text: &str) -> Option<TicketNumber> {
        let mut parts = text.split([' ', '-', '–', '/', '.']).filter(|part| !part.is_empty());
        let order = parts.next()?.parse::<u32>().ok()?.checked_sub(1)?;
        let place = parts.next()?.parse::<u16>().ok()?.checked_sub(1)?;
        let number = TicketNumber { order, place };
        parts.next().is_none().then_some(number)
    }

    /// Formats a ticket's number within its event, counting from 1. Users type it with check letters.
    pub fn short(number: TicketNumber) -> String {
        let TicketNumber { order, place } = number;
        format!("{}-{}", u64::from(order) + 1, u32::from(place) + 1)
    }
}

impl fmt::Display for TicketId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = TicketId::short(self.number);
        write!(f, "{number}-{}-{:06x}", self.generation, self.fingerprint)
    }
}

impl FromStr for TicketId {
    type Err = ();

    /// Accepts only the exact form that `Display` writes.
    fn from_str(text: &str) -> Result<TicketId, ()> {
        let parse = || {
            let mut parts = text.split('-');
            let order = parts.next()?.parse::<u32>().ok()?.checked_sub(1)?;
            let place = parts.next()?.parse::<u16>().ok()?.checked_sub(1)?;
            Some(TicketId {
                number: TicketNumber { order, place },
                generation: parts.next()?.parse().ok()?,
                fingerprint: u32::from_str_radix(parts.next()?, 16).ok()?,
            })
        };
        parse().filter(|id| id.to_string() == text).ok_or(())
    }
}
