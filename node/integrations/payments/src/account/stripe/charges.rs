//! Reads the status of a Stripe payment: its charges, with their refunds and disputes.
//!
//! An *outside refund* is one that Onsale did not request, such as one made in the dashboard of the provider.

use serde_json::Value;

use super::{Stripe, currency, from_stripe, payment_id};
use crate::PaymentId;
use crate::account::text::{id, integer, items, missing, query, reason, string};
use crate::account::{Failure, charge, ended_unpaid, outside_refund, paid, processing, refused, unpaid};
use crate::sandbox::{Charge, Dispute, DisputeState, PaymentStatus, Refund, RefundState};

/// The most pages of 100 refunds or disputes that are read for one charge.
const PAGES_MAX: usize = 20;

impl Stripe {
    pub(super) fn session_status(&self, payment: PaymentId, session: &Value) -> Result<PaymentStatus, Failure> {
        let intent = id(&session["payment_intent"]);
        if session["payment_status"] == "paid" {
            self.paid_status(payment, intent?)
        } else if session["status"] == "complete" {
            // The session looks the same while a debit is pending and after it has failed.
            let intent = self.get(&format!("/v1/payment_intents/{}", intent?))?;
            self.intent_status(payment, &intent)
        } else {
            let is_open = session["status"] != "expired";
            Ok(unpaid(payment, is_open))
        }
    }

    /// Finds an old payment by its metadata. The search lags, so it is of no use for a new one.
    pub(super) fn search(&self, payment: PaymentId) -> Result<PaymentStatus, Failure> {
        let params = query([("query", format!("metadata['order']:'{payment}'"))]);
        let results = self.get(&format!("/v1/payment_intents/search?{params}"))?;
        let (mut charges, mut fallback) = (Vec::new(), ended_unpaid(payment));
        for intent in items(&results["data"]) {
            let mut status = self.intent_status(payment, intent)?;
            charges.append(&mut status.charges);
            // If no intent has a charge, one that is still processing takes precedence over those that failed.
            if !fallback.is_processing {
                fallback = status;
            }
        }
        Ok(if charges.is_empty() { fallback } else { paid(payment, charges) })
    }

    /// Derives the status from a PaymentIntent whose checkout has ended.
    fn intent_status(&self, payment: PaymentId, intent: &Value) -> Result<PaymentStatus, Failure> {
        match string(&intent["status"]) {
            "succeeded" => self.paid_status(payment, id(&intent["id"])?),
            "requires_payment_method" | "canceled" => {
                let error = &intent["last_payment_error"];
                let code = error["code"].as_str().unwrap_or("payment_failed");
                Ok(refused(payment, reason(code, string(&error["message"]), "")))
            }
            _ => Ok(processing(payment)),
        }
    }

    fn paid_status(&self, payment: PaymentId, intent: &str) -> Result<PaymentStatus, Failure> {
        let list = self.get(&format!("/v1/charges?payment_intent={intent}&limit=100"))?;
        let captured = items(&list["data"]).iter().filter(|it| is_captured(it));
        let charges = captured.map(|it| self.read_charge(it, false)).collect::<Result<Vec<_>, _>>()?;
        if charges.is_empty() {
            return Err(missing("the charge of a paid session"));
        }
        Ok(paid(payment, charges))
    }

    /// Fetches a charge with its refunds and disputes, if it has collected one of Onsale's payments.
    pub(super) fn fetch_charge(&self, id: &str, has_refund: bool) -> Result<Option<PaymentStatus>, Failure> {
        let json = self.get(&format!("/v1/charges/{id}?expand%5B%5D=refunds"))?;
        let payment = payment_id(&json).filter(|_| is_captured(&json));
        payment.map(|payment| Ok(paid(payment, vec![self.read_charge(&json, has_refund)?]))).transpose()
    }

    /// Reads a charge without its refunds and disputes. It makes no request.
    pub(super) fn parse_charge(&self, json: &Value) -> Result<Charge, Failure> {
        self.note_mode(json);
        let (captured, currency) = (integer(&json["amount_captured"])?, currency(json));
        let Ok(amount) = from_stripe(captured, &currency) else {
            // The amount is not a whole number of minor units. Without a currency, it matches no price.
            return Ok(charge(id(&json["id"])?, captured, ""));
        };
        let fee = json.get("application_fee_amount").filter(|_| self.connect.is_some());
        let platform_fee = fee.map(|it| from_stripe(it.as_i64().unwrap_or(0), &currency)).transpose()?;
        Ok(Charge { platform_fee, ..charge(id(&json["id"])?, amount, &currency) })
    }

    /// `has_refund` forces a lookup of its refunds, because its own fields do not show failed ones.
    fn read_charge(&self, json: &Value, has_refund: bool) -> Result<Charge, Failure> {
        let mut charge = self.parse_charge(json)?;
        // Use the embedded list of refunds only if it is present and complete.
        if json["refunds"]["has_more"] == false {
            for refund in items(&json["refunds"]["data"]) {
                add_refund(&mut charge, refund)?;
            }
        } else if has_refund || json["amount_refunded"] != 0 {
            self.list_refunds(&mut charge)?;
        }
        if json["disputed"] == true {
            let mut disputes: Vec<Value> = Vec::new();
            let path = format!("/v1/disputes?charge={}", charge.id);
            self.list(&path, PAGES_MAX, |listed| {
                disputes.push(listed.clone());
                Ok(())
            })?;
            disputes.sort_by_key(|it| (it["created"].as_i64(), string(&it["id"]).to_owned()));
            for listed in &disputes {
                // A sale tracks only one dispute per charge. Any further lost dispute counts as a refund.
                match parse_dispute(listed, &mut charge.unknown_status)? {
                    first if charge.dispute.is_none() => charge.dispute = first,
                    Some(further) if further.state == DisputeState::Lost => {
                        charge.outside.push(outside_refund(id(&listed["id"])?, RefundState::Done, further.amount));
                    }
                    _ => {}
                }
            }
        }
        Ok(charge)
    }

    pub(super) fn list_refunds(&self, charge: &mut Charge) -> Result<(), Failure> {
        let path = format!("/v1/refunds?{}", query([("charge", &charge.id)]));
        self.list(&path, PAGES_MAX, |json| add_refund(charge, json))
    }
}

/// Returns the number of a refund that Onsale has made.
pub(crate) fn refund_number(refund: &Value) -> Option<u16> {
    string(&refund["metadata"]["number"]).parse().ok()
}

/// Adds a refund to a charge. Onsale's own refunds stay sorted by number.
pub fn add_refund(charge: &mut Charge, json: &Value) -> Result<(), Failure> {
    let state = refund_state(json);
    let status = string(&json["status"]);
    if state == RefundState::Pending && !matches!(status, "pending" | "requires_action") {
        charge.unknown_status = Some(reason("refund", status, ""));
    }
    let amount = from_stripe(integer(&json["amount"])?, &currency(json))?;
    let Some(number) = refund_number(json) else {
        charge.outside.insert(0, outside_refund(id(&json["id"])?, state, amount));
        return Ok(());
    };
    let at = charge.refunds.partition_point(|it| it.number < number);
    // Keep the reason of the failed refund with the highest number, which is the latest.
    if state == RefundState::Failed && charge.refunds[at..].iter().all(|it| it.state != state) {
        let code = json["failure_reason"].as_str().unwrap_or(status);
        charge.refund_failure = Some(reason(code, &format!("refund {}", string(&json["id"])), ""));
    }
    charge.refunds.insert(at, Refund { number, state, amount });
    Ok(())
}

pub(crate) fn is_captured(charge: &Value) -> bool {
    charge["status"] == "succeeded" && charge["captured"] == true
}

pub(crate) fn refund_state(refund: &Value) -> RefundState {
    match string(&refund["status"]) {
        "succeeded" => RefundState::Done,
        "failed" | "canceled" => RefundState::Failed,
        _ => RefundState::Pending,
    }
}

/// Reads a dispute, unless it has taken no money. A status that is not known goes into `unknown`.
fn parse_dispute(json: &Value, unknown: &mut Option<String>) -> Result<Option<Dispute>, Failure> {
    // These are in the currency of the balance, so only their sign is certain to apply to the charge.
    let moved = items(&json["balance_transactions"]).iter().filter_map(|row| row["amount"].as_i64());
    let net = moved.reduce(i64::saturating_add);
    let while_taken = |state| net.map(|net| if net < 0 { state } else { DisputeState::Won });
    let state = match string(&json["status"]) {
        "needs_response" | "under_review" | "appeal_needs_response" | "appeal_under_review" => Some(DisputeState::Open),
        "won" => Some(DisputeState::Won),
        "lost" => Some(DisputeState::Lost),
        // An inquiry takes no money.
        "warning_needs_response" | "warning_under_review" | "warning_closed" | "charge_refunded" => None,
        // The card network has either blocked the dispute, or resolved it with the merchant's money.
        "prevented" => while_taken(DisputeState::Lost),
        // Tickets are blocked and not cancelled, because the money may still come back.
        status => {
            *unknown = Some(reason("dispute", status, ""));
            while_taken(DisputeState::Open)
        }
    };
    let Some(state) = state else {
        return Ok(None);
    };
    let total = |name: &str| {
        (items(&json["balance_transactions"]).iter())
            .filter(|row| row["currency"] == json["currency"])
            .filter_map(|row| row[name].as_i64())
            .fold(0, i64::saturating_add)
    };
    // A dispute that is won in part has the status `lost`, and a second transaction that returns that part.
    let amount = match total("amount").saturating_neg() {
        lost @ 1.. if state == DisputeState::Lost => lost,
        _ => integer(&json["amount"])?,
    };
    Ok(Some(Dispute {
        state,
        amount: from_stripe(amount, &currency(json))?,
        fee: from_stripe(total("fee"), &currency(json)).unwrap_or(0),
    }))
}
