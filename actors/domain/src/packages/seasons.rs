//! Season tickets: one order that spans several events, and is sold or cancelled in all of them atomically.
//!
//! Each event has its own *part*, an ordinary order with the same ID. The parts change together in *rounds* of
//! two-phase commit, which the first event's sale coordinates. Round 0 is the purchase, and each later round is an
//! attempt to cancel. To *pin* a part is to prepare it, and to *settle* it is to commit or abort.
//!
//! Commands change only their own event's record. `AdvanceSeasons` then begins a transaction for each new `round`, and
//! sends the `messages` about refunds and disputes. Before `Feature::Protocol`, `replay::seasons` did this.
//!
//! A pinned part can no longer refuse: its hold has no deadline, and `guard` rejects other commands on it. `money`
//! tracks a single provider payment for all parts, `card` gives them one code, and `renewal` offers their seats again.

mod advance_seasons;
mod buy_season;
mod cancel_season;
pub mod card;
mod dispute;
mod hold_renewal;
mod invariants;
mod invite_renewals;
mod lost_parts;
mod messages;
mod money;
mod offer_renewals;
mod part;
mod pay_season;
pub mod queries;
pub mod renewal;
mod returns;
pub mod round;

pub use lost_parts::LostPart;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;

use crate::orders::season_part::Season;
use crate::sale::Sale;

/// The member class for which a price list has its season prices.
pub const MEMBER: &str = "season";

/// An actor's reply to a command from another actor's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepReply {
    Done,
    Refused(Rejection),
    /// The event was definitely deleted, so it has nothing pinned.
    Gone,
    /// No reply arrived, so the command may or may not have been applied.
    Nothing,
}

impl Sale {
    /// Finds a partner's season ticket, which this event must coordinate.
    pub fn season_of(&self, order: OrderId, partner: PartnerId) -> Result<&Season, Rejection> {
        match self.season(order) {
            None => Err(Rejection::UnknownOrder),
            Some(season) if season.terms.partner != partner => Err(Rejection::OrderOfAnotherPartner),
            Some(season) if !season.is_coordinator() => Err(season.redirect_to_coordinator()),
            Some(season) => Ok(season),
        }
    }
}
