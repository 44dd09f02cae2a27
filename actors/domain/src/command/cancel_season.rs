//! `CancelSeason`: begins the cancellation of a season ticket, in its first event. It succeeds if every event would carry
//! out `CancelOrder`.
//!
//! Success means only that this event's part is pinned (locked). `DecideSeason` commits or aborts the cancellation
//! later.

use super::service::{SeatsResult, no_seats};
use crate::ids::{OrderId, PartnerId};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::season::Standing;

impl Sale {
    pub(super) fn cancel_season(&mut self, partner: PartnerId, order: OrderId) -> SeatsResult {
        let season = self.season_of(order, partner)?;
        match season.standing {
            _ if !season.is_at_rest() => return Err(Rejection::SeasonUnderWay),
            Standing::Unsold => return Err(Rejection::UnknownOrder),
            Standing::Cancelled => return Err(Rejection::OrderCancelled),
            Standing::Sold => {}
        }
        let round = season.round.checked_add(1);
        let round = round.ok_or(Rejection::TooMuchToKeep { max: u32::MAX })?;
        self.pin_order(order, season.clone(), round)?;
        no_seats()
    }
}
