//! `DecideSeason`: commits a round in the first event if no event has refused, and aborts it otherwise.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;

use crate::command::service::{CommandResult, success};
use crate::protocol::Refusal;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn decide_season(
        &mut self,
        order: OrderId,
        round: u32,
        refusal: Option<Refusal>,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        // The command was sent before the upgrade, and a transaction has taken the round over since.
        if self.extensions.protocol.open_rounds().any(|it| it == (order, round)) {
            return success();
        }
        self.decide_round(order, round, refusal, changes)
    }
}
