//! PayPal's transactions of one day in UTC, from the Transaction Search API. They appear there within three hours.

use jiff::Timestamp;

use super::{Paypal, to_ours};
use crate::account::rows::{PAGES_MAX, Row, Rows};
use crate::account::text::{DAY_S, items, midnight_s, missing, moment, query, word};
use crate::account::{Date, Failure};

pub fn fetch(paypal: &Paypal, day: Date) -> Result<Vec<u8>, Failure> {
    let from_s = midnight_s(day);
    let mut rows = Rows::new();
    let mut periods = vec![(from_s, from_s + DAY_S - 1)];
    while let Some((first_s, last_s)) = periods.pop() {
        match search(paypal, (first_s, last_s)) {
            Ok(found) => found.iter().try_for_each(|one| add(&mut rows, one))?,
            // PayPal serves at most 10,000 transactions for one period.
            Err(why) if first_s < last_s && why.to_string().contains("RESULTSET_TOO_LARGE") => {
                let middle_s = first_s.midpoint(last_s);
                periods.extend([(middle_s + 1, last_s), (first_s, middle_s)]);
            }
            Err(why) => return Err(why),
        }
    }
    Ok(rows.into_bytes())
}

/// Returns the transactions of a period, including those of its last second.
fn search(
    paypal: &Paypal,
    (first_s, last_s): (u64, u64),
) -> Result<Vec<serde_json::Value>, Failure> {
    let mut found = Vec::new();
    for page in 1..=PAGES_MAX as u64 {
        let asked = query([
            ("start_date", moment(first_s).to_string()),
            ("end_date", moment(last_s).to_string()),
            ("page_size", "500".to_owned()),
            ("page", page.to_string()),
        ]);
        let list = paypal.get(&format!("/v1/reporting/transactions?{asked}"))?;
        for details in items(&list["transaction_details"]) {
            found.push(details["transaction_info"].clone());
        }
        if page
            >= list["total_pages"]
                .as_u64()
                .ok_or_else(|| missing("total_pages"))?
        {
            return Ok(found);
        }
    }
    Err(Failure::Unknown(
        "the transaction search returned too many pages".into(),
    ))
}

fn add(rows: &mut Rows, found: &serde_json::Value) -> Result<(), Failure> {
    // Denied and pending ones have moved no money.
    if matches!(word(&found["transaction_status"]), "D" | "P") {
        return Ok(());
    }
    let (amount, currency) = to_ours(&found["transaction_amount"])?;
    let kind = match word(&found["transaction_event_code"]) {
        "T1107" if amount > 0 => "refund_failed",
        "T1107" => "refund",
        "T1106" | "T1201" | "T1202" if amount > 0 => "dispute_won",
        "T1106" | "T1201" => "dispute",
        code if code.starts_with("T00") && amount >= 0 => "charge",
        _ => return Ok(()),
    };
    let (own, of) = (
        word(&found["transaction_id"]),
        word(&found["paypal_reference_id"]),
    );
    let custom = word(&found["custom_field"]);
    let (payment, number) = custom.rsplit_once('.').unwrap_or((custom, own));
    let id = match kind {
        "charge" => own.to_owned(),
        "refund" | "refund_failed" => format!("{of}/{number}"),
        _ => of.to_owned(),
    };
    let at = word(&found["transaction_initiation_date"]).parse::<Timestamp>();
    rows.add(Row {
        at_ms: at.map_err(|_| missing("a timestamp"))?.as_millisecond(),
        kind,
        payment,
        id: &id,
        amount,
        currency,
        fee: to_ours(&found["fee_amount"]).map_or(0, |(fee, _)| fee.saturating_neg()),
    });
    Ok(())
}
