//! PayPal: tokens, orders, captures, refunds, disputes and the search of transactions.

use std::path::Path;

use payments::account::wire::Message;
use payments::account::{AccountConfig, Secret};
use payments::sandbox::RefundState;
use serde_json::{Value, json};

use super::{Books, State, Trade, Twin, fen, place, yuan};
use crate::providers::keys::{AUTHORITY, PROVIDER};
use crate::providers::server::{Reply, Request};

pub struct Paypal;

impl Twin for Paypal {
    fn account(&self, api: &str, _: &Path) -> Option<AccountConfig> {
        Some(AccountConfig::Paypal {
            api: api.into(),
            merchant_id: "MERCHANT1".into(),
            client_id: "id".into(),
            client_secret: Secret("secret".into()),
            webhook_id: "HOOK1".into(),
        })
    }

    fn answer(&self, books: &mut Books, request: &Request) -> Reply {
        let token = if books.quirk == "new token" {
            "second"
        } else {
            "first"
        };
        let (key, body) = (request.header("paypal-request-id"), request.json());
        if let (Some((status, issue)), ["POST", .., id, "capture" | "refund"]) =
            (books.refusal, &request.route()[..])
        {
            let links =
                [json!({ "rel": "redirect", "href": format!("{}/checkoutnow/{id}", books.api) })];
            return Reply::json(
                status,
                json!({ "details": [{ "issue": issue }], "debug_id": "req_1", "links": links }),
            );
        }
        match request.route()[..] {
            ["GET", "checkoutnow", id] => books.pay(place(id), State::Approved, |books| {
                event(
                    books,
                    "CHECKOUT.ORDER.APPROVED",
                    "checkout-order",
                    order(books, place(id)),
                )
            }),
            ["GET", "v1", "notifications", "certs", "CERT-1"] => {
                let chain =
                    [&PROVIDER, &AUTHORITY].map(|key| key.certificate("paypal", 49, &AUTHORITY));
                Reply::text(200, chain.join("\n"))
            }
            ["GET", "v1", "notifications", ..] => error(404, "INVALID_RESOURCE_ID"),
            ["POST", "v1", "oauth2", "token"]
                if request.header("authorization") == "Basic aWQ6c2VjcmV0" =>
            {
                assert_eq!(request.fields()["grant_type"], "client_credentials");
                Reply::json(200, json!({ "access_token": token, "expires_in": 32_400 }))
            }
            _ if request.header("authorization") != format!("Bearer {token}") => {
                Reply::json(401, json!({ "error": "invalid_token" }))
            }
            ["POST", "v2", "checkout", "orders"] => create(books, key, &body),
            ["PATCH", "v2", "checkout", "orders", id] => {
                let trade = &mut books.trades[place(id)];
                let mut asked: Value = serde_json::from_str(&trade.request).unwrap();
                asked["purchase_units"][0] = body[0]["value"].clone();
                trade.request = asked.to_string();
                Reply::text(204, "")
            }
            ["GET", "v2", "checkout", "orders", id] => Reply::json(200, order(books, place(id))),
            ["POST", "v2", "checkout", "orders", id, "capture"] => match books.trades[place(id)]
                .state
            {
                State::Approved if books.quirk == "declines" => error(422, "INSTRUMENT_DECLINED"),
                State::Approved => {
                    books.trades[place(id)].state = books.submitted();
                    let news = event(
                        books,
                        "PAYMENT.CAPTURE.COMPLETED",
                        "capture",
                        capture(books, place(id)),
                    );
                    books.news.push(news);
                    Reply::json(201, order(books, place(id)))
                }
                State::Paid => error(422, "ORDER_ALREADY_CAPTURED"),
                _ => error(422, "ORDER_NOT_APPROVED"),
            },
            ["GET", "v2", "payments", kind, _]
                if books.quirk.strip_prefix("knows no ") == Some(kind) =>
            {
                error(404, "INVALID_RESOURCE_ID")
            }
            ["GET", "v2", "payments", "captures", id] => {
                Reply::json(200, capture(books, place(id)))
            }
            ["POST", "v2", "payments", "captures", id, "refund"] => {
                let (note, amount) = (
                    body["custom_id"].as_str().unwrap(),
                    body["amount"]["value"].as_str().unwrap(),
                );
                match books
                    .refund(key)
                    .or_else(|| books.add_refund(place(id), key, note, fen(amount)))
                {
                    Some(at) => Reply::json(201, refund(books, at)),
                    None => error(422, "REFUND_AMOUNT_EXCEEDED"),
                }
            }
            ["GET", "v2", "payments", "refunds", id] => Reply::json(200, refund(books, place(id))),
            ["GET", "v1", "customer", "disputes"] => {
                let of = request
                    .fields()
                    .remove("disputed_transaction_id")
                    .filter(|_| books.quirk.starts_with("dispute"));
                let found = of.map(|id| json!({ "dispute_id": format!("PP-D-{:06}", place(&id)) }));
                Reply::json(200, json!({ "items": found.as_slice() }))
            }
            ["GET", "v1", "customer", "disputes", id] => {
                let outcome = books.quirk.strip_prefix("dispute ");
                let trade = &books.trades[place(id)];
                Reply::json(
                    200,
                    json!({
                        "status": if outcome.is_some() { "RESOLVED" } else { "UNDER_REVIEW" },
                        "dispute_outcome": { "outcome_code": outcome, "amount_refunded": books.settled.map(|it| money(trade, it)) },
                        "dispute_amount": money(trade, trade.amount),
                        "disputed_transactions": [{ "seller_transaction_id": format!("CAP{:06}", place(id)) }],
                    }),
                )
            }
            ["GET", "v1", "reporting", "transactions"] => {
                transactions(books, request.fields()["page"].parse().unwrap())
            }
            _ => error(404, "INVALID_RESOURCE_ID"),
        }
    }

    fn refund_news(&self, books: &Books, at: usize) -> Option<Message> {
        Some(event(
            books,
            "PAYMENT.CAPTURE.REFUNDED",
            "refund",
            refund(books, at),
        ))
    }
}

fn create(books: &mut Books, key: &str, body: &Value) -> Reply {
    if let Some(at) = books.trade(key) {
        return Reply::json(200, json!({ "id": format!("ORD{at:06}") }));
    }
    let unit = &body["purchase_units"][0];
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let (value, currency) = (
        text(&unit["amount"]["value"]),
        text(&unit["amount"]["currency_code"]),
    );
    if value.contains('.') && ["JPY", "HUF", "TWD"].contains(&currency.as_str()) {
        return error(422, "DECIMALS_NOT_SUPPORTED");
    }
    assert!(key.len() <= 108 && text(&unit["invoice_id"]).len() <= 127);
    let at = books.add(Trade {
        payment: text(&unit["custom_id"]).parse().unwrap(),
        key: key.into(),
        request: body.to_string(),
        amount: fen(&value),
        currency,
        back: text(&body["payment_source"]["paypal"]["experience_context"]["return_url"]),
        state: State::Waiting,
    });
    Reply::json(200, order(books, at))
}

/// Lists one transaction a page.
fn transactions(books: &Books, page: usize) -> Reply {
    let row = |code, id: String, of: usize, note: String, amount| {
        json!({ "transaction_info": {
            "transaction_id": id, "paypal_reference_id": format!("CAP{of:06}"), "transaction_event_code": code,
            "transaction_initiation_date": jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%S+0000").to_string(),
            "transaction_amount": money(&books.trades[of], amount), "transaction_status": "S", "custom_field": note,
        }})
    };
    let charges = (books.paid()).map(|(at, trade)| {
        row(
            "T0006",
            format!("CAP{at:06}"),
            at,
            trade.payment.to_string(),
            trade.amount,
        )
    });
    let refunds = (books.refunds.iter().enumerate()).map(|(at, refund)| {
        row(
            "T1107",
            format!("REF{at:06}"),
            refund.trade,
            refund.note.clone(),
            -refund.amount,
        )
    });
    let rows: Vec<_> = charges.chain(refunds).collect();
    Reply::json(
        200,
        json!({ "transaction_details": rows.get(page - 1..page), "total_pages": rows.len() }),
    )
}

fn error(status: u16, issue: &str) -> Reply {
    Reply::json(
        status,
        json!({ "name": "UNPROCESSABLE_ENTITY", "details": [{ "issue": issue }] }),
    )
}

fn money(trade: &Trade, hundredths: i64) -> Value {
    let value = if trade.currency == "JPY" {
        (hundredths / 100).to_string()
    } else {
        yuan(hundredths)
    };
    json!({ "currency_code": trade.currency, "value": value })
}

fn order(books: &Books, at: usize) -> Value {
    let trade = &books.trades[at];
    let status = match trade.state {
        State::Waiting => "PAYER_ACTION_REQUIRED",
        State::Approved => "APPROVED",
        State::Paid | State::Processing | State::Failed => "COMPLETED",
        State::Closed => "VOIDED",
    };
    let refunds = (0..books.refunds.len()).filter(|it| books.refunds[*it].trade == at);
    let refunds: Vec<_> = refunds.map(|it| refund(books, it)).collect();
    let payments = (status == "COMPLETED")
        .then(|| json!({ "captures": [capture(books, at)], "refunds": refunds }));
    let asked: Value = serde_json::from_str(&trade.request).unwrap_or_default();
    let description = &asked["purchase_units"][0]["description"];
    json!({
        "id": format!("ORD{at:06}"), "status": status,
        "purchase_units": [{ "custom_id": trade.payment.to_string(), "description": description, "payments": payments }],
        "links": [{ "rel": "payer-action", "href": format!("{}/checkoutnow/ORD{at:06}", books.api) }],
    })
}

fn capture(books: &Books, at: usize) -> Value {
    let trade = &books.trades[at];
    let status = match trade.state {
        State::Processing => "PENDING",
        State::Failed => "DECLINED",
        _ if books.refunded(at) > 0 => "PARTIALLY_REFUNDED",
        _ => "COMPLETED",
    };
    json!({
        "id": format!("CAP{at:06}"), "amount": money(trade, trade.amount), "custom_id": trade.payment.to_string(),
        "status": status, "supplementary_data": { "related_ids": { "order_id": format!("ORD{at:06}") } },
        "payee": { "merchant_id": if books.quirk == "another merchant" { "MERCHANT2" } else { "MERCHANT1" } },
    })
}

pub fn refund(books: &Books, at: usize) -> Value {
    let refund = &books.refunds[at];
    let status = match refund.state {
        RefundState::Pending => "PENDING",
        RefundState::Done => "COMPLETED",
        RefundState::Failed => "FAILED",
    };
    json!({
        "id": format!("REF{at:06}"), "status": status, "custom_id": refund.note,
        "amount": money(&books.trades[refund.trade], refund.amount),
        "links": [{ "rel": "up", "href": format!("{}/v2/payments/captures/CAP{:06}", books.api, refund.trade) }],
    })
}

pub fn event(books: &Books, kind: &str, resource_type: &str, resource: Value) -> Message {
    let body = json!({ "event_type": kind, "resource_type": resource_type, "resource": resource });
    let (time, mut sum) = (jiff::Timestamp::now().to_string(), flate2::Crc::new());
    sum.update(body.to_string().as_bytes());
    let signature = books
        .signer()
        .sign(format!("T1|{time}|HOOK1|{}", sum.sum()));
    let news = Reply::json(0, body)
        .header("PAYPAL-TRANSMISSION-ID", "T1")
        .header("PAYPAL-TRANSMISSION-TIME", time)
        .header("PAYPAL-TRANSMISSION-SIG", signature)
        .header(
            "PAYPAL-CERT-URL",
            format!("{}/v1/notifications/certs/CERT-1", books.api),
        );
    news.message
}
