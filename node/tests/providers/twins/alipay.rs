//! Alipay's gateway: the page, query, close, refund and the bill.

use std::collections::BTreeMap;
use std::path::Path;

use payments::PaymentId;
use payments::account::AccountConfig;
use payments::account::wire::Message;
use payments::sandbox::RefundState;
use serde_json::{Value, json};

use super::{
    Books, FRONT, State, Trade, Twin, beijing, fen, file, is_order_number, place, yuan, zipped,
};
use crate::providers::keys::{MERCHANT, PROVIDER};
use crate::providers::server::{Reply, Request};

const TIME: &str = "%Y-%m-%d %H:%M:%S";

pub struct Alipay;

impl Twin for Alipay {
    fn account(&self, api: &str, folder: &Path) -> Option<AccountConfig> {
        // Its console shows the key without a first and a last line.
        let bare = PROVIDER.public_pem().lines().nth(1).unwrap().to_owned();
        Some(AccountConfig::Alipay {
            mobile_web: true,
            api: format!("{api}/gateway.do"),
            app_id: "2021001".into(),
            private_key: file(folder, "merchant.pem", MERCHANT.private_pem()),
            alipay_key: file(folder, "alipay.txt", bare),
        })
    }

    fn answer(&self, books: &mut Books, request: &Request) -> Reply {
        if request.path() == "/bill" {
            return Reply::text(200, bill(books));
        }
        let mut fields = request.fields();
        let signature = fields.remove("sign").unwrap_or_default();
        let content: Value = serde_json::from_str(&fields["biz_content"]).unwrap();
        let said = if !MERCHANT.has_signed(&joined(&fields), &signature)
            || !request.target.contains("charset=utf-8")
        {
            json!({ "code": "40002", "sub_code": "isv.invalid-signature" })
        } else if matches!(
            (fields["method"].as_str(), content["product_code"].as_str()),
            ("alipay.trade.page.pay", Some("FAST_INSTANT_TRADE_PAY"))
                | ("alipay.trade.wap.pay", Some("QUICK_WAP_WAY"))
        ) {
            return page(books, &fields, &content);
        } else {
            call(books, &fields["method"], &content)
        };
        // The signature is over the text as it stands, blanks and escapes included.
        let said = serde_json::to_string_pretty(&said)
            .unwrap()
            .replace('/', "\\/");
        let (name, signature) = (
            fields["method"].replace('.', "_"),
            books.signer().sign(&said),
        );
        Reply::text(
            200,
            format!(
                r#"{{"{name}_response":{said},"sign":"{}"}}"#,
                signature.replace('/', "\\/")
            ),
        )
    }

    fn refund_news(&self, books: &Books, at: usize) -> Option<Message> {
        let refund = &books.refunds[at];
        let more = [
            ("out_biz_no", refund.key.clone()),
            ("gmt_refund", beijing(TIME)),
        ];
        Some(notice(books, refund.trade, &more))
    }

    fn is_receipt(&self, status: u16, body: &str) -> bool {
        status == 200 && body == "success"
    }

    fn refund_endings(&self) -> &'static [RefundState] {
        &[RefundState::Done]
    }
}

fn page(books: &mut Books, fields: &BTreeMap<String, String>, content: &Value) -> Reply {
    let number = content["out_trade_no"].as_str().unwrap();
    assert!(is_order_number(number, 1..=64) && fields["return_url"].len() <= 256);
    assert_eq!(
        fields["notify_url"],
        format!("{FRONT}/payments/alipay/news")
    );
    assert!(content["time_expire"].as_str().unwrap() > beijing(TIME).as_str());
    let at = books.trade(number).unwrap_or_else(|| {
        books.add(Trade {
            payment: PaymentId::from_short(number).unwrap(),
            key: number.into(),
            request: content.to_string(),
            amount: fen(content["total_amount"].as_str().unwrap()),
            currency: "CNY".into(),
            back: format!("{}?out_trade_no={number}", fields["return_url"]),
            state: State::Waiting,
        })
    });
    if books.quirk == "logs in only" {
        return Reply::text(200, "");
    }
    books.pay(at, State::Paid, |books| notice(books, at, &[]))
}

fn call(books: &mut Books, method: &str, content: &Value) -> Value {
    let text = |name: &str| content[name].as_str().unwrap_or("");
    let refused = |why| json!({ "code": "40004", "sub_code": why });
    let (trade, refund) = (
        books.trade(text("out_trade_no")),
        books.refund(text("out_request_no")),
    );
    let is_done = |books: &Books, at: usize| books.refunds[at].state == RefundState::Done;
    if let ("alipay.trade.refund", Some((_, code))) = (method, books.refusal) {
        return refused(code);
    }
    match (method, trade) {
        ("alipay.trade.query" | "alipay.trade.close", None) => refused("ACQ.TRADE_NOT_EXIST"),
        ("alipay.trade.query", Some(at)) => json!({
            "code": "10000", "trade_no": id(at), "out_trade_no": books.trades[at].key,
            "trade_status": status(books, at), "total_amount": yuan(books.trades[at].amount),
        }),
        ("alipay.trade.close", Some(at)) if books.trades[at].state == State::Waiting => {
            books.trades[at].state = State::Closed;
            json!({ "code": "10000", "trade_no": id(at) })
        }
        ("alipay.trade.close", _) => refused("ACQ.TRADE_STATUS_ERROR"),
        ("alipay.trade.refund", _) if refund.is_some() => {
            json!({ "code": "10000", "fund_change": "N" })
        }
        ("alipay.trade.refund", _) => {
            match books.add_refund(
                place(text("trade_no")),
                text("out_request_no"),
                "",
                fen(text("refund_amount")),
            ) {
                Some(at) => {
                    json!({ "code": "10000", "fund_change": if is_done(books, at) { "Y" } else { "N" } })
                }
                None => refused("ACQ.REFUND_AMT_NOT_EQUAL_TOTAL"),
            }
        }
        ("alipay.trade.fastpay.refund.query", _) if refund.is_some_and(|at| is_done(books, at)) => {
            let amount = yuan(books.refunds[refund.unwrap()].amount);
            json!({ "code": "10000", "refund_status": "REFUND_SUCCESS", "refund_amount": amount })
        }
        ("alipay.trade.fastpay.refund.query", _) => json!({ "code": "10000" }),
        ("alipay.data.dataservice.bill.downloadurl.query", _) => {
            json!({ "code": "10000", "bill_download_url": format!("{}/bill", books.api) })
        }
        _ => refused("isv.invalid-method"),
    }
}

fn id(at: usize) -> String {
    format!("2026090122001400000000{at:06}")
}

fn status(books: &Books, at: usize) -> &'static str {
    match books.trades[at].state {
        State::Paid if books.refunded(at) < books.trades[at].amount => "TRADE_SUCCESS",
        State::Paid | State::Closed => "TRADE_CLOSED",
        _ => "WAIT_BUYER_PAY",
    }
}

fn joined(fields: &BTreeMap<String, String>) -> String {
    let pairs: Vec<_> = fields
        .iter()
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    pairs.join("&")
}

fn notice(books: &Books, at: usize, more: &[(&str, String)]) -> Message {
    let app = if books.quirk == "another merchant" {
        "2021002"
    } else {
        "2021001"
    };
    let fields = [
        ("app_id", app.to_owned()),
        ("subject", "门票 A+B".to_owned()),
        ("trade_no", id(at)),
        ("out_trade_no", books.trades[at].key.clone()),
        ("trade_status", status(books, at).to_owned()),
        ("total_amount", yuan(books.trades[at].amount)),
    ];
    let mut fields: BTreeMap<_, _> = fields
        .iter()
        .chain(more)
        .map(|(name, value)| (name.to_string(), value.clone()))
        .collect();
    fields.insert("sign".into(), books.signer().sign(joined(&fields)));
    fields.insert("sign_type".into(), "RSA2".into());
    let news = Reply::text(0, serde_urlencoded::to_string(fields).unwrap());
    news.header("content-type", "application/x-www-form-urlencoded")
        .message
}

fn bill(books: &Books) -> Vec<u8> {
    let row = |at: usize, kind: &str, fen: i64| {
        let (id, number, time, sum) = (id(at), &books.trades[at].key, beijing(TIME), yuan(fen));
        (
            format!("{id}\t,{number}\t,{kind},{time},{sum},{sum},0.00\n"),
            fen,
        )
    };
    let charges: Vec<_> = books
        .paid()
        .map(|(at, trade)| row(at, "交易", trade.amount))
        .collect();
    let refunds: Vec<_> = books
        .refunds
        .iter()
        .map(|refund| row(refund.trade, "退款", -refund.amount))
        .collect();
    let mut text =
        "支付宝交易号,商户订单号,业务类型,完成时间,订单金额（元）,商家实收（元）,服务费（元）\n"
            .to_owned();
    text.extend(
        charges
            .iter()
            .chain(&refunds)
            .map(|(line, _)| line.as_str()),
    );
    for (title, rows) in [("交易合计", charges), ("退款合计", refunds)] {
        let sum = yuan(rows.iter().map(|(_, fen)| fen).sum());
        text += &format!("#{title}：{}笔，商家实收共{sum}元\n", rows.len());
    }
    zipped(&[("业务明细.csv", &text), ("业务明细(汇总).csv", "#")])
}
