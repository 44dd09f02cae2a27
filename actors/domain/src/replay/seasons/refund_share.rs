//! `RefundShare`: what `Message::SeasonShares` does, as a command.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::outcome::SeatRuns;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn apply_refund_share(&mut self, order: OrderId, event: SaleId, left: i64) -> SeatRuns {
        self.refund_share(order, event, left);
        SeatRuns::default()
    }
}
