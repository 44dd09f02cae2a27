//! Reads PayPal's refunds, reversals and disputes.
//!
//! PayPal reports the money of a lost dispute a second time, as a refund or a reversal that does not name the dispute.

use jiff::Timestamp;
use serde_json::Value;

use super::{Paypal, from_paypal, orders, refund_state};
use crate::PaymentId;
use crate::account::text::{id, items, reason, string};
use crate::account::{Failure, outside_refund};
use crate::sandbox::{Charge, Dispute, DisputeState, OutsideRefund, Refund, RefundState};

pub(crate) const DISPUTES: &str = "/v1/customer/disputes";

impl Paypal {
    /// Adds all refunds of a capture, which only its order lists.
    pub(super) fn list_refunds(&self, charge: &mut Charge) -> Result<(), Failure> {
        let capture = self.find(&format!("/v2/payments/captures/{}", charge.id))?.unwrap_or_default();
        if let Ok(order_id) = id(&capture["supplementary_data"]["related_ids"]["order_id"])
            && let Some(order) = self.find(&format!("{}/{order_id}", orders::PATH))?
        {
            self.add_refunds(charge, &order)?;
        }
        Ok(())
    }

    pub(super) fn add_refunds(&self, charge: &mut Charge, order: &Value) -> Result<(), Failure> {
        for listed in items(&order["purchase_units"][0]["payments"]["refunds"]) {
            // The order's copy may lack the `custom_id` that identifies our own refunds.
            if let Some(refund) = self.find(&format!("/v2/payments/refunds/{}", id(&listed["id"])?))? {
                self.add_refund(charge, &refund, false, &listed["create_time"])?;
            }
        }
        Ok(())
    }

    /// Adds a refund, or a reversal (money that PayPal took back itself), to a charge. One that Onsale did not request
    /// goes into `charge.outside`. `reported_at` is a time at which it existed, for a refund without a timestamp.
    pub(super) fn add_refund(
        &self,
        charge: &mut Charge,
        refund: &Value,
        is_reversal: bool,
        reported_at: &Value,
    ) -> Result<(), Failure> {
        if let Some(number) = refund_number(refund).filter(|_| !is_reversal) {
            return add_own_refund(charge, number, refund);
        }
        let (signed, _) = from_paypal(&refund["amount"])?;
        let (amount, is_reversal) = (signed.saturating_abs(), is_reversal || signed < 0);
        let mut state = read_state(charge, refund);
        // Infer from dates and amounts whether this is the same money as a dispute, so that it is not counted twice.
        let overlaps_dispute = match self.latest_dispute(&charge.id) {
            Ok(None) => is_reversal,
            Ok(Some(case)) => {
                let dispute = add_dispute(charge, &case)?;
                let seconds = |time: &Value| string(time).parse().ok().map(Timestamp::as_second);
                let times = [&refund["create_time"], &refund["update_time"], reported_at];
                let is_before_dispute = (times.into_iter().find_map(seconds))
                    .zip(seconds(&case["create_time"]))
                    .is_some_and(|(made_s, opened_s)| made_s < opened_s);
                let is_after_last_update = seconds(&refund["create_time"])
                    .zip(seconds(&case["update_time"]))
                    .is_some_and(|(made_s, updated_s)| made_s - updated_s >= 86_400);
                match dispute.state {
                    // It came at least a day after the decision, so it is separate money.
                    DisputeState::Won | DisputeState::Lost if is_after_last_update => false,
                    // The money has come back. Report that, so that the order's list of refunds cannot revive it.
                    DisputeState::Won if is_reversal => {
                        state = RefundState::Failed;
                        true
                    }
                    // This reversal is the dispute's settlement.
                    DisputeState::Lost if is_reversal && amount == dispute.amount => true,
                    // The dispute already accounts for the reversal, and restores the money if it is won.
                    _ if is_reversal => return Ok(()),
                    _ if is_before_dispute => false,
                    DisputeState::Open => true,
                    DisputeState::Won => false,
                    DisputeState::Lost => amount == dispute.amount,
                }
            }
            // The PayPal app may lack the permission to list disputes. Assume an overlap rather than count it twice.
            Err(Failure::Refused(_) | Failure::Blocked(_)) => true,
            Err(error) => return Err(error),
        };
        charge.outside.push(OutsideRefund {
            overlaps_dispute,
            is_reversal,
            ..outside_refund(id(&refund["id"])?, state, amount)
        });
        Ok(())
    }

    pub(super) fn latest_dispute(&self, capture: &str) -> Result<Option<Value>, Failure> {
        let list = self.get(&format!("{DISPUTES}?disputed_transaction_id={capture}"))?;
        match items(&list["items"]).iter().max_by_key(|it| string(&it["create_time"])) {
            Some(latest) => self.find(&format!("{DISPUTES}/{}", id(&latest["dispute_id"])?)),
            None => Ok(None),
        }
    }
}

/// Returns the number of a refund that Onsale has made.
fn refund_number(refund: &Value) -> Option<u16> {
    let (payment, number) = string(&refund["custom_id"]).rsplit_once('.')?;
    payment.parse::<PaymentId>().ok().and(number.parse().ok())
}

/// Returns a refund's state, and notes a status that is not known.
fn read_state(charge: &mut Charge, refund: &Value) -> RefundState {
    let (state, status) = (refund_state(refund), string(&refund["status"]));
    if state == RefundState::Pending && !matches!(status, "PENDING" | "") {
        charge.unknown_status = Some(reason("refund", status, ""));
    }
    state
}

pub(crate) fn add_own_refund(charge: &mut Charge, number: u16, refund: &Value) -> Result<(), Failure> {
    let (state, (amount, _)) = (read_state(charge, refund), from_paypal(&refund["amount"])?);
    if state == RefundState::Failed {
        let code = format!("{} {}", string(&refund["status"]), string(&refund["status_details"]["reason"]));
        let subject = format!("refund {}", string(&refund["id"]));
        charge.refund_failure = Some(reason(&code, &subject, ""));
    }
    charge.refunds.push(Refund { number, state, amount });
    Ok(())
}

pub(super) fn add_dispute(charge: &mut Charge, case: &Value) -> Result<Dispute, Failure> {
    let (claimed, currency) = from_paypal(&case["dispute_amount"])?;
    let amount_of = |money: &Value| {
        let (amount, its_currency) = from_paypal(money).ok()?;
        (its_currency == currency).then(|| amount.saturating_abs())
    };
    // Sums what the seller has paid for these reasons, if PayPal lists anything.
    let paid_by_seller = |reasons: &[&str]| {
        (items(&case["money_movements"]).iter())
            .filter(|it| it["affected_party"] == "SELLER")
            .filter(|it| reasons.contains(&string(&it["reason"])))
            .filter_map(|it| Some(amount_of(&it["amount"])? * if it["type"] == "CREDIT" { -1 } else { 1 }))
            .reduce(i64::saturating_add)
    };
    let settlement = paid_by_seller(&["DISPUTE_SETTLEMENT"]);
    let fees = paid_by_seller(&["DISPUTE_FEE", "CHARGEBACK_FEE"]);
    let lost = amount_of(&case["dispute_outcome"]["amount_refunded"]).or(settlement);
    let state = dispute_state(case).unwrap_or_else(|| {
        charge.unknown_status = Some(reason("dispute", string(&case["dispute_outcome"]["outcome_code"]), ""));
        // The money that has moved decides. If PayPal lists none, the tickets stay blocked.
        if lost.is_some() { DisputeState::Lost } else { DisputeState::Open }
    });
    let (state, amount) = match (state, lost) {
        // A lost dispute that took none of the payment from the seller counts as won.
        (DisputeState::Lost, Some(..=0)) => (DisputeState::Won, claimed),
        (DisputeState::Lost, Some(lost)) => (DisputeState::Lost, lost),
        (state, _) => (state, claimed),
    };
    Ok(*charge.dispute.insert(Dispute { state, amount, fee: fees.unwrap_or(0).max(0) }))
}

/// Returns `None` for an outcome that is not known.
fn dispute_state(dispute: &Value) -> Option<DisputeState> {
    Some(match string(&dispute["dispute_outcome"]["outcome_code"]) {
        _ if dispute["status"] != "RESOLVED" => DisputeState::Open,
        "RESOLVED_BUYER_FAVOUR" | "ACCEPTED" => DisputeState::Lost,
        "RESOLVED_SELLER_FAVOUR" | "RESOLVED_WITH_PAYOUT" | "CANCELED_BY_BUYER" | "DENIED" => DisputeState::Won,
        // A new dispute about the same payment has replaced this one.
        "NONE" => DisputeState::Open,
        _ => return None,
    })
}
