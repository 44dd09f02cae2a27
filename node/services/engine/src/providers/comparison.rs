//! Compares a provider's view of a charge with a sale's record of it. It does no I/O.
//!
//! A *gap* is something that the provider has and the sale lacks. Its commands repair it, and a gap that outlasts them
//! is a *difference*, which a person must settle.

use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeDisposition, ChargeName, Dispute, DisputeStage, Money};
use onsale_domain::command::{Command, Service};
use onsale_domain::reconciliation::payment_records::ChargeRecord;
use onsale_log::v1::{ProviderComparison, ProviderFindingKind as Kind};
use onsale_map::Map;
use onsale_payments::sandbox::{Charge, DisputeState, PaymentStatus, Refund, RefundState};

use super::{Provider, Providers, WebhookError};

/// A failure to read an account becomes a problem once its retries span this time.
const FAILING_MS_MAX: u64 = 3_600_000;

#[derive(Debug)]
pub struct Gap {
    pub kind: Kind,
    pub money: Money,
    /// Empty if nothing can repair it.
    pub commands: Vec<Command<'static>>,
}

impl Gap {
    /// Returns the number of the lost refund that it is about.
    pub fn lost_refund(&self) -> Option<u16> {
        self.commands.iter().find_map(|command| match command {
            Command::Service(service) => match &**service {
                Service::RecordLostRefund { number, .. } => Some(*number),
                _ => None,
            },
            _ => None,
        })
    }
}

impl Providers {
    /// Returns the gaps of one charge of `status`, in the order in which to repair them.
    pub fn gaps(
        &self,
        provider: &Provider,
        status: &PaymentStatus,
        reported: &Charge,
        record: Option<&ChargeRecord>,
    ) -> Result<Vec<Gap>, WebhookError> {
        let (mut reported, recorded) = (reported.clone(), record.map(|it| &it.charge));
        if reported.amount == 0 {
            // 0 means that the compared period has only the charge's refunds. Only the sale can supply its amount.
            let Some(recorded) = recorded else {
                let money = Money::new(&reported.currency, 0);
                return Ok(vec![Gap { kind: Kind::Charge, money, commands: Vec::new() }]);
            };
            reported.amount = recorded.money.amount;
        }
        let status_with = |charge| PaymentStatus {
            payment: status.payment.clone(),
            is_open: status.is_open,
            charges: vec![charge],
            ..PaymentStatus::default()
        };
        // Convert the charge to a webhook's commands. Leave out Onsale's own refunds, whose commands carry no amount.
        let refunds = std::mem::take(&mut reported.refunds);
        let platform_fee = reported.platform_fee;
        let (_, commands) = self.commands(provider, &status_with(reported))?;
        let position = commands.iter().position(|it| matches!(it, Command::RecordCharge { .. }));
        let (of_charge, later) = commands.split_at(position.map_or(0, |at| at + 1));
        let Some(Command::RecordCharge { order, charge: name, money, .. }) = of_charge.last() else {
            return Err(WebhookError::Unreadable);
        };
        let gap = |kind, amount, command| Gap { kind, money: Money { amount, ..*money }, commands: vec![command] };

        let mut gaps = Vec::new();
        if recorded.is_none_or(|it| it.money != *money) {
            gaps.push(Gap { kind: Kind::Charge, money: *money, commands: of_charge.to_vec() });
        }
        let mut refunds = Vec::from_iter(refunds.into_iter().filter_map(|it| {
            Some(Refund { amount: provider.units.from_provider(money.currency(), it.amount)?, ..it })
        }));
        refunds.sort_by_key(|it| it.number);
        for refund in &refunds {
            let repair = refund_repair(*order, name, refund, recorded);
            gaps.extend(repair.map(|(kind, command)| gap(kind, refund.amount, command)));
        }
        // Compare the dispute, and the refunds that were made directly at the provider.
        for command in later {
            let Command::Service(service) = command else { continue };
            match &**service {
                Service::RecordDispute { dispute, .. } if recorded.is_none_or(|it| lacks_dispute(it, dispute)) => {
                    gaps.push(gap(Kind::Dispute, dispute.amount, command.clone()));
                }
                Service::RecordOutsideRefund { refund, .. } => {
                    let mut known = recorded.into_iter().flat_map(|it| &it.outside_refunds().refunds);
                    match (known.find(|(_, it)| it.reference == refund.reference), refund.has_failed) {
                        (None, false) => gaps.push(gap(Kind::Refund, refund.amount, command.clone())),
                        (Some((_, known)), true) if !known.has_failed => {
                            gaps.push(gap(Kind::FailedRefund, refund.amount, command.clone()));
                        }
                        (None, true) | (Some(_), _) => {}
                    }
                }
                _ => {}
            }
        }
        // The ledger needs the provider's platform fee to return a part of it for a lost refund. Without such a
        // refund, it is enough that the fee under the account's terms agrees.
        let has_lost_refund = gaps.iter().any(|it| it.kind == Kind::Refund)
            || recorded.is_some_and(|it| it.outside_refunds().withdrawn.iter().any(|it| it.is_done));
        if let Some(amount) = platform_fee
            && recorded.is_none_or(|it| it.platform_fee() != Some(amount))
            && (has_lost_refund || record.is_none_or(|it| it.platform_fee != Some(amount)))
        {
            let record = Service::RecordPlatformFee { order: *order, charge: (**name).clone(), amount };
            gaps.push(gap(Kind::PlatformFee, amount, record.into()));
        }
        Ok(gaps)
    }
}

/// Returns the command that records one of Onsale's own refunds, unless the sale already agrees with the provider.
fn refund_repair(
    order: OrderId,
    name: &ChargeName,
    &Refund { number, state, amount }: &Refund,
    recorded: Option<&onsale_core::orders::Charge>,
) -> Option<(Kind, Command<'static>)> {
    let result = |is_done| Command::RecordRefund { order, charge: Box::new(name.clone()), number, is_done };
    let requested = recorded.and_then(|it| it.requested_under(number));
    if state == RefundState::Failed {
        return requested.filter(|it| it.amount > 0).map(|_| (Kind::FailedRefund, result(false)));
    }
    if let Some(requested) = requested.filter(|it| it.amount == amount) {
        return (state == RefundState::Done && !requested.is_done).then(|| (Kind::Refund, result(true)));
    }
    // No request matches. Record even a pending refund as lost, because its money is set aside. One that the sale
    // cannot adopt is a difference, unless it may still fail or the charge counts as refunded anyway.
    let is_missing = amount > 0
        && recorded.is_none_or(|it| {
            let is_settled = state == RefundState::Pending || it.disposition == ChargeDisposition::Refunded;
            it.can_adopt_refund(number, amount) || !is_settled
        });
    is_missing.then(|| (Kind::Refund, Service::RecordLostRefund { order, charge: name.clone(), number, amount }.into()))
}

fn lacks_dispute(charge: &onsale_core::orders::Charge, reported: &Dispute) -> bool {
    let recorded = charge.dispute().map(|it| it.stage);
    match (recorded, reported.stage) {
        (None, _) => true,
        // A dispute's stage only advances.
        (Some(_), DisputeStage::Open) => false,
        (Some(DisputeStage::Lost), DisputeStage::Won) => charge.outside_refunds().reinstated == 0,
        (Some(recorded), reported) => recorded != reported,
    }
}

/// Returns whether a charge may still change without appearing in a later period.
pub fn is_unfinished(charge: &Charge) -> bool {
    let mut states = charge.refunds.iter().map(|it| it.state).chain(charge.outside.iter().map(|it| it.state));
    states.any(|it| it == RefundState::Pending) || charge.dispute.is_some_and(|it| it.state == DisputeState::Open)
}

/// Counts the differences that a person must settle. `GuessedTickets` is not one, as the buyer has what they paid for.
pub fn unsettled_differences(comparison: &ProviderComparison) -> usize {
    comparison.differences.iter().filter(|it| it.kind() != Kind::GuessedTickets).count()
}

/// Returns each account that cannot be read, with the cause. One that is switched off may have lost its keys.
pub fn unread_accounts<'a>(providers: &'a Providers, map: &'a Map) -> impl Iterator<Item = (&'a str, &'a str)> {
    let failing = map.comparisons.values().filter(move |it| {
        let is_in_use = || match map.payment_accounts.get(&it.account) {
            Some(stored) => stored.is_active,
            None => providers.find(&it.account).is_some(),
        };
        let is_overdue = it.next_at_ms.saturating_sub(it.failing_since_ms) >= FAILING_MS_MAX;
        !it.failure.is_empty() && is_in_use() && (is_overdue || map.uncompared_rewind_ms(&it.account).is_some())
    });
    failing.filter(move |_| !map.is_copy()).map(|it| (it.account.as_str(), it.failure.as_str()))
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::ProviderFinding;

    use super::*;

    #[test]
    fn guessed_tickets_need_nobody() {
        let of = |kind: Kind| ProviderFinding { kind: kind.into(), ..ProviderFinding::default() };
        let differences = vec![of(Kind::GuessedTickets), of(Kind::RefundWithoutTickets)];
        assert_eq!(unsettled_differences(&ProviderComparison { differences, ..ProviderComparison::default() }), 1);
    }
}
