//! Deals: purchases that involve more than paying for a hold, such as an exchange or a resale.

use crate::ids::{OrderId, SaleId};
use crate::orders::Payment;
use crate::outcome::SeatRun;
use crate::ticket::TicketNumber;

/// A deal is stored with its payment, and is executed by the command that records the money.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Deal {
    /// Trades in tickets of another order for the hold. `places` are ticket indexes, and empty means all.
    Exchange {
        old: OrderId,
        places: Vec<u16>,
    },
    Voucher {
        key: u128,
    },
    /// Exchanges tickets for the same number of named seats. There is no hold.
    Move {
        old: OrderId,
        places: Vec<u16>,
        seats: Vec<SeatRun>,
    },
    /// Buys a ticket that is offered for resale, at the price that the buyer saw. There is no hold.
    Resale {
        ticket: TicketNumber,
        price: i64,
    },
    /// Pays for a season ticket or a basket, of which the hold is the first part. `Sale::basket` tells them apart.
    AcrossEvents {
        /// Each event with the price of its part, starting with this one.
        parts: Vec<(SaleId, i64)>,
    },
    /// Pays the difference of an exchange between dates, whose new tickets the hold has.
    DateExchange,
}

stored!(Deal: 1 Exchange { old places }, 2 Voucher { key }, 3 Resale { ticket price }, 4 Move { old places seats },
    5 AcrossEvents { parts };
    write Self::DateExchange => Self::AcrossEvents { parts: Vec::new() };
    read Self::AcrossEvents { parts } if parts.is_empty() => Self::DateExchange
);

impl Deal {
    /// The time in which a deal without a hold has to be paid.
    pub const PAYING_MS: u64 = 10 * 60 * 1_000;

    pub fn has_hold(&self) -> bool {
        matches!(self, Deal::Exchange { .. } | Deal::Voucher { .. } | Deal::AcrossEvents { .. } | Deal::DateExchange)
    }
}

impl Payment {
    /// Returns whether it pays the difference of an exchange between dates.
    pub fn is_for_exchange(&self) -> bool {
        self.deal.as_deref() == Some(&Deal::DateExchange)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stored::tests::assert_bytes;

    #[test]
    fn deals_that_span_events_keep_their_bytes() {
        assert_bytes(Deal::DateExchange, &[5, 0, 0, 0, 0]);
        let parts = vec![(SaleId(7), 9)];
        assert_bytes(Deal::AcrossEvents { parts }, &[5, 1, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0]);
    }
}
