//! `FinishSeason`: ends a round, once all events have applied the decision.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn finish_season(
        &mut self,
        order: OrderId,
        round: u32,
        changes: &mut Vec<Change>,
    ) -> Result<SeatRuns, Rejection> {
        self.finish_round(order, round, changes)
    }
}
