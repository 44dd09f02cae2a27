//! `RefundShare`: reports to a season ticket's first event, which holds the payment, how much of another event's share
//! is `left`. The first event refunds the rest of that share through the provider.
//!
//! A share only shrinks, so the command may arrive twice and in any order.
//!
//! A season ticket's `standing` says whether it is unsold, sold or cancelled.

use super::service::{SeatsResult, no_seats};
use crate::ids::{OrderId, SaleId};
use crate::sale::Sale;
use crate::season::SeasonStatus;

impl Sale {
    pub(super) fn refund_share(&mut self, order: OrderId, event: SaleId, left: i64) -> SeatsResult {
        let sold = self.season(order);
        if let Some(mut season) = sold.filter(|it| it.standing == SeasonStatus::Sold).cloned() {
            let amount = season.lower_share(event, left);
            // Refunds wait during a dispute. Track the other events' part, which a lost dispute has to account for.
            if season.is_disputed() && event != season.terms.first {
                let on_hold = &mut season.dispute.on_hold_for_others;
                *on_hold = on_hold.saturating_add(amount);
            }
            self.repay_season(order, &season, amount);
            self.put_season(order, season);
        }
        no_seats()
    }
}
