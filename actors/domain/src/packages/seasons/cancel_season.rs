//! `CancelSeason`: begins the cancellation of a season ticket, in its first event. It succeeds if every event would carry
//! out `CancelOrder` or, with `by_tiers`, `ReturnTickets`.
//!
//! Success means only that this event's part is pinned (locked). A new *round* of two-phase commit decides later.

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::orders::season_part::SeasonStatus;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn cancel_season(&mut self, partner: PartnerId, order: OrderId, by_tiers: bool) -> CommandResult {
        let season = self.season_of(order, partner)?;
        match season.standing {
            _ if !season.is_idle() => return Err(Rejection::SeasonUnderWay),
            SeasonStatus::Unsold => return Err(Rejection::UnknownOrder),
            SeasonStatus::Cancelled => return Err(Rejection::OrderCancelled),
            SeasonStatus::Sold if season.is_returned() => return Err(Rejection::OrderCancelled),
            SeasonStatus::Sold => {}
        }
        let round = season.round.checked_add(1).ok_or(Rejection::TooMuchToKeep { max: u32::MAX })?;
        self.extensions.protocol.check_capacity()?;
        if by_tiers {
            self.pin_return(order, season.clone(), round)?;
        } else {
            self.pin_order(order, season.clone(), round)?;
        }
        success()
    }
}
