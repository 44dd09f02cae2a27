//! `SettleSeason`: the commit or abort step of a season ticket's two-phase commit, in an event other than the first.
//!
//! A *round* is one attempt to buy or cancel, which `PinSeason` prepares. An aborted round is recorded even if nothing
//! is pinned: its `PinSeason` may still be in flight, and nothing would ever release that pin.
//!
//! A cancellation needs no pin if the season ticket's payment is gone: see `packages::seasons::money`.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::orders::season_part::{PURCHASE_ROUND, Season, SeasonStatus, Stage, Terms};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn settle_season(
        &mut self,
        order: OrderId,
        round: u32,
        terms: &Terms,
        is_agreed: bool,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let matches = |old: &Season| old.terms == *terms && !old.is_coordinator();
        let mut season = match self.season(order) {
            // The usual case: this round has pinned the part.
            Some(old) if matches(old) && old.round == round && old.is_pinned() => old.clone(),
            // A repeated or outdated decision.
            Some(old) if matches(old) && old.round >= round => return success(),
            // A cancellation after a chargeback, which arrives without a pin.
            Some(old) if matches(old) && is_agreed && old.is_revocable() => old.clone().pinned_for(round, self.now_ms),
            _ if is_agreed => return Err(Rejection::UnknownOrder),
            // The remaining cases are aborts that have overtaken their pin.
            Some(old) if matches(old) && old.is_idle() => match old.standing {
                SeasonStatus::Unsold => return success(),
                SeasonStatus::Sold | SeasonStatus::Cancelled => old.clone(),
            },
            None if round == PURCHASE_ROUND && self.commitments().check_season_capacity().is_ok() => {
                Season::unsold(terms.clone())
            }
            // The ID belongs to another season ticket, or the table is full, so a late pin will always be rejected.
            _ => return success(),
        };
        let seats = self.settle_part(order, &mut season, is_agreed, changes)?;

        (season.round, season.stage) = (round, Stage::Settled);
        self.put_season(order, season);
        Ok(seats)
    }
}
