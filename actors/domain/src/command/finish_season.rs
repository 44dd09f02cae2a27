//! `FinishSeason`: ends a round of a season ticket's two-phase commit, once all events have applied the decision.

use super::service::SeatsResult;
use crate::change::Change;
use crate::ids::OrderId;
use crate::sale::Sale;
use crate::season::{Season, Stage};

impl Sale {
    pub(super) fn finish_season(
        &mut self,
        order: OrderId,
        round: u32,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        let is_decided = |it: &&Season| it.round == round && it.stage == Stage::Decided;
        if let Some(mut season) = self.season(order).filter(is_decided).cloned() {
            // `AtRest` means that no purchase or cancellation is in progress.
            season.stage = Stage::AtRest;
            self.put_season(order, season);
        }
        // A chargeback that arrived during the round can only be acted on now.
        self.revoke_if_charged_back(order, changes)
    }
}
