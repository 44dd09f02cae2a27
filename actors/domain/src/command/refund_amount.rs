//! `RefundAmount`: staff refund an amount as goodwill. The order's tickets stay valid.
//!
//! Money that was kept of earlier returns goes back first, then that of the tickets, and last a resale's premium.

use super::service::{Served, at_most, served};
use crate::after_sale::{Fund, ReversalReason};
use crate::features::Feature;
use crate::ids::OrderId;
use crate::ledger::Cause;
use crate::rejection::Rejection;
use crate::sale::Sale;

/// The most goodwill refunds of one order.
const REFUNDS_MAX: usize = 50;

impl Sale {
    /// Returns the most that `RefundAmount` can refund.
    pub fn refundable(&self, order: OrderId) -> Result<i64, Rejection> {
        self.orders.bill(order).ok_or(Rejection::UnknownOrder)?;
        self.check_unleased(order)?;
        self.check_credited(order)?;
        let money = self.money_of(order);
        let earlier = money
            .reversals
            .iter()
            .filter(|it| it.reason == ReversalReason::Goodwill);
        at_most(earlier.count().saturating_add(1), REFUNDS_MAX)?;
        let mut funds = [self.funds(order), money.kept].concat();
        funds.extend(money.premium.map(|premium| premium.fund));
        if self.is_disputed(order) || funds.iter().any(|fund| self.has_open_dispute(fund.source)) {
            return Err(Rejection::OrderDisputed);
        }
        funds.retain(|fund| !self.is_lost(fund.source));
        Ok(Fund::total(&funds))
    }

    pub(super) fn refund_amount(&mut self, order: OrderId, amount: i64) -> Served {
        let most = self.refundable(order)?;
        let is_on_step = amount == most || self.chargeable(order, amount) == amount;
        if !self.has(Feature::GoodwillRefunds) || !(1..=most).contains(&amount) || !is_on_step {
            return Err(Rejection::AmountNotAllowed {
                most: most.unsigned_abs(),
            });
        }

        let mut reversing = self.begin_reversal(order, ReversalReason::Goodwill);
        let left = reversing.repay_kept(amount, |source| !self.is_lost(source));
        let left = reversing.repay_as_goodwill(left);
        reversing.repay_premium(left);
        self.reverse(reversing);
        self.post(Cause::Return, order);
        served()
    }
}
