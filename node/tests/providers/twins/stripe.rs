//! Stripe: Checkout Sessions, charges, refunds, disputes and balance transactions.

use std::path::Path;

use payments::account::wire::Message;
use payments::account::{AccountConfig, Secret};
use payments::sandbox::RefundState;
use ring::hmac;
use serde_json::{Value, json};

use super::{Books, State, Trade, Twin, now_s, place};
use crate::providers::server::{Reply, Request};

pub struct Stripe;

impl Twin for Stripe {
    fn account(&self, api: &str, _: &Path) -> Option<AccountConfig> {
        Some(AccountConfig::Stripe {
            connect: None,
            api: api.into(),
            secret_key: Secret("sk_twin".into()),
            webhook_secret: Secret("whsec_twin".into()),
        })
    }

    fn answer(&self, books: &mut Books, request: &Request) -> Reply {
        let fields = request.fields();
        let list = |found: Vec<Value>| {
            // Pages are as short as can be, so that every list is paged.
            let after = fields.get("starting_after");
            let from = after.map_or(0, |id| {
                found.iter().position(|one| one["id"] == *id).unwrap() + 1
            });
            let page: Vec<_> = found.iter().skip(from).take(1).collect();
            Reply::json(
                200,
                json!({ "object": "list", "data": page, "has_more": from + 1 < found.len() }),
            )
        };
        match request.route()[..] {
            ["GET", "c", "pay", id] => books.pay(place(id), books.submitted(), |books| {
                event(books, session(books, place(id)))
            }),
            _ if request.header("authorization") != "Bearer sk_twin" => {
                error(401, "invalid_request_error")
            }
            _ if request.header("stripe-account") != books.connected => {
                error(403, "account_invalid")
            }
            ["GET", "v1", "checkout", "sessions"] => {
                books.listings += 1;
                let end = fields
                    .get("starting_after")
                    .map_or(books.trades.len(), |id| place(id));
                let start = end.saturating_sub(fields["limit"].parse().unwrap());
                let page: Vec<_> = (start..end).rev().map(|at| session(books, at)).collect();
                Reply::json(
                    200,
                    json!({ "object": "list", "data": page, "has_more": start > 0 }),
                )
            }
            ["POST", "v1", "checkout", "sessions"] => create(books, request),
            ["GET", "v1", "checkout", "sessions", id] => {
                Reply::json(200, session(books, place(id)))
            }
            ["POST", "v1", "checkout", "sessions", id, "expire"] => {
                let trade = &mut books.trades[place(id)];
                if books.quirk == "paid while closing" {
                    trade.state = State::Paid;
                }
                if trade.state != State::Waiting {
                    return error(400, "invalid_request_error");
                }
                trade.state = State::Closed;
                Reply::json(200, session(books, place(id)))
            }
            ["GET", "v1", "payment_intents", "search"] => {
                let is_meant = |trade: &Trade| {
                    fields["query"] == format!("metadata['order']:'{}'", trade.payment)
                };
                let found = (0..books.trades.len()).filter(|at| is_meant(&books.trades[*at]));
                list(found.map(|at| intent(books, at)).collect())
            }
            ["GET", "v1", "payment_intents", id] => Reply::json(200, intent(books, place(id))),
            ["GET", "v1", "charges"] => {
                let declined =
                    json!({ "id": "ch_declined", "status": "failed", "captured": false });
                let found = [charge(books, place(&fields["payment_intent"])), declined];
                Reply::json(
                    200,
                    json!({ "object": "list", "data": found, "has_more": false }),
                )
            }
            ["GET", "v1", "charges", id] => {
                let mut found = charge(books, place(id));
                if fields.get("expand[]").is_some_and(|name| name == "refunds") {
                    let all = refunds(books, place(id));
                    found["refunds"] =
                        json!({ "data": all[..all.len().min(1)], "has_more": all.len() > 1 });
                }
                Reply::json(200, found)
            }
            ["GET", "v1", "disputes"] if books.quirk == "disputed twice" => {
                let lost = |number: i64| {
                    json!({
                        "id": format!("dp_{number}"), "created": number, "status": "lost", "amount": 500 * number,
                        "currency": books.trades[0].currency, "balance_transactions": [],
                    })
                };
                list(vec![lost(2), lost(1)])
            }
            ["GET", "v1", "disputes"] => {
                let trade = &books.trades[place(&fields["charge"])];
                list(vec![json!({
                    "id": "dp_1", "status": books.quirk.strip_prefix("dispute "), "amount": trade.amount,
                    "currency": trade.currency, "balance_transactions": [
                        { "currency": trade.currency, "fee": 1_500, "amount": -trade.amount },
                        { "currency": trade.currency, "fee": 0, "amount": books.settled.map_or(0, |lost| trade.amount - lost) },
                    ],
                })])
            }
            ["GET", "v1", "refunds"] => list(refunds(books, place(&fields["charge"]))),
            ["POST", "v1", "refunds"] => {
                if let Some((status, code)) = books.refusal {
                    return error(status, code);
                }
                let has_fee = books.trades[place(&fields["charge"])]
                    .request
                    .contains("application_fee_amount");
                let returns_fee = fields.contains_key("refund_application_fee");
                if returns_fee && !has_fee {
                    return Reply::json(
                        400,
                        json!({ "error": { "message": "The charge has no application fee." } }),
                    );
                }
                assert_eq!(returns_fee, has_fee);
                let (key, trade) = (request.header("idempotency-key"), place(&fields["charge"]));
                let (number, amount) = (
                    &fields["metadata[number]"],
                    fields["amount"].parse().unwrap(),
                );
                match books
                    .refund(key)
                    .or_else(|| books.add_refund(trade, key, number, amount))
                {
                    Some(at) => Reply::json(200, refund(books, at)),
                    None => error(400, "invalid_request_error"),
                }
            }
            ["GET", "v1", "balance_transactions"] => {
                let row = |category, sign: i64, fee, source: Value| {
                    json!({
                        "id": format!("txn_{}", source["id"].as_str().unwrap()), "reporting_category": category,
                        "created": now_s(), "amount": sign * source["amount"].as_i64().unwrap(), "fee": fee,
                        "currency": source["currency"], "source": source,
                    })
                };
                let charges = books
                    .paid()
                    .map(|(at, _)| row("charge", 1, 30, charge(books, at)));
                let refunds =
                    (0..books.refunds.len()).map(|at| row("refund", -1, 0, refund(books, at)));
                list(charges.chain(refunds).collect())
            }
            _ => error(404, "invalid_request_error"),
        }
    }

    fn refund_news(&self, books: &Books, at: usize) -> Option<Message> {
        Some(event(books, refund(books, at)))
    }
}

fn create(books: &mut Books, request: &Request) -> Reply {
    let (key, fields) = (
        request.header("idempotency-key").to_owned(),
        request.fields(),
    );
    books.creations += 1;
    if let Some(param) = books.quirk.strip_prefix("rejects ")
        && fields.keys().any(|name| name.starts_with(param))
    {
        return Reply::json(
            400,
            json!({ "error": { "type": "invalid_request_error", "param": param } }),
        );
    }
    if books.failed_keys.contains(&key) {
        return error(500, "api_error").header("Idempotent-Replayed", true);
    }
    if books.quirk == "stores a failure" {
        books.quirk = "";
        books.failed_keys.push(key);
        return error(500, "api_error");
    }
    if let Some(at) = books.trade(&key) {
        if books.trades[at].request != request.text() {
            return error(400, "idempotency_error");
        }
        // A replay is the first answer, whatever has happened since.
        return Reply::json(200, shown(books, at, State::Waiting))
            .header("Idempotent-Replayed", true);
    }
    let amount = fields["line_items[0][price_data][unit_amount]"]
        .parse()
        .unwrap();
    if amount < 50 {
        return error(400, "invalid_request_error");
    }
    assert_eq!(
        fields["client_reference_id"],
        fields["payment_intent_data[metadata][order]"]
    );
    assert_eq!(fields["client_reference_id"], fields["metadata[order]"]);
    let at = books.add(Trade {
        payment: fields["client_reference_id"].parse().unwrap(),
        key,
        request: request.text().into(),
        amount,
        currency: fields["line_items[0][price_data][currency]"].clone(),
        back: fields["success_url"].clone(),
        state: State::Waiting,
    });
    Reply::json(200, session(books, at))
}

fn error(status: u16, kind: &str) -> Reply {
    Reply::json(
        status,
        json!({ "error": { "type": kind, "message": "it quotes sk_twin" } }),
    )
    .header("Request-Id", "req_1")
}

fn intent(books: &Books, at: usize) -> Value {
    let (status, error) = match books.trades[at].state {
        State::Paid => ("succeeded", None),
        State::Processing => ("processing", None),
        State::Failed => (
            "requires_payment_method",
            Some(json!({ "code": "insufficient_funds" })),
        ),
        _ => ("canceled", None),
    };
    json!({ "object": "payment_intent", "id": format!("pi_{at:06}"), "status": status, "last_payment_error": error })
}

/// Lists the refunds of a charge, the newest first.
fn refunds(books: &Books, trade: usize) -> Vec<Value> {
    let found = (0..books.refunds.len()).filter(|at| books.refunds[*at].trade == trade);
    found.rev().map(|at| refund(books, at)).collect()
}

pub fn session(books: &Books, at: usize) -> Value {
    shown(books, at, books.trades[at].state)
}

fn shown(books: &Books, at: usize, state: State) -> Value {
    let (status, paid) = match state {
        State::Paid => ("complete", "paid"),
        State::Processing | State::Failed => ("complete", "unpaid"),
        State::Closed => ("expired", "unpaid"),
        _ => ("open", "unpaid"),
    };
    json!({
        "object": "checkout.session", "id": format!("cs_{at:06}"), "status": status, "payment_status": paid,
        "client_reference_id": books.trades[at].payment.to_string(),
        "metadata": { "order": (books.quirk != "a payment link").then(|| books.trades[at].payment.to_string()) },
        "url": (status == "open").then(|| format!("{}/c/pay/cs_{at:06}", books.api)),
        "payment_intent": (status == "complete").then(|| format!("pi_{at:06}")),
    })
}

fn charge(books: &Books, at: usize) -> Value {
    let trade = &books.trades[at];
    json!({
        "object": "charge", "id": format!("ch_{at:06}"), "status": "succeeded", "captured": true,
        "amount": trade.amount, "amount_captured": trade.amount, "amount_refunded": books.refunded(at),
        "currency": trade.currency, "disputed": books.quirk.starts_with("dispute"),
        "metadata": { "order": trade.payment.to_string() },
    })
}

fn refund(books: &Books, at: usize) -> Value {
    let refund = &books.refunds[at];
    let trade = &books.trades[refund.trade];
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
        "object": "refund", "id": format!("re_{at:06}"), "charge": format!("ch_{:06}", refund.trade),
        "status": status, "amount": refund.amount, "currency": trade.currency,
        "metadata": metadata, "failure_reason": (status == "failed").then_some("expired_or_canceled_card"),
    })
}

pub fn event(books: &Books, object: Value) -> Message {
    let account = Some(books.connected).filter(|it| !it.is_empty());
    let (body, at) = (
        json!({ "object": "event", "account": account, "data": { "object": object } }),
        now_s(),
    );
    let secret = if books.is_forger {
        "whsec_other"
    } else {
        "whsec_twin"
    };
    let tag = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()),
        format!("{at}.{body}").as_bytes(),
    );
    Reply::json(0, body)
        .header(
            "Stripe-Signature",
            format!("t={at},v1={}", hex::encode(tag)),
        )
        .message
}
