//! `RecordPlatformFee`: records the fee that a provider has passed to the platform for a charge. It replaces the fee
//! that follows from the account's terms, and the ledger gets the difference.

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
