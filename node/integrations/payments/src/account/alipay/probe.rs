//! Tries each method of Alipay's API that Onsale calls, on a trade that does not exist.

use serde_json::{Value, json};

use super::{Alipay, NO_TRADE, check_result};
use crate::account::probe::{Probe, Subject, Verdict, no_disputes, or_missing, webhook_in_request};
use crate::account::text::{DAY_S, format_beijing_time};
use crate::account::{Failure, PROBE_ORDER_ID};

const REMEDY: &str =
    "On Alipay's open platform, add the website payment product to the application, and sign its contract.";

pub fn run(alipay: &Alipay, webhook_url: &str) -> Result<Vec<Probe>, Failure> {
    let call = |method: &str, content: &Value| match alipay.call(method, content).and_then(check_result) {
        Err(Failure::Refused(reason)) if reason.contains("ACCESS_FORBIDDEN") => Err(Failure::Blocked(reason)),
        result => or_missing(result, &[NO_TRADE, "bill_not_exist", "BILL_NOT_EXIST", "NO_BILL_DATA"]),
    };
    let mut trade = json!({ "out_trade_no": PROBE_ORDER_ID });
    call("alipay.trade.query", &trade)?;
    let mut sale = Subject::Sale.needs(&[("close trades", call("alipay.trade.close", &trade))], REMEDY);
    if sale.verdict == Verdict::Passed {
        sale = Subject::Sale.not_proven(
            "The account may read and close trades, but Alipay checks the contract only on its payment page.",
            "Open a payment on a computer and on a phone. You need not pay.",
        );
    }
    trade["out_request_no"] = PROBE_ORDER_ID.into();
    let lookup = call("alipay.trade.fastpay.refund.query", &trade);
    trade["refund_amount"] = "0.01".into();
    let refund = [("read refunds", lookup), ("create refunds", call("alipay.trade.refund", &trade))];
    let day = format_beijing_time(alipay.context.transport.now_s().saturating_sub(2 * DAY_S), "%Y-%m-%d");
    let bill =
        call("alipay.data.dataservice.bill.downloadurl.query", &json!({ "bill_type": "trade", "bill_date": day }));
    Ok(vec![
        sale,
        Subject::Refund.needs(&refund, REMEDY),
        no_disputes(),
        Subject::Statement.needs(&[("download bills", bill)], REMEDY),
        Subject::Payee.passed(&format!("The money goes to the owner of the Alipay application {}.", alipay.app_id)),
        webhook_in_request(webhook_url),
    ])
}
