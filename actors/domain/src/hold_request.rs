//! The seats that a buyer asks to hold. `command/place_hold.rs` decides the request.

use crate::ids::{BuyerId, HoldId, SeatRef};
use crate::price::PurchaseOptions;
use crate::waiting_room::Token;

/// Seats set aside for a buyer. All lines or none.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PlaceHold<'a> {
    pub hold: HoldId,
    pub buyer: BuyerId,
    /// 0 takes the channel's or the sale's hold time.
    pub ttl_ms: u32,
    pub lines: &'a [HoldLine],
    /// Seats of the `Seats` lines, one after the other.
    pub seats: &'a [SeatRef],
    /// Sections of the `BestAvailable` lines, one after the other.
    pub sections: &'a [u16],
    /// Of a buyer who comes from a partner's own waiting room.
    pub token: Option<Token>,
    /// Types of tickets, codes, the most it may cost. From log level 2 on.
    pub wishes: Option<&'a PurchaseOptions>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HoldLine {
    /// The next `count` of `PlaceHold::seats`.
    Seats {
        count: u16,
    },
    BestAvailable {
        quantity: u16,
        category: CategoryChoice,
        /// The next `section_count` of `PlaceHold::sections`; 0 is any section.
        section_count: u16,
        /// Wheelchair places with companions beside them, instead of ordinary seats.
        accessible: bool,
        /// When the group cannot sit together, the fewest pieces will do.
        split: bool,
    },
    General {
        section: u16,
        quantity: u16,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CategoryChoice {
    Any,
    Exactly(u16),
    /// This category or a cheaper one (a higher index).
    AtMost(u16),
}
