//! `SellSeasonAtCounter`: works like `BuySeason` for money that a clerk takes. When the purchase commits, each event
//! records its own part at the till.

use super::PaymentReference;
use super::service::SeatsResult;
use crate::change::Change;
use crate::ids::{HoldId, OrderId, PartnerId, SaleId};
use crate::sale::Sale;
use crate::till::Tender;

impl Sale {
    pub(super) fn sell_season_at_counter(
        &mut self,
        partner: PartnerId,
        (hold, order): (HoldId, OrderId),
        events: &[SaleId],
        (payment, tender): (&PaymentReference, &Tender),
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        let seats = self.buy_season(partner, hold, order, events, payment, changes)?;
        self.begin_round(order, Some(tender), changes);
        Ok(seats)
    }
}
