//! Reads what has become of a payment at Stripe: its charges, with their refunds and disputes.

use serde_json::Value;

use super::{Stripe, currency, to_ours};
use crate::PaymentId;
use crate::account::text::{id, items, missing, query, reason, whole, word};
use crate::account::{Failure, charge, outside, paid, processing, refused, unpaid};
use crate::sandbox::{Charge, Dispute, DisputeState, Refund, RefundState, Standing};

/// Pages of 100 refunds that are read of one charge.
const REFUND_PAGES_MAX: usize = 20;

impl Stripe {
    pub(super) fn standing(
        &self,
        payment: PaymentId,
        session: &Value,
    ) -> Result<Standing, Failure> {
        let intent = id(&session["payment_intent"]);
        if session["payment_status"] == "paid" {
            self.paid(payment, intent?)
        } else if session["status"] == "complete" {
            // The session looks the same while a debit is pending and after it has failed.
            self.submitted(
                payment,
                &self.get(&format!("/v1/payment_intents/{}", intent?))?,
            )
        } else {
            Ok(unpaid(payment, session["status"] != "expired"))
        }
    }

    /// Finds an old payment by its metadata. The search lags, so it is of no use for a new one.
    pub(super) fn search(&self, payment: PaymentId) -> Result<Standing, Failure> {
        let asked = query([("query", format!("metadata['order']:'{payment}'"))]);
        let found = self.get(&format!("/v1/payment_intents/search?{asked}"))?;
        let (mut charges, mut otherwise) = (Vec::new(), unpaid(payment, false));
        for intent in items(&found["data"]) {
            let mut standing = self.submitted(payment, intent)?;
            charges.append(&mut standing.charges);
            if !otherwise.is_processing {
                otherwise = standing;
            }
        }
        Ok(if charges.is_empty() {
            otherwise
        } else {
            paid(payment, charges)
        })
    }

    /// Reads a PaymentIntent whose page the buyer has left for good.
    fn submitted(&self, payment: PaymentId, intent: &Value) -> Result<Standing, Failure> {
        match word(&intent["status"]) {
            "succeeded" => self.paid(payment, id(&intent["id"])?),
            "requires_payment_method" | "canceled" => {
                let error = &intent["last_payment_error"];
                let code = error["code"].as_str().unwrap_or("payment_failed");
                Ok(refused(payment, reason(code, word(&error["message"]), "")))
            }
            _ => Ok(processing(payment)),
        }
    }

    fn paid(&self, payment: PaymentId, intent: &str) -> Result<Standing, Failure> {
        let list = self.get(&format!("/v1/charges?payment_intent={intent}&limit=100"))?;
        let taken = items(&list["data"]).iter().filter(|found| is_taken(found));
        let charges = taken
            .map(|found| self.charge(found, false))
            .collect::<Result<Vec<_>, _>>()?;
        if charges.is_empty() {
            return Err(missing("the charge of a paid session"));
        }
        Ok(paid(payment, charges))
    }

    /// `has_refund` is for refunds that failed, which the charge's own fields do not show.
    pub(super) fn charge(&self, found: &Value, has_refund: bool) -> Result<Charge, Failure> {
        let (theirs, currency) = (whole(&found["amount_captured"])?, currency(found));
        let mut charge = match to_ours(theirs, &currency) {
            Ok(amount) => charge(id(&found["id"])?, amount, &currency),
            // No whole number of ours, so it fits no price.
            Err(_) => charge(id(&found["id"])?, theirs, ""),
        };
        if found["refunds"]["has_more"] == false {
            for refund in items(&found["refunds"]["data"]) {
                add_refund(&mut charge, refund)?;
            }
        } else if has_refund || found["amount_refunded"] != 0 {
            self.list_refunds(&mut charge)?;
        }
        if found["disputed"] == true {
            let mut all: Vec<Value> = Vec::new();
            let path = format!("/v1/disputes?charge={}", charge.id);
            self.list(&path, REFUND_PAGES_MAX, |listed| {
                all.push(listed.clone());
                Ok(())
            })?;
            all.sort_by_key(|it| (it["created"].as_i64(), word(&it["id"]).to_owned()));
            for listed in &all {
                // A sale follows one dispute. What a further one takes counts like a refund.
                match dispute(listed)? {
                    first if charge.dispute.is_none() => charge.dispute = first,
                    Some(further) if further.state == DisputeState::Lost => {
                        charge.outside.push(outside(
                            id(&listed["id"])?,
                            RefundState::Done,
                            further.amount,
                        ));
                    }
                    _ => {}
                }
            }
        }
        Ok(charge)
    }

    pub(super) fn list_refunds(&self, charge: &mut Charge) -> Result<(), Failure> {
        let path = format!("/v1/refunds?{}", query([("charge", &charge.id)]));
        self.list(&path, REFUND_PAGES_MAX, |found| add_refund(charge, found))
    }
}

/// Returns the number of a refund that Onsale has made.
pub fn number_of(refund: &Value) -> Option<u16> {
    word(&refund["metadata"]["number"]).parse().ok()
}

/// Adds a refund, and keeps ours in the order of their numbers.
pub fn add_refund(charge: &mut Charge, found: &Value) -> Result<(), Failure> {
    let (state, amount) = (
        refund_state(found),
        to_ours(whole(&found["amount"])?, &currency(found))?,
    );
    let Some(number) = number_of(found) else {
        charge
            .outside
            .insert(0, outside(id(&found["id"])?, state, amount));
        return Ok(());
    };
    let at = charge.refunds.partition_point(|it| it.number < number);
    if state == RefundState::Failed && charge.refunds[at..].iter().all(|it| it.state != state) {
        let code = found["failure_reason"]
            .as_str()
            .unwrap_or(word(&found["status"]));
        charge.refund_failure = Some(reason(code, &format!("refund {}", word(&found["id"])), ""));
    }
    charge.refunds.insert(
        at,
        Refund {
            number,
            state,
            amount,
        },
    );
    Ok(())
}

pub fn is_taken(charge: &Value) -> bool {
    charge["status"] == "succeeded" && charge["captured"] == true
}

pub fn refund_state(refund: &Value) -> RefundState {
    match word(&refund["status"]) {
        "succeeded" => RefundState::Done,
        "failed" | "canceled" => RefundState::Failed,
        _ => RefundState::Pending,
    }
}

fn dispute(found: &Value) -> Result<Option<Dispute>, Failure> {
    let state = match word(&found["status"]) {
        "needs_response" | "under_review" => DisputeState::Open,
        "won" => DisputeState::Won,
        "lost" => DisputeState::Lost,
        // An inquiry takes no money.
        _ => return Ok(None),
    };
    let booked = |name: &str| {
        (items(&found["balance_transactions"]).iter())
            .filter(|row| row["currency"] == found["currency"])
            .filter_map(|row| row[name].as_i64())
            .fold(0, i64::saturating_add)
    };
    // A dispute that is won in part has the status `lost`, and a second transaction that returns that part.
    let amount = match booked("amount").saturating_neg() {
        moved @ 1.. if state == DisputeState::Lost => moved,
        _ => whole(&found["amount"])?,
    };
    Ok(Some(Dispute {
        state,
        amount: to_ours(amount, &currency(found))?,
        fee: to_ours(booked("fee"), &currency(found)).unwrap_or(0),
    }))
}
