//! `RefundAmount`: staff refund an amount as goodwill. The order's tickets stay valid.
//!
//! Money retained from earlier returns (`kept`, such as a cancellation fee) is refunded first, then the *funds* that
//! pay for the tickets, and last any *premium* paid above face value in a resale.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::money::ledger::Cause;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, Reversal, ReversalReason};

/// The most goodwill refunds of one order.
const REFUNDS_MAX: usize = 50;
/// For this long, a refund of the same amount is taken for a retry that has lost its idempotency key.
const REPEAT_MS: u64 = 86_400_000;

impl Sale {
    /// Returns the most that `RefundAmount` can refund.
    pub fn refundable(&self, order: OrderId) -> Result<i64, Rejection> {
        self.orders.get(order).ok_or(Rejection::UnknownOrder)?;
        self.check_unleased(order)?;
        self.after_sale.header.check_credited(order)?;
        let money = self.money_of(order);
        let earlier = money.reversals.iter().filter(|it| it.reason == ReversalReason::Goodwill);
        check_len(earlier.count().saturating_add(1), REFUNDS_MAX)?;
        let mut funds = [self.funds(order), money.kept].concat();
        funds.extend(money.premium.map(|premium| premium.fund));
        if self.is_refund_disputed(order) || funds.iter().any(|fund| self.commitments().has_open_dispute(fund.source)) {
            return Err(Rejection::OrderDisputed);
        }
        funds.retain(|fund| !self.order_book().has_lost_dispute(fund.source));
        Ok(Fund::total(&funds))
    }

    pub(crate) fn refund_amount(&mut self, order: OrderId, amount: i64, refuses_repeat: bool) -> CommandResult {
        let max = self.refundable(order)?;
        let is_same = |it: &Reversal| {
            it.reason == ReversalReason::Goodwill
                && it.amount() == amount
                && self.now_ms < it.at_ms.saturating_add(REPEAT_MS)
        };
        if refuses_repeat && self.reversals(order).iter().any(is_same) {
            return Err(Rejection::ReferenceInUse);
        }
        // Staff can still pay back a gift card that they have voided.
        if amount > self.retained_amount(order) {
            self.stored_value().check_not_gift_cards()?;
        }
        let is_on_step = amount == max || self.pricing().round_down_to_step(order, amount) == amount;
        if !self.has(Feature::GoodwillRefunds) || !(1..=max).contains(&amount) || !is_on_step {
            return Err(Rejection::AmountNotAllowed { most: max.unsigned_abs() });
        }

        let mut reversal = self.begin_reversal(order, ReversalReason::Goodwill);
        let left = reversal.repay_retained(amount, |source| !self.order_book().has_lost_dispute(source));
        let left = reversal.repay_as_goodwill(left);
        reversal.repay_premium(left);
        self.reverse(reversal);
        self.post(Cause::Return, order);
        success()
    }
}
