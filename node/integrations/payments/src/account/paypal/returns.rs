//! Money that goes back at PayPal: refunds, reversals and disputes.
//!
//! PayPal reports the money of a lost dispute a second time, as a refund or a reversal that does not name the dispute.

use jiff::Timestamp;
use serde_json::Value;

use super::{Paypal, orders, refund_state, to_ours};
use crate::PaymentId;
use crate::account::text::{id, items, reason, word};
use crate::account::{Failure, outside};
use crate::sandbox::{Charge, Dispute, DisputeState, OutsideRefund, Refund, RefundState};

pub const DISPUTES: &str = "/v1/customer/disputes";

impl Paypal {
    /// Adds all refunds of a capture, which only its order lists.
    pub(super) fn list_refunds(&self, charge: &mut Charge) -> Result<(), Failure> {
        let capture = self
            .find(&format!("/v2/payments/captures/{}", charge.id))?
            .unwrap_or_default();
        if let Ok(name) = id(&capture["supplementary_data"]["related_ids"]["order_id"])
            && let Some(order) = self.find(&format!("{}/{name}", orders::PATH))?
        {
            self.add_refunds(charge, &order)?;
        }
        Ok(())
    }

    pub(super) fn add_refunds(&self, charge: &mut Charge, order: &Value) -> Result<(), Failure> {
        for listed in items(&order["purchase_units"][0]["payments"]["refunds"]) {
            // The order's copy need not have the `custom_id` by which we know our own.
            if let Some(found) =
                self.find(&format!("/v2/payments/refunds/{}", id(&listed["id"])?))?
            {
                self.add_refund(charge, &found, false)?;
            }
        }
        Ok(())
    }

    pub(super) fn add_refund(
        &self,
        charge: &mut Charge,
        found: &Value,
        is_reversal: bool,
    ) -> Result<(), Failure> {
        if let Some(number) = number_of(found).filter(|_| !is_reversal) {
            return add_own(charge, number, found);
        }
        let (signed, _) = to_ours(&found["amount"])?;
        let (amount, is_reversal) = (signed.saturating_abs(), is_reversal || signed < 0);
        let overlaps_dispute = match self.dispute_of(&charge.id) {
            Ok(None) => is_reversal,
            Ok(Some(case)) => {
                let dispute = *charge.dispute.insert(dispute(&case)?);
                let time =
                    |object: &Value, name: &str| word(&object[name]).parse::<Timestamp>().ok();
                let days_after = |name| {
                    Some(
                        (time(found, "create_time")?.as_second() - time(&case, name)?.as_second())
                            .div_euclid(86_400),
                    )
                };
                match dispute.state {
                    DisputeState::Won | DisputeState::Lost
                        if days_after("update_time") > Some(0) =>
                    {
                        false
                    }
                    // The dispute accounts for it, and brings the money back if it is won.
                    _ if is_reversal => return Ok(()),
                    _ if days_after("create_time").is_some_and(i64::is_negative) => false,
                    DisputeState::Open => true,
                    DisputeState::Won => false,
                    DisputeState::Lost => amount == dispute.amount,
                }
            }
            // The app may lack the permission to list disputes.
            Err(Failure::Refused(_) | Failure::Blocked(_)) => true,
            Err(why) => return Err(why),
        };
        charge.outside.push(OutsideRefund {
            overlaps_dispute,
            is_reversal,
            ..outside(id(&found["id"])?, refund_state(found), amount)
        });
        Ok(())
    }

    /// Reads the latest dispute about a capture.
    fn dispute_of(&self, capture: &str) -> Result<Option<Value>, Failure> {
        let list = self.get(&format!("{DISPUTES}?disputed_transaction_id={capture}"))?;
        match items(&list["items"])
            .iter()
            .max_by_key(|it| word(&it["create_time"]))
        {
            Some(latest) => self.find(&format!("{DISPUTES}/{}", id(&latest["dispute_id"])?)),
            None => Ok(None),
        }
    }
}

/// Returns the number of a refund that Onsale has made.
fn number_of(refund: &Value) -> Option<u16> {
    let (payment, number) = word(&refund["custom_id"]).rsplit_once('.')?;
    payment.parse::<PaymentId>().ok().and(number.parse().ok())
}

pub fn add_own(charge: &mut Charge, number: u16, found: &Value) -> Result<(), Failure> {
    let (state, (amount, _)) = (refund_state(found), to_ours(&found["amount"])?);
    if state == RefundState::Failed {
        let code = format!(
            "{} {}",
            word(&found["status"]),
            word(&found["status_details"]["reason"])
        );
        charge.refund_failure = Some(reason(&code, &format!("refund {}", word(&found["id"])), ""));
    }
    charge.refunds.push(Refund {
        number,
        state,
        amount,
    });
    Ok(())
}

pub fn dispute(found: &Value) -> Result<Dispute, Failure> {
    let (claimed, currency) = to_ours(&found["dispute_amount"])?;
    let amount_of = |money: &Value| {
        to_ours(money)
            .ok()
            .filter(|it| it.1 == currency)
            .map(|it| it.0.saturating_abs())
    };
    // What the seller has paid, if PayPal lists it.
    let paid = |is_fee: bool| {
        (items(&found["money_movements"]).iter())
            .filter(|it| it["affected_party"] == "SELLER")
            .filter(|it| match word(&it["reason"]) {
                "DISPUTE_FEE" | "CHARGEBACK_FEE" => is_fee,
                reason => reason == "DISPUTE_SETTLEMENT" && !is_fee,
            })
            .filter_map(|it| {
                Some(amount_of(&it["amount"])? * if it["type"] == "CREDIT" { -1 } else { 1 })
            })
            .reduce(i64::saturating_add)
    };
    let moved = amount_of(&found["dispute_outcome"]["amount_refunded"]).or(paid(false));
    let (state, amount) = match (dispute_state(found), moved) {
        (DisputeState::Lost, Some(..=0)) => (DisputeState::Won, claimed),
        (DisputeState::Lost, Some(moved)) => (DisputeState::Lost, moved),
        (state, _) => (state, claimed),
    };
    Ok(Dispute {
        state,
        amount,
        fee: paid(true).unwrap_or(0).max(0),
    })
}

fn dispute_state(dispute: &Value) -> DisputeState {
    match word(&dispute["dispute_outcome"]["outcome_code"]) {
        _ if dispute["status"] != "RESOLVED" => DisputeState::Open,
        "RESOLVED_BUYER_FAVOUR" | "ACCEPTED" => DisputeState::Lost,
        "RESOLVED_SELLER_FAVOUR" | "RESOLVED_WITH_PAYOUT" | "CANCELED_BY_BUYER" | "DENIED" => {
            DisputeState::Won
        }
        // A new dispute about the same money has taken its place.
        _ => DisputeState::Open,
    }
}
