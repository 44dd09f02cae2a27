//! Converts the refunds that a provider reports to commands, and checks each amount against what the sale owes.
//!
//! A refund's number is its idempotency key. If a restore loses a refund and the sale reuses its number, the provider
//! reports the lost refund as if it were retried. That amount counts towards the new refund, because requesting the
//! full amount under a new number would refund the same tickets twice.
//!
//! [`Charge`] is the provider's view of a charge, and `onsale_core::orders::Charge` is the sale's record of it.

use onsale_actors::payment_worker::PaymentLookup;
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeName, OutsideKind, OutsideRefund, Payment};
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::PaymentTask;
use onsale_domain::sale::after_sale::TEXT_MAX;
use onsale_payments::sandbox::{Charge, DisputeState, PaymentStatus, Refund, RefundState};

use super::{Provider, Providers};

enum Refusal {
    Final,
    Temporary,
}

/// Returns the command that stops a refund which the provider will never make. It is empty for other steps.
pub(crate) fn stop_commands(task: &PaymentTask, reason: &str) -> Vec<Command<'static>> {
    refusal_for(task, reason, Refusal::Final)
}

/// Returns the command that notes why a refund has to wait.
pub(crate) fn delay_commands(task: &PaymentTask, reason: &str) -> Vec<Command<'static>> {
    refusal_for(task, reason, Refusal::Temporary)
}

fn refusal_for(task: &PaymentTask, reason: &str, kind: Refusal) -> Vec<Command<'static>> {
    let PaymentTask::Refund { order, provider, reference, number, .. } = task.clone() else {
        return Vec::new();
    };
    let charge = ChargeName { provider, reference };
    vec![refusal(order, charge, number, reason, kind)]
}

/// Builds the command for a provider's refusal. `message` has the form `REASON` or `REASON (request ID ID)`.
fn refusal(order: OrderId, charge: ChargeName, number: u16, message: &str, kind: Refusal) -> Command<'static> {
    let parts = message.strip_suffix(')').and_then(|it| it.rsplit_once(" (request ID "));
    let (reason, request_id) = parts.unwrap_or((message, ""));
    let [reason, request_id] = [reason, request_id].map(|text| text[..text.floor_char_boundary(TEXT_MAX)].to_owned());
    match kind {
        Refusal::Final => Service::StopRefund { order, charge, number, reason, request_id }.into(),
        Refusal::Temporary => Service::DelayRefund { order, charge, number, reason, request_id }.into(),
    }
}

/// Returns the command that notes why a refund failed. It has to precede the failure, which renumbers the refund.
pub(super) fn failure_reason(order: OrderId, name: &ChargeName, charge: &Charge) -> Option<Command<'static>> {
    let failed = charge.refunds.iter().filter(|it| it.state == RefundState::Failed);
    let number = failed.map(|it| it.number).max()?;
    let reason = charge.refund_failure.as_ref()?;
    Some(refusal(order, name.clone(), number, reason, Refusal::Temporary))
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

    fn check_charge(&self, charge: &mut Charge, recorded: Option<&onsale_core::orders::Charge>) {
        // The amount requested under a refund number. The provider may have executed even a withdrawn request.
        let owed = |number| {
            let recorded = recorded?;
            let withdrawn = &recorded.outside_refunds().withdrawn;
            let mut requested = recorded.partial_refunds().iter().chain(withdrawn);
            let amount = requested.find(|part| part.number == number)?.amount;
            self.units.to_provider(recorded.money.currency(), amount)
        };
        drop_unconfirmed_refunds(charge, |refund| owed(refund.number).is_some_and(|owed| refund.amount >= owed));
    }

    /// Checks the response to a task. Only its own refund can be confirmed, because every other one has a task that
    /// knows its amount. Returns the command that records a lost refund, if the provider has paid another amount.
    pub(super) fn check_due_refund(&self, task: &PaymentTask, charge: &mut Charge) -> Option<Command<'static>> {
        let (reference, number, owed) = match task {
            PaymentTask::Refund { reference, number, money, is_part, .. }
                if reference.as_bytes() == charge.id.as_bytes() =>
            {
                let part = self.units.to_provider(money.currency(), money.amount);
                (reference, *number, if *is_part { part } else { Some(charge.amount) })
            }
            PaymentTask::Refund { .. } | PaymentTask::Poll { .. } => {
                drop_unconfirmed_refunds(charge, |_| false);
                return None;
            }
        };
        // 0 means that the provider omitted the amount, which the sandbox's protocol allows.
        let is_lost = |it: &Refund| it.number == number && it.amount != 0 && Some(it.amount) != owed;
        let Some(lost) = completed(charge).find(|it| is_lost(it)).map(|it| it.amount) else {
            drop_unconfirmed_refunds(charge, |it| it.number == number);
            return None;
        };
        charge.refunds.retain(|it| it.state != RefundState::Done);
        let amount = self.units.from_provider(&charge.currency, lost)?;
        let charge = ChargeName { provider: self.name, reference: reference.clone() };
        Some(Service::RecordLostRefund { order: task.order(), charge, number, amount }.into())
    }
}

impl Providers {
    /// Returns whether a refund has to wait for the comparison after a *rewind*, a restore or takeover that may
    /// have lost payments. UnionPay knows a partial refund by its number and time, so it could pay a lost one again.
    pub(super) fn may_repeat_lost_refund(&self, provider: &Provider, task: &PaymentTask, terms: PaymentLookup) -> bool {
        let is_partial = matches!(task, PaymentTask::Refund { money, .. } if money.amount != terms.money.amount);
        is_partial
            && provider.live_account().is_some_and(|it| it.kind() == "unionpay")
            && (self.map().uncompared_rewind_ms(provider.name.as_str()))
                .is_some_and(|rewound_at_ms| (terms.started_ms..=terms.numbered_ms).contains(&rewound_at_ms))
    }
}

/// Removes the completed refunds that `is_paid` does not confirm, unless the whole charge has been refunded.
fn drop_unconfirmed_refunds(charge: &mut Charge, is_paid: impl Fn(&Refund) -> bool) {
    if !is_fully_refunded(charge) {
        charge.refunds.retain(|it| it.state != RefundState::Done || is_paid(it));
    }
}

fn completed(charge: &Charge) -> impl Iterator<Item = &Refund> {
    charge.refunds.iter().filter(|it| it.state == RefundState::Done)
}

fn is_fully_refunded(charge: &Charge) -> bool {
    let amounts = completed(charge).map(|it| it.amount);
    amounts.fold(0, i64::saturating_add) >= charge.amount
}
