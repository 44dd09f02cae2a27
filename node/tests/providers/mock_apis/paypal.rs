//! A mock of PayPal's API: tokens, orders, captures, refunds, disputes and transaction search.
//!
//! A *trade* is a stored payment, and each ID ends in its index in the store. Tests set `store.quirk` to select a
//! special behaviour, and `store.refusal` to make captures and refunds fail.

use std::path::Path;

use onsale_payments::account::wire::Message;
use onsale_payments::account::{AccountConfig, Secret};
use onsale_payments::sandbox::RefundState;
use serde_json::{Value, json};

use super::{MISSING, MockApi, PUBLIC_URL, State, Store, Trade, cents, decimal, index};
use crate::providers::keys::{CA, PROVIDER};
use crate::providers::server::{Reply, Request};

pub struct Paypal;

impl MockApi for Paypal {
    fn account(&self, api: &str, _: &Path) -> Option<AccountConfig> {
        Some(AccountConfig::Paypal {
            api: api.into(),
            merchant_id: "MERCHANT1".into(),
            client_id: "id".into(),
            client_secret: Secret("secret".into()),
            webhook_id: "HOOK1".into(),
        })
    }

    fn respond(&self, store: &mut Store, request: &Request) -> Reply {
        let token = if store.quirk == "new token" { "second" } else { "first" };
        let (key, body) = (request.header("paypal-request-id"), request.json());
        if let (Some((status, issue)), ["POST", .., id, "capture" | "refund"]) = (store.refusal, &request.route()[..]) {
            let links = [json!({ "rel": "redirect", "href": format!("{}/checkoutnow/{id}", store.api) })];
            return Reply::json(
                status,
                json!({ "details": [{ "issue": issue }], "debug_id": "req_1", "links": links }),
            );
        }
        match request.route()[..] {
            ["GET", "checkoutnow", id] => store.pay(index(id), State::Approved, |store| {
                let resource = order(store, index(id));
                event(store, "CHECKOUT.ORDER.APPROVED", "checkout-order", resource)
            }),
            ["GET", "v1", "notifications", "certs", "CERT-1"] => {
                let chain = [&PROVIDER, &CA].map(|key| key.certificate("paypal", 49, &CA));
                Reply::text(200, chain.join("\n"))
            }
            ["GET", "v1", "notifications", "webhooks", "HOOK1"] => {
                let url = format!("{PUBLIC_URL}/payments/paypal/webhook");
                Reply::json(200, store.registered(json!({ "url": url, "event_types": [{ "name": "*" }] })))
            }
            ["GET", "v1", "notifications", ..] => error(404, "INVALID_RESOURCE_ID"),
            // The credentials are `id:secret` in Base64.
            ["POST", "v1", "oauth2", "token"] if request.header("authorization") == "Basic aWQ6c2VjcmV0" => {
                assert_eq!(request.fields()["grant_type"], "client_credentials");
                Reply::json(200, json!({ "access_token": token, "expires_in": 32_400 }))
            }
            _ if request.header("authorization") != format!("Bearer {token}") => {
                Reply::json(401, json!({ "error": "invalid_token" }))
            }
            _ if request.path().contains(MISSING) => error(404, "INVALID_RESOURCE_ID"),
            ["POST", "v2", "checkout", "orders"] => create(store, key, &body),
            ["PATCH", "v2", "checkout", "orders", id] => {
                let trade = &mut store.trades[index(id)];
                let mut stored: Value = serde_json::from_str(&trade.request).unwrap();
                stored["purchase_units"][0] = body[0]["value"].clone();
                trade.request = stored.to_string();
                Reply::text(204, "")
            }
            ["GET", "v2", "checkout", "orders", id] => Reply::json(200, order(store, index(id))),
            ["POST", "v2", "checkout", "orders", id, "capture"] => capture_order(store, index(id)),
            ["GET", "v2", "payments", kind, _] if store.quirk.strip_prefix("knows no ") == Some(kind) => {
                error(404, "INVALID_RESOURCE_ID")
            }
            ["GET", "v2", "payments", "captures", id] => Reply::json(200, capture(store, index(id))),
            ["POST", "v2", "payments", "captures", id, "refund"] => {
                let note = body["custom_id"].as_str().unwrap();
                let amount = body["amount"]["value"].as_str().unwrap();
                match store.refund(key).or_else(|| store.add_refund(index(id), key, note, cents(amount))) {
                    Some(i) => Reply::json(201, refund(store, i)),
                    None => error(422, "REFUND_AMOUNT_EXCEEDED"),
                }
            }
            ["GET", "v2", "payments", "refunds", id] => Reply::json(200, refund(store, index(id))),
            ["GET", "v1", "customer", "disputes"] => {
                let capture_id = request.fields().remove("disputed_transaction_id");
                let capture_id = capture_id.filter(|_| store.quirk.starts_with("dispute"));
                let item = capture_id.map(|id| json!({ "dispute_id": format!("PP-D-{:06}", index(&id)) }));
                Reply::json(200, json!({ "items": item.as_slice() }))
            }
            ["GET", "v1", "customer", "disputes", id] => Reply::json(200, dispute(store, index(id))),
            ["GET", "v1", "reporting", "transactions"] => {
                transactions(store, request.fields()["page"].parse().unwrap())
            }
            _ => error(404, "INVALID_RESOURCE_ID"),
        }
    }

    fn refund_webhook(&self, store: &Store, i: usize) -> Option<Message> {
        let resource = refund(store, i);
        Some(event(store, "PAYMENT.CAPTURE.REFUNDED", "refund", resource))
    }
}

fn create(store: &mut Store, key: &str, body: &Value) -> Reply {
    if let Some(i) = store.trade(key) {
        return Reply::json(200, json!({ "id": format!("ORD{i:06}") }));
    }
    let unit = &body["purchase_units"][0];
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let value = text(&unit["amount"]["value"]);
    let currency = text(&unit["amount"]["currency_code"]);
    if value.contains('.') && ["JPY", "HUF", "TWD"].contains(&currency.as_str()) {
        return error(422, "DECIMALS_NOT_SUPPORTED");
    }
    assert!(key.len() <= 108 && text(&unit["invoice_id"]).len() <= 127);
    let i = store.add(Trade {
        payment: text(&unit["custom_id"]).parse().unwrap(),
        key: key.into(),
        request: body.to_string(),
        amount: cents(&value),
        currency,
        return_url: text(&body["payment_source"]["paypal"]["experience_context"]["return_url"]),
        state: State::Waiting,
    });
    Reply::json(200, order(store, i))
}

fn capture_order(store: &mut Store, i: usize) -> Reply {
    match store.trades[i].state {
        State::Approved if store.quirk == "declines" => error(422, "INSTRUMENT_DECLINED"),
        State::Approved => {
            store.trades[i].state = store.submitted();
            let resource = capture(store, i);
            let webhook = event(store, "PAYMENT.CAPTURE.COMPLETED", "capture", resource);
            store.webhooks.push(webhook);
            Reply::json(201, order(store, i))
        }
        State::Paid => error(422, "ORDER_ALREADY_CAPTURED"),
        _ => error(422, "ORDER_NOT_APPROVED"),
    }
}

/// Describes a trade's dispute, which the quirk `dispute OUTCOME` resolves.
fn dispute(store: &Store, i: usize) -> Value {
    let outcome = store.quirk.strip_prefix("dispute ");
    let trade = &store.trades[i];
    json!({
        "status": if outcome.is_some() { "RESOLVED" } else { "UNDER_REVIEW" },
        "dispute_outcome": { "outcome_code": outcome, "amount_refunded": store.settled.map(|it| money(trade, it)) },
        "dispute_amount": money(trade, trade.amount),
        "disputed_transactions": [{ "seller_transaction_id": format!("CAP{i:06}") }],
    })
}

/// Lists transactions, one per page. Event code T0006 is a payment, and T1107 a refund.
fn transactions(store: &Store, page: usize) -> Reply {
    let row = |code, id: String, trade: usize, note: String, amount| {
        json!({ "transaction_info": {
            "transaction_id": id, "paypal_reference_id": format!("CAP{trade:06}"), "transaction_event_code": code,
            "transaction_initiation_date": jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%S+0000").to_string(),
            "transaction_amount": money(&store.trades[trade], amount), "transaction_status": "S", "custom_field": note,
        }})
    };
    let charges = (store.paid()).map(|(i, trade)| {
        let id = format!("CAP{i:06}");
        row("T0006", id, i, trade.payment.to_string(), trade.amount)
    });
    let refunds = (store.refunds.iter().enumerate()).map(|(i, refund)| {
        let (id, note) = (format!("REF{i:06}"), refund.note.clone());
        row("T1107", id, refund.trade, note, -refund.amount)
    });
    let rows: Vec<_> = charges.chain(refunds).collect();
    Reply::json(200, json!({ "transaction_details": rows.get(page - 1..page), "total_pages": rows.len() }))
}

fn error(status: u16, issue: &str) -> Reply {
    Reply::json(status, json!({ "name": "UNPROCESSABLE_ENTITY", "details": [{ "issue": issue }] }))
}

fn money(trade: &Trade, hundredths: i64) -> Value {
    let value = if trade.currency == "JPY" { (hundredths / 100).to_string() } else { decimal(hundredths) };
    json!({ "currency_code": trade.currency, "value": value })
}

fn order(store: &Store, i: usize) -> Value {
    let trade = &store.trades[i];
    let status = match trade.state {
        State::Waiting => "PAYER_ACTION_REQUIRED",
        State::Approved => "APPROVED",
        State::Paid | State::Processing | State::Failed => "COMPLETED",
        State::Closed => "VOIDED",
    };
    let refunds = (0..store.refunds.len()).filter(|it| store.refunds[*it].trade == i);
    let refunds: Vec<_> = refunds.map(|it| refund(store, it)).collect();
    let payments = (status == "COMPLETED").then(|| json!({ "captures": [capture(store, i)], "refunds": refunds }));
    let request: Value = serde_json::from_str(&trade.request).unwrap_or_default();
    let description = &request["purchase_units"][0]["description"];
    json!({
        "id": format!("ORD{i:06}"), "status": status,
        "purchase_units": [{
            "custom_id": trade.payment.to_string(), "description": description, "payments": payments,
            "payee": { "merchant_id": "MERCHANT1" },
        }],
        "links": [{ "rel": "payer-action", "href": format!("{}/checkoutnow/ORD{i:06}", store.api) }],
    })
}

fn capture(store: &Store, i: usize) -> Value {
    let trade = &store.trades[i];
    let status = match trade.state {
        State::Processing => "PENDING",
        State::Failed => "DECLINED",
        _ if store.refunded(i) > 0 => "PARTIALLY_REFUNDED",
        _ => "COMPLETED",
    };
    json!({
        "id": format!("CAP{i:06}"), "amount": money(trade, trade.amount), "custom_id": trade.payment.to_string(),
        "status": status, "supplementary_data": { "related_ids": { "order_id": format!("ORD{i:06}") } },
        "payee": { "merchant_id": if store.quirk == "another merchant" { "MERCHANT2" } else { "MERCHANT1" } },
    })
}

pub fn refund(store: &Store, i: usize) -> Value {
    let refund = &store.refunds[i];
    let status = match refund.state {
        RefundState::Pending => "PENDING",
        RefundState::Done => "COMPLETED",
        RefundState::Failed => "FAILED",
    };
    json!({
        "id": format!("REF{i:06}"), "status": status, "custom_id": refund.note,
        "amount": money(&store.trades[refund.trade], refund.amount),
        "links": [{ "rel": "up", "href": format!("{}/v2/payments/captures/CAP{:06}", store.api, refund.trade) }],
    })
}

/// Builds a signed webhook.
pub fn event(store: &Store, kind: &str, resource_type: &str, resource: Value) -> Message {
    let body = json!({ "event_type": kind, "resource_type": resource_type, "resource": resource });
    let (time, mut crc) = (jiff::Timestamp::now().to_string(), flate2::Crc::new());
    crc.update(body.to_string().as_bytes());
    let signature = store.signer().sign(format!("T1|{time}|HOOK1|{}", crc.sum()));
    let webhook = Reply::json(0, body)
        .header("PAYPAL-TRANSMISSION-ID", "T1")
        .header("PAYPAL-TRANSMISSION-TIME", time)
        .header("PAYPAL-TRANSMISSION-SIG", signature)
        .header("PAYPAL-CERT-URL", format!("{}/v1/notifications/certs/CERT-1", store.api));
    webhook.message
}
