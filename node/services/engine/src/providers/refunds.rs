//! Converts the refunds that a provider reports to commands, and checks each amount against what the sale owes.
//!
//! A refund's number is its idempotency key. If a restore loses a refund, the sale reuses its number, and the provider
//! reports the lost refund as if it were retried. That amount counts towards the new refund, because requesting the
//! full amount under a new number would refund the same tickets twice.
//!
//! [`Charge`] is the provider's view of a charge, and `onsale_domain::Charge` is the sale's record of it.

use onsale_actors::payment_worker::PaymentLookup;
use onsale_domain::after_sale::TEXT_MAX;
use onsale_domain::command::{Command, Service};
use onsale_domain::ids::OrderId;
use onsale_domain::sale::PaymentTask;
use onsale_domain::{ChargeDisposition, ChargeName, Money, OutsideKind, OutsideRefund, Payment};
use onsale_payments::PaymentId;
use onsale_payments::sandbox::{Charge, DisputeState, PaymentStatus, Refund, RefundState};

use super::{Provider, ProviderClient, Reply};

/// Returns the command that stops a refund which the provider will never make. It is empty for other steps.
pub(crate) fn stop_commands(task: &PaymentTask, reason: &str) -> Vec<Command<'static>> {
    refusal_for(task, reason, true)
}

/// Returns the command that notes why a refund has to wait.
pub(crate) fn delay_commands(task: &PaymentTask, reason: &str) -> Vec<Command<'static>> {
    refusal_for(task, reason, false)
}

/// Stops the task's refund if `is_final`, and otherwise only records why it is delayed.
fn refusal_for(task: &PaymentTask, reason: &str, is_final: bool) -> Vec<Command<'static>> {
    let PaymentTask::Refund { order, provider, reference, number, .. } = task.clone() else {
        return Vec::new();
    };
    let charge = ChargeName { provider, reference };
    vec![refusal(order, charge, number, reason, is_final)]
}

/// Builds the command for a provider's refusal. `message` has the form `REASON` or `REASON (request ID ID)`.
fn refusal(order: OrderId, charge: ChargeName, number: u16, message: &str, is_final: bool) -> Command<'static> {
    let parts = message.strip_suffix(')').and_then(|it| it.rsplit_once(" (request ID "));
    let [reason, request_id] = <[&str; 2]>::from(parts.unwrap_or((message, ""))).map(|text| {
        let truncated = text.char_indices().take_while(|(at, it)| at + it.len_utf8() <= TEXT_MAX);
        String::from_iter(truncated.map(|(_, it)| it))
    });
    if is_final {
        Service::StopRefund { order, charge, number, reason, request_id }.into()
    } else {
        Service::DelayRefund { order, charge, number, reason, request_id }.into()
    }
}

/// Returns the command that notes why a refund failed. It has to precede the failure, which renumbers the refund.
pub(super) fn failure_reason(order: OrderId, name: &ChargeName, charge: &Charge) -> Option<Command<'static>> {
    let refunds = charge.refunds.iter();
    let failed = refunds.filter(|it| it.state == RefundState::Failed);
    let number = failed.map(|it| it.number).max()?;
    let reason = charge.refund_failure.as_ref()?;
    Some(refusal(order, name.clone(), number, reason, false))
}

impl Provider {
    /// Returns the commands for refunds and reversals that the sale did not request.
    pub(super) fn outside_refunds(&self, order: OrderId, name: &ChargeName, charge: &Charge) -> Vec<Command<'static>> {
        let is_won = charge.dispute.is_some_and(|it| it.state == DisputeState::Won);
        // Failures come first, or a refund and its replacement could add up to the whole charge.
        let mut all = Vec::from_iter(&charge.outside);
        all.sort_by_key(|it| it.state != RefundState::Failed);
        Vec::from_iter(all.into_iter().filter_map(|outside| {
            let amount = self.units.from_provider(&charge.currency, outside.amount.min(charge.amount));
            // `overlaps_dispute` means that the provider may also report this money as a lost dispute.
            let kind = match (outside.overlaps_dispute, outside.is_reversal) {
                (true, true) => OutsideKind::Reversal,
                (true, false) => OutsideKind::Unspecified,
                (false, _) => OutsideKind::Refund,
            };
            let refund = OutsideRefund {
                reference: outside.id.clone(),
                amount: amount.filter(|amount| *amount > 0)?,
                kind,
                // Winning the dispute undoes a reversal.
                has_failed: outside.state == RefundState::Failed || kind == OutsideKind::Reversal && is_won,
            };
            Some(Command::from(Service::RecordOutsideRefund { order, charge: name.clone(), refund }))
        }))
    }

    /// Removes a webhook's completed refunds unless they are known to cover what is owed. The payment worker polls
    /// those.
    ///
    /// `payment` may come from a replica that lags, because the amount under a number never changes.
    pub fn check_refunds(&self, status: &mut PaymentStatus, payment: Option<&Payment>) {
        for charge in &mut status.charges {
            let recorded = payment.and_then(|payment| {
                payment
                    .charges
                    .iter()
                    .find(|it| it.reference.as_bytes() == charge.id.as_bytes() && payment.provider_of(it) == self.name)
            });
            self.check_charge(charge, recorded);
        }
    }

    fn check_charge(&self, charge: &mut Charge, recorded: Option<&onsale_domain::Charge>) {
        // The amount requested under a refund number. The provider may have executed even a withdrawn request.
        let owed = |number| {
            let recorded = recorded?;
            let withdrawn = &recorded.outside_refunds().withdrawn;
            let mut requested = recorded.partial_refunds().iter().chain(withdrawn);
            let amount = requested.find(|part| part.number == number)?.amount;
            self.units.to_provider(recorded.money.currency(), amount)
        };
        drop_unconfirmed_refunds(charge, |refund| owed(refund.number).is_some_and(|owed| refund.amount >= owed));

        // `pay_rest` may have completed a full refund under later numbers, which the sale does not know. If one of
        // those fails, report the failure under the sale's own number, `next_refund_number`.
        let Some(recorded) = recorded else {
            return;
        };
        let was_refunded_whole = recorded.disposition == ChargeDisposition::Refunded
            && recorded.partial_refunds().is_empty()
            && recorded.outside_refunds().withdrawn.is_empty();
        let mut later = charge.refunds.iter().filter(|it| it.number > recorded.next_refund_number);
        let has_later_failure = later.any(|it| it.state == RefundState::Failed);
        if was_refunded_whole && has_later_failure && !is_fully_refunded(charge) {
            charge.refunds.push(Refund {
                number: recorded.next_refund_number,
                state: RefundState::Failed,
                amount: charge.amount,
            });
        }
    }
}

impl ProviderClient {
    /// Returns the number of the due refund, if it belongs to this charge and the provider has paid it in full. A full
    /// refund that fell short is topped up first.
    pub(super) async fn paid_refund(
        &self,
        provider: &Provider,
        payment: PaymentId,
        task: &PaymentTask,
        terms: PaymentLookup,
        charge: &Charge,
    ) -> Option<u16> {
        let PaymentTask::Refund { reference, number, money, is_part, .. } = task else {
            return None;
        };
        // A matching refund number counts only on the charge that the task refers to.
        let paid = paid_under(charge, *number).filter(|_| reference.as_bytes() == charge.id.as_bytes())?;
        let owed = if *is_part { provider.units.to_provider(money.currency(), money.amount)? } else { charge.amount };
        // 0 means that the provider omitted the amount, which the sandbox's protocol allows.
        if paid == owed || paid == 0 {
            return Some(*number);
        }
        let mut is_covered = paid > owed || is_fully_refunded(charge);
        if !is_covered && !is_part {
            let rest = owed.checked_sub(paid)?;
            let top_up = self.pay_rest(provider, payment, task.clone(), terms, rest);
            is_covered = top_up.await.is_some();
        }
        let advice = if is_covered {
            "The buyer now has at least what is owed. Run `onsale ctl money reconcile` before this order gets another refund"
        } else {
            "The refund stays due. Look up the charge in the provider's console, pay what is missing another way, and run `onsale ctl payments record-refund --force`"
        };
        tracing::warn!(
            provider = provider.name.as_str(), %payment, charge = charge.id, number, owed, paid,
            "the provider has paid a different amount under this refund's number, probably \
             for a refund that was lost in a restore or takeover. {advice}"
        );
        is_covered.then_some(*number)
    }

    /// Refunds the rest of a whole charge under the following numbers, some of which may be lost refunds too. Returns
    /// `None` until all is paid. This is safe to repeat: every attempt sends the same requests, and no provider refunds
    /// more than it charged.
    ///
    /// It must not be used for a partial refund, which could be overpaid, and whose following numbers belong to the
    /// order's next refunds.
    async fn pay_rest(
        &self,
        provider: &Provider,
        payment: PaymentId,
        mut task: PaymentTask,
        terms: PaymentLookup,
        mut rest: i64,
    ) -> Option<()> {
        while rest > 0 {
            let PaymentTask::Refund { reference, number, money, is_part, .. } = &mut task else {
                return None;
            };
            let amount = provider.units.from_provider(money.currency(), rest)?;
            // Turn the task into a partial refund of the remainder, under the next number.
            (*number, *money, *is_part) = (number.checked_add(1)?, Money { amount, ..*money }, true);
            let (reference, number) = (reference.clone(), *number);
            let Reply::Status(status) = self.call(provider, payment, &task, terms).await? else {
                return None;
            };
            let mut charges = status.charges.iter();
            let charge = charges.find(|it| it.id.as_bytes() == reference.as_bytes())?;
            rest -= paid_under(charge, number).filter(|paid| *paid > 0)?;
        }
        Some(())
    }
}

/// Removes the completed refunds that `is_paid` does not confirm, unless the whole charge has been refunded.
pub(super) fn drop_unconfirmed_refunds(charge: &mut Charge, is_paid: impl Fn(&Refund) -> bool) {
    if !is_fully_refunded(charge) {
        charge.refunds.retain(|it| it.state != RefundState::Done || is_paid(it));
    }
}

fn completed(charge: &Charge) -> impl Iterator<Item = &Refund> {
    let refunds = charge.refunds.iter();
    refunds.filter(|it| it.state == RefundState::Done)
}

/// Returns the amount of the completed refund with this number.
fn paid_under(charge: &Charge, number: u16) -> Option<i64> {
    Some(completed(charge).find(|it| it.number == number)?.amount)
}

fn is_fully_refunded(charge: &Charge) -> bool {
    let amounts = completed(charge).map(|it| it.amount);
    amounts.fold(0, i64::saturating_add) >= charge.amount
}
