//! A mock of WeChat Pay's API, version 3: Native (QR code) and H5 (mobile web) payments, refunds and the daily
//! statement ("trade bill").
//!
//! A *trade* is a stored payment, and each ID ends in its index in the store. Tests set `store.quirk` to select a
//! special behaviour.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_payments::PaymentId;
use onsale_payments::account::wire::Message;
use onsale_payments::account::{AccountConfig, Secret};
use onsale_payments::sandbox::RefundState;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use serde_json::{Value, json};

use super::{
    MockApi, PUBLIC_URL, State, Store, Trade, beijing_now, decimal, index, is_order_number, now_s, write_file,
};
use crate::providers::keys::{MERCHANT, PROVIDER};
use crate::providers::server::{Reply, Request};

const KEY: &str = "0123456789abcdef0123456789abcdef";
const KEY_ID: &str = "PUB_KEY_ID_01";
const V2_KEY: &str = "fedcba9876543210fedcba9876543210";

pub struct Wechatpay;

impl MockApi for Wechatpay {
    fn account(&self, api: &str, dir: &Path) -> Option<AccountConfig> {
        Some(AccountConfig::Wechatpay {
            h5: true,
            api: api.into(),
            merchant_id: "1900001".into(),
            app_id: "wx01".into(),
            private_key: write_file(dir, "merchant.pem", MERCHANT.private_pem()),
            serial: "5157F0".into(),
            api_v3_key: Secret(KEY.into()),
            api_v2_key: Some(Secret(V2_KEY.into())),
            wechatpay_keys: [(KEY_ID.into(), write_file(dir, "wechatpay.pem", PROVIDER.public_pem()))].into(),
        })
    }

    fn respond(&self, store: &mut Store, request: &Request) -> Reply {
        let reply = match request.route()[..] {
            ["GET", "scan"] => {
                let i = index(&request.fields()["code"]);
                let paid = store.pay(i, State::Paid, |store| webhook(store, "TRANSACTION.SUCCESS", trade(store, i)));
                if let Some(url) = request.fields().get("redirect_url") {
                    return Reply::text(paid.status, "").header("location", url);
                }
                // A phone that scans the QR code is not redirected.
                return Reply::text(if paid.status == 303 { 200 } else { 410 }, "");
            }
            _ if !is_signed(request) => error(401, "SIGN_ERROR"),
            ["POST", .., "refunds"] if request.text().contains(super::MISSING) => error(404, "RESOURCE_NOT_EXISTS"),
            ["GET", "v3", "certificates"] => {
                let message: Value = serde_json::from_slice(&webhook(store, "", json!("a certificate")).body).unwrap();
                Reply::json(200, json!({ "data": [{ "encrypt_certificate": message["resource"] }] }))
            }
            ["POST", .., "h5"] if store.quirk == "no H5 contract" => error(403, "NO_AUTH"),
            ["POST", "v3", "pay", "transactions", product] => create(store, product == "h5", &request.json()),
            // GET queries a payment, and POST closes it.
            [method, "v3", "pay", "transactions", "out-trade-no", number, ..] => match (method, store.trade(number)) {
                (_, None) => error(404, "ORDER_NOT_EXIST"),
                ("GET", Some(i)) => Reply::json(200, trade(store, i)),
                (_, Some(i)) if store.trades[i].state == State::Paid => error(400, "ORDERPAID"),
                (_, Some(i)) => {
                    store.trades[i].state = State::Closed;
                    Reply::text(204, "")
                }
            },
            ["GET", "v3", "refund", "domestic", "refunds", number] => match store.refund(number) {
                Some(i) => Reply::json(200, refund(store, i)),
                None => error(404, "RESOURCE_NOT_EXISTS"),
            },
            ["POST", "v3", "refund", "domestic", "refunds"] => {
                if let Some((status, code)) = store.refusal {
                    return error(status, code);
                }
                let body = request.json();
                let i = index(body["transaction_id"].as_str().unwrap());
                let number = body["out_refund_no"].as_str().unwrap();
                assert!(is_order_number(number, 1..=64));
                assert_eq!(body["amount"]["total"], store.trades[i].amount);
                let amount = body["amount"]["refund"].as_i64().unwrap();
                match store.refund(number).or_else(|| store.add_refund(i, number, "", amount)) {
                    Some(i) => Reply::json(200, refund(store, i)),
                    None => error(400, "INVALID_REQUEST"),
                }
            }
            ["GET", "v3", "bill", "tradebill"] => {
                let file = bill(store);
                let reply = json!({
                    "hash_type": "SHA1", "hash_value": hex::encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, file.as_bytes())),
                    "download_url": format!("{}/v3/billdownload/file?token=a%2Bb", store.api),
                });
                store.bill = file;
                Reply::json(200, reply)
            }
            ["GET", "v3", "billdownload", "file"] => {
                let damage = if store.quirk == "damages the bill" { "\n" } else { "" };
                return Reply::text(200, store.bill.clone() + damage);
            }
            _ => error(404, "NOT_FOUND"),
        };
        sign(store, reply)
    }

    fn refund_webhook(&self, store: &Store, i: usize) -> Option<Message> {
        let (refund, status) = (&store.refunds[i], refund_status(store, i));
        let trade = &store.trades[refund.trade];
        let body = json!({
            "mchid": "1900001", "out_trade_no": trade.key, "transaction_id": id(refund.trade), "out_refund_no": refund.key,
            "refund_status": status, "amount": { "total": trade.amount, "refund": refund.amount },
        });
        Some(webhook(store, &format!("REFUND.{status}"), body))
    }

    fn is_ack(&self, status: u16, _: &str) -> bool {
        status == 200 || status == 204
    }
}

fn is_signed(request: &Request) -> bool {
    let header = request.header("authorization");
    let part =
        |name: &str| header.split(&format!("{name}=\"")).nth(1).and_then(|rest| rest.split('"').next()).unwrap_or("");
    let Request { method, target, .. } = request;
    let text = format!("{method}\n{target}\n{}\n{}\n{}\n", part("timestamp"), part("nonce_str"), request.text());
    header.starts_with("WECHATPAY2-SHA256-RSA2048 ")
        && (part("mchid"), part("serial_no"), request.header("accept")) == ("1900001", "5157F0", "application/json")
        && MERCHANT.verify(&text, part("signature"))
}

fn create(store: &mut Store, is_h5: bool, body: &Value) -> Reply {
    assert_eq!(body["scene_info"]["payer_client_ip"].is_string(), is_h5);
    let number = body["out_trade_no"].as_str().unwrap();
    assert!(is_order_number(number, 6..=32) && body["amount"]["currency"] == "CNY");
    assert_eq!(body["notify_url"], format!("{PUBLIC_URL}/payments/wechatpay/news"));
    let i = store.trade(number).unwrap_or_else(|| {
        store.add(Trade {
            payment: PaymentId::from_short(number).unwrap(),
            key: number.into(),
            request: body.to_string(),
            amount: body["amount"]["total"].as_i64().unwrap(),
            currency: "CNY".into(),
            return_url: String::new(),
            state: State::Waiting,
        })
    });
    match store.trades[i].state {
        State::Paid => error(400, "ORDERPAID"),
        State::Closed => error(400, "ORDER_CLOSED"),
        // A payment cannot switch between H5 and Native.
        _ if store.trades[i].request.contains("h5_info") != is_h5 => error(400, "INVALID_REQUEST"),
        _ if is_h5 => Reply::json(200, json!({ "h5_url": format!("{}/scan?code={i:06}", store.api) })),
        _ => Reply::json(200, json!({ "code_url": format!("weixin://wxpay/bizpayurl?pr={i:06}") })),
    }
}

fn error(status: u16, code: &str) -> Reply {
    Reply::json(status, json!({ "code": code, "message": "错误" })).header("Request-ID", "req_1")
}

fn id(i: usize) -> String {
    format!("4200000000202609010000{i:06}")
}

fn trade(store: &Store, i: usize) -> Value {
    let trade = &store.trades[i];
    let state = match trade.state {
        _ if store.quirk == "new status" => "FROZEN",
        State::Paid if store.refunded(i) > 0 => "REFUND",
        State::Paid => "SUCCESS",
        State::Closed => "CLOSED",
        _ => "NOTPAY",
    };
    json!({
        "mchid": if store.quirk == "another merchant" { "1900002" } else { "1900001" },
        "out_trade_no": trade.key, "trade_state": state, "transaction_id": (trade.state == State::Paid).then(|| id(i)),
        "amount": { "total": trade.amount, "payer_total": trade.amount - 1, "currency": "CNY" },
    })
}

fn refund(store: &Store, i: usize) -> Value {
    let (refund, trade) = (&store.refunds[i], &store.trades[store.refunds[i].trade]);
    json!({
        "status": refund_status(store, i), "amount": { "refund": refund.amount, "total": trade.amount },
        "out_refund_no": refund.key, "out_trade_no": trade.key, "transaction_id": id(refund.trade),
    })
}

fn refund_status(store: &Store, i: usize) -> &'static str {
    match store.refunds[i].state {
        RefundState::Pending if store.quirk == "abnormal" => "ABNORMAL",
        RefundState::Pending => "PROCESSING",
        RefundState::Done => "SUCCESS",
        RefundState::Failed => "CLOSED",
    }
}

fn sign(store: &Store, reply: Reply) -> Reply {
    let (now, body) = (now_s(), String::from_utf8_lossy(&reply.message.body));
    let signature = store.signer().sign(format!("{now}\nonce\n{body}\n"));
    reply
        .header("Wechatpay-Timestamp", now)
        .header("Wechatpay-Nonce", "once")
        .header("Wechatpay-Serial", KEY_ID)
        .header("Wechatpay-Signature-Type", "WECHATPAY2-SHA256-RSA2048")
        .header("Wechatpay-Signature", signature)
}

fn webhook(store: &Store, kind: &str, body: Value) -> Message {
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, KEY.as_bytes()).unwrap());
    let nonce = Nonce::assume_unique_for_key(*b"twelve bytes");
    let mut text = body.to_string().into_bytes();
    key.seal_in_place_append_tag(nonce, Aad::from("transaction"), &mut text).unwrap();
    let resource = json!({
        "algorithm": "AEAD_AES_256_GCM", "nonce": "twelve bytes", "associated_data": "transaction",
        "ciphertext": STANDARD.encode(text),
    });
    let event = json!({ "event_type": kind, "resource_type": "encrypt-resource", "resource": resource });
    sign(store, Reply::json(0, event)).message
}

/// Builds the CSV statement. As in the real one, each value begins with a backtick, and a summary follows the rows.
fn bill(store: &Store) -> String {
    let row = |i: usize, state, charged, refund: &str, refunded| {
        let time = beijing_now("%Y-%m-%d %H:%M:%S");
        let (id, number) = (id(i), &store.trades[i].key);
        format!(
            "`{time},`{id},`{number},`{state},`CNY,`0.00000,`{},`{refund},`{}\n",
            decimal(charged),
            decimal(refunded)
        )
    };
    let charges = store.paid().map(|(i, trade)| row(i, "SUCCESS", trade.amount, "0", 0));
    let refunds = store.refunds.iter();
    let refunds = refunds.map(|it| row(it.trade, "REFUND", 0, &it.key, it.amount));
    let rows: Vec<_> = charges.chain(refunds).collect();
    let header = "\u{feff}交易时间,微信订单号,商户订单号,交易状态,货币种类,手续费,订单金额,商户退款单号,申请退款金额";
    format!("{header}\n{}总交易单数,手续费总金额\n`{},`0.00\n", rows.concat(), rows.len())
}
