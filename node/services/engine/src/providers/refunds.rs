//! Turns a provider's news about refunds into commands, and compares each amount with what the sale owes under that number.
//!
//! A sale that has lost a refund in a restore uses its number again. The provider takes that for a retry, and reports the
//! lost refund. Its money counts towards the new one: a new number for the full amount would pay the same tickets twice.

use actors::payment_worker::Terms;
use domain::after_sale::TEXT_MAX;
use domain::command::{Command, Service};
use domain::ids::OrderId;
use domain::sale::Due;
use domain::{ChargeDisposition, ChargeName, Money, OutsideKind, OutsideRefund, Payment};
use payments::PaymentId;
use payments::sandbox::{Charge, DisputeState, Refund, RefundState, Standing};

use super::{Provider, ProviderClient, Reply};

const LOG_TARGET: &str = "onsale::providers::refunds";

/// Returns the command that stops a refund which the provider will never make. Other steps have none.
pub fn stop(due: &Due, why: &str) -> Vec<Command<'static>> {
    refused(due, why, true)
}

/// Returns the command that notes why a refund has to wait.
pub fn delay(due: &Due, why: &str) -> Vec<Command<'static>> {
    refused(due, why, false)
}

fn refused(due: &Due, why: &str, is_final: bool) -> Vec<Command<'static>> {
    let Due::Refund {
        order,
        provider,
        reference,
        number,
        ..
    } = due.clone()
    else {
        return Vec::new();
    };
    vec![refusal(
        (
            order,
            ChargeName {
                provider,
                reference,
            },
            number,
        ),
        why,
        is_final,
    )]
}

fn refusal(
    (order, charge, number): (OrderId, ChargeName, u16),
    why: &str,
    is_final: bool,
) -> Command<'static> {
    let parts = why
        .strip_suffix(')')
        .and_then(|why| why.rsplit_once(" (request ID "));
    let [reason, request_id] = <[&str; 2]>::from(parts.unwrap_or((why, ""))).map(|text| {
        let kept = text
            .char_indices()
            .take_while(|(at, it)| at + it.len_utf8() <= TEXT_MAX);
        String::from_iter(kept.map(|(_, it)| it))
    });
    if is_final {
        Service::StopRefund {
            order,
            charge,
            number,
            reason,
            request_id,
        }
        .into()
    } else {
        Service::DelayRefund {
            order,
            charge,
            number,
            reason,
            request_id,
        }
        .into()
    }
}

/// Returns the command that notes why a refund failed. It has to precede the failure, which renumbers the refund.
pub(super) fn failure_reason(
    order: OrderId,
    name: &ChargeName,
    charge: &Charge,
) -> Option<Command<'static>> {
    let failed = charge
        .refunds
        .iter()
        .filter(|it| it.state == RefundState::Failed);
    let number = failed.map(|it| it.number).max()?;
    Some(refusal(
        (order, name.clone(), number),
        charge.refund_failure.as_ref()?,
        false,
    ))
}

impl Provider {
    /// Returns the commands for the money that left a charge without the sale asking for it.
    pub(super) fn outside_refunds(
        &self,
        order: OrderId,
        name: &ChargeName,
        charge: &Charge,
    ) -> Vec<Command<'static>> {
        let is_won = charge
            .dispute
            .is_some_and(|it| it.state == DisputeState::Won);
        // Failures come first, or a refund and its replacement could add up to the whole charge.
        let mut all = Vec::from_iter(&charge.outside);
        all.sort_by_key(|it| it.state != RefundState::Failed);
        Vec::from_iter(all.into_iter().filter_map(|told| {
            let amount = self
                .units
                .from_provider(&charge.currency, told.amount.min(charge.amount));
            let kind = match (told.overlaps_dispute, told.is_reversal) {
                (true, true) => OutsideKind::Reversal,
                (true, false) => OutsideKind::Unspecified,
                (false, _) => OutsideKind::Refund,
            };
            let refund = OutsideRefund {
                reference: told.id.clone(),
                amount: amount.filter(|amount| *amount > 0)?,
                kind,
                has_failed: told.state == RefundState::Failed
                    || kind == OutsideKind::Reversal && is_won,
            };
            Some(
                Service::RecordOutsideRefund {
                    order,
                    charge: name.clone(),
                    refund,
                }
                .into(),
            )
        }))
    }

    /// Drops from a webhook the completed refunds that are not known to cover what is owed. The cashier asks about those.
    ///
    /// `payment` may come from a replica that lags, because the amount under a number never changes.
    pub fn check_refunds(&self, standing: &mut Standing, payment: Option<&Payment>) {
        for charge in &mut standing.charges {
            let ours = payment.and_then(|payment| {
                payment.charges.iter().find(|ours| {
                    ours.reference.as_bytes() == charge.id.as_bytes()
                        && payment.taker(ours) == self.name
                })
            });
            self.check_charge(charge, ours);
        }
    }

    fn check_charge(&self, charge: &mut Charge, ours: Option<&domain::Charge>) {
        let owed = |number| {
            let part = ours?
                .parts()
                .iter()
                .chain(&ours?.outside().withdrawn)
                .find(|part| part.number == number)?;
            self.units.to_provider(ours?.money.currency(), part.amount)
        };
        keep_paid(charge, |refund| {
            owed(refund.number).is_some_and(|owed| refund.amount >= owed)
        });

        // The rest of a whole refund was paid under later numbers. If one of those fails, so has the refund.
        if let Some(ours) = ours.filter(|ours| {
            ours.lot == ChargeDisposition::Refunded
                && ours.parts().is_empty()
                && ours.outside().withdrawn.is_empty()
        }) && !is_repaid(charge)
            && charge
                .refunds
                .iter()
                .any(|it| it.state == RefundState::Failed && it.number > ours.failed)
        {
            charge.refunds.push(Refund {
                number: ours.failed,
                state: RefundState::Failed,
                amount: charge.amount,
            });
        }
    }
}

impl ProviderClient {
    /// Returns the number of the refund that is due, if it is of this charge and the provider has paid all of it.
    pub(super) async fn paid_refund(
        &self,
        provider: &Provider,
        payment: PaymentId,
        due: &Due,
        terms: Terms,
        charge: &Charge,
    ) -> Option<u16> {
        let Due::Refund {
            reference,
            number,
            money,
            is_part,
            ..
        } = due
        else {
            return None;
        };
        let paid =
            paid_under(charge, *number).filter(|_| reference.as_bytes() == charge.id.as_bytes())?;
        let owed = if *is_part {
            provider.units.to_provider(money.currency(), money.amount)?
        } else {
            charge.amount
        };
        // The amount is optional in the sandbox's protocol.
        if paid == owed || paid == 0 {
            return Some(*number);
        }
        let is_covered = paid > owed
            || is_repaid(charge)
            || (!is_part
                && self
                    .pay_rest(
                        provider,
                        payment,
                        due.clone(),
                        terms,
                        owed.checked_sub(paid)?,
                    )
                    .await
                    .is_some());
        let advice = if is_covered {
            "The buyer now has at least what is owed. Run `onsale ctl money reconcile` before this order gets another refund"
        } else {
            "The refund stays due. Look up the charge in the provider's console, pay what is missing another way, and run `onsale ctl payments record-refund --force`"
        };
        tracing::warn!(
            target: LOG_TARGET,
            provider = provider.name.as_str(), %payment, charge = charge.id, number, owed, paid,
            "the provider has paid a different amount under this refund's number, probably \
             for a refund that was lost in a restore or takeover. {advice}"
        );
        is_covered.then_some(*number)
    }

    /// Refunds the rest of a whole charge under the following numbers, some of which may be lost refunds too. Returns `None`
    /// until all is paid. Every attempt sends the same requests, and no provider returns more than it took.
    ///
    /// A partial refund has no such limit, and the following numbers belong to the order's next refunds.
    async fn pay_rest(
        &self,
        provider: &Provider,
        payment: PaymentId,
        mut due: Due,
        terms: Terms,
        mut rest: i64,
    ) -> Option<()> {
        while rest > 0 {
            let Due::Refund {
                reference,
                number,
                money,
                is_part,
                ..
            } = &mut due
            else {
                return None;
            };
            let amount = provider.units.from_provider(money.currency(), rest)?;
            (*number, *money, *is_part) =
                (number.checked_add(1)?, Money { amount, ..*money }, true);
            let (reference, number) = (reference.clone(), *number);
            let Reply::Stands(standing) = self.call(provider, payment, &due, terms).await? else {
                return None;
            };
            let charge = standing
                .charges
                .iter()
                .find(|it| it.id.as_bytes() == reference.as_bytes())?;
            rest -= paid_under(charge, number).filter(|paid| *paid > 0)?;
        }
        Some(())
    }
}

/// Drops the completed refunds that `is_paid` does not confirm, unless the whole charge has gone back.
pub(super) fn keep_paid(charge: &mut Charge, is_paid: impl Fn(&Refund) -> bool) {
    if !is_repaid(charge) {
        charge
            .refunds
            .retain(|it| it.state != RefundState::Done || is_paid(it));
    }
}

fn completed(charge: &Charge) -> impl Iterator<Item = &Refund> {
    charge
        .refunds
        .iter()
        .filter(|it| it.state == RefundState::Done)
}

fn paid_under(charge: &Charge, number: u16) -> Option<i64> {
    Some(completed(charge).find(|it| it.number == number)?.amount)
}

fn is_repaid(charge: &Charge) -> bool {
    completed(charge)
        .map(|it| it.amount)
        .fold(0, i64::saturating_add)
        >= charge.amount
}
