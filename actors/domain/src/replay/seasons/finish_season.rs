//! `FinishSeason`: ends a round, once all events have applied the decision.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;

use crate::command::service::CommandResult;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn finish_season(&mut self, order: OrderId, round: u32, changes: &mut Vec<Change>) -> CommandResult {
        self.finish_round(order, round, changes)
    }
}
