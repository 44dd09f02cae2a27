//! Tries each feature of a PayPal app, compares the payee of an unpaid order, and reads the webhook's registration.

use serde_json::json;

use super::{Paypal, parse, refunds, to_paypal};
use crate::account::probe::{Probe, Subject, is_same_webhook, or_missing, webhook_events};
use crate::account::text::{DAY_S, items, query, safe_id, string, timestamp};
use crate::account::{Failure, PROBE_ORDER_ID};

const EVENTS: [&str; 6] = [
    "CHECKOUT.ORDER.APPROVED",
    "PAYMENT.CAPTURE.COMPLETED",
    "PAYMENT.CAPTURE.REFUNDED",
    "PAYMENT.CAPTURE.REVERSED",
    "CUSTOMER.DISPUTE.CREATED",
    "CUSTOMER.DISPUTE.RESOLVED",
];

pub fn run(paypal: &Paypal, webhook_url: &str) -> Result<Vec<Probe>, Failure> {
    // A new token really uses the credentials, and includes new features.
    paypal.forget_token();
    paypal.token()?;
    let read = |path: &str| paypal.find(path).map(drop);
    let merchant = paypal.look_up_payee().map_err(|error| match error {
        Failure::Refused(reason) if reason.contains("PAYEE_") => Failure::Blocked(reason),
        other => other,
    });
    let capture = format!("/v2/payments/captures/{PROBE_ORDER_ID}");
    let sale = [("create orders", merchant.clone().map(drop)), ("read captures", read(&capture))];
    let now_s = paypal.context.transport.now_s();
    let body = json!({ "amount": to_paypal(1, "USD")? });
    let created = paypal.post(&format!("{capture}/refund"), &format!("probe-{now_s}"), &body);
    let refund = [
        ("create refunds", or_missing(created.and_then(parse), &["HTTP 404"])),
        ("read refunds", read(&format!("/v2/payments/refunds/{PROBE_ORDER_ID}"))),
    ];
    let disputes = read(&format!("{}?page_size=1", refunds::DISPUTES));
    let from_s = now_s.saturating_sub(DAY_S);
    let period = query([
        ("start_date", timestamp(from_s).to_string()),
        ("end_date", timestamp(from_s + 1).to_string()),
        ("page", "1".to_owned()),
    ]);
    let search = read(&format!("/v1/reporting/transactions?{period}"));
    let payments = "Let the PayPal app accept payments, and resolve any limitation of the account at PayPal.";
    let enable = |feature: &str| format!("Switch on {feature} in the PayPal app's features. That can take nine hours.");
    Ok(vec![
        Subject::Sale.needs(&sale, payments),
        Subject::Refund.needs(&refund, payments),
        Subject::Dispute.needs(&[("read disputes", disputes)], &enable("Disputes")),
        Subject::Statement.needs(&[("search transactions", search)], &enable("Transaction Search")),
        payee(&merchant.unwrap_or_default(), &paypal.merchant_id),
        webhook(paypal, webhook_url),
    ])
}

fn payee(actual: &str, entered: &str) -> Probe {
    if actual.is_empty() {
        Subject::Payee.not_proven(
            "PayPal did not name the payee of a trial order.",
            "Compare the merchant ID with the one in PayPal's account settings.",
        )
    } else if actual.eq_ignore_ascii_case(entered) {
        Subject::Payee.passed(&format!("The money goes to the PayPal merchant {actual}."))
    } else {
        Subject::Payee.failed(
            &format!("The credentials pay the merchant {actual}, but the account's merchant ID is {entered}."),
            "Correct the merchant ID, or enter the credentials of the merchant who should get the money.",
        )
    }
}

fn webhook(paypal: &Paypal, url: &str) -> Probe {
    let found =
        safe_id(&paypal.webhook_id).map_or(Ok(None), |id| paypal.find(&format!("/v1/notifications/webhooks/{id}")));
    let register = format!("Register {url} as a webhook of this PayPal app, and enter that webhook's ID.");
    match found {
        Ok(Some(hook)) if is_same_webhook(string(&hook["url"]), url) => {
            let events = items(&hook["event_types"]).iter().filter(|it| it["status"] != "DISABLED");
            webhook_events(&Vec::from_iter(events.map(|it| string(&it["name"]))), &EVENTS)
        }
        Ok(Some(hook)) => {
            let other = string(&hook["url"]).split('?').next().unwrap_or_default();
            Subject::Webhook.failed(&format!("PayPal sends this webhook to {other}."), &register)
        }
        Ok(None) => Subject::Webhook.failed("The PayPal app has no webhook with the account's webhook ID.", &register),
        Err(error) => Subject::Webhook.not_proven(
            &format!("The webhook could not be read [{error}]."),
            "Check its ID, address and events in PayPal's developer dashboard.",
        ),
    }
}
