//! `RefundShare`: an event tells the first one how much of a season ticket's payment its part is still worth. The first event
//! sends the rest of that share back through the provider.
//!
//! A share only shrinks, so the command may come twice and in any sequence.

use super::service::{Served, served};
use crate::ids::{OrderId, SaleId};
use crate::sale::Sale;
use crate::season::Standing;

impl Sale {
    pub(super) fn refund_share(&mut self, order: OrderId, event: SaleId, left: i64) -> Served {
        let sold = self.season(order);
        if let Some(mut season) = sold.filter(|it| it.standing == Standing::Sold).cloned() {
            let amount = season.lower_kept(event, left);
            if season.is_disputed() && event != season.terms.first {
                let on_hold = &mut season.dispute.on_hold_for_others;
                *on_hold = on_hold.saturating_add(amount);
            }
            self.repay_season(order, &season, amount);
            self.put_season(order, season);
        }
        served()
    }
}
