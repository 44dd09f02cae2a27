//! `PinSeason`: the prepare step of a season ticket's two-phase commit, which the first event sends to the others.
//!
//! Success pins (locks) this event's hold or order until `SettleSeason`. A pin for a finished round is rejected.
//!
//! A *round* is one attempt to buy or, after `PURCHASE_ROUND`, to cancel.

use onsale_core::change::Change;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::orders::season_part::{PURCHASE_ROUND, Season, SeasonStatus, Share, Terms};
use crate::sale::Sale;

impl Sale {
    /// In a purchase, `seats` are those of the first event's hold. `paid` names this event and the money that a provider
    /// has taken for its part.
    pub(crate) fn pin_season(
        &mut self,
        order: OrderId,
        round: u32,
        terms: &Terms,
        seats: &[SeatRun],
        paid: Option<(SaleId, Money)>,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        match self.season(order) {
            None if round == PURCHASE_ROUND => {
                let held = self.check_season_hold(order, terms.hold, terms.partner)?;
                self.pricing().check_same_hold(&held, seats, paid.map(|(_, money)| money))?;
                let season = Season {
                    share: paid.map(|(event, paid)| Share::new(event, paid.amount)),
                    ..Season::unsold(terms.clone())
                };
                Ok(self.pin_hold(held, order, season, changes))
            }
            None => Err(Rejection::UnknownOrder),
            Some(season) if season.terms != *terms || season.is_coordinator() => Err(Rejection::OrderIdInUse),
            // A repeated pin succeeds.
            Some(season) if season.round == round && season.is_pinned() => success(),
            Some(season) if season.round >= round => Err(Rejection::SeasonTimedOut),
            Some(season) if season.is_pinned() => Err(Rejection::SeasonUnderWay),
            Some(season) if season.standing == SeasonStatus::Unsold => Err(Rejection::UnknownOrder),
            Some(season) => {
                self.pin_order(order, season.clone(), round)?;
                success()
            }
        }
    }
}
