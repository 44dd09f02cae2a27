//! `BuySeason`: begins the purchase of a season ticket, in its first event. The hold has the same id and the same seats in
//! every event, and the partner has collected the money.
//!
//! Success means only that this event's hold is pinned, so it can neither expire nor be released. A transaction
//! commits or aborts the purchase later.

use super::PaymentReference;
use super::service::SeatsResult;
use crate::change::Change;
use crate::ids::{HoldId, OrderId, PartnerId, SaleId};
use crate::sale::Sale;
use crate::season::{Season, Terms, first_and_others};

impl Sale {
    /// The first of `events` is this one.
    pub(super) fn buy_season(
        &mut self,
        partner: PartnerId,
        hold: HoldId,
        order: OrderId,
        events: &[SaleId],
        payment: &PaymentReference,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        let (first, others) = first_and_others(events)?;
        let held = self.check_season_hold(order, hold, partner)?;

        let season = Season {
            others: others.to_vec(),
            ..Season::unsold(Terms { first, partner, hold, payment: payment.clone() })
        };
        Ok(self.pin_hold(held, order, season, changes))
    }
}
