//! A mock of Alipay's gateway: the payment page, queries, closing, refunds and the daily statement ("bill").
//!
//! A *trade* is a payment, and code 10000 means success. Tests set `store.quirk` to select a special behaviour.

use std::collections::BTreeMap;
use std::path::Path;

use onsale_payments::PaymentId;
use onsale_payments::account::AccountConfig;
use onsale_payments::account::wire::Message;
use onsale_payments::sandbox::RefundState;
use serde_json::{Value, json};

use super::{
    MockApi, PUBLIC_URL, State, Store, Trade, beijing_now, cents, decimal, index, is_order_number, write_file,
    zip_files,
};
use crate::providers::keys::{MERCHANT, PROVIDER};
use crate::providers::server::{Reply, Request};

const TIME: &str = "%Y-%m-%d %H:%M:%S";

pub struct Alipay;

impl MockApi for Alipay {
    fn account(&self, api: &str, dir: &Path) -> Option<AccountConfig> {
        // Alipay's console shows the key without the PEM header and footer.
        let bare = PROVIDER.public_pem().lines().nth(1).unwrap().to_owned();
        Some(AccountConfig::Alipay {
            mobile_web: true,
            api: format!("{api}/gateway.do"),
            app_id: "2021001".into(),
            private_key: write_file(dir, "merchant.pem", MERCHANT.private_pem()),
            alipay_key: write_file(dir, "alipay.txt", bare),
        })
    }

    fn respond(&self, store: &mut Store, request: &Request) -> Reply {
        if request.path() == "/bill" {
            return Reply::text(200, bill(store));
        }
        let mut fields = request.fields();
        let signature = fields.remove("sign").unwrap_or_default();
        let content: Value = serde_json::from_str(&fields["biz_content"]).unwrap();
        let body = if !MERCHANT.verify(&signed_text(&fields), &signature) || !request.target.contains("charset=utf-8") {
            json!({ "code": "40002", "sub_code": "isv.invalid-signature" })
        } else if matches!(
            (fields["method"].as_str(), content["product_code"].as_str()),
            ("alipay.trade.page.pay", Some("FAST_INSTANT_TRADE_PAY")) | ("alipay.trade.wap.pay", Some("QUICK_WAP_WAY"))
        ) {
            return page(store, &fields, &content);
        } else {
            call(store, &fields["method"], &content)
        };
        // The signature covers the exact text, including whitespace and escapes.
        let body = serde_json::to_string_pretty(&body).unwrap().replace('/', "\\/");
        let name = fields["method"].replace('.', "_");
        let sign = store.signer().sign(&body).replace('/', "\\/");
        let signed = format!(r#"{{"{name}_response":{body},"sign":"{sign}"}}"#);
        Reply::text(200, signed)
    }

    fn refund_webhook(&self, store: &Store, i: usize) -> Option<Message> {
        let refund = &store.refunds[i];
        let extra = [("out_biz_no", refund.key.clone()), ("gmt_refund", beijing_now(TIME))];
        Some(webhook(store, refund.trade, &extra))
    }

    fn is_ack(&self, status: u16, body: &str) -> bool {
        status == 200 && body == "success"
    }

    fn final_refund_states(&self) -> &'static [RefundState] {
        &[RefundState::Done]
    }
}

fn page(store: &mut Store, fields: &BTreeMap<String, String>, content: &Value) -> Reply {
    let number = content["out_trade_no"].as_str().unwrap();
    assert!(is_order_number(number, 1..=64) && fields["return_url"].len() <= 256);
    assert_eq!(fields["notify_url"], format!("{PUBLIC_URL}/payments/alipay/news"));
    assert!(content["time_expire"].as_str().unwrap() > beijing_now(TIME).as_str());
    let i = store.trade(number).unwrap_or_else(|| {
        store.add(Trade {
            payment: PaymentId::from_short(number).unwrap(),
            key: number.into(),
            request: content.to_string(),
            amount: cents(content["total_amount"].as_str().unwrap()),
            currency: "CNY".into(),
            return_url: format!("{}?out_trade_no={number}", fields["return_url"]),
            state: State::Waiting,
        })
    });
    // The buyer opens the page, which creates the trade, but does not pay.
    if store.quirk == "logs in only" {
        return Reply::text(200, "");
    }
    store.pay(i, State::Paid, |store| webhook(store, i, &[]))
}

fn call(store: &mut Store, method: &str, content: &Value) -> Value {
    let text = |name: &str| content[name].as_str().unwrap_or("");
    let error = |code| json!({ "code": "40004", "sub_code": code });
    let trade = store.trade(text("out_trade_no"));
    let refund = store.refund(text("out_request_no"));
    let is_done = |store: &Store, i: usize| store.refunds[i].state == RefundState::Done;
    if let ("alipay.trade.refund", Some((_, code))) = (method, store.refusal) {
        return error(code);
    }
    match (method, trade) {
        _ if store.denied.contains(&method) => {
            json!({ "code": "40006", "sub_code": "isv.insufficient-isv-permissions" })
        }
        _ if text("out_trade_no") == super::MISSING => error("ACQ.TRADE_NOT_EXIST"),
        ("alipay.trade.query" | "alipay.trade.close", None) => error("ACQ.TRADE_NOT_EXIST"),
        ("alipay.trade.query", Some(i)) => json!({
            "code": "10000", "trade_no": id(i), "out_trade_no": store.trades[i].key,
            "trade_status": status(store, i), "total_amount": decimal(store.trades[i].amount),
        }),
        ("alipay.trade.close", Some(i)) if store.trades[i].state == State::Waiting => {
            store.trades[i].state = State::Closed;
            json!({ "code": "10000", "trade_no": id(i) })
        }
        ("alipay.trade.close", _) => error("ACQ.TRADE_STATUS_ERROR"),
        ("alipay.trade.refund", _) if refund.is_some() => {
            json!({ "code": "10000", "fund_change": "N" })
        }
        ("alipay.trade.refund", _) => {
            let (trade, amount) = (index(text("trade_no")), cents(text("refund_amount")));
            match store.add_refund(trade, text("out_request_no"), "", amount) {
                Some(i) => {
                    json!({ "code": "10000", "fund_change": if is_done(store, i) { "Y" } else { "N" } })
                }
                None => error("ACQ.REFUND_AMT_NOT_EQUAL_TOTAL"),
            }
        }
        ("alipay.trade.fastpay.refund.query", _) if refund.is_some_and(|i| is_done(store, i)) => {
            let amount = decimal(store.refunds[refund.unwrap()].amount);
            json!({ "code": "10000", "refund_status": "REFUND_SUCCESS", "refund_amount": amount })
        }
        ("alipay.trade.fastpay.refund.query", _) => json!({ "code": "10000" }),
        ("alipay.data.dataservice.bill.downloadurl.query", _) => {
            json!({ "code": "10000", "bill_download_url": format!("{}/bill", store.api) })
        }
        _ => error("isv.invalid-method"),
    }
}

fn id(i: usize) -> String {
    format!("2026090122001400000000{i:06}")
}

fn status(store: &Store, i: usize) -> &'static str {
    match store.trades[i].state {
        State::Paid if store.refunded(i) < store.trades[i].amount => "TRADE_SUCCESS",
        State::Paid | State::Closed => "TRADE_CLOSED",
        _ => "WAIT_BUYER_PAY",
    }
}

fn signed_text(fields: &BTreeMap<String, String>) -> String {
    let pairs: Vec<_> = fields.iter().map(|(name, value)| format!("{name}={value}")).collect();
    pairs.join("&")
}

fn webhook(store: &Store, i: usize, extra: &[(&str, String)]) -> Message {
    let app = if store.quirk == "another merchant" { "2021002" } else { "2021001" };
    let fields = [
        ("app_id", app.to_owned()),
        ("subject", "门票 A+B".to_owned()),
        ("trade_no", id(i)),
        ("out_trade_no", store.trades[i].key.clone()),
        ("trade_status", status(store, i).to_owned()),
        ("total_amount", decimal(store.trades[i].amount)),
    ];
    let mut fields: BTreeMap<_, _> =
        fields.iter().chain(extra).map(|(name, value)| (name.to_string(), value.clone())).collect();
    fields.insert("sign".into(), store.signer().sign(signed_text(&fields)));
    fields.insert("sign_type".into(), "RSA2".into());
    // `Reply` only serves to build the message, so its status is unused.
    let request = Reply::text(0, serde_urlencoded::to_string(fields).unwrap());
    request.header("content-type", "application/x-www-form-urlencoded").message
}

/// Builds the zipped statement: charges (交易), refunds (退款), and a total for each. The columns are Alipay's ID, the
/// order number, the kind, the time, the amount, the amount received, the fee and a refund's request number.
fn bill(store: &Store) -> Vec<u8> {
    let row = |i: usize, kind: &str, amount: i64, request: &str| {
        let (id, number) = (id(i), &store.trades[i].key);
        let (time, sum) = (beijing_now(TIME), decimal(amount));
        let line = format!("{id}\t,{number}\t,{kind},{time},{sum},{sum},0.00,{request}\n");
        (line, amount)
    };
    let charges = Vec::from_iter(store.paid().map(|(i, trade)| row(i, "交易", trade.amount, "")));
    let refunds = store.refunds.iter();
    let refunds = Vec::from_iter(refunds.map(|it| row(it.trade, "退款", -it.amount, &it.key)));
    let mut text =
        "支付宝交易号,商户订单号,业务类型,完成时间,订单金额（元）,商家实收（元）,服务费（元）,退款批次号/请求号\n"
            .to_owned();
    for (line, _) in charges.iter().chain(&refunds) {
        text.push_str(line);
    }
    for (title, rows) in [("交易合计", charges), ("退款合计", refunds)] {
        let sum = decimal(rows.iter().map(|(_, amount)| amount).sum());
        text += &format!("#{title}：{}笔，商家实收共{sum}元\n", rows.len());
    }
    zip_files(&[("业务明细.csv", &text), ("业务明细(汇总).csv", "#")])
}
