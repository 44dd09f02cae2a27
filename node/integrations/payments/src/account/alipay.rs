//! Alipay's payment for desktop and mobile web sites, in public key mode. The page is a signed address, and the trade exists
//! only once the buyer has logged in there.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

use super::text::{
    beijing, decimal, hundredths, id, missing, plain, query, reason, refund_number, word,
};
use super::wire::{Message, Request};
use super::{
    Account, Begun, Date, Failure, Heard, NO_ORDER, Purchase, Refunding, Shop, Terms, charge,
    outside, paid, unpaid,
};
use crate::PaymentId;
use crate::sandbox::{Refund, RefundState, Standing};
use crate::signature::{self, Fault, Signer};

const SUBJECT_BYTES_MAX: usize = 256;
const TIME: &str = "%Y-%m-%d %H:%M:%S";
/// The header with the ID of a request.
const TRACE: &str = "trace_id";
const NO_TRADE: &str = "ACQ.TRADE_NOT_EXIST";
/// Alipay refuses a trade that ends within a minute.
const LIFE_MIN_S: u64 = 70;

pub struct Alipay {
    pub shop: Shop,
    pub api: String,
    pub app_id: String,
    pub signer: Signer,
    pub alipay_key: String,
    /// Whether phones get the mobile web product.
    pub mobile_web: bool,
}

impl Account for Alipay {
    fn begin_for(
        &self,
        terms: &Terms,
        until_s: u64,
        purchase: &Purchase,
    ) -> Result<Begun, Failure> {
        let until_s = until_s.max(self.shop.wire.now_s() + LIFE_MIN_S);
        let mut content = json!({
            "out_trade_no": terms.short_id()?,
            "total_amount": decimal(terms.amount),
            // Alipay forbids these characters in a subject.
            "subject": purchase.summary(&self.shop.title, SUBJECT_BYTES_MAX).replace(['/', '=', '&'], " "),
            "product_code": "FAST_INSTANT_TRADE_PAY",
            "time_expire": beijing(until_s, TIME),
        });
        let method = if self.mobile_web && purchase.phone.is_some() {
            content["product_code"] = "QUICK_WAP_WAY".into();
            content["quit_url"] = (self.shop.back)(terms).into();
            "alipay.trade.wap.pay"
        } else {
            "alipay.trade.page.pay"
        };
        let addresses = [
            ("notify_url", self.shop.news.clone()),
            ("return_url", (self.shop.back)(terms)),
        ];
        let fields = self.signed(method, &content, addresses.into())?;
        Ok(Begun::Address(format!("{}?{}", self.api, query(fields))))
    }

    fn test(&self) -> Result<(), Failure> {
        let trade = self.call("alipay.trade.query", &json!({ "out_trade_no": NO_ORDER }))?;
        if trade["sub_code"] != NO_TRADE {
            succeeded(trade)?;
        }
        Ok(())
    }

    fn ask(&self, terms: &Terms) -> Result<Standing, Failure> {
        let number = terms.short_id()?;
        let trade = self.call("alipay.trade.query", &json!({ "out_trade_no": number }))?;
        if trade["sub_code"] == NO_TRADE {
            return Ok(unpaid(terms.id, true));
        }
        let trade = succeeded(trade)?;
        if trade["out_trade_no"] != number {
            return Err(missing("out_trade_no"));
        }
        match word(&trade["trade_status"]) {
            "TRADE_SUCCESS" | "TRADE_FINISHED" => {
                let amount = hundredths(word(&trade["total_amount"]))?;
                Ok(paid(
                    terms.id,
                    vec![charge(id(&trade["trade_no"])?, amount, "CNY")],
                ))
            }
            status => Ok(unpaid(terms.id, status != "TRADE_CLOSED")),
        }
    }

    fn close(&self, terms: &Terms) -> Result<Standing, Failure> {
        let Some(number) = terms.id.short() else {
            return Ok(unpaid(terms.id, false));
        };
        let closed = self.call("alipay.trade.close", &json!({ "out_trade_no": number }))?;
        if closed["code"] == "10000" || closed["sub_code"] == NO_TRADE {
            return Ok(unpaid(terms.id, false));
        }
        // A trade that is paid or closed cannot be closed.
        let standing = self.ask(terms)?;
        if standing.is_open {
            succeeded(closed)?;
        }
        Ok(standing)
    }

    fn refund(&self, refund: &Refunding) -> Result<Standing, Failure> {
        let request = format!("{}R{}", refund.terms.short_id()?, refund.number);
        let mut content = json!({ "trade_no": refund.charge, "out_request_no": request });
        let asked = content.clone();
        content["refund_amount"] = decimal(refund.amount).into();
        let made = succeeded(self.call("alipay.trade.refund", &content)?);
        if made.as_ref().is_ok_and(|made| made["fund_change"] == "Y") {
            return Ok(refund.stands(RefundState::Done));
        }
        // A repeated request moves no money, and only the query says whether the first one did.
        let found = self
            .call("alipay.trade.fastpay.refund.query", &asked)
            .map_err(Failure::undecided)?;
        if found["refund_status"] == "REFUND_SUCCESS" {
            return refund.found(RefundState::Done, hundredths(word(&found["refund_amount"])));
        }
        made.map(|_| refund.stands(RefundState::Pending))
    }

    fn hear(&self, news: &Message) -> Result<Heard, Failure> {
        let form: Vec<(String, String)> =
            serde_urlencoded::from_bytes(&news.body).map_err(|_| Fault::Unreadable)?;
        signature::alipay::check(&self.alipay_key, &form)?;
        let field = |name: &str| {
            let found = form
                .iter()
                .find(|(known, value)| known == name && !value.is_empty());
            found.map_or("", |(_, value)| value.as_str())
        };
        if field("app_id") != self.app_id {
            return Err(Fault::Wrong.into());
        }
        let Some(payment) = PaymentId::from_short(field("out_trade_no")) else {
            return Ok(Heard::Nothing);
        };
        let is_refund = !field("gmt_refund").is_empty();
        // A trade that has gone back whole is closed too.
        let status = field("trade_status");
        if !is_refund && !matches!(status, "TRADE_SUCCESS" | "TRADE_FINISHED") {
            return Ok(Heard::Stands(unpaid(payment, status != "TRADE_CLOSED")));
        }
        let mut charge = charge(
            plain(field("trade_no"))?,
            hundredths(field("total_amount"))?,
            "CNY",
        );
        // The callback has only the sum of all refunds, so this one's amount is unknown until it is queried.
        match refund_number(field("out_biz_no")) {
            _ if !is_refund => {}
            Some((_, number)) => charge.refunds.push(Refund {
                number,
                state: RefundState::Done,
                amount: 0,
            }),
            None => {
                // A refund that was made without a number has that of its trade.
                let name = Some(field("out_biz_no"))
                    .filter(|it| !it.is_empty())
                    .unwrap_or(field("out_trade_no"));
                let asked = json!({ "trade_no": charge.id, "out_request_no": name });
                let found = succeeded(self.call("alipay.trade.fastpay.refund.query", &asked)?)?;
                match found["refund_amount"].as_str() {
                    Some(amount) => {
                        charge
                            .outside
                            .push(outside(name, RefundState::Done, hundredths(amount)?))
                    }
                    // A later change of the trade repeats the time of an earlier refund.
                    None if field("out_biz_no").is_empty() => {}
                    None => return Err(missing("refund_amount")),
                }
            }
        }
        Ok(Heard::Stands(paid(payment, vec![charge])))
    }

    fn receipt(&self) -> (u16, &'static str) {
        (200, "success")
    }

    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        let content = json!({ "bill_type": "trade", "bill_date": day.to_string() });
        let method = "alipay.data.dataservice.bill.downloadurl.query";
        let found = succeeded(self.call(method, &content)?)?;
        let url = found["bill_download_url"]
            .as_str()
            .ok_or_else(|| missing("bill_download_url"))?;
        let answer = self
            .shop
            .wire
            .send(&Request::get(url.to_owned()).for_file())?;
        if !answer.is_success() {
            return Err(answer.failure(""));
        }
        Ok(answer.message.body)
    }
}

type Fields = BTreeMap<&'static str, String>;

impl Alipay {
    /// Adds the common fields and the signature. Unlike in a callback, `sign_type` is signed here.
    fn signed(&self, method: &str, content: &Value, mut fields: Fields) -> Result<Fields, Failure> {
        fields.extend([
            ("app_id", self.app_id.clone()),
            ("method", method.to_owned()),
            ("format", "JSON".to_owned()),
            ("charset", "utf-8".to_owned()),
            ("sign_type", "RSA2".to_owned()),
            ("timestamp", beijing(self.shop.wire.now_s(), TIME)),
            ("version", "1.0".to_owned()),
            ("biz_content", content.to_string()),
        ]);
        let pairs: Vec<String> = fields
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        fields.insert("sign", self.signer.sign(pairs.join("&").as_bytes())?);
        Ok(fields)
    }

    /// Returns the signed part of the answer, which may be a refusal.
    fn call(&self, method: &str, content: &Value) -> Result<Value, Failure> {
        let mut fields = self.signed(method, content, Fields::new())?;
        // The gateway reads the charset from the address.
        let body = query(fields.remove_entry("biz_content"));
        let request = Request::form(format!("{}?{}", self.api, query(fields)), body);
        let answer = self.shop.wire.send(&request)?;
        if !answer.is_success() {
            return Err(answer.failure("").undecided());
        }
        let parts: BTreeMap<String, &RawValue> =
            serde_json::from_slice(&answer.message.body).map_err(|_| missing("the body"))?;
        let name = format!("{}_response", method.replace('.', "_"));
        let raw = parts.get(&name).or(parts.get("error_response"));
        let raw = raw.ok_or_else(|| missing(&name))?.get();
        let mut said: Map<String, Value> = serde_json::from_str(raw).map_err(|_| missing(&name))?;
        said.insert(TRACE.into(), answer.message.header(TRACE).into());
        let said = Value::Object(said);
        let Some(signature) = parts.get("sign") else {
            // The gateway does not sign for an application that it does not know.
            return Err(succeeded(said).err().unwrap_or(Fault::Unreadable.into()));
        };
        let signature: String =
            serde_json::from_str(signature.get()).map_err(|_| Fault::Unreadable)?;
        signature::check_rsa(&self.alipay_key, raw.as_bytes(), &signature)?;
        Ok(said)
    }
}

fn succeeded(said: Value) -> Result<Value, Failure> {
    let (code, detail) = (word(&said["code"]), word(&said["sub_code"]));
    let message = said["sub_msg"].as_str().unwrap_or(word(&said["msg"]));
    let why = reason(&format!("{code} {detail}"), message, word(&said[TRACE]));
    match (code, detail) {
        ("10000", _) => Ok(said),
        ("40005", _) => Err(Failure::Limited(why)),
        ("20000", _) | (_, "ACQ.REFUND_CHARGE_ERROR") => Err(Failure::Unknown(why)),
        _ if detail.ends_with("SYSTEM_ERROR") => Err(Failure::Unknown(why)),
        // The gateway's own codes concern the application, its keys or its permissions.
        ("20001" | "40001" | "40002" | "40003" | "40006", _)
        | (_, "ACQ.SELLER_BALANCE_NOT_ENOUGH") => Err(Failure::Blocked(why)),
        _ => Err(Failure::Refused(why)),
    }
}
