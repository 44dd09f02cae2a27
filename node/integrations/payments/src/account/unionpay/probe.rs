//! Tries UnionPay's query, refund and file services, on a transaction and a day that do not exist.

use jiff::tz::Offset;

use super::Unionpay;
use crate::account::probe::{Probe, Subject, no_disputes, or_missing, trial_payment, webhook_in_request};
use crate::account::text::{DAY_S, missing, timestamp};
use crate::account::{Account as _, Failure, PROBE_ORDER_ID, RefundRequest};

/// A query ID contains a date, so no transaction has this one.
const NO_TRANSACTION: &str = "999999999999999999999";
const REMEDY: &str = "Ask your acquirer to enable this type of transaction for the merchant.";

pub fn run(unionpay: &Unionpay, webhook_url: &str) -> Result<Vec<Probe>, Failure> {
    let now_s = unionpay.context.transport.now_s();
    unionpay.find(PROBE_ORDER_ID, now_s)?;
    let request = RefundRequest {
        terms: trial_payment(now_s, "CNY"),
        charge: NO_TRANSACTION.into(),
        number: 0,
        amount: 1,
        numbered_s: now_s,
    };
    let refund = match unionpay.send_refund(&request, now_s) {
        // UnionPay has only queued the request.
        Ok(_) => Err(missing("the result")),
        result => or_missing(result, &["respCode 34", "respCode 35"]),
    };
    let future_day = Offset::UTC.to_datetime(timestamp(now_s + 2 * DAY_S)).date();
    let file = or_missing(unionpay.statement(future_day), &["respCode 98"]);
    Ok(vec![
        Subject::Sale.not_proven(
            "The account may read transactions, but UnionPay checks the permission to sell only on its payment page.",
            "Open a payment in the shop. You need not pay.",
        ),
        Subject::Refund.needs(&[("create refunds", refund)], REMEDY),
        no_disputes(),
        Subject::Statement.needs(&[("download statements", file)], REMEDY),
        Subject::Payee.passed(&format!("The money goes to the UnionPay merchant {}.", unionpay.merchant_id)),
        webhook_in_request(webhook_url),
    ])
}
