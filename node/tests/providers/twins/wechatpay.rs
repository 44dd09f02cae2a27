//! WeChat Pay, API version 3: Native and H5 payments, refunds and the trade bill.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use payments::PaymentId;
use payments::account::wire::Message;
use payments::account::{AccountConfig, Secret};
use payments::sandbox::RefundState;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use serde_json::{Value, json};

use super::{Books, FRONT, State, Trade, Twin, beijing, file, is_order_number, now_s, place, yuan};
use crate::providers::keys::{MERCHANT, PROVIDER};
use crate::providers::server::{Reply, Request};

const KEY: &str = "0123456789abcdef0123456789abcdef";
const KEY_ID: &str = "PUB_KEY_ID_01";

pub struct Wechatpay;

impl Twin for Wechatpay {
    fn account(&self, api: &str, folder: &Path) -> Option<AccountConfig> {
        Some(AccountConfig::Wechatpay {
            h5: true,
            api: api.into(),
            merchant_id: "1900001".into(),
            app_id: "wx01".into(),
            private_key: file(folder, "merchant.pem", MERCHANT.private_pem()),
            serial: "5157F0".into(),
            api_v3_key: Secret(KEY.into()),
            wechatpay_keys: [(
                KEY_ID.into(),
                file(folder, "wechatpay.pem", PROVIDER.public_pem()),
            )]
            .into(),
        })
    }

    fn answer(&self, books: &mut Books, request: &Request) -> Reply {
        let reply = match request.route()[..] {
            ["GET", "scan"] => {
                let at = place(&request.fields()["code"]);
                let paid = books.pay(at, State::Paid, |books| {
                    notice(books, "TRANSACTION.SUCCESS", trade(books, at))
                });
                if let Some(back) = request.fields().get("redirect_url") {
                    return Reply::text(paid.status, "").header("location", back);
                }
                // The phone that scans goes nowhere afterwards.
                return Reply::text(if paid.status == 303 { 200 } else { 410 }, "");
            }
            _ if !is_signed(request) => error(401, "SIGN_ERROR"),
            ["POST", .., "h5"] if books.quirk == "no H5 contract" => error(403, "NO_AUTH"),
            ["POST", "v3", "pay", "transactions", product] => {
                create(books, product == "h5", &request.json())
            }
            [
                method,
                "v3",
                "pay",
                "transactions",
                "out-trade-no",
                number,
                ..,
            ] => match (method, books.trade(number)) {
                (_, None) => error(404, "ORDER_NOT_EXIST"),
                ("GET", Some(at)) => Reply::json(200, trade(books, at)),
                (_, Some(at)) if books.trades[at].state == State::Paid => error(400, "ORDERPAID"),
                (_, Some(at)) => {
                    books.trades[at].state = State::Closed;
                    Reply::text(204, "")
                }
            },
            ["GET", "v3", "refund", "domestic", "refunds", number] => match books.refund(number) {
                Some(at) => Reply::json(200, refund(books, at)),
                None => error(404, "RESOURCE_NOT_EXISTS"),
            },
            ["POST", "v3", "refund", "domestic", "refunds"] => {
                if let Some((status, code)) = books.refusal {
                    return error(status, code);
                }
                let body = request.json();
                let (of, number) = (
                    place(body["transaction_id"].as_str().unwrap()),
                    body["out_refund_no"].as_str().unwrap(),
                );
                assert!(
                    is_order_number(number, 1..=64)
                        && body["amount"]["total"] == books.trades[of].amount
                );
                let amount = body["amount"]["refund"].as_i64().unwrap();
                match books
                    .refund(number)
                    .or_else(|| books.add_refund(of, number, "", amount))
                {
                    Some(at) => Reply::json(200, refund(books, at)),
                    None => error(400, "INVALID_REQUEST"),
                }
            }
            ["GET", "v3", "bill", "tradebill"] => {
                let file = bill(books);
                let reply = json!({
                    "hash_type": "SHA1", "hash_value": hex::encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, file.as_bytes())),
                    "download_url": format!("{}/v3/billdownload/file?token=a%2Bb", books.api),
                });
                books.bill = file;
                Reply::json(200, reply)
            }
            ["GET", "v3", "billdownload", "file"] => {
                let damage = if books.quirk == "damages the bill" {
                    "\n"
                } else {
                    ""
                };
                return Reply::text(200, books.bill.clone() + damage);
            }
            _ => error(404, "NOT_FOUND"),
        };
        signed(books, reply)
    }

    fn refund_news(&self, books: &Books, at: usize) -> Option<Message> {
        let (refund, status) = (&books.refunds[at], refund_status(books, at));
        let of = &books.trades[refund.trade];
        let said = json!({
            "mchid": "1900001", "out_trade_no": of.key, "transaction_id": id(refund.trade), "out_refund_no": refund.key,
            "refund_status": status, "amount": { "total": of.amount, "refund": refund.amount },
        });
        Some(notice(books, &format!("REFUND.{status}"), said))
    }

    fn is_receipt(&self, status: u16, _: &str) -> bool {
        status == 200 || status == 204
    }
}

fn is_signed(request: &Request) -> bool {
    let header = request.header("authorization");
    let part = |name: &str| {
        header
            .split(&format!("{name}=\""))
            .nth(1)
            .and_then(|rest| rest.split('"').next())
            .unwrap_or("")
    };
    let Request { method, target, .. } = request;
    let text = format!(
        "{method}\n{target}\n{}\n{}\n{}\n",
        part("timestamp"),
        part("nonce_str"),
        request.text()
    );
    header.starts_with("WECHATPAY2-SHA256-RSA2048 ")
        && (part("mchid"), part("serial_no"), request.header("accept"))
            == ("1900001", "5157F0", "application/json")
        && MERCHANT.has_signed(&text, part("signature"))
}

fn create(books: &mut Books, is_h5: bool, body: &Value) -> Reply {
    assert_eq!(body["scene_info"]["payer_client_ip"].is_string(), is_h5);
    let number = body["out_trade_no"].as_str().unwrap();
    assert!(is_order_number(number, 6..=32) && body["amount"]["currency"] == "CNY");
    assert_eq!(
        body["notify_url"],
        format!("{FRONT}/payments/wechatpay/news")
    );
    let at = books.trade(number).unwrap_or_else(|| {
        books.add(Trade {
            payment: PaymentId::from_short(number).unwrap(),
            key: number.into(),
            request: body.to_string(),
            amount: body["amount"]["total"].as_i64().unwrap(),
            currency: "CNY".into(),
            back: String::new(),
            state: State::Waiting,
        })
    });
    match books.trades[at].state {
        State::Paid => error(400, "ORDERPAID"),
        State::Closed => error(400, "ORDER_CLOSED"),
        _ if books.trades[at].request.contains("h5_info") != is_h5 => error(400, "INVALID_REQUEST"),
        _ if is_h5 => Reply::json(
            200,
            json!({ "h5_url": format!("{}/scan?code={at:06}", books.api) }),
        ),
        _ => Reply::json(
            200,
            json!({ "code_url": format!("weixin://wxpay/bizpayurl?pr={at:06}") }),
        ),
    }
}

fn error(status: u16, code: &str) -> Reply {
    Reply::json(status, json!({ "code": code, "message": "错误" })).header("Request-ID", "req_1")
}

fn id(at: usize) -> String {
    format!("4200000000202609010000{at:06}")
}

fn trade(books: &Books, at: usize) -> Value {
    let trade = &books.trades[at];
    let state = match trade.state {
        State::Paid if books.refunded(at) > 0 => "REFUND",
        State::Paid => "SUCCESS",
        State::Closed => "CLOSED",
        _ => "NOTPAY",
    };
    json!({
        "mchid": if books.quirk == "another merchant" { "1900002" } else { "1900001" },
        "out_trade_no": trade.key, "trade_state": state, "transaction_id": (trade.state == State::Paid).then(|| id(at)),
        "amount": { "total": trade.amount, "payer_total": trade.amount - 1, "currency": "CNY" },
    })
}

fn refund(books: &Books, at: usize) -> Value {
    json!({ "status": refund_status(books, at), "amount": { "refund": books.refunds[at].amount } })
}

fn refund_status(books: &Books, at: usize) -> &'static str {
    match books.refunds[at].state {
        RefundState::Pending if books.quirk == "abnormal" => "ABNORMAL",
        RefundState::Pending => "PROCESSING",
        RefundState::Done => "SUCCESS",
        RefundState::Failed => "CLOSED",
    }
}

fn signed(books: &Books, reply: Reply) -> Reply {
    let (at, body) = (now_s(), String::from_utf8_lossy(&reply.message.body));
    let signature = books.signer().sign(format!("{at}\nonce\n{body}\n"));
    reply
        .header("Wechatpay-Timestamp", at)
        .header("Wechatpay-Nonce", "once")
        .header("Wechatpay-Serial", KEY_ID)
        .header("Wechatpay-Signature-Type", "WECHATPAY2-SHA256-RSA2048")
        .header("Wechatpay-Signature", signature)
}

fn notice(books: &Books, kind: &str, said: Value) -> Message {
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, KEY.as_bytes()).unwrap());
    let (nonce, mut text) = (
        Nonce::assume_unique_for_key(*b"twelve bytes"),
        said.to_string().into_bytes(),
    );
    key.seal_in_place_append_tag(nonce, Aad::from("transaction"), &mut text)
        .unwrap();
    let resource = json!({
        "algorithm": "AEAD_AES_256_GCM", "nonce": "twelve bytes", "associated_data": "transaction",
        "ciphertext": STANDARD.encode(text),
    });
    signed(
        books,
        Reply::json(0, json!({ "event_type": kind, "resource_type": "encrypt-resource", "resource": resource })),
    )
    .message
}

fn bill(books: &Books) -> String {
    let row = |at: usize, state, charged, refund: &str, back| {
        let (time, id, number) = (beijing("%Y-%m-%d %H:%M:%S"), id(at), &books.trades[at].key);
        format!(
            "`{time},`{id},`{number},`{state},`CNY,`0.00000,`{},`{refund},`{}\n",
            yuan(charged),
            yuan(back)
        )
    };
    let charges = books
        .paid()
        .map(|(at, trade)| row(at, "SUCCESS", trade.amount, "0", 0));
    let refunds = books
        .refunds
        .iter()
        .map(|refund| row(refund.trade, "REFUND", 0, &refund.key, refund.amount));
    let rows: Vec<_> = charges.chain(refunds).collect();
    let header = "\u{feff}交易时间,微信订单号,商户订单号,交易状态,货币种类,手续费,订单金额,商户退款单号,申请退款金额";
    format!(
        "{header}\n{}总交易单数,手续费总金额\n`{},`0.00\n",
        rows.concat(),
        rows.len()
    )
}
