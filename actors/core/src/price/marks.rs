//! Per-ticket pricing flags that delivery, exchanges, resales and returns set, from log level 3 on.

use super::{Price, PricedTicket};

/// These fit into the padding of `PricedTicket`, so they cost a plain order no memory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TicketFlags {
    /// The ticket has no booking fees, because it comes from a resale or a lease.
    pub waives_fees: bool,
    /// The order that it was exchanged from has paid the fixed fees per order.
    pub waives_order_fee: bool,
    /// If its order has less money than it costs, this ticket bears the difference.
    pub is_underpaid: bool,
    /// It is sent on paper, and pays the fees for that.
    pub by_post: bool,
}

const WAIVES_FEES: u16 = 1 << 15;
const WAIVES_ORDER_FEE: u16 = 1 << 14;
const IS_UNDERPAID: u16 = 1 << 13;
const BY_POST: u16 = 1 << 12;

impl PricedTicket {
    pub fn new(kind: u16, price: i64) -> PricedTicket {
        PricedTicket { kind, price, marks: TicketFlags::default() }
    }

    /// Returns the stored form: the ticket type, with the flags in the top four bits. Log level 2 has no flags.
    pub fn packed_kind(&self) -> u16 {
        let bit = |is_set, bit| if is_set { bit } else { 0 };
        self.kind
            | bit(self.marks.waives_fees, WAIVES_FEES)
            | bit(self.marks.waives_order_fee, WAIVES_ORDER_FEE)
            | bit(self.marks.is_underpaid, IS_UNDERPAID)
            | bit(self.marks.by_post, BY_POST)
    }

    /// Reverses `packed_kind`.
    pub fn unpack(packed: u16, price: i64) -> PricedTicket {
        PricedTicket {
            kind: packed & !(WAIVES_FEES | WAIVES_ORDER_FEE | IS_UNDERPAID | BY_POST),
            price,
            marks: TicketFlags {
                waives_fees: packed & WAIVES_FEES != 0,
                waives_order_fee: packed & WAIVES_ORDER_FEE != 0,
                is_underpaid: packed & IS_UNDERPAID != 0,
                by_post: packed & BY_POST != 0,
            },
        }
    }
}

impl Price {
    pub fn is_by_post(&self) -> bool {
        self.tickets.iter().any(|ticket| ticket.marks.by_post)
    }

    /// Sets the delivery method. The caller must recompute the totals.
    pub(crate) fn set_by_post(&mut self, by_post: bool) {
        for ticket in &mut self.tickets {
            ticket.marks.by_post = by_post;
        }
    }

    pub fn count_underpaid(&self) -> usize {
        self.tickets.iter().filter(|ticket| ticket.marks.is_underpaid).count()
    }
}
