//! UnionPay's gateway, version 5.1.0. A transaction is its order number together with its time, so the same number at
//! another time is another transaction.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use payments::PaymentId;
use payments::account::AccountConfig;
use payments::account::wire::Message;
use payments::sandbox::RefundState;
use ring::digest::{SHA256, digest};

use super::{Books, FRONT, State, Trade, Twin, beijing, file, is_order_number, place, zipped};
use crate::providers::keys::{AUTHORITY, MERCHANT, PROVIDER};
use crate::providers::server::{Reply, Request};

type Fields = BTreeMap<String, String>;

pub const MERCHANT_ID: &str = "777290058110048";
const HOLDER: &str = "CFCA@银联@中国银联股份有限公司@00016495";

pub struct Unionpay;

impl Twin for Unionpay {
    fn account(&self, api: &str, folder: &Path) -> Option<AccountConfig> {
        let with_attributes = format!(
            "Bag Attributes\n    localKeyID: 01\n{}",
            MERCHANT.private_pem()
        );
        Some(AccountConfig::Unionpay {
            api: api.into(),
            file_api: api.into(),
            merchant_id: MERCHANT_ID.into(),
            private_key: file(folder, "merchant.pem", with_attributes),
            serial: "69629715588".into(),
            issuer: file(
                folder,
                "middle.cer",
                AUTHORITY.certificate("authority", 49, &AUTHORITY),
            ),
            is_test: false,
        })
    }

    fn answer(&self, books: &mut Books, request: &Request) -> Reply {
        let mut asked = request.fields();
        let signature = asked.remove("signature").unwrap_or_default();
        let number = asked.get("orderId").cloned().unwrap_or_default();
        let key = format!("{number}@{}", asked["txnTime"]);
        let is_ours = (&*asked["merId"], &*asked["certId"], &*asked["version"])
            == (MERCHANT_ID, "69629715588", "5.1.0");
        let code = |code: &str| fields(&[("respCode", code)]);
        let mut said = match (request.path(), &*asked["txnType"]) {
            _ if !is_ours || !MERCHANT.has_signed(&summed(&asked), &signature) => code("11"),
            ("/gateway/api/frontTransReq.do", "01") => return page(books, &asked, key),
            ("/gateway/api/queryTrans.do", "00") => match (books.trade(&key), books.refund(&key)) {
                (Some(at), _) => as_found(purchase(books, at)),
                (_, Some(at)) if books.quirk != "finds no refund" => as_found(refund(books, at)),
                _ => code("34"),
            },
            (_, "04") if books.refusal.is_some() => code(books.refusal.unwrap_or_default().1),
            ("/gateway/api/backTransReq.do", "04") if books.refund(&key).is_some() => code("12"),
            ("/gateway/api/backTransReq.do", "04") => {
                assert!(is_order_number(&number, 8..=32));
                let (of, amount) = (place(&asked["origQryId"]), asked["txnAmt"].parse().unwrap());
                code(
                    books
                        .add_refund(of, &key, &asked["reqReserved"], amount)
                        .map_or("33", |_| "00"),
                )
            }
            ("/", "76") => fields(&[("respCode", "00"), ("fileContent", &day(books))]),
            _ => code("40"),
        };
        said.insert(
            "reserved".into(),
            "{discountAmt=0&mchtDiscountAmt=0}".into(),
        );
        Reply::text(200, joined(&signed(books, said)))
    }

    /// Only a success is reported.
    fn refund_news(&self, books: &Books, at: usize) -> Option<Message> {
        (books.refunds[at].state == RefundState::Done).then(|| notice(books, refund(books, at)))
    }

    fn is_receipt(&self, status: u16, _: &str) -> bool {
        status == 200
    }
}

fn page(books: &mut Books, asked: &Fields, key: String) -> Reply {
    assert!(is_order_number(&asked["orderId"], 8..=32) && asked["frontUrl"].len() <= 256);
    assert_eq!(
        (&*asked["currencyCode"], &asked["backUrl"]),
        ("156", &format!("{FRONT}/payments/unionpay/news"))
    );
    assert!(asked["payTimeout"] > beijing("%Y%m%d%H%M%S"));
    let at = books.trade(&key).unwrap_or_else(|| {
        books.add(Trade {
            payment: PaymentId::from_short(&asked["orderId"]).unwrap(),
            key,
            request: String::new(),
            amount: asked["txnAmt"].parse().unwrap(),
            currency: "CNY".into(),
            back: asked["frontUrl"].clone(),
            state: State::Waiting,
        })
    });
    match books
        .pay(at, State::Paid, |books| notice(books, purchase(books, at)))
        .status
    {
        // The buyer returns by a form.
        303 => Reply::text(
            200,
            onsale_engine::providers::page::form(&asked["frontUrl"], &[]),
        ),
        status => Reply::text(status, ""),
    }
}

pub fn fields(pairs: &[(&str, &str)]) -> Fields {
    pairs
        .iter()
        .map(|(name, value)| (name.to_string(), value.to_string()))
        .collect()
}

pub fn joined(fields: &Fields) -> String {
    let pairs: Vec<_> = fields
        .iter()
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    pairs.join("&")
}

fn summed(fields: &Fields) -> String {
    hex::encode(digest(&SHA256, joined(fields).as_bytes()))
}

pub fn signed(books: &Books, mut said: Fields) -> Fields {
    let (key, holder, until, issuer) = match books.quirk {
        _ if books.is_forger => (&MERCHANT, HOLDER, 49, &MERCHANT),
        "a merchant's certificate" => (
            &MERCHANT,
            "CFCA@中国银联股份有限公司@某商户@00000001",
            49,
            &AUTHORITY,
        ),
        "the test system's certificate" => {
            (&PROVIDER, "041@Z12@00040000:SIGN@00000062", 49, &AUTHORITY)
        }
        "an old certificate" => (&PROVIDER, HOLDER, 21, &AUTHORITY),
        _ => (&PROVIDER, HOLDER, 49, &AUTHORITY),
    };
    let merchant = if books.quirk == "another merchant" {
        "777290058110049"
    } else {
        MERCHANT_ID
    };
    said.extend(fields(&[
        ("merId", merchant),
        ("signPubKeyCert", &key.certificate(holder, until, issuer)),
    ]));
    said.insert("signature".into(), key.sign(summed(&said)));
    said
}

fn notice(books: &Books, said: Fields) -> Message {
    let news = Reply::text(0, serde_urlencoded::to_string(signed(books, said)).unwrap());
    news.header("content-type", "application/x-www-form-urlencoded")
        .message
}

/// Turns a result into the answer to a query, whose own code says only that it was found.
fn as_found(mut said: Fields) -> Fields {
    let code = said.insert("respCode".into(), "00".into());
    said.insert("origRespCode".into(), code.unwrap());
    said
}

fn query_id(key: &str, kind: u8, at: usize) -> String {
    format!("76{}{kind}{at:06}", &key[key.len() - 12..])
}

fn purchase(books: &Books, at: usize) -> Fields {
    let trade = &books.trades[at];
    fields(&[
        ("txnType", "01"),
        (
            "respCode",
            if trade.state == State::Paid {
                "00"
            } else {
                "05"
            },
        ),
        ("orderId", trade.key.split('@').next().unwrap()),
        ("queryId", &query_id(&trade.key, 0, at)),
        ("txnAmt", &trade.amount.to_string()),
        ("currencyCode", "156"),
    ])
}

fn refund(books: &Books, at: usize) -> Fields {
    let refund = &books.refunds[at];
    let code = match refund.state {
        RefundState::Pending => "05",
        RefundState::Done => "00",
        RefundState::Failed => "01",
    };
    fields(&[
        ("txnType", "04"),
        ("respCode", code),
        ("orderId", refund.key.split('@').next().unwrap()),
        ("queryId", &query_id(&refund.key, 1, at)),
        ("origQryId", &purchase(books, refund.trade)["queryId"]),
        ("txnAmt", &refund.amount.to_string()),
        ("reqReserved", &refund.note),
    ])
}

/// Makes `fileContent`: the day's archive, deflated, in base64.
fn day(books: &Books) -> String {
    const WIDTHS: [usize; 31] = [
        3, 11, 11, 6, 10, 19, 12, 4, 2, 21, 2, 32, 2, 6, 10, 13, 13, 4, 15, 2, 2, 6, 2, 4, 32, 1,
        21, 15, 1, 15, 32,
    ];
    let line = |said: Fields| {
        let value = |place| match place {
            0 => (if said["txnType"] == "01" {
                "S22"
            } else {
                "S30"
            })
            .to_owned(),
            4 => beijing("%m%d%H%M%S"),
            6 => format!("{:0>12}", said["txnAmt"]),
            9 => said["queryId"].clone(),
            11 => said["orderId"].clone(),
            15 => "D000000000015".to_owned(),
            19 => said["txnType"].clone(),
            26 => said.get("origQryId").cloned().unwrap_or_default(),
            30 => "售票处".to_owned(),
            _ => String::new(),
        };
        let cells = WIDTHS
            .iter()
            .enumerate()
            .map(|(place, width)| format!("{:<width$} ", value(place)));
        cells.collect::<String>() + "\r\n"
    };
    let charges = books.paid().map(|(at, _)| purchase(books, at));
    let rows: String = charges
        .chain((0..books.refunds.len()).map(|at| refund(books, at)))
        .map(line)
        .collect();
    let archive = zipped(&[
        ("RD2010260901_777290058110048", "汇总"),
        ("INN26090188ZM_777290058110048", &rows),
    ]);
    let mut packed = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
    packed.write_all(&archive).unwrap();
    STANDARD.encode(packed.finish().unwrap())
}
