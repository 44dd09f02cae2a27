//! Alipay payments for desktop and mobile websites, in public key mode. The payment page is a signed URL, and the trade
//! (Alipay's term for a payment) exists only once the buyer has logged in there.
//!
//! An *outside refund* is one that Onsale did not request, such as one made in the dashboard of the provider.

mod probe;

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

use super::changes::{self, Changes, Origin, ReadStatement};
use super::probe::{Probe, require};
use super::text::{
    BEIJING_OFFSET_H, format_beijing_time, format_hundredths, id, missing, parse_hundredths, query, reason,
    refund_number, safe_id, string,
};
use super::wire::{Message, Request};
use super::{
    Account, AccountContext, Date, Failure, NextAction, PaymentTerms, Purchase, RefundRequest, WebhookEvent, awaiting,
    charge, ended_unpaid, outside_refund, paid, unknown_status,
};
use crate::PaymentId;
use crate::sandbox::{PaymentStatus, Refund, RefundState};
use crate::signature::{self, Signer, VerifyError};

const SUBJECT_BYTES_MAX: usize = 256;
const TIME_FORMAT: &str = "%Y-%m-%d %H:%M:%S";
/// The header with the ID of a request.
const TRACE: &str = "trace_id";
const NO_TRADE: &str = "ACQ.TRADE_NOT_EXIST";
/// Alipay refuses a trade that expires within a minute.
const TTL_MIN_S: u64 = 70;

pub struct Alipay {
    pub context: AccountContext,
    pub api: String,
    pub app_id: String,
    pub signer: Signer,
    pub alipay_key: String,
    /// Whether phones get the mobile web product.
    pub mobile_web: bool,
}

impl Account for Alipay {
    fn begin(
        &self,
        terms: &PaymentTerms,
        until_s: u64,
        purchase: &Purchase,
        _fee: Option<i64>,
    ) -> Result<NextAction, Failure> {
        let until_s = until_s.max(self.context.transport.now_s() + TTL_MIN_S);
        let mut content = json!({
            "out_trade_no": terms.short_id()?,
            "total_amount": format_hundredths(terms.amount),
            // Alipay forbids these characters in a subject.
            "subject": purchase.summary(&self.context.title, SUBJECT_BYTES_MAX).replace(['/', '=', '&'], " "),
            "product_code": "FAST_INSTANT_TRADE_PAY",
            "time_expire": format_beijing_time(until_s, TIME_FORMAT),
        });
        let method = if self.mobile_web && purchase.mobile_ip.is_some() {
            content["product_code"] = "QUICK_WAP_WAY".into();
            content["quit_url"] = (self.context.return_url)(terms).into();
            "alipay.trade.wap.pay"
        } else {
            "alipay.trade.page.pay"
        };
        let addresses =
            [("notify_url", self.context.webhook_url.clone()), ("return_url", (self.context.return_url)(terms))];
        let fields = self.sign(method, &content, addresses.into())?;
        Ok(NextAction::Address(format!("{}?{}", self.api, query(fields))))
    }

    fn test(&self) -> Result<(), Failure> {
        require(&self.probe(&self.context.webhook_url)?)
    }

    fn probe(&self, webhook_url: &str) -> Result<Vec<Probe>, Failure> {
        probe::run(self, webhook_url)
    }

    fn poll(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure> {
        let number = terms.short_id()?;
        let trade = self.call("alipay.trade.query", &json!({ "out_trade_no": number }))?;
        if trade["sub_code"] == NO_TRADE {
            // The buyer has not logged in at Alipay yet, so the payment is still open.
            return Ok(awaiting(terms.id));
        }
        let trade = check_result(trade)?;
        if trade["out_trade_no"] != number {
            return Err(missing("out_trade_no"));
        }
        match string(&trade["trade_status"]) {
            "TRADE_SUCCESS" | "TRADE_FINISHED" => {
                let amount = parse_hundredths(string(&trade["total_amount"]))?;
                Ok(paid(terms.id, vec![charge(id(&trade["trade_no"])?, amount, "CNY")]))
            }
            status => unpaid_status(terms.id, status),
        }
    }

    fn close(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure> {
        let Some(number) = terms.id.short() else {
            return Ok(ended_unpaid(terms.id));
        };
        let closed = self.call("alipay.trade.close", &json!({ "out_trade_no": number }))?;
        // 10000 is Alipay's code for success.
        if closed["code"] == "10000" || closed["sub_code"] == NO_TRADE {
            return Ok(ended_unpaid(terms.id));
        }
        // A trade that is paid or closed cannot be closed.
        let status = self.poll(terms)?;
        if status.is_open {
            check_result(closed)?;
        }
        Ok(status)
    }

    fn refund(&self, refund: &RefundRequest) -> Result<PaymentStatus, Failure> {
        let request = format!("{}R{}", refund.terms.short_id()?, refund.number);
        let mut content = json!({ "trade_no": refund.charge, "out_request_no": request });
        let lookup = content.clone();
        content["refund_amount"] = format_hundredths(refund.amount).into();
        let created = check_result(self.call("alipay.trade.refund", &content)?);
        if created.as_ref().is_ok_and(|it| it["fund_change"] == "Y") {
            return Ok(refund.status(RefundState::Done));
        }
        // A repeated request moves no money, and only the query says whether the first one did.
        let result = self.call("alipay.trade.fastpay.refund.query", &lookup).map_err(Failure::inconclusive)?;
        if result["refund_status"] == "REFUND_SUCCESS" {
            return refund.existing_status(RefundState::Done, parse_hundredths(string(&result["refund_amount"])));
        }
        created.map(|_| refund.status(RefundState::Pending))
    }

    fn read_webhook(&self, webhook: &Message) -> Result<WebhookEvent, Failure> {
        let form: Vec<(String, String)> =
            serde_urlencoded::from_bytes(&webhook.body).map_err(|_| VerifyError::Unreadable)?;
        signature::alipay::check(&self.alipay_key, &form)?;
        let field = |name: &str| {
            let pair = form.iter().find(|(key, value)| key == name && !value.is_empty());
            pair.map_or("", |(_, value)| value.as_str())
        };
        if field("app_id") != self.app_id {
            return Err(VerifyError::Wrong.into());
        }
        let Some(payment) = PaymentId::from_short(field("out_trade_no")) else {
            return Ok(WebhookEvent::Nothing);
        };
        let is_refund = !field("gmt_refund").is_empty();
        // A fully refunded trade also has the status `TRADE_CLOSED`, so only a trade without a refund can be unpaid.
        let status = field("trade_status");
        if !is_refund && !matches!(status, "TRADE_SUCCESS" | "TRADE_FINISHED") {
            return unpaid_status(payment, status).map(WebhookEvent::Status);
        }
        let mut charge = charge(safe_id(field("trade_no"))?, parse_hundredths(field("total_amount"))?, "CNY");
        // The webhook has only the sum of all refunds. One of our own, whose request ID has a refund number, is
        // reported with an amount of 0 for unknown. The amount of an outside refund is queried.
        match refund_number(field("out_biz_no")) {
            _ if !is_refund => {}
            Some((_, number)) => charge.refunds.push(Refund { number, state: RefundState::Done, amount: 0 }),
            None => {
                // A refund without a request number is identified by the number of its trade.
                let name = Some(field("out_biz_no")).filter(|it| !it.is_empty()).unwrap_or(field("out_trade_no"));
                let lookup = json!({ "trade_no": charge.id, "out_request_no": name });
                let result = check_result(self.call("alipay.trade.fastpay.refund.query", &lookup)?)?;
                match result["refund_amount"].as_str() {
                    Some(amount) => {
                        charge.outside.push(outside_refund(name, RefundState::Done, parse_hundredths(amount)?))
                    }
                    // A later change of the trade repeats the time of an earlier refund.
                    None if field("out_biz_no").is_empty() => {}
                    None => return Err(missing("refund_amount")),
                }
            }
        }
        Ok(WebhookEvent::Status(paid(payment, vec![charge])))
    }

    fn receipt(&self, _webhook: &Message) -> (u16, &'static str) {
        (200, "success")
    }

    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        let content = json!({ "bill_type": "trade", "bill_date": day.to_string() });
        let method = "alipay.data.dataservice.bill.downloadurl.query";
        let result = check_result(self.call(method, &content)?)?;
        let url = result["bill_download_url"].as_str().ok_or_else(|| missing("bill_download_url"))?;
        let response = self.context.transport.send(&Request::get(url.to_owned()).for_file())?;
        if !response.is_success() {
            return Err(response.failure(""));
        }
        Ok(response.message.body)
    }

    fn changes(&self, from_s: u64, read: ReadStatement) -> Result<Changes, Failure> {
        let fetch = |day| changes::entries(self.statement(day), &["BILLNOTEXIST", "NOBILLDATA"], read);
        Changes::of_statement(from_s, self.context.transport.now_s(), BEIJING_OFFSET_H, fetch, |entry| {
            // A refund without a request number is identified by the number of its trade.
            let trade = entry.payment.and_then(|it| it.short()).unwrap_or_default();
            Ok(Origin::of_request(&entry.request, if entry.request.is_empty() { &trade } else { &entry.request }))
        })
    }
}

type Fields = BTreeMap<&'static str, String>;

impl Alipay {
    /// Adds the common fields and the signature. Unlike in a callback, `sign_type` is signed here.
    fn sign(&self, method: &str, content: &Value, mut fields: Fields) -> Result<Fields, Failure> {
        fields.extend([
            ("app_id", self.app_id.clone()),
            ("method", method.to_owned()),
            ("format", "JSON".to_owned()),
            ("charset", "utf-8".to_owned()),
            ("sign_type", "RSA2".to_owned()),
            ("timestamp", format_beijing_time(self.context.transport.now_s(), TIME_FORMAT)),
            ("version", "1.0".to_owned()),
            ("biz_content", content.to_string()),
        ]);
        let pairs: Vec<String> = fields.iter().map(|(name, value)| format!("{name}={value}")).collect();
        fields.insert("sign", self.signer.sign(pairs.join("&").as_bytes())?);
        Ok(fields)
    }

    /// Calls an API method and returns the signed part of the response, which may be an error.
    fn call(&self, method: &str, content: &Value) -> Result<Value, Failure> {
        let mut fields = self.sign(method, content, Fields::new())?;
        // The gateway reads the charset from the URL.
        let body = query(fields.remove_entry("biz_content"));
        let request = Request::form(format!("{}?{}", self.api, query(fields)), body);
        let response = self.context.transport.send(&request)?;
        if !response.is_success() {
            return Err(response.failure("").inconclusive());
        }
        let parts: BTreeMap<String, &RawValue> =
            serde_json::from_slice(&response.message.body).map_err(|_| missing("the body"))?;
        let name = format!("{}_response", method.replace('.', "_"));
        let raw = parts.get(&name).or(parts.get("error_response"));
        let raw = raw.ok_or_else(|| missing(&name))?.get();
        let mut result: Map<String, Value> = serde_json::from_str(raw).map_err(|_| missing(&name))?;
        result.insert(TRACE.into(), response.message.header(TRACE).into());
        let result = Value::Object(result);
        let Some(signature) = parts.get("sign") else {
            // The gateway does not sign for an application that it does not know.
            return Err(check_result(result).err().unwrap_or(VerifyError::Unreadable.into()));
        };
        let signature: String = serde_json::from_str(signature.get()).map_err(|_| VerifyError::Unreadable)?;
        signature::check_rsa(&self.alipay_key, raw.as_bytes(), &signature)?;
        Ok(result)
    }
}

fn unpaid_status(payment: PaymentId, status: &str) -> Result<PaymentStatus, Failure> {
    match status {
        "WAIT_BUYER_PAY" => Ok(awaiting(payment)),
        "TRADE_CLOSED" => Ok(ended_unpaid(payment)),
        _ => Err(unknown_status(status)),
    }
}

fn check_result(result: Value) -> Result<Value, Failure> {
    let (code, detail) = (string(&result["code"]), string(&result["sub_code"]));
    let message = result["sub_msg"].as_str().unwrap_or(string(&result["msg"]));
    let error = reason(&format!("{code} {detail}"), message, string(&result[TRACE]));
    match (code, detail) {
        ("10000", _) => Ok(result),
        ("40005", _) => Err(Failure::Limited(error)),
        ("20000", _) | (_, "ACQ.REFUND_CHARGE_ERROR") => Err(Failure::Unknown(error)),
        _ if detail.ends_with("SYSTEM_ERROR") => Err(Failure::Unknown(error)),
        // The gateway's own codes concern the application, its keys or its permissions.
        ("20001" | "40001" | "40002" | "40003" | "40006", _) | (_, "ACQ.SELLER_BALANCE_NOT_ENOUGH") => {
            Err(Failure::Blocked(error))
        }
        _ => Err(Failure::Refused(error)),
    }
}
