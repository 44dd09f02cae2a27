//! `SellSeasonAtCounter`: works like `BuySeason` for money that a clerk takes. When the purchase commits, each event
//! records its own part at the till. `prices` has the price of each part, which is owed if that part is lost.

use onsale_core::change::Change;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::payment_reference::PaymentReference;

use crate::command::service::SeatsResult;
use crate::orders::till::Tender;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn sell_season_at_counter(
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
