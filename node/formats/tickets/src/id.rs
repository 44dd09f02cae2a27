//! A ticket's id as text: `1042-3`, and behind it what makes its codes their own.

use std::fmt;
use std::str::FromStr;

use domain::{Ticket, TicketNumber};

/// One generation of a ticket: `1042-3-0-9f3a21` is the third ticket of the 1,042nd order, as it was first given out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TicketId {
    pub number: TicketNumber,
    pub generation: u16,
    /// The end of the order's id: after a trial is begun anew, another order has the number.
    pub print: u32,
}

/// Bits of an order's id in a ticket's.
const PRINT: u128 = 0xff_ffff;

impl From<&Ticket> for TicketId {
    fn from(ticket: &Ticket) -> TicketId {
        TicketId {
            number: ticket.number,
            generation: ticket.generation,
            print: TicketId::print_of(ticket.order),
        }
    }
}

impl TicketId {
    pub(crate) fn print_of(order: domain::ids::OrderId) -> u32 {
        (order.0 & PRINT) as u32
    }

    pub fn is_of(&self, order: domain::ids::OrderId) -> bool {
        u128::from(self.print) == order.0 & PRINT
    }

    /// Reads a number as people type it: `1042-3`, `1042/3`, `1042 3`.
    pub fn read_short(text: &str) -> Option<TicketNumber> {
        let mut parts = text
            .split([' ', '-', '–', '/', '.'])
            .filter(|part| !part.is_empty());
        let order = parts.next()?.parse::<u32>().ok()?.checked_sub(1)?;
        let place = parts.next()?.parse::<u16>().ok()?.checked_sub(1)?;
        parts
            .next()
            .is_none()
            .then_some(TicketNumber { order, place })
    }

    /// Returns the number within its event, counted from 1. People are shown [`TicketId::typed`].
    pub fn short(number: TicketNumber) -> String {
        let TicketNumber { order, place } = number;
        format!("{}-{}", u64::from(order) + 1, u32::from(place) + 1)
    }
}

impl fmt::Display for TicketId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = TicketId::short(self.number);
        write!(f, "{number}-{}-{:06x}", self.generation, self.print)
    }
}

impl FromStr for TicketId {
    type Err = ();

    /// Reads what `Display` writes, and nothing else.
    fn from_str(text: &str) -> Result<TicketId, ()> {
        let read = || {
            let mut parts = text.split('-');
            let order = parts.next()?.parse::<u32>().ok()?.checked_sub(1)?;
            let place = parts.next()?.parse::<u16>().ok()?.checked_sub(1)?;
            Some(TicketId {
                number: TicketNumber { order, place },
                generation: parts.next()?.parse().ok()?,
                print: u32::from_str_radix(parts.next()?, 16).ok()?,
            })
        };
        let id: Option<TicketId> = read();
        id.filter(|id| id.to_string() == text).ok_or(())
    }
}
