//! Promo codes whose limits span a series, or all events of an organiser.
//!
//! An *offer* names a rule or ticket type that needs a code, and limits its total use in all events of its scope. The
//! limits in each price list still apply to that event. The organiser owns the offer, and keeps an account for each
//! event (`promotions::shared_codes::offers`). The event's side is its `share`.
//!
//! An event spends only what it has been granted. A hold that needs more is rejected as pending while its `reservation`
//! is on its way, and the caller sends it again. The event reports every change in its use, and keeps nothing in
//! stock, so the last use is available to all events.

mod change_offer_codes;
mod invariants;
mod list_offer_events;
pub mod offers;
mod reservation;
mod share;
mod share_offer;

use std::sync::Arc;

pub use invariants::check;
use onsale_core::ids::HoldId;
use onsale_core::promo_codes::Codes;
use onsale_core::promo_codes::shared::{Amounts, Counter, Terms};
use onsale_core::stored;
pub use share::Shares;

use crate::protocol::Serial;

/// A value of which the copy with the higher version wins after a loss of data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VersionedTerms {
    pub version: u64,
    pub terms: Terms,
}

/// An offer's generated and imported codes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VersionedCodes {
    pub version: u64,
    pub codes: Arc<Codes>,
}

/// An event's situation when it reports its complete use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Participation {
    pub terms_version: u64,
    pub codes_version: u64,
    /// Events in test mode have the same limits, but count apart from live ones.
    pub is_test: bool,
    /// Its price list has the target, and requires a code for it.
    pub is_offered: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ToOrganiser {
    /// Asks for all of `need`, instead of what the hold was granted before.
    Reserve { hold: HoldId, request: Serial, need: Amounts },
    /// Has the new values of the counters that changed, and ends the reservations of the `settled` holds.
    Update { used: Amounts, settled: Vec<HoldId> },
    /// Has all counters, and ends all reservations.
    Statement { used: Amounts, participation: Participation },
    /// Says what the event knows after a loss of data.
    Recap { epoch: u64, current: VersionedTerms, added: VersionedCodes },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ToEvent {
    /// Starts or changes the event's share, and asks for a statement.
    Terms {
        current: VersionedTerms,
    },
    Codes {
        added: VersionedCodes,
    },
    Granted {
        hold: HoldId,
        request: Serial,
    },
    /// `left` is empty if the organiser cannot decide yet.
    Denied {
        hold: HoldId,
        request: Serial,
        left: Amounts,
    },
    Overspent {
        counter: Counter,
        excess: i64,
    },
    End,
}
stored!(VersionedTerms: version terms);
stored!(VersionedCodes: version codes);
stored!(Participation: terms_version codes_version is_test is_offered);
stored!(ToOrganiser: 1 Reserve { hold request need }, 2 Update { used settled }, 3 Statement { used participation },
    4 Recap { epoch current added });
stored!(ToEvent: 1 Terms { current }, 2 Codes { added }, 3 Granted { hold request }, 4 Denied { hold request left },
    5 Overspent { counter excess }, 6 End);
