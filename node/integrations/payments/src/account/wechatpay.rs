//! WeChat Pay's API version 3: a Native payment shows a code to scan, and an H5 payment opens the app from a phone's browser.
//! Requests, answers and callbacks are all signed.

use std::collections::BTreeMap;

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use ring::rand::{SystemRandom, generate};
use serde_json::{Value, json};

use super::text::{beijing, id, missing, query, refund_number, whole, word};
use super::wire::{Answer, Message, Request};
use super::{
    Account, Begun, Date, Failure, Heard, NO_ORDER, Purchase, Refunding, Secret, Shop, Terms,
    charge, outside, paid, unpaid,
};
use crate::PaymentId;
use crate::sandbox::{Refund, RefundState, Standing};
use crate::signature::wechatpay::{self, Headers, Sealed};
use crate::signature::{Fault, Signer};

const DESCRIPTION_BYTES_MAX: usize = 127;
const TRADES: &str = "/v3/pay/transactions/out-trade-no";
const REFUNDS: &str = "/v3/refund/domestic/refunds";

pub struct Wechatpay {
    pub shop: Shop,
    pub api: String,
    pub merchant_id: String,
    pub app_id: String,
    pub signer: Signer,
    /// The serial number of the merchant's certificate.
    pub serial: String,
    pub api_v3_key: Secret,
    /// WeChat Pay's public keys or certificates, by the id that its messages name.
    pub keys: BTreeMap<String, String>,
    /// Whether phones get an H5 payment.
    pub h5: bool,
}

impl Account for Wechatpay {
    fn begin_for(
        &self,
        terms: &Terms,
        until_s: u64,
        purchase: &Purchase,
    ) -> Result<Begun, Failure> {
        let body = json!({
            "appid": self.app_id,
            "mchid": self.merchant_id,
            "description": purchase.summary(&self.shop.title, DESCRIPTION_BYTES_MAX),
            "out_trade_no": terms.short_id()?,
            "time_expire": beijing(until_s, "%Y-%m-%dT%H:%M:%S+08:00"),
            "notify_url": self.shop.news,
            "amount": { "total": terms.amount, "currency": terms.currency },
        });
        if let Some(address) = purchase.phone.filter(|_| self.h5) {
            let mut body = body.clone();
            body["scene_info"] = json!({ "payer_client_ip": address.to_canonical().to_string(), "h5_info": { "type": "Wap" } });
            match self.read(self.post("/v3/pay/transactions/h5", &body)?) {
                Ok(made) => {
                    let page = made["h5_url"].as_str().ok_or_else(|| missing("h5_url"))?;
                    let mark = if page.contains('?') { '&' } else { '?' };
                    let back = query([("redirect_url", (self.shop.back)(terms))]);
                    return Ok(Begun::Address(format!("{page}{mark}{back}")));
                }
                // The merchant has no H5 contract, or the order was opened on a computer first, or has ended.
                Err(Failure::Refused(_) | Failure::Blocked(_)) => {}
                Err(why) => return Err(why),
            }
        }
        let answer = self.post("/v3/pay/transactions/native", &body)?;
        if matches!(code(&answer).as_str(), "ORDERPAID" | "ORDERCLOSED") {
            return Ok(Begun::Ended);
        }
        let made = match self.read(answer) {
            // An order keeps the product and the details of its first request, and may be open in the buyer's app.
            Err(why @ Failure::Refused(_)) => {
                let found = self.get(&format!(
                    "{TRADES}/{}?mchid={}",
                    terms.short_id()?,
                    self.merchant_id
                ))?;
                if code(&found) == "ORDERNOTEXIST" {
                    return Err(why);
                }
                self.read(found)?;
                return Err(Failure::BegunElsewhere);
            }
            made => made?,
        };
        let code = made["code_url"]
            .as_str()
            .ok_or_else(|| missing("code_url"))?;
        Ok(Begun::Code(code.to_owned()))
    }

    fn test(&self) -> Result<(), Failure> {
        let answer = self.get(&format!("{TRADES}/{NO_ORDER}?mchid={}", self.merchant_id))?;
        if code(&answer) != "ORDERNOTEXIST" {
            self.read(answer)?;
        } else if !answer.message.header("wechatpay-signature").is_empty() {
            self.check(&answer.message)?;
        }
        Ok(())
    }

    fn ask(&self, terms: &Terms) -> Result<Standing, Failure> {
        let number = terms.short_id()?;
        let answer = self.get(&format!("{TRADES}/{number}?mchid={}", self.merchant_id))?;
        if code(&answer) == "ORDERNOTEXIST" {
            return Ok(unpaid(terms.id, true));
        }
        let trade = self.read(answer)?;
        if trade["out_trade_no"] != number {
            return Err(missing("out_trade_no"));
        }
        standing(terms.id, &trade)
    }

    fn close(&self, terms: &Terms) -> Result<Standing, Failure> {
        let Some(number) = terms.id.short() else {
            return Ok(unpaid(terms.id, false));
        };
        let body = json!({ "mchid": self.merchant_id });
        let answer = self.post(&format!("{TRADES}/{number}/close"), &body)?;
        if code(&answer) == "ORDERNOTEXIST" {
            return Ok(unpaid(terms.id, false));
        }
        let closed = self.read(answer);
        // Only the query says whether the buyer was faster.
        let standing = self.ask(terms)?;
        if standing.is_open {
            closed?;
        }
        Ok(Standing {
            is_open: false,
            ..standing
        })
    }

    fn refund(&self, refund: &Refunding) -> Result<Standing, Failure> {
        let terms = &refund.terms;
        let number = format!("{}R{}", terms.short_id()?, refund.number);
        let mut answer = self.get(&format!("{REFUNDS}/{number}"))?;
        if answer.status == 404 {
            let body = json!({
                "transaction_id": refund.charge,
                "out_refund_no": number,
                "notify_url": self.shop.news,
                "amount": { "refund": refund.amount, "total": terms.amount, "currency": terms.currency },
            });
            answer = self.post(REFUNDS, &body)?;
        } else if !answer.is_success() {
            return Err(failure(&answer).undecided());
        }
        let found = self.read(answer)?;
        match word(&found["status"]) {
            "ABNORMAL" => Err(Failure::Blocked(
                "ABNORMAL: finish the refund on the merchant platform".into(),
            )),
            status => refund.found(refund_state(status), whole(&found["amount"]["refund"])),
        }
    }

    fn hear(&self, news: &Message) -> Result<Heard, Failure> {
        self.check(news)?;
        let event = news.json();
        let resource = &event["resource"];
        let sealed = Sealed {
            nonce: word(&resource["nonce"]),
            associated_data: word(&resource["associated_data"]),
            ciphertext: word(&resource["ciphertext"]),
        };
        let opened = wechatpay::open(&self.api_v3_key.0, sealed)?;
        let said: Value = serde_json::from_slice(&opened).unwrap_or_default();
        let payment = PaymentId::from_short(word(&said["out_trade_no"]));
        let Some(payment) = payment.filter(|_| said["mchid"] == self.merchant_id) else {
            return Ok(Heard::Nothing);
        };
        if event["event_type"] == "TRANSACTION.SUCCESS" {
            return standing(payment, &said).map(Heard::Stands);
        }
        let Some(name) = said["out_refund_no"].as_str() else {
            return Ok(Heard::Nothing);
        };
        let mut charge = charge(
            id(&said["transaction_id"])?,
            whole(&said["amount"]["total"])?,
            "CNY",
        );
        let (state, amount) = (
            refund_state(word(&said["refund_status"])),
            whole(&said["amount"]["refund"])?,
        );
        match refund_number(name) {
            Some((_, number)) => charge.refunds.push(Refund {
                number,
                state,
                amount,
            }),
            None => charge.outside.push(outside(
                said["refund_id"].as_str().unwrap_or(name),
                state,
                amount,
            )),
        }
        Ok(Heard::Stands(paid(payment, vec![charge])))
    }

    fn receipt(&self) -> (u16, &'static str) {
        (204, "")
    }

    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        let bill =
            self.read(self.get(&format!("/v3/bill/tradebill?bill_date={day}&bill_type=ALL"))?)?;
        let url = word(&bill["download_url"]);
        let path = &url[url.find("/v3/").ok_or_else(|| missing("download_url"))?..];
        // The file is not signed, but its hash was.
        let answer = self.send(Request::get(format!("{}{path}", self.api)).for_file())?;
        if !answer.is_success() {
            return Err(failure(&answer));
        }
        let hash = hex::encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, &answer.message.body));
        if !hash.eq_ignore_ascii_case(word(&bill["hash_value"])) {
            return Err(Fault::Wrong.into());
        }
        Ok(answer.message.body)
    }
}

impl Wechatpay {
    fn get(&self, path: &str) -> Result<Answer, Failure> {
        self.send(Request::get(format!("{}{path}", self.api)))
    }

    fn post(&self, path: &str, body: &Value) -> Result<Answer, Failure> {
        self.send(Request::json(format!("{}{path}", self.api), body))
    }

    fn send(&self, request: Request) -> Result<Answer, Failure> {
        let random =
            generate::<[u8; 16]>(&SystemRandom::new()).map_err(|_| missing("randomness"))?;
        let (nonce, now_s) = (hex::encode(random.expose()), self.shop.wire.now_s());
        let (method, path) = (request.method, &request.url[self.api.len()..]);
        let head = format!("{method}\n{path}\n{now_s}\n{nonce}\n");
        let signature = self
            .signer
            .sign(&[head.as_bytes(), &request.message.body, b"\n"].concat())?;
        let (merchant, serial) = (&self.merchant_id, &self.serial);
        let authorization = format!(
            "WECHATPAY2-SHA256-RSA2048 mchid=\"{merchant}\",nonce_str=\"{nonce}\",timestamp=\"{now_s}\",\
             serial_no=\"{serial}\",signature=\"{signature}\""
        );
        let mut request = request
            .header("authorization", authorization)
            .header("accept", "application/json");
        // An account that changes over from certificates gets its answers signed with the key that it names.
        if let Some(key) = self.keys.keys().find(|key| key.starts_with("PUB_KEY_ID_")) {
            request = request.header("wechatpay-serial", key);
        }
        self.shop.wire.send(&request)
    }

    fn read(&self, answer: Answer) -> Result<Value, Failure> {
        if !answer.is_success() {
            return Err(failure(&answer));
        }
        self.check(&answer.message)?;
        Ok(answer.message.json())
    }

    fn check(&self, message: &Message) -> Result<(), Fault> {
        let key = self
            .keys
            .get(message.header("wechatpay-serial"))
            .ok_or(Fault::Key)?;
        let headers = Headers {
            timestamp: message.header("wechatpay-timestamp"),
            nonce: message.header("wechatpay-nonce"),
            signature: message.header("wechatpay-signature"),
        };
        wechatpay::check(key, headers, &message.body, self.shop.wire.now_s())
    }
}

/// Returns the code of a refusal without underscores, for the documentation has both spellings.
fn code(answer: &Answer) -> String {
    if answer.is_success() {
        return String::new();
    }
    word(&answer.message.json()["code"]).replace('_', "")
}

fn failure(answer: &Answer) -> Failure {
    let body = answer.message.json();
    let why = answer.reason(word(&body["code"]), word(&body["message"]));
    match code(answer).as_str() {
        "USERACCOUNTABNORMAL" | "TRADEOVERDUE" | "OUTTRADENOUSED" | "TRADEERROR" => {
            Failure::Refused(why)
        }
        "NOTENOUGH" | "MCHNOTEXISTS" => Failure::Blocked(why),
        _ => answer.classify(why),
    }
}

fn standing(payment: PaymentId, trade: &Value) -> Result<Standing, Failure> {
    match word(&trade["trade_state"]) {
        "SUCCESS" | "REFUND" => {
            // `payer_total` lacks what coupons paid.
            let amount = whole(&trade["amount"]["total"])?;
            let currency = trade["amount"]["currency"].as_str().unwrap_or("CNY");
            Ok(paid(
                payment,
                vec![charge(id(&trade["transaction_id"])?, amount, currency)],
            ))
        }
        state => Ok(unpaid(payment, !matches!(state, "CLOSED" | "REVOKED"))),
    }
}

/// An abnormal refund stays pending: its money has left, and the merchant decides where it goes.
fn refund_state(status: &str) -> RefundState {
    match status {
        "SUCCESS" => RefundState::Done,
        "CLOSED" => RefundState::Failed,
        _ => RefundState::Pending,
    }
}
