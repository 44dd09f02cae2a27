//! `BuySeason`: begins the purchase of a season ticket, in its first event. The hold has the same id and the same seats in
//! every event, and the partner has collected the money.
//!
//! Success means only that this event's hold is pinned (locked). A transaction commits or aborts the purchase later.

use onsale_core::change::Change;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::payment_reference::PaymentReference;

use crate::command::service::CommandResult;
use crate::orders::season_part::{Season, Terms};
use crate::protocol::transaction::first_and_others;
use crate::sale::Sale;

impl Sale {
    /// The first of `events` is this one.
    pub(crate) fn buy_season(
        &mut self,
        partner: PartnerId,
        hold: HoldId,
        order: OrderId,
        events: &[SaleId],
        payment: &PaymentReference,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let (first, others) = first_and_others(events)?;
        let held = self.check_season_hold(order, hold, partner)?;

        let season = Season {
            others: others.to_vec(),
            ..Season::unsold(Terms { first, partner, hold, payment: payment.clone() })
        };
        Ok(self.pin_hold(held, order, season, changes))
    }
}
