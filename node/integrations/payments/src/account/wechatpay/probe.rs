//! Tries a WeChat Pay merchant's keys, contracts and permissions.

use std::net::Ipv4Addr;

use serde_json::{Value, json};

use super::{REFUNDS, Wechatpay, error_code, is_signature_test};
use crate::account::probe::{Probe, Subject, Verdict, no_disputes, trial_payment, webhook_in_request};
use crate::account::text::{DAY_S, format_beijing_time};
use crate::account::wire::Response;
use crate::account::{Account as _, Failure, PROBE_ORDER_ID, Purchase};

/// An address that is reserved for documentation. No phone opens the trial order.
const PHONE: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

/// Runs the probes that create nothing.
pub fn run(wechat: &Wechatpay, webhook_url: &str) -> Result<Vec<Probe>, Failure> {
    let merchant = &wechat.merchant_id;
    let get = |path: &str| check(wechat, wechat.get(path));
    check(wechat, wechat.get_trade(PROBE_ORDER_ID))?;
    let body = json!({
        "out_trade_no": PROBE_ORDER_ID,
        "out_refund_no": PROBE_ORDER_ID,
        "amount": { "refund": 1, "total": 1, "currency": "CNY" },
    });
    let refund = [
        ("read refunds", get(&format!("{REFUNDS}/{PROBE_ORDER_ID}"))),
        ("create refunds", check(wechat, wechat.post(REFUNDS, &body))),
    ];
    let day = format_beijing_time(wechat.context.transport.now_s().saturating_sub(2 * DAY_S), "%Y-%m-%d");
    let bill = get(&format!("/v3/bill/tradebill?bill_date={day}&bill_type=ALL"));
    let remedy = "Resolve the account's restrictions on WeChat Pay's merchant platform.";
    let mut refunds = Subject::Refund.needs(&refund, remedy);
    if refunds.verdict == Verdict::Passed && wechat.api_v2_key.is_none() {
        refunds = Subject::Refund.not_proven(
            "The account may refund, but has no API v2 key. Tickets that are refunded on the merchant platform \
             therefore admit until the next day's comparison.",
            "Enter the API v2 key, or refund only in Onsale.",
        );
    }
    Ok(vec![
        refunds,
        no_disputes(),
        Subject::Statement.needs(&[("download bills", bill)], remedy),
        Subject::Payee.passed(&format!("The money goes to the WeChat Pay merchant {merchant}.")),
        webhook(wechat, webhook_url),
    ])
}

/// Opens and closes an unpaid order of each product, because only that tries the contracts and the app ID.
pub fn sale(wechat: &Wechatpay) -> Probe {
    let open = |post: &dyn Fn(Value) -> Result<Response, Failure>| -> Result<(), Failure> {
        let terms = trial_payment(wechat.context.transport.now_s(), "CNY");
        let order = wechat.order(&terms, terms.started_s + 600, &Purchase::default())?;
        match wechat.parse(post(order)?) {
            Ok(_) => wechat.close(&terms).map(drop),
            Err(Failure::Refused(reason)) => Err(Failure::Blocked(reason)),
            Err(error) => Err(error),
        }
    };
    let mut attempts =
        vec![("take Native payments", open(&|order| wechat.post("/v3/pay/transactions/native", &order)))];
    attempts.extend(wechat.h5.then(|| ("take H5 payments", open(&|order| wechat.post_h5(order, PHONE.into())))));
    Subject::Sale.needs(
        &attempts,
        "On WeChat Pay's merchant platform, link the app ID and apply for the product. Without an H5 contract, switch \
         H5 off for this account.",
    )
}

/// Accepts a success, or the error that an object does not exist. Such an error is not always signed.
fn check(wechat: &Wechatpay, response: Result<Response, Failure>) -> Result<(), Failure> {
    let response = response?;
    let message = &response.message;
    if !["ORDERNOTEXIST", "RESOURCENOTEXISTS", "NOSTATEMENTEXIST"].contains(&error_code(&response).as_str()) {
        wechat.parse(response)?;
    } else if !message.header("wechatpay-signature").is_empty() && !is_signature_test(message) {
        wechat.verify(message)?;
    }
    Ok(())
}

/// Tries the key that decrypts webhooks on the platform certificates, which only older accounts have.
fn webhook(wechat: &Wechatpay, url: &str) -> Probe {
    let list = wechat.get("/v3/certificates").and_then(|it| wechat.parse(it));
    match wechat.decrypt(&list.unwrap_or_default()["data"][0]["encrypt_certificate"]) {
        Ok(_) => webhook_in_request(url),
        Err(Failure::Blocked(_)) => Subject::Webhook.failed(
            "The API v3 key does not decrypt WeChat Pay's messages, so no webhook can be read.",
            "Enter the API v3 key that is set on the merchant platform.",
        ),
        Err(_) => Subject::Webhook.not_proven(
            "Only a real payment shows whether the API v3 key decrypts this account's webhooks.",
            "Buy one ticket, and check under Payment accounts that its webhook was accepted.",
        ),
    }
}
