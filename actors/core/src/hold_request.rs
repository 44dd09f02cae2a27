//! The seats that a buyer asks to hold. `onsale_domain::holds::place_hold` decides the request.

use crate::ids::{BuyerId, HoldId, SeatRef};
use crate::price::PurchaseOptions;
use crate::waiting_room::Token;

/// A request to hold seats. Either all lines succeed or none does.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PlaceHold<'a> {
    pub hold: HoldId,
    pub buyer: BuyerId,
    /// 0 means the channel's or the sale's default.
    pub ttl_ms: u32,
    pub lines: &'a [HoldLine],
    /// The seats of all `Seats` lines, concatenated.
    pub seats: &'a [SeatRef],
    /// The sections of all `BestAvailable` lines, concatenated.
    pub sections: &'a [u16],
    /// The admission token of a buyer who comes from a partner's own waiting room.
    pub token: Option<Token>,
    /// The purchase options: ticket types, promo codes and the maximum price. From log level 2 on.
    pub options: Option<&'a PurchaseOptions>,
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
        /// Allows a party that cannot sit together to be split into as few parts as possible.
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

impl HoldLine {
    #[inline]
    pub fn tickets(&self) -> u16 {
        match *self {
            HoldLine::Seats { count } => count,
            HoldLine::BestAvailable { quantity, .. } | HoldLine::General { quantity, .. } => quantity,
        }
    }
}

stored!(HoldLine: 1 Seats { count }, 2 BestAvailable { quantity category section_count accessible split },
    3 General { section quantity });
stored_as! {
    CategoryChoice: |choice| pack(*choice), Some(unpack(choice));
}

/// Returns the stored form: the category, and whether cheaper ones are also accepted.
fn pack(choice: CategoryChoice) -> Option<(u16, bool)> {
    match choice {
        CategoryChoice::Any => None,
        CategoryChoice::Exactly(category) => Some((category, false)),
        CategoryChoice::AtMost(category) => Some((category, true)),
    }
}

fn unpack(choice: Option<(u16, bool)>) -> CategoryChoice {
    match choice {
        None => CategoryChoice::Any,
        Some((category, false)) => CategoryChoice::Exactly(category),
        Some((category, true)) => CategoryChoice::AtMost(category),
    }
}
