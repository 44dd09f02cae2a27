//! A mock of Stripe's API: Checkout Sessions, charges, refunds, disputes and balance transactions.
//!
//! A *trade* is a stored payment, and each ID ends in its index in the store. Tests set `store.quirk` to select a
//! special behaviour, and `store.refusal` to make refunds fail.

use std::path::Path;

use onsale_payments::account::wire::Message;
use onsale_payments::account::{AccountConfig, Secret};
use onsale_payments::sandbox::RefundState;
use ring::hmac;
use serde_json::{Value, json};

use super::{MISSING, MockApi, PUBLIC_URL, State, Store, Trade, index, now_s};
use crate::providers::server::{Reply, Request};

const KEYS: [&str; 3] = ["Bearer sk_mock", "Bearer sk_test_mock", "Bearer sk_live_mock"];

pub struct Stripe;

impl MockApi for Stripe {
    fn account(&self, api: &str, _: &Path) -> Option<AccountConfig> {
        Some(AccountConfig::Stripe {
            connect: None,
            api: api.into(),
            secret_key: Secret("sk_mock".into()),
            webhook_secret: Secret("whsec_twin".into()),
        })
    }

    fn respond(&self, store: &mut Store, request: &Request) -> Reply {
        let fields = request.fields();
        let list = |items: Vec<Value>| {
            // Each page has one item, so that every list exercises pagination.
            let after = fields.get("starting_after");
            let from = after.map_or(0, |id| items.iter().position(|it| it["id"] == *id).unwrap() + 1);
            let page: Vec<_> = items.iter().skip(from).take(1).collect();
            list_page(json!(page), from + 1 < items.len())
        };
        match request.route()[..] {
            // The buyer's payment page is the only route that needs no API key.
            ["GET", "c", "pay", id] => store.pay(index(id), store.submitted(), |store| {
                event(store, session(store, index(id)))
            }),
            ["GET", "v1", "charges", _] if request.header("authorization") == "Bearer sk_of_another_merchant" => {
                error(404, "resource_missing")
            }
            _ if !KEYS.contains(&request.header("authorization")) => {
                error(401, "invalid_request_error")
            }
            // The endpoints belong to the platform, not to a connected account.
            ["GET", "v1", "webhook_endpoints"] if request.header("stripe-account").is_empty() => {
                list(vec![store.registered(json!({
                    "url": format!("{PUBLIC_URL}/payments/stripe/webhook"), "status": "enabled", "enabled_events": ["*"],
                }))])
            }
            _ if request.header("stripe-account") != store.connected => {
                error(403, "account_invalid")
            }
            _ if request.path().contains(MISSING) || request.text().contains(MISSING) => error(404, "resource_missing"),
            ["GET", "v1", "charges" | "refunds" | "disputes" | "payment_intents"] if request.target.ends_with("?limit=1") => list(Vec::new()),
            // Unless a test says otherwise, every period has all objects.
            ["GET", "v1", kind @ ("charges" | "refunds" | "disputes")] if fields.contains_key("created[gte]") => {
                let from_s: u64 = fields["created[gte]"].parse().unwrap();
                list(match kind {
                    "charges" if store.charged_at_s.is_some_and(|at_s| at_s < from_s) => Vec::new(),
                    "charges" => store.paid().map(|(i, _)| charge(store, i)).collect(),
                    "refunds" => (0..store.refunds.len()).rev().map(|i| refund(store, i)).collect(),
                    _ => Vec::from_iter(store.quirk.starts_with("dispute").then(|| json!({ "charge": "ch_000000" }))),
                })
            }
            ["GET", "v1", "account"] => Reply::json(
                200,
                json!({ "object": "account", "id": "acct_mock", "charges_enabled": store.quirk != "not activated" }),
            ),
            ["GET", "v1", "checkout", "sessions"] => {
                store.listings += 1;
                // Sessions are listed newest first, so the page after a session holds the indexes below it.
                let end = fields
                    .get("starting_after")
                    .map_or(store.trades.len(), |id| index(id));
                let start = end.saturating_sub(fields["limit"].parse().unwrap());
                let page: Vec<_> = (start..end).rev().map(|i| session(store, i)).collect();
                list_page(json!(page), start > 0)
            }
            ["POST", "v1", "checkout", "sessions"] => create_session(store, request),
            ["GET", "v1", "checkout", "sessions", id] => {
                Reply::json(200, session(store, index(id)))
            }
            ["POST", "v1", "checkout", "sessions", id, "expire"] => {
                let trade = &mut store.trades[index(id)];
                if store.quirk == "paid while closing" {
                    trade.state = State::Paid;
                }
                if trade.state != State::Waiting {
                    return error(400, "invalid_request_error");
                }
                trade.state = State::Closed;
                Reply::json(200, session(store, index(id)))
            }
            ["GET", "v1", "payment_intents", "search"] => {
                let is_match = |trade: &Trade| {
                    fields["query"] == format!("metadata['order']:'{}'", trade.payment)
                };
                let items = (0..store.trades.len()).filter(|i| is_match(&store.trades[*i]));
                list(items.map(|i| intent(store, i)).collect())
            }
            ["GET", "v1", "payment_intents", id] => Reply::json(200, intent(store, index(id))),
            ["GET", "v1", "charges"] => {
                let declined =
                    json!({ "id": "ch_declined", "status": "failed", "captured": false });
                let items = [charge(store, index(&fields["payment_intent"])), declined];
                list_page(json!(items), false)
            }
            ["GET", "v1", "charges", id] => {
                let mut object = charge(store, index(id));
                if fields.get("expand[]").is_some_and(|name| name == "refunds") {
                    let all = refunds(store, index(id));
                    object["refunds"] =
                        json!({ "data": all[..all.len().min(1)], "has_more": all.len() > 1 });
                }
                Reply::json(200, object)
            }
            ["GET", "v1", "disputes"] if store.quirk == "disputed twice" => {
                let lost = |number: i64| {
                    json!({
                        "id": format!("dp_{number}"), "created": number, "status": "lost", "amount": 500 * number,
                        "currency": store.trades[0].currency, "balance_transactions": [],
                    })
                };
                list(vec![lost(2), lost(1)])
            }
            ["GET", "v1", "disputes"] => {
                let trade = &store.trades[index(&fields["charge"])];
                // The whole amount is withdrawn. A settlement for less returns the difference.
                list(vec![json!({
                    "id": "dp_1", "status": store.quirk.strip_prefix("dispute "), "amount": trade.amount,
                    "currency": trade.currency, "balance_transactions": [
                        { "currency": trade.currency, "fee": 1_500, "amount": -trade.amount },
                        { "currency": trade.currency, "fee": 0, "amount": store.settled.map_or(0, |lost| trade.amount - lost) },
                    ],
                })])
            }
            ["GET", "v1", "refunds"] => list(refunds(store, index(&fields["charge"]))),
            ["POST", "v1", "refunds"] => create_refund(store, request),
            ["GET", "v1", "balance_transactions"] => list(balance_transactions(store)),
            _ => error(404, "invalid_request_error"),
        }
    }

    fn refund_webhook(&self, store: &Store, i: usize) -> Option<Message> {
        Some(event(store, refund(store, i)))
    }
}

fn list_page(data: Value, has_more: bool) -> Reply {
    let body = json!({ "object": "list", "data": data, "has_more": has_more });
    Reply::json(200, body)
}

/// Refunds a charge, once per idempotency key. The request must also refund the application fee, if there was one.
fn create_refund(store: &mut Store, request: &Request) -> Reply {
    if let Some((status, code)) = store.refusal {
        return error(status, code);
    }
    let fields = request.fields();
    let (key, trade) = (request.header("idempotency-key"), index(&fields["charge"]));
    let checkout_request = &store.trades[trade].request;
    let has_fee = checkout_request.contains("application_fee_amount");
    let returns_fee = fields.contains_key("refund_application_fee");
    if returns_fee && !has_fee {
        let body = json!({ "error": { "message": "The charge has no application fee." } });
        return Reply::json(400, body);
    }
    assert_eq!(returns_fee, has_fee);
    let number = &fields["metadata[number]"];
    let amount = fields["amount"].parse().unwrap();
    let existing = store.refund(key);
    match existing.or_else(|| store.add_refund(trade, key, number, amount)) {
        Some(i) => Reply::json(200, refund(store, i)),
        None => error(400, "invalid_request_error"),
    }
}

/// Lists the charges, each with a fee of 30, and then the refunds as negative amounts.
fn balance_transactions(store: &Store) -> Vec<Value> {
    let row = |category, sign: i64, fee, source: Value| {
        json!({
            "id": format!("txn_{}", source["id"].as_str().unwrap()), "reporting_category": category,
            "created": now_s(), "amount": sign * source["amount"].as_i64().unwrap(), "fee": fee,
            "currency": source["currency"], "source": source,
        })
    };
    let paid = store.paid();
    let charges = paid.map(|(i, _)| row("charge", 1, 30, charge(store, i)));
    let refunds = (0..store.refunds.len()).map(|i| row("refund", -1, 0, refund(store, i)));
    charges.chain(refunds).collect()
}

/// Creates a Checkout Session. Like Stripe, it replays the stored response to an idempotency key, even a failure.
fn create_session(store: &mut Store, request: &Request) -> Reply {
    let key = request.header("idempotency-key").to_owned();
    let fields = request.fields();
    store.creations += 1;
    if let Some(param) = store.quirk.strip_prefix("rejects ")
        && fields.keys().any(|name| name.starts_with(param))
    {
        return Reply::json(400, json!({ "error": { "type": "invalid_request_error", "param": param } }));
    }
    if store.failed_keys.contains(&key) {
        return error(500, "api_error").header("Idempotent-Replayed", true);
    }
    if store.quirk == "stores a failure" {
        store.quirk = "";
        store.failed_keys.push(key);
        return error(500, "api_error");
    }
    if let Some(i) = store.trade(&key) {
        if store.trades[i].request != request.text() {
            return error(400, "idempotency_error");
        }
        // A replay returns the original response, whatever has happened since.
        return Reply::json(200, session_in_state(store, i, State::Waiting)).header("Idempotent-Replayed", true);
    }
    let amount = fields["line_items[0][price_data][unit_amount]"].parse().unwrap();
    // This is Stripe's minimum charge, in cents.
    if amount < 50 {
        return error(400, "invalid_request_error");
    }
    assert_eq!(fields["client_reference_id"], fields["payment_intent_data[metadata][order]"]);
    assert_eq!(fields["client_reference_id"], fields["metadata[order]"]);
    let i = store.add(Trade {
        payment: fields["client_reference_id"].parse().unwrap(),
        key,
        request: request.text().into(),
        amount,
        currency: fields["line_items[0][price_data][currency]"].clone(),
        return_url: fields["success_url"].clone(),
        state: State::Waiting,
    });
    Reply::json(200, session(store, i))
}

/// Builds an error that quotes the secret key, so that tests can check that it is redacted.
fn error(status: u16, kind: &str) -> Reply {
    let body = json!({ "error": { "type": kind, "message": "it quotes sk_mock" } });
    Reply::json(status, body).header("Request-Id", "req_1")
}

fn intent(store: &Store, i: usize) -> Value {
    let (status, error) = match store.trades[i].state {
        State::Paid => ("succeeded", None),
        State::Processing => ("processing", None),
        State::Failed => ("requires_payment_method", Some(json!({ "code": "insufficient_funds" }))),
        _ => ("canceled", None),
    };
    json!({ "object": "payment_intent", "id": format!("pi_{i:06}"), "status": status, "last_payment_error": error })
}

/// Lists the refunds of a charge, the newest first.
fn refunds(store: &Store, trade: usize) -> Vec<Value> {
    let items = (0..store.refunds.len()).filter(|i| store.refunds[*i].trade == trade);
    items.rev().map(|i| refund(store, i)).collect()
}

pub fn session(store: &Store, i: usize) -> Value {
    session_in_state(store, i, store.trades[i].state)
}

fn session_in_state(store: &Store, i: usize, state: State) -> Value {
    let (status, paid) = match state {
        State::Paid => ("complete", "paid"),
        State::Processing | State::Failed => ("complete", "unpaid"),
        State::Closed => ("expired", "unpaid"),
        _ => ("open", "unpaid"),
    };
    json!({
        "object": "checkout.session", "id": format!("cs_{i:06}"), "status": status, "payment_status": paid,
        "client_reference_id": store.trades[i].payment.to_string(),
        "metadata": { "order": (store.quirk != "a payment link").then(|| store.trades[i].payment.to_string()) },
        "url": (status == "open").then(|| format!("{}/c/pay/cs_{i:06}", store.api)),
        "payment_intent": (status == "complete").then(|| format!("pi_{i:06}")),
    })
}

fn charge(store: &Store, i: usize) -> Value {
    let trade = &store.trades[i];
    let fee =
        trade.request.split('&').find_map(|it| it.split_once("application_fee_amount%5D=")?.1.parse::<i64>().ok());
    json!({
        "object": "charge", "id": format!("ch_{i:06}"), "status": "succeeded", "captured": true,
        "amount": trade.amount, "amount_captured": trade.amount, "amount_refunded": store.refunded(i),
        "livemode": store.quirk != "test mode", "application_fee_amount": fee,
        "currency": trade.currency, "disputed": store.quirk.starts_with("dispute"),
        "metadata": { "order": trade.payment.to_string() },
    })
}

fn refund(store: &Store, i: usize) -> Value {
    let refund = &store.refunds[i];
    let trade = &store.trades[refund.trade];
    let status = match refund.state {
        RefundState::Pending => "pending",
        RefundState::Done => "succeeded",
        RefundState::Failed => "failed",
    };
    let metadata = match refund.note.as_str() {
        "" => json!({}),
        number => json!({ "order": trade.payment.to_string(), "number": number }),
    };
    json!({
        "object": "refund", "id": format!("re_{i:06}"), "charge": format!("ch_{:06}", refund.trade),
        "status": status, "amount": refund.amount, "currency": trade.currency,
        "metadata": metadata, "failure_reason": (status == "failed").then_some("expired_or_canceled_card"),
    })
}

/// Builds a signed webhook about an object.
pub fn event(store: &Store, object: Value) -> Message {
    let account = Some(store.connected).filter(|it| !it.is_empty());
    let body = json!({
        "object": "event", "account": account, "livemode": store.quirk != "test mode", "data": { "object": object },
    });
    let now = now_s();
    let secret = if store.uses_wrong_key { "whsec_other" } else { "whsec_twin" };
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    let tag = hmac::sign(&key, format!("{now}.{body}").as_bytes());
    let signature = format!("t={now},v1={}", hex::encode(tag));
    // `Reply` only builds the headers and body here. A webhook is a request, so the status 0 is discarded.
    Reply::json(0, body).header("Stripe-Signature", signature).message
}
