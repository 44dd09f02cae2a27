//! Fetches Stripe's balance transactions for one UTC day. They are in the currency of the balance.

use super::{Stripe, currency, from_stripe};
use crate::account::rows::{PAGES_MAX, Row, Rows};
use crate::account::text::{DAY_S, integer, midnight_s, query, string};
use crate::account::{Date, Failure};

pub fn fetch(stripe: &Stripe, day: Date) -> Result<Vec<u8>, Failure> {
    let from_s = midnight_s(day);
    let params = query([
        ("created[gte]", from_s.to_string()),
        ("created[lt]", (from_s + DAY_S).to_string()),
        ("expand[]", "data.source".to_owned()),
    ]);
    let mut rows = Rows::new();
    let path = format!("/v1/balance_transactions?{params}");
    stripe.list(&path, PAGES_MAX, |entry| {
        let kind = match string(&entry["reporting_category"]) {
            // A debit is listed when it is submitted. Its failure may be in the statement of a later day.
            "charge" if matches!(string(&entry["source"]["status"]), "pending" | "failed") => "charge_pending",
            "charge" => "charge",
            "charge_failure" => "charge_failed",
            "refund" => "refund",
            "refund_failure" => "refund_failed",
            "dispute" => "dispute",
            "dispute_reversal" => "dispute_won",
            _ => return Ok(()),
        };
        let (source, currency) = (&entry["source"], currency(entry));
        let number = source["metadata"]["number"].as_str();
        // A refund is `CHARGE/NUMBER`, with Stripe's refund ID if Onsale did not number it. Other rows use the charge's
        // ID.
        let id = match (source["charge"].as_str(), number) {
            (Some(charge), Some(number)) => format!("{charge}/{number}"),
            (Some(charge), None) if source["object"] == "refund" && kind != "charge_failed" => {
                format!("{charge}/{}", string(&source["id"]))
            }
            (Some(charge), None) => charge.to_owned(),
            (None, _) => string(&source["id"]).to_owned(),
        };
        rows.add(Row {
            at_ms: integer(&entry["created"])?.saturating_mul(1_000),
            kind,
            payment: string(&source["metadata"]["order"]),
            id: &id,
            amount: from_stripe(integer(&entry["amount"])?, &currency)?,
            currency: &currency,
            fee: from_stripe(integer(&entry["fee"])?, &currency)?,
        });
        Ok(())
    })?;
    Ok(rows.into_bytes())
}
