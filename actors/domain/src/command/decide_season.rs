//! `DecideSeason`: the decision of the two-phase commit that buys or cancels a season ticket across events.
//!
//! The first event is the coordinator. It commits the round if no event has refused, and settles its own part. After an
//! aborted purchase or a cancellation, the rest of a provider's payment is refunded at once.
//!
//! The first decision in the log is final. A second one, from a deposed leader, changes nothing.
//!
//! A season ticket has one *part* (a hold or an order) in each of its events. A *round* is one attempt to buy or cancel
//! all parts by two-phase commit, during which they are *pinned* (locked). A season ticket's `standing` says whether it
//! is unsold, sold or cancelled.

use super::service::{SeatsResult, no_seats};
use crate::change::Change;
use crate::ids::OrderId;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::season::{PURCHASE_ROUND, Refusal, Season, SeasonStatus, Stage};

impl Sale {
    pub(super) fn decide_season(
        &mut self,
        order: OrderId,
        round: u32,
        refusal: Option<Refusal>,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        let is_open = |it: &&Season| it.is_coordinator() && it.round == round && it.is_pinned();
        let Some(mut season) = self.season(order).filter(is_open).cloned() else {
            return no_seats();
        };
        let is_unpaid = round == PURCHASE_ROUND && self.is_charged_back(order, &season);
        // A chargeback makes the other events refuse because their shares are too small. Report the root cause instead.
        let unpaid = is_unpaid.then_some(Refusal {
            event: season.terms.first,
            why: Rejection::OrderDisputed,
        });
        let refusal = unpaid.or(refusal);
        let seats = self.settle_part((order, &mut season), refusal.is_none(), changes)?;

        if season.standing != SeasonStatus::Sold {
            let amount = season.take_shares();
            self.repay_season(order, &season, amount);
        }
        (season.stage, season.refusal) = (Stage::Decided, refusal);
        self.put_season(order, season);
        Ok(seats)
    }
}
