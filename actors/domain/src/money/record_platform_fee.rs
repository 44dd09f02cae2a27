//! `RecordPlatformFee`: records the fee that a payment provider, such as Stripe Connect, actually passed to the
//! platform for a charge. Until then the ledger has a fee computed from the account's rate, so the difference is
//! posted.

use onsale_core::ids::OrderId;
use onsale_core::orders::ChargeName;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_platform_fee(&mut self, order: OrderId, name: &ChargeName, amount: i64) -> CommandResult {
        let (index, charge) = self.orders.payments_mut()?.charge(order, name)?;
        if !(0..=charge.money.amount).contains(&amount) {
            return Err(Rejection::AmountNotAllowed { most: charge.money.amount.unsigned_abs() });
        }
        if charge.platform_fee() != Some(amount) {
            self.change_charge(order, index, |charge| {
                charge.history.get_or_insert_default().platform_fee = Some(amount);
            });
        }
        success()
    }
}
