//! What a payment buys when it is not a plain purchase, such as an exchange or a resale.

use crate::ids::{OrderId, SaleId};

/// The other half of a payment that is not a plain purchase. It is carried out in the command that brings the money.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Deal {
    /// Tickets of another order are given for the hold. No places: all.
    Exchange {
        old: OrderId,
        places: Vec<u16>,
    },
    Voucher {
        key: u128,
    },
    /// Exchanges tickets for as many named places. There is no hold.
    Move {
        old: OrderId,
        places: Vec<u16>,
        seats: Vec<crate::outcome::SeatRun>,
    },
    /// A ticket on offer is bought, at the price that the buyer saw. There is no hold.
    Resale {
        ticket: crate::TicketNumber,
        price: i64,
    },
    /// The hold is the first part of a season ticket, whose purchase begins with the money. Only `PaySeason` asks for this.
    Season {
        /// Each event with the price of its part, the first one first.
        parts: Vec<(SaleId, i64)>,
    },
}

stored!(Deal: 1 Exchange { old places }, 2 Voucher { key }, 3 Resale { ticket price }, 4 Move { old places seats },
    5 Season { parts });

impl Deal {
    /// The time in which a deal without a hold has to be paid.
    pub const PAYING_MS: u64 = 10 * 60 * 1_000;

    pub fn has_hold(&self) -> bool {
        matches!(
            self,
            Deal::Exchange { .. } | Deal::Voucher { .. } | Deal::Season { .. }
        )
    }
}
