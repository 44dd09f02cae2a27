//! Fetches PayPal's transactions for one UTC day from the Transaction Search API, which lags by up to three hours.

use jiff::Timestamp;
use serde_json::Value;

use super::{Paypal, from_paypal};
use crate::account::rows::{PAGES_MAX, Row, Rows};
use crate::account::text::{DAY_S, items, midnight_s, missing, query, string, timestamp};
use crate::account::{Date, Failure};

pub fn fetch(paypal: &Paypal, day: Date) -> Result<Vec<u8>, Failure> {
    let from_s = midnight_s(day);
    let mut rows = Rows::new();
    visit(paypal, from_s, from_s + DAY_S - 1, |entry| add(&mut rows, entry))?;
    Ok(rows.into_bytes())
}

/// Visits the transactions of a period, including those of its last second.
pub(super) fn visit(
    paypal: &Paypal,
    first_s: u64,
    last_s: u64,
    mut visit: impl FnMut(&Value) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut periods = vec![(first_s, last_s)];
    while let Some((first_s, last_s)) = periods.pop() {
        match search(paypal, first_s, last_s) {
            Ok(entries) => entries.iter().try_for_each(&mut visit)?,
            // PayPal serves at most 10,000 transactions for one period.
            Err(error) if first_s < last_s && error.to_string().contains("RESULTSET_TOO_LARGE") => {
                let middle_s = first_s.midpoint(last_s);
                periods.extend([(middle_s + 1, last_s), (first_s, middle_s)]);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn search(paypal: &Paypal, first_s: u64, last_s: u64) -> Result<Vec<Value>, Failure> {
    let mut entries = Vec::new();
    for page in 1..=PAGES_MAX as u64 {
        let params = query([
            ("start_date", timestamp(first_s).to_string()),
            ("end_date", timestamp(last_s).to_string()),
            ("page_size", "500".to_owned()),
            ("page", page.to_string()),
        ]);
        let list = paypal.get(&format!("/v1/reporting/transactions?{params}"))?;
        for details in items(&list["transaction_details"]) {
            entries.push(details["transaction_info"].clone());
        }
        let pages = list["total_pages"].as_u64();
        if page >= pages.ok_or_else(|| missing("total_pages"))? {
            return Ok(entries);
        }
    }
    Err(Failure::Unknown("the transaction search returned too many pages".into()))
}

fn add(rows: &mut Rows, entry: &Value) -> Result<(), Failure> {
    // Denied and pending transactions have moved no money. A dispute's hold and its release can have either status.
    let code = string(&entry["transaction_event_code"]);
    let is_hold = matches!(code, "T1110" | "T1111");
    if !is_hold && matches!(string(&entry["transaction_status"]), "D" | "P") {
        return Ok(());
    }
    let (amount, currency) = from_paypal(&entry["transaction_amount"])?;
    // PayPal's event codes: T00xx is a payment, T1107 a refund, T1106 a reversal, T1201 a chargeback, and T1202 a
    // reversed chargeback. A positive amount is money that the merchant receives.
    let kind = match code {
        _ if is_hold && amount > 0 => "dispute_release",
        _ if is_hold => "dispute_hold",
        "T1107" if amount > 0 => "refund_failed",
        "T1107" => "refund",
        "T1106" | "T1201" | "T1202" if amount > 0 => "dispute_won",
        "T1106" | "T1201" => "dispute",
        code if code.starts_with("T00") && amount >= 0 => "charge",
        _ => return Ok(()),
    };
    let own_id = string(&entry["transaction_id"]);
    let parent_id = string(&entry["paypal_reference_id"]);
    let custom = string(&entry["custom_field"]);
    // Our refunds carry `PAYMENT.NUMBER` in the custom field. Without a number, PayPal's own ID takes its place.
    let (payment, number) = custom.rsplit_once('.').unwrap_or((custom, own_id));
    let id = match kind {
        "charge" => own_id.to_owned(),
        "refund" | "refund_failed" => format!("{parent_id}/{number}"),
        _ if is_hold => format!("{parent_id}/{own_id}"),
        _ => parent_id.to_owned(),
    };
    let at = string(&entry["transaction_initiation_date"]).parse::<Timestamp>();
    rows.add(Row {
        at_ms: at.map_err(|_| missing("a timestamp"))?.as_millisecond(),
        kind,
        payment,
        id: &id,
        amount,
        currency,
        fee: from_paypal(&entry["fee_amount"]).map_or(0, |(fee, _)| fee.saturating_neg()),
    });
    Ok(())
}
