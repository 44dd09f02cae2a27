//! `SellSeasonAtCounter`: works like `BuySeason` for money that a clerk takes. When the purchase commits, each event
//! records its own part at the till. `prices` has the price of each part, which is owed if that part is lost.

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
        (events, prices): (&[SaleId], &[i64]),
        (payment, tender): (&PaymentReference, &Tender),
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        let seats = self.buy_season(partner, hold, order, events, payment, changes)?;
        let shares = Vec::from_iter(events.iter().copied().zip(prices.iter().copied()));
        self.begin_round(order, Some((tender, shares.as_slice())), changes);
        Ok(seats)
    }
}
