//! `RecordManualRefund`: records that staff have refunded a buyer themselves, either in the dashboard of a provider
//! that does not report it (`at_provider`), or from other funds, such as cash.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeName, OutsideKind, OutsideRefund, Payment};
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;

use super::record_outside_refund::ENTRIES_MAX;
use crate::command::service::{CommandResult, check_len, check_texts, success};
use crate::sale::Sale;

pub(crate) struct ManualRefund<'a> {
    /// 0 means all that is due.
    pub amount: i64,
    pub reference: &'a String,
    pub at_provider: bool,
    /// Without it, other funds cover only unmatched money (which pays for no order) and the refunds that the provider
    /// has refused for good, because it may still pay the rest.
    pub force: bool,
}

impl Sale {
    pub(crate) fn record_manual_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        ManualRefund { amount, reference, at_provider, force }: ManualRefund<'_>,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        check_texts([reference])?;
        let needs_refusal = self.has(Feature::UnconfirmedRefunds);
        let (index, charge) = self.orders.payments_mut()?.charge(order, name)?;
        // A bank transfer has no provider, so staff always refund it from other funds.
        let is_transfer = name.provider.is(Payment::BANK_TRANSFER);
        let (at_provider, force) = (at_provider && !is_transfer, force || is_transfer);
        let outside = charge.outside_refunds();
        let recorded = if at_provider { &outside.refunds } else { &outside.manual };
        // A known reference is a harmless repeat if that refund did not fail and `amount` is the same or 0, unless staff
        // send the money once the record is accepted. Otherwise it is a conflict.
        let same = recorded.iter().find(|(_, it)| it.reference == *reference);
        if let Some((_, earlier)) = same.filter(|_| !reference.is_empty()) {
            let is_repeat = (amount == 0 || amount == earlier.amount) && !earlier.has_failed;
            let is_harmless = at_provider || !needs_refusal;
            return if is_repeat && is_harmless { success() } else { Err(Rejection::AmountNotAllowed { most: 0 }) };
        }
        check_len(recorded.len().saturating_add(1), ENTRIES_MAX)?;
        if charge.is_disputed() && !force {
            return Err(Rejection::OrderDisputed);
        }
        // The provider has reported a dashboard refund for this charge. Staff most likely mean that same refund, which
        // must not be counted twice.
        if at_provider && !force && outside.reported() > 0 {
            return Err(Rejection::AmountNotAllowed { most: 0 });
        }
        let refused = charge.stopped_refunds().filter(|(_, stop)| !(needs_refusal && stop.has_timed_out));
        let stopped = sum(refused.map(|(refund, _)| refund.amount));
        let due = charge.unmatched().saturating_add(if force || at_provider { charge.owed() } else { stopped });
        // A provider can refund all that is left of the charge. Other funds may only cover what is due.
        // Example: a charge of 100, with 20 refunded and 30 lost in a dispute, has 50 left.
        let max = if at_provider {
            let lost = if charge.is_lost() { charge.disputed() } else { 0 };
            let repaid = sum([charge.refunded(), lost]);
            charge.money.amount.saturating_sub(repaid).max(0)
        } else {
            due
        };
        let amount = if amount == 0 { due } else { amount };
        if !(1..=max).contains(&amount) {
            return Err(Rejection::AmountNotAllowed { most: max.unsigned_abs() });
        }

        let refund =
            OutsideRefund { reference: reference.clone(), amount, kind: OutsideKind::Recorded, has_failed: false };
        if at_provider {
            return self.record_outside_refund(order, name, &refund, changes);
        }
        let now_ms = self.now_ms;
        self.change_charge(order, index, |charge| charge.pay_manually(refund, needs_refusal, now_ms));
        self.announce_payment_change(order);
        self.review_open_debits(order);
        success()
    }
}
