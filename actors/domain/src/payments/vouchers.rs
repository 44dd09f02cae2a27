//! Says how much a voucher can pay. The part that an awaited bank transfer or debit counts on is reserved for it.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::{Deal, Payment, Payments};
use onsale_core::price::sum;

use crate::sale::Sale;
use crate::sale::parts::StoredValue;

impl Sale {
    pub fn spendable(&self, voucher: u128) -> i64 {
        self.stored_value().spendable(voucher)
    }

    pub fn reserved_of_voucher(&self, voucher: u128) -> i64 {
        self.stored_value().reserved_of_voucher(voucher)
    }
}

impl StoredValue<'_> {
    /// Returns the most that a voucher can pay for a new order, or 0 if it is unknown.
    pub(crate) fn spendable(self, voucher: u128) -> i64 {
        self.balance_excluding(voucher, self.reserved_of_voucher(voucher))
    }

    /// Works like `spendable`, but an awaited order gets exactly the part that is reserved for it.
    pub(crate) fn spendable_for(self, voucher: u128, order: OrderId) -> i64 {
        match self.book.payment(order).and_then(|it| self.reserved_by(it, voucher)) {
            Some(reserved) => self.balance_excluding(voucher, 0).min(reserved),
            None => self.spendable(voucher),
        }
    }

    pub(crate) fn reserved_of_voucher(self, voucher: u128) -> i64 {
        let awaited = self.book.orders.payments().into_iter().flat_map(Payments::in_transit);
        sum(awaited.filter_map(|it| self.reserved_by(it, voucher)))
    }

    fn reserved_by(self, payment: &Payment, voucher: u128) -> Option<i64> {
        let is_reserved = matches!(payment.deal.as_deref(), Some(Deal::Voucher { key }) if *key == voucher)
            && payment.is_processing()
            && Feature::ReservedVouchers.is_active_at(self.book.level)
            && self.gift_card_part(payment.hold, payment.order) == 0;
        if !is_reserved {
            return None;
        }
        let price = self.book.orders.owed_for(payment.hold)?;
        Some(price.amount.saturating_sub(payment.money.amount))
    }

    fn balance_excluding(self, voucher: u128, reserved: i64) -> i64 {
        let balance = self.voucher(voucher).filter(|_| !self.is_voucher_frozen(voucher));
        let (Some(balance), Some((_, prices))) = (balance, self.book.pricing().price_list()) else {
            return 0;
        };
        let left = if reserved > 0 { balance.saturating_sub(reserved).max(0) } else { balance };
        prices.list.round_down_to_step(left)
    }
}
