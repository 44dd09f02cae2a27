//! Tries each permission of a Stripe key, and reads the account's state and its webhook endpoints.

use serde_json::Value;

use super::{Stripe, parse, sessions};
use crate::account::probe::{Probe, Subject, is_same_webhook, or_missing, webhook_events};
use crate::account::text::{items, string};
use crate::account::wire::Request;
use crate::account::{Failure, PROBE_ORDER_ID};

const EVENTS: [&str; 8] = [
    "checkout.session.completed",
    "checkout.session.expired",
    "checkout.session.async_payment_succeeded",
    "checkout.session.async_payment_failed",
    "charge.refunded or refund.created",
    "refund.updated or charge.refund.updated",
    "charge.dispute.created",
    "charge.dispute.closed",
];

pub fn run(stripe: &Stripe, webhook_url: &str) -> Result<Vec<Probe>, Failure> {
    let read = |objects: &str| {
        let list = stripe.get(&format!("/v1/{objects}?limit=1"));
        list.map(|list| stripe.note_mode(&list["data"][0]))
    };
    let write = |path: &str, body: String| {
        let response = stripe.send(Request::form(format!("{}{path}", stripe.api), body));
        or_missing(response.and_then(parse), &["HTTP 404", "resource_missing"])
    };
    let balance = read("balance_transactions");
    // Only a valid key can lack a permission. `account_invalid` means that the account is not connected.
    let is_denied = matches!(&balance, Err(Failure::Blocked(reason))
        if reason.contains("HTTP 403") && !reason.contains("account_invalid"));
    if !is_denied {
        balance.clone()?;
    }
    let grant = |permissions: &str| format!("In Stripe's dashboard, give the key these permissions: {permissions}.");
    let expire = format!("{}/cs_{PROBE_ORDER_ID}/expire", sessions::PATH);
    let sale = [
        ("read Checkout Sessions", read("checkout/sessions")),
        ("write Checkout Sessions", write(&expire, String::new())),
        ("read PaymentIntents", read("payment_intents")),
        ("read charges", read("charges")),
    ];
    let refund = [
        ("read refunds", read("refunds")),
        ("create refunds", write("/v1/refunds", format!("charge=ch_{PROBE_ORDER_ID}&amount=1"))),
    ];
    Ok(vec![
        Subject::Sale.needs(&sale, &grant("Checkout Sessions (write), PaymentIntents (read) and Charges (read)")),
        Subject::Refund.needs(&refund, &grant("Charges and Refunds (write)")),
        Subject::Dispute.needs(&[("read disputes", read("disputes"))], &grant("Disputes (read)")),
        Subject::Statement.needs(&[("read balance transactions", balance)], &grant("Balance (read)")),
        payee(stripe),
        webhook(stripe, webhook_url),
    ])
}

fn payee(stripe: &Stripe) -> Probe {
    let account = match stripe.get("/v1/account") {
        Ok(account) => account,
        Err(error) => {
            return Subject::Payee.not_proven(
                &format!("Stripe did not say whose account this is [{error}]."),
                "Let the key read the account, or check in Stripe's dashboard that it is yours and activated.",
            );
        }
    };
    let name = [&account["id"], &account["business_profile"]["name"]].map(string).join(" ");
    let name = name.trim();
    // A test key works before the account is activated.
    if account["charges_enabled"] == false && !stripe.secret_key.0.contains("_test_") {
        return Subject::Payee.failed(
            &format!("Stripe has not enabled charges for the account {name}."),
            "Activate the account in Stripe's dashboard, and supply the details that Stripe asks for.",
        );
    }
    Subject::Payee.passed(&format!("The money goes to the Stripe account {name}."))
}

fn webhook(stripe: &Stripe, url: &str) -> Probe {
    let request = Request::get(format!("{}/v1/webhook_endpoints?limit=100", stripe.api));
    let list = match stripe.send_as_key_owner(request).and_then(parse) {
        Ok(list) => list,
        Err(error) => {
            return Subject::Webhook.not_proven(
                &format!("The webhook endpoints could not be read [{error}]."),
                "Give the key the permission Webhook Endpoints (read), or check the endpoint in Stripe's dashboard.",
            );
        }
    };
    let ours = items(&list["data"]).iter().filter(|it| is_same_webhook(string(&it["url"]), url));
    let (disabled, enabled): (Vec<&Value>, Vec<&Value>) = ours.partition(|it| it["status"] == "disabled");
    let (detail, remedy) = match enabled[..] {
        [] if disabled.is_empty() => (
            "Stripe has no webhook endpoint",
            "Register this address in Stripe's dashboard, in the same mode as the key, and enter its signing secret.",
        ),
        [] => ("Stripe has disabled the webhook endpoint", "Enable it in Stripe's dashboard."),
        [only] if stripe.connect.is_some() && only.get("application").is_some_and(Value::is_null) => (
            "Stripe sends no events of connected accounts to the webhook endpoint",
            "Replace it with an endpoint for events on connected accounts, and enter its signing secret.",
        ),
        [only] => {
            return webhook_events(&Vec::from_iter(items(&only["enabled_events"]).iter().map(string)), &EVENTS);
        }
        _ => (
            "Stripe has several webhook endpoints, each with its own secret,",
            "Keep only the endpoint whose signing secret you have entered.",
        ),
    };
    Subject::Webhook.failed(&format!("{detail} for {url}."), remedy)
}
