//! WeChat Pay's API version 3. A Native payment shows a QR code, and an H5 payment opens the app from a mobile browser.
//! Requests, responses and webhooks are all signed.
//!
//! An *outside refund* is one that Onsale did not request, such as one made in the dashboard of the provider.

mod probe;
mod refund_notice;

use std::collections::BTreeMap;
use std::net::IpAddr;

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use ring::rand::{SystemRandom, generate};
use serde_json::{Value, json};

use super::changes::{self, Changes, Origin, ReadStatement};
use super::probe::{Probe, require};
use super::text::{BEIJING_OFFSET_H, format_beijing_time, id, integer, missing, query, reason, refund_number, string};
use super::wire::{Message, Request, Response};
use super::{
    Account, AccountContext, Date, Failure, NextAction, PaymentTerms, Purchase, RefundRequest, Secret, WebhookEvent,
    awaiting, charge, ended_unpaid, outside_refund, paid, unknown_status,
};
use crate::PaymentId;
use crate::sandbox::{PaymentStatus, Refund, RefundState};
use crate::signature::wechatpay::{self, EncryptedResource, Headers};
use crate::signature::{Signer, VerifyError};

const DESCRIPTION_BYTES_MAX: usize = 127;
const TRADES: &str = "/v3/pay/transactions/out-trade-no";
const REFUNDS: &str = "/v3/refund/domestic/refunds";

pub struct Wechatpay {
    pub context: AccountContext,
    pub api: String,
    pub merchant_id: String,
    pub app_id: String,
    pub signer: Signer,
    pub serial: String,
    pub api_v3_key: Secret,
    /// Decrypts the notices of refunds that were made on the merchant platform.
    pub api_v2_key: Option<Secret>,
    /// WeChat Pay's public keys or certificates, by the id that its messages name.
    pub keys: BTreeMap<String, String>,
    /// Whether phones get an H5 payment.
    pub h5: bool,
}

impl Account for Wechatpay {
    fn begin(
        &self,
        terms: &PaymentTerms,
        until_s: u64,
        purchase: &Purchase,
        _fee: Option<i64>,
    ) -> Result<NextAction, Failure> {
        let body = self.order(terms, until_s, purchase)?;
        if let Some(address) = purchase.mobile_ip.filter(|it| self.h5 && is_visible_to(&self.api, *it)) {
            match self.parse(self.post_h5(body.clone(), address)?) {
                Ok(order) => {
                    let page = order["h5_url"].as_str().ok_or_else(|| missing("h5_url"))?;
                    let separator = if page.contains('?') { '&' } else { '?' };
                    let return_url = query([("redirect_url", (self.context.return_url)(terms))]);
                    return Ok(NextAction::Address(format!("{page}{separator}{return_url}")));
                }
                // Fall back to a QR code. The merchant has no H5 contract, or the order was opened on a computer first,
                // or it has ended.
                Err(Failure::Refused(_) | Failure::Blocked(_)) => {}
                Err(error) => return Err(error),
            }
        }
        let response = self.post("/v3/pay/transactions/native", &body)?;
        if matches!(error_code(&response).as_str(), "ORDERPAID" | "ORDERCLOSED") {
            return Ok(NextAction::Ended);
        }
        let order = match self.parse(response) {
            // WeChat Pay refuses a request that differs from an order's first one, such as Native after H5. If the
            // order exists, it may be open in the buyer's app.
            Err(error @ Failure::Refused(_)) => {
                let existing = self.get_trade(&terms.short_id()?)?;
                if error_code(&existing) == "ORDERNOTEXIST" {
                    return Err(error);
                }
                self.parse(existing)?;
                return Err(Failure::BegunElsewhere);
            }
            order => order?,
        };
        let code = order["code_url"].as_str().ok_or_else(|| missing("code_url"))?;
        Ok(NextAction::Code(code.to_owned()))
    }

    fn test(&self) -> Result<(), Failure> {
        require(&probe::run(self, &self.context.webhook_url)?)
    }

    fn probe(&self, webhook_url: &str) -> Result<Vec<Probe>, Failure> {
        let mut probes = probe::run(self, webhook_url)?;
        probes.push(probe::sale(self));
        Ok(probes)
    }

    fn poll(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure> {
        let number = terms.short_id()?;
        let response = self.get_trade(&number)?;
        if error_code(&response) == "ORDERNOTEXIST" {
            return Ok(awaiting(terms.id));
        }
        let trade = self.parse(response)?;
        if trade["out_trade_no"] != number {
            return Err(missing("out_trade_no"));
        }
        trade_status(terms.id, &trade)
    }

    fn close(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure> {
        let Some(number) = terms.id.short() else {
            return Ok(ended_unpaid(terms.id));
        };
        let body = json!({ "mchid": self.merchant_id });
        let response = self.post(&format!("{TRADES}/{number}/close"), &body)?;
        if error_code(&response) == "ORDERNOTEXIST" {
            return Ok(ended_unpaid(terms.id));
        }
        let closed = self.parse(response);
        // Only a query shows whether the buyer paid before the order was closed.
        let status = self.poll(terms)?;
        if status.is_open {
            closed?;
        }
        Ok(PaymentStatus { is_open: false, ..status })
    }

    fn refund(&self, refund: &RefundRequest) -> Result<PaymentStatus, Failure> {
        let terms = &refund.terms;
        let number = format!("{}R{}", terms.short_id()?, refund.number);
        // Create the refund only if an earlier attempt has not.
        let mut response = self.get(&format!("{REFUNDS}/{number}"))?;
        if response.status == 404 {
            let body = json!({
                "transaction_id": refund.charge,
                "out_refund_no": number,
                "notify_url": self.context.webhook_url,
                "amount": { "refund": refund.amount, "total": terms.amount, "currency": terms.currency },
            });
            response = self.post(REFUNDS, &body)?;
        } else if !response.is_success() {
            return Err(failure(&response).inconclusive());
        }
        let result = self.parse(response)?;
        match string(&result["status"]) {
            "ABNORMAL" => Err(Failure::Blocked("ABNORMAL: finish the refund on the merchant platform".into())),
            status => refund.existing_status(refund_state(status)?, integer(&result["amount"]["refund"])),
        }
    }

    fn read_webhook(&self, webhook: &Message) -> Result<WebhookEvent, Failure> {
        if let Some(notice) = refund_notice::parse(webhook) {
            return refund_notice::handle(self, &notice);
        }
        self.verify(webhook)?;
        let event = webhook.json();
        let plaintext = self.decrypt(&event["resource"])?;
        let data: Value = serde_json::from_slice(&plaintext).unwrap_or_default();
        let payment = PaymentId::from_short(string(&data["out_trade_no"]));
        let Some(payment) = payment.filter(|_| data["mchid"] == self.merchant_id) else {
            return Ok(WebhookEvent::Nothing);
        };
        if event["event_type"] == "TRANSACTION.SUCCESS" {
            return trade_status(payment, &data).map(WebhookEvent::Status);
        }
        if !data["out_refund_no"].is_string() {
            return Ok(WebhookEvent::Nothing);
        }
        refund_status(payment, &data, string(&data["refund_status"])).map(WebhookEvent::Status)
    }

    fn receipt(&self, webhook: &Message) -> (u16, &'static str) {
        if refund_notice::parse(webhook).is_some() { (200, refund_notice::RECEIPT) } else { (204, "") }
    }

    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        let bill = self.parse(self.get(&format!("/v3/bill/tradebill?bill_date={day}&bill_type=ALL"))?)?;
        let url = string(&bill["download_url"]);
        let path = &url[url.find("/v3/").ok_or_else(|| missing("download_url"))?..];
        // The file is not signed, but its hash was.
        let response = self.send(Request::get(format!("{}{path}", self.api)).for_file())?;
        if !response.is_success() {
            return Err(failure(&response));
        }
        let hash = hex::encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, &response.message.body));
        if !hash.eq_ignore_ascii_case(string(&bill["hash_value"])) {
            return Err(VerifyError::Wrong.into());
        }
        Ok(response.message.body)
    }

    fn changes(&self, from_s: u64, read: ReadStatement) -> Result<Changes, Failure> {
        let fetch = |day| changes::entries(self.statement(day), &["NOSTATEMENTEXIST"], read);
        Changes::of_statement(from_s, self.context.transport.now_s(), BEIJING_OFFSET_H, fetch, |entry| {
            Ok(Origin::of_request(&entry.request, if entry.id.is_empty() { &entry.request } else { &entry.id }))
        })
    }
}

impl Wechatpay {
    fn order(&self, terms: &PaymentTerms, until_s: u64, purchase: &Purchase) -> Result<Value, Failure> {
        Ok(json!({
            "appid": self.app_id,
            "mchid": self.merchant_id,
            "description": purchase.summary(&self.context.title, DESCRIPTION_BYTES_MAX),
            "out_trade_no": terms.short_id()?,
            "time_expire": format_beijing_time(until_s, "%Y-%m-%dT%H:%M:%S+08:00"),
            "notify_url": self.context.webhook_url,
            "amount": { "total": terms.amount, "currency": terms.currency },
        }))
    }

    fn post_h5(&self, mut order: Value, phone: IpAddr) -> Result<Response, Failure> {
        order["scene_info"] =
            json!({ "payer_client_ip": phone.to_canonical().to_string(), "h5_info": { "type": "Wap" } });
        self.post("/v3/pay/transactions/h5", &order)
    }

    /// Decrypts a part of a message that WeChat Pay has signed, so a failure is the account's and not a forger's.
    fn decrypt(&self, resource: &Value) -> Result<Vec<u8>, Failure> {
        let encrypted = EncryptedResource {
            nonce: string(&resource["nonce"]),
            associated_data: string(&resource["associated_data"]),
            ciphertext: string(&resource["ciphertext"]),
        };
        wechatpay::decrypt(&self.api_v3_key.0, encrypted).map_err(|error| match error {
            VerifyError::Wrong => Failure::Blocked("the API v3 key does not decrypt WeChat Pay's messages".into()),
            other => other.into(),
        })
    }

    fn get(&self, path: &str) -> Result<Response, Failure> {
        self.send(Request::get(format!("{}{path}", self.api)))
    }

    fn get_trade(&self, number: &str) -> Result<Response, Failure> {
        self.get(&format!("{TRADES}/{number}?mchid={}", self.merchant_id))
    }

    fn post(&self, path: &str, body: &Value) -> Result<Response, Failure> {
        self.send(Request::json(format!("{}{path}", self.api), body))
    }

    fn send(&self, request: Request) -> Result<Response, Failure> {
        let random = generate::<[u8; 16]>(&SystemRandom::new()).map_err(|_| missing("randomness"))?;
        let (nonce, now_s) = (hex::encode(random.expose()), self.context.transport.now_s());
        let (method, path) = (request.method, &request.url[self.api.len()..]);
        let head = format!("{method}\n{path}\n{now_s}\n{nonce}\n");
        let signature = self.signer.sign(&[head.as_bytes(), &request.message.body, b"\n"].concat())?;
        let (merchant, serial) = (&self.merchant_id, &self.serial);
        let authorization = format!(
            "WECHATPAY2-SHA256-RSA2048 mchid=\"{merchant}\",nonce_str=\"{nonce}\",timestamp=\"{now_s}\",\
             serial_no=\"{serial}\",signature=\"{signature}\""
        );
        let mut request = request.header("authorization", authorization).header("accept", "application/json");
        // While an account migrates from certificates to public keys, this header selects the responses' key.
        if let Some(key) = self.keys.keys().find(|key| key.starts_with("PUB_KEY_ID_")) {
            request = request.header("wechatpay-serial", key);
        }
        self.context.transport.send(&request)
    }

    fn parse(&self, response: Response) -> Result<Value, Failure> {
        if !response.is_success() {
            return Err(failure(&response));
        }
        self.verify(&response.message)?;
        Ok(response.message.json())
    }

    fn verify(&self, message: &Message) -> Result<(), VerifyError> {
        let key_id = message.header("wechatpay-serial");
        let key = self.keys.get(key_id).ok_or(VerifyError::Key)?;
        let headers = Headers {
            timestamp: message.header("wechatpay-timestamp"),
            nonce: message.header("wechatpay-nonce"),
            signature: message.header("wechatpay-signature"),
        };
        wechatpay::check(key, headers, &message.body, self.context.transport.now_s())
    }
}

/// Returns whether WeChat Pay has signed a message wrongly on purpose, to see that it is rejected.
pub fn is_signature_test(message: &Message) -> bool {
    message.header("wechatpay-signature").starts_with("WECHATPAY/SIGNTEST/")
}

/// Returns whether the provider could see a phone at this address. An internal one is that of a proxy, and the H5 page
/// would refuse the buyer when it is too late for a QR code. Only a provider on loopback is called without TLS.
fn is_visible_to(api: &str, phone: IpAddr) -> bool {
    !api.starts_with("https://") || !super::is_internal(phone)
}

/// Returns the error code without underscores, because the documentation uses both spellings.
fn error_code(response: &Response) -> String {
    if response.is_success() {
        return String::new();
    }
    string(&response.message.json()["code"]).replace('_', "")
}

fn failure(response: &Response) -> Failure {
    let body = response.message.json();
    let reason = response.reason(string(&body["code"]), string(&body["message"]));
    match error_code(response).as_str() {
        "USERACCOUNTABNORMAL" | "TRADEOVERDUE" | "OUTTRADENOUSED" | "TRADEERROR" => Failure::Refused(reason),
        "NOTENOUGH" | "MCHNOTEXISTS" => Failure::Blocked(reason),
        _ => response.classify(reason),
    }
}

fn trade_status(payment: PaymentId, trade: &Value) -> Result<PaymentStatus, Failure> {
    match string(&trade["trade_state"]) {
        "SUCCESS" | "REFUND" => {
            // `payer_total` would exclude the part paid with coupons.
            let amount = integer(&trade["amount"]["total"])?;
            let currency = trade["amount"]["currency"].as_str().unwrap_or("CNY");
            Ok(paid(payment, vec![charge(id(&trade["transaction_id"])?, amount, currency)]))
        }
        "NOTPAY" | "USERPAYING" | "ACCEPT" | "PAYERROR" => Ok(awaiting(payment)),
        "CLOSED" | "REVOKED" => Ok(ended_unpaid(payment)),
        state => Err(unknown_status(state)),
    }
}

/// Describes a payment by one of its refunds.
fn refund_status(payment: PaymentId, refund: &Value, status: &str) -> Result<PaymentStatus, Failure> {
    let mut charge = charge(id(&refund["transaction_id"])?, integer(&refund["amount"]["total"])?, "CNY");
    let (name, amount) = (string(&refund["out_refund_no"]), integer(&refund["amount"]["refund"])?);
    // The money of a refund has left until WeChat Pay says otherwise.
    let state = refund_state(status).unwrap_or_else(|_| {
        charge.unknown_status = Some(reason("refund", status, ""));
        RefundState::Pending
    });
    match refund_number(name) {
        Some((_, number)) => charge.refunds.push(Refund { number, state, amount }),
        None => charge.outside.push(outside_refund(refund["refund_id"].as_str().unwrap_or(name), state, amount)),
    }
    Ok(paid(payment, vec![charge]))
}

/// An abnormal refund stays pending: its money has left, and the merchant decides where it goes.
fn refund_state(status: &str) -> Result<RefundState, Failure> {
    match status {
        "SUCCESS" => Ok(RefundState::Done),
        "CLOSED" => Ok(RefundState::Failed),
        "PROCESSING" | "ABNORMAL" => Ok(RefundState::Pending),
        _ => Err(unknown_status(status)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_of_a_proxy_gets_no_h5_page() {
        for (phone, is_visible) in [("203.0.113.7", true), ("::ffff:127.0.0.1", false), ("10.0.0.2", false)] {
            assert_eq!(is_visible_to("https://pay.example", phone.parse().unwrap()), is_visible, "{phone}");
        }
    }
}
