//! A mock of UnionPay's gateway, version 5.1.0. A transaction is identified by its order number and its timestamp, so
//! the same number with another timestamp is a different transaction.
//!
//! `txnType` is 00 for a query, 01 for a purchase, 04 for a refund and 76 for a statement. `respCode` is 00 for
//! success, 01 for failure, 05 for pending, 11 for a bad signature, 12 for a duplicate, 33 for an excessive amount, 34
//! for not found and 40 for unsupported. Currency 156 is CNY. Tests set `store.quirk` to select a special behaviour.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_payments::PaymentId;
use onsale_payments::account::AccountConfig;
use onsale_payments::account::wire::Message;
use onsale_payments::sandbox::RefundState;
use ring::digest::{SHA256, digest};

use super::{MockApi, PUBLIC_URL, State, Store, Trade, beijing_now, index, is_order_number, write_file, zip_files};
use crate::providers::keys::{CA, MERCHANT, PROVIDER};
use crate::providers::server::{Reply, Request};

type Fields = BTreeMap<String, String>;

pub const MERCHANT_ID: &str = "777290058110048";
const SUBJECT: &str = "CFCA@银联@中国银联股份有限公司@00016495";

pub struct Unionpay;

impl MockApi for Unionpay {
    fn account(&self, api: &str, dir: &Path) -> Option<AccountConfig> {
        let with_attributes = format!("Bag Attributes\n    localKeyID: 01\n{}", MERCHANT.private_pem());
        Some(AccountConfig::Unionpay {
            api: api.into(),
            file_api: api.into(),
            merchant_id: MERCHANT_ID.into(),
            private_key: write_file(dir, "merchant.pem", with_attributes),
            serial: "69629715588".into(),
            issuer: write_file(dir, "middle.cer", CA.certificate("authority", 49, &CA)),
            is_test: false,
        })
    }

    fn respond(&self, store: &mut Store, request: &Request) -> Reply {
        let mut params = request.fields();
        let signature = params.remove("signature").unwrap_or_default();
        let number = params.get("orderId").cloned().unwrap_or_default();
        let key = format!("{number}@{}", params["txnTime"]);
        let is_ours =
            (&*params["merId"], &*params["certId"], &*params["version"]) == (MERCHANT_ID, "69629715588", "5.1.0");
        let code = |code: &str| fields(&[("respCode", code)]);
        let mut body = match (request.path(), &*params["txnType"]) {
            _ if !is_ours || !MERCHANT.verify(&hash_fields(&params), &signature) => code("11"),
            ("/gateway/api/frontTransReq.do", "01") => return payment_page(store, &params, key),
            ("/gateway/api/queryTrans.do", "00") => match (store.trade(&key), store.refund(&key)) {
                (Some(i), _) => query_result(purchase(store, i)),
                (_, Some(i)) if store.quirk != "finds no refund" => query_result(refund(store, i)),
                _ => code("34"),
            },
            (_, "04") if store.refusal.is_some() => code(store.refusal.unwrap_or_default().1),
            (_, "04") if index(&params["origQryId"]) >= store.trades.len() => code("35"),
            ("/gateway/api/backTransReq.do", "04") if store.refund(&key).is_some() => code("12"),
            ("/gateway/api/backTransReq.do", "04") => {
                assert!(is_order_number(&number, 8..=32));
                let trade = index(&params["origQryId"]);
                let amount = params["txnAmt"].parse().unwrap();
                let added = store.add_refund(trade, &key, &params["reqReserved"], amount);
                code(added.map_or("33", |_| "00"))
            }
            ("/", "76") => fields(&[("respCode", "00"), ("fileContent", &statement(store))]),
            _ => code("40"),
        };
        // The braces contain `&` and `=`, which the client must not treat as separators.
        let reserved = "{discountAmt=0&mchtDiscountAmt=0}";
        body.insert("reserved".into(), reserved.into());
        Reply::text(200, join_fields(&sign(store, body)))
    }

    /// UnionPay sends a webhook only for a successful refund.
    fn refund_webhook(&self, store: &Store, i: usize) -> Option<Message> {
        (store.refunds[i].state == RefundState::Done).then(|| webhook(store, refund(store, i)))
    }

    fn is_ack(&self, status: u16, _: &str) -> bool {
        status == 200
    }
}

fn payment_page(store: &mut Store, params: &Fields, key: String) -> Reply {
    assert!(is_order_number(&params["orderId"], 8..=32) && params["frontUrl"].len() <= 256);
    assert_eq!(
        (&*params["currencyCode"], &params["backUrl"]),
        ("156", &format!("{PUBLIC_URL}/payments/unionpay/news"))
    );
    assert!(params["payTimeout"] > beijing_now("%Y%m%d%H%M%S"));
    let i = store.trade(&key).unwrap_or_else(|| {
        store.add(Trade {
            payment: PaymentId::from_short(&params["orderId"]).unwrap(),
            key,
            request: String::new(),
            amount: params["txnAmt"].parse().unwrap(),
            currency: "CNY".into(),
            return_url: params["frontUrl"].clone(),
            state: State::Waiting,
        })
    });
    let paid = store.pay(i, State::Paid, |store| webhook(store, purchase(store, i)));
    match paid.status {
        // The buyer returns to the shop by submitting a form.
        303 => Reply::text(200, onsale_engine::providers::page::form(&params["frontUrl"], &[])),
        status => Reply::text(status, ""),
    }
}

pub fn fields(pairs: &[(&str, &str)]) -> Fields {
    pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

pub fn join_fields(fields: &Fields) -> String {
    let pairs: Vec<_> = fields.iter().map(|(name, value)| format!("{name}={value}")).collect();
    pairs.join("&")
}

fn hash_fields(fields: &Fields) -> String {
    hex::encode(digest(&SHA256, join_fields(fields).as_bytes()))
}

/// Signs a message and attaches the certificate, which a quirk can make untrustworthy. `year` is its two-digit expiry.
pub fn sign(store: &Store, mut body: Fields) -> Fields {
    let (key, subject, year, issuer) = match store.quirk {
        _ if store.uses_wrong_key => (&MERCHANT, SUBJECT, 49, &MERCHANT),
        "a merchant's certificate" => (&MERCHANT, "CFCA@中国银联股份有限公司@某商户@00000001", 49, &CA),
        "the test system's certificate" => (&PROVIDER, "041@Z12@00040000:SIGN@00000062", 49, &CA),
        "an old certificate" => (&PROVIDER, SUBJECT, 21, &CA),
        _ => (&PROVIDER, SUBJECT, 49, &CA),
    };
    let merchant = if store.quirk == "another merchant" { "777290058110049" } else { MERCHANT_ID };
    body.extend(fields(&[("merId", merchant), ("signPubKeyCert", &key.certificate(subject, year, issuer))]));
    body.insert("signature".into(), key.sign(hash_fields(&body)));
    body
}

fn webhook(store: &Store, body: Fields) -> Message {
    let request = Reply::text(0, serde_urlencoded::to_string(sign(store, body)).unwrap());
    request.header("content-type", "application/x-www-form-urlencoded").message
}

/// Turns a transaction's result into the response to a query, whose `respCode` says only that it was found.
fn query_result(mut body: Fields) -> Fields {
    let code = body.insert("respCode".into(), "00".into());
    body.insert("origRespCode".into(), code.unwrap());
    body
}

fn query_id(key: &str, kind: u8, i: usize) -> String {
    format!("76{}{kind}{i:06}", &key[key.len() - 12..])
}

fn purchase(store: &Store, i: usize) -> Fields {
    let trade = &store.trades[i];
    let is_paid = trade.state == State::Paid;
    fields(&[
        ("txnType", "01"),
        ("respCode", if is_paid { "00" } else { "05" }),
        ("orderId", trade.key.split('@').next().unwrap()),
        ("queryId", &query_id(&trade.key, 0, i)),
        ("txnAmt", &trade.amount.to_string()),
        ("currencyCode", "156"),
    ])
}

fn refund(store: &Store, i: usize) -> Fields {
    let refund = &store.refunds[i];
    let code = match refund.state {
        RefundState::Pending => "05",
        RefundState::Done => "00",
        RefundState::Failed => "01",
    };
    fields(&[
        ("txnType", "04"),
        ("respCode", code),
        ("orderId", refund.key.split('@').next().unwrap()),
        ("queryId", &query_id(&refund.key, 1, i)),
        ("origQryId", &purchase(store, refund.trade)["queryId"]),
        ("txnAmt", &refund.amount.to_string()),
        ("reqReserved", &refund.note),
    ])
}

/// Builds `fileContent`: a ZIP archive with the day's fixed-width statement, deflated and encoded as base64.
fn statement(store: &Store) -> String {
    const WIDTHS: [usize; 31] =
        [3, 11, 11, 6, 10, 19, 12, 4, 2, 21, 2, 32, 2, 6, 10, 13, 13, 4, 15, 2, 2, 6, 2, 4, 32, 1, 21, 15, 1, 15, 32];
    let line = |row: Fields| {
        let value = |column| match column {
            0 if row["txnType"] == "01" => "S22".to_owned(), // A purchase.
            0 => "S30".to_owned(),                           // A refund.
            4 => beijing_now("%m%d%H%M%S"),
            6 => format!("{:0>12}", row["txnAmt"]),
            9 => row["queryId"].clone(),
            11 => row["orderId"].clone(),
            15 => "D000000000015".to_owned(),
            19 => row["txnType"].clone(),
            26 => row.get("origQryId").cloned().unwrap_or_default(),
            30 => "售票处".to_owned(),
            _ => String::new(),
        };
        let columns = WIDTHS.iter().enumerate();
        let cells = columns.map(|(column, width)| format!("{:<width$} ", value(column)));
        cells.collect::<String>() + "\r\n"
    };
    let charges = store.paid().map(|(i, _)| purchase(store, i));
    let rows: String = charges.chain((0..store.refunds.len()).map(|i| refund(store, i))).map(line).collect();
    let archive = zip_files(&[("RD2010260901_777290058110048", "汇总"), ("INN26090188ZM_777290058110048", &rows)]);
    let mut packed = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
    packed.write_all(&archive).unwrap();
    STANDARD.encode(packed.finish().unwrap())
}
