//! `SellSeasonAtCounter`: works like `BuySeason` for money that a clerk takes. When the purchase commits, each event
//! records its own part at the till. `prices` has the price of each part, which is owed if that part is lost.

use onsale_core::change::Change;
use onsale_core::ids::{PartnerId, SaleId};

use super::CounterSale;
use crate::command::service::CommandResult;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn sell_season_at_counter(
        &mut self,
        partner: PartnerId,
        CounterSale { hold, order, payment, tender }: CounterSale<'_>,
        events: &[SaleId],
        prices: &[i64],
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let seats = self.buy_season(partner, hold, order, events, payment, changes)?;
        let shares = Vec::from_iter(events.iter().copied().zip(prices.iter().copied()));
        self.begin_round(order, Some((tender, shares.as_slice())), changes);
        Ok(seats)
    }
}
