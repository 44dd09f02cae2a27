//! `FinishSeason`: ends a round, once all events have applied the decision.

use crate::change::Change;
use crate::ids::OrderId;
use crate::outcome::SeatRuns;
use crate::rejection::Rejection;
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
