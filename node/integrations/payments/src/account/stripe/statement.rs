//! Stripe's balance transactions of one day in UTC. They are in the currency of the balance.

use super::{Stripe, currency, to_ours};
use crate::account::rows::{PAGES_MAX, Row, Rows};
use crate::account::text::{DAY_S, midnight_s, query, whole, word};
use crate::account::{Date, Failure};

pub fn fetch(stripe: &Stripe, day: Date) -> Result<Vec<u8>, Failure> {
    let from_s = midnight_s(day);
    let asked = query([
        ("created[gte]", from_s.to_string()),
        ("created[lt]", (from_s + DAY_S).to_string()),
        ("expand[]", "data.source".to_owned()),
    ]);
    let mut rows = Rows::new();
    stripe.list(
        &format!("/v1/balance_transactions?{asked}"),
        PAGES_MAX,
        |found| {
            let kind = match word(&found["reporting_category"]) {
                // A debit is listed when it is submitted. Its failure may be in the statement of a later day.
                "charge" if matches!(word(&found["source"]["status"]), "pending" | "failed") => {
                    "charge_pending"
                }
                "charge" => "charge",
                "charge_failure" => "charge_failed",
                "refund" => "refund",
                "refund_failure" => "refund_failed",
                "dispute" => "dispute",
                "dispute_reversal" => "dispute_won",
                _ => return Ok(()),
            };
            let (source, currency) = (&found["source"], currency(found));
            let id = match (
                source["charge"].as_str(),
                source["metadata"]["number"].as_str(),
            ) {
                (Some(charge), Some(number)) => format!("{charge}/{number}"),
                (Some(charge), None) if source["object"] == "refund" && kind != "charge_failed" => {
                    format!("{charge}/{}", word(&source["id"]))
                }
                (Some(charge), None) => charge.to_owned(),
                (None, _) => word(&source["id"]).to_owned(),
            };
            rows.add(Row {
                at_ms: whole(&found["created"])?.saturating_mul(1_000),
                kind,
                payment: word(&source["metadata"]["order"]),
                id: &id,
                amount: to_ours(whole(&found["amount"])?, &currency)?,
                currency: &currency,
                fee: to_ours(whole(&found["fee"])?, &currency)?,
            });
            Ok(())
        },
    )?;
    Ok(rows.into_bytes())
}
