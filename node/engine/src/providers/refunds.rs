//! Compares the amount of a provider's refund with what the sale owes under that number.
//!
//! A sale that has lost a refund in a restore uses its number again. The provider takes that for a retry, and reports the
//! lost refund. Its money counts towards the new one: a new number for the full amount would pay the same tickets twice.

use actors::payment_worker::Terms;
use domain::sale::Due;
use domain::{ChargeDisposition, Money, Payment};
use payments::PaymentId;
use payments::sandbox::{Charge, Refund, RefundState, Standing};

use super::{Provider, ProviderClient, Reply};

const LOG_TARGET: &str = "onsale::providers::refunds";

impl Provider {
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
            let part = ours?.parts().iter().find(|part| part.number == number)?;
            self.units.to_provider(ours?.money.currency(), part.amount)
        };
        keep_paid(charge, |refund| {
            owed(refund.number).is_some_and(|owed| refund.amount >= owed)
        });

        // The rest of a whole refund was paid under later numbers. If one of those fails, so has the refund.
        if let Some(ours) =
            ours.filter(|ours| ours.lot == ChargeDisposition::Refunded && ours.parts().is_empty())
            && !is_repaid(charge)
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
            "The refund stays due. Look up the charge in the provider's console, and refund there what is neither paid nor pending"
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
