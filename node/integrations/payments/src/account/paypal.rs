//! PayPal's Orders API, version 2. The buyer only approves, and no money moves until we capture. PayPal cannot find an order
//! by our reference, so the order is found by repeating its creation under the same request id.

mod news;
mod orders;
mod returns;
mod statement;

use std::collections::BTreeMap;
use std::sync::Mutex;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::known::lock;
use super::text::{decimal, hundredths, id, items, missing, plain, reason, word};
use super::wire::{Answer, Message, Request};
use super::{
    Account, Begun, Date, Failure, Heard, Purchase, Refunding, Secret, Shop, Terms, charge, closed,
    paid, processing, refused, unpaid,
};
use crate::PaymentId;
use crate::sandbox::{RefundState, Standing};

/// PayPal keeps the request id of an order for six hours. After that a repeated creation would make a second order.
const KEY_LIFE_S: u64 = 5 * 3_600;
/// A token is renewed this long before its end.
const TOKEN_MARGIN_S: u64 = 60;
const CURRENCIES: &str = "AUD BRL CAD CHF CNY CZK DKK EUR GBP HKD HUF ILS JPY MXN MYR NOK NZD PHP PLN SEK SGD THB TWD USD";

pub struct Paypal {
    pub shop: Shop,
    pub api: String,
    pub merchant_id: String,
    pub client_id: String,
    pub client_secret: Secret,
    pub webhook_id: String,
    /// The access token and the second until which it is used.
    pub token: Mutex<(String, u64)>,
    /// The certificates that sign callbacks, by their names.
    pub certificates: Mutex<BTreeMap<String, String>>,
    pub orders: orders::Orders,
}

impl Account for Paypal {
    fn begin_for(
        &self,
        terms: &Terms,
        _until_s: u64,
        purchase: &Purchase,
    ) -> Result<Begun, Failure> {
        if self.is_forgotten(terms) {
            return Ok(Begun::Ended);
        }
        let order = self.order(terms, purchase)?.map_err(Failure::Refused)?;
        match word(&order["status"]) {
            "CREATED" | "PAYER_ACTION_REQUIRED" => {
                self.describe(&order, terms, purchase)?;
                let page = orders::page(&order).ok_or_else(|| missing("the page"))?;
                Ok(Begun::Address(page.to_owned()))
            }
            "APPROVED" => Ok(self
                .page_to_revisit(terms.id)
                .map_or(Begun::Ended, Begun::Address)),
            _ => Ok(Begun::Ended),
        }
    }

    fn test(&self) -> Result<(), Failure> {
        lock(&self.token).1 = 0;
        self.token()?;
        match self.find(&format!("{}?page_size=1", returns::DISPUTES)) {
            Err(Failure::Blocked(why)) => Err(Failure::Blocked(format!(
                "the PayPal app cannot read disputes. Switch on Disputes in its features. {why}"
            ))),
            found => found.map(drop),
        }
    }

    fn ask(&self, terms: &Terms) -> Result<Standing, Failure> {
        // A capture may still be pending. Its webhook reports the result.
        if self.is_forgotten(terms) {
            return Ok(unpaid(terms.id, true));
        }
        if self.page_to_revisit(terms.id).is_some() {
            self.orders.pages.put(terms.id, "");
        }
        match self.order(terms, &Purchase::default())? {
            Ok(order) if order["status"] == "APPROVED" => self.capture(terms.id, &order),
            Ok(order) => self.standing(terms.id, &order),
            Err(why) => Ok(refused(terms.id, why)),
        }
    }

    fn page_to_revisit(&self, payment: PaymentId) -> Option<String> {
        self.orders
            .pages
            .get(payment)
            .filter(|page| !page.is_empty())
    }

    fn close(&self, terms: &Terms) -> Result<Standing, Failure> {
        // An order cannot be voided. It is enough not to capture it.
        if self.is_forgotten(terms) {
            return Ok(unpaid(terms.id, false));
        }
        match self.order(terms, &Purchase::default())? {
            Ok(order) => self.standing(terms.id, &order).map(closed),
            Err(_) => Ok(unpaid(terms.id, false)),
        }
    }

    fn refund(&self, refund: &Refunding) -> Result<Standing, Failure> {
        let Refunding { terms, number, .. } = refund;
        let mut known = charge(plain(&refund.charge)?, terms.amount, &terms.currency);
        let body = json!({
            "amount": to_theirs(refund.amount, &terms.currency)?,
            "custom_id": format!("{}.{number}", terms.id),
        });
        let path = format!("/v2/payments/captures/{}/refund", known.id);
        let answer = self.post(&path, &format!("refund-{}-{number}", known.id), &body)?;
        if matches!(
            issue(&answer).as_str(),
            "REFUND_AMOUNT_EXCEEDED" | "CAPTURE_FULLY_REFUNDED"
        ) {
            // The webhook of an outside refund may be lost, or our own request ID forgotten.
            self.list_refunds(&mut known)?;
            let is_displaced = refund.is_displaced(&known);
            known.refunds.retain(|known| known.number == *number);
            if is_displaced || !known.refunds.is_empty() {
                return Ok(paid(terms.id, vec![known]));
            }
        }
        let mut made = read(answer)?;
        if refund_state(&made) == RefundState::Pending || made["amount"].is_null() {
            let path = format!("/v2/payments/refunds/{}", id(&made["id"])?);
            made = self.get(&path).map_err(Failure::undecided)?;
        }
        returns::add_own(&mut known, *number, &made)?;
        Ok(paid(terms.id, vec![known]))
    }

    fn hear(&self, news: &Message) -> Result<Heard, Failure> {
        news::hear(self, news)
    }

    fn receipt(&self) -> (u16, &'static str) {
        (200, "")
    }

    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        statement::fetch(self, day)
    }
}

impl Paypal {
    fn is_forgotten(&self, terms: &Terms) -> bool {
        self.shop.wire.now_s() > terms.started_s + KEY_LIFE_S
            && self.orders.ids.get(terms.id).is_none()
    }

    /// Reads an object that may not exist.
    fn find(&self, path: &str) -> Result<Option<Value>, Failure> {
        let answer = self.send(|| Request::get(format!("{}{path}", self.api)))?;
        (answer.status != 404).then(|| read(answer)).transpose()
    }

    fn get(&self, path: &str) -> Result<Value, Failure> {
        read(self.send(|| Request::get(format!("{}{path}", self.api)))?)
    }

    fn post(&self, path: &str, key: &str, body: &Value) -> Result<Answer, Failure> {
        self.send(|| {
            Request::json(format!("{}{path}", self.api), body)
                .header("paypal-request-id", key)
                .header("prefer", "return=representation")
        })
    }

    /// Sends a request, and once more with a new token if PayPal has ended the old one early.
    fn send(&self, request: impl Fn() -> Request) -> Result<Answer, Failure> {
        let send = || {
            let bearer = format!("Bearer {}", self.token()?);
            self.shop
                .wire
                .send(&request().header("authorization", bearer))
        };
        let answer = send()?;
        if answer.status != 401 {
            return Ok(answer);
        }
        lock(&self.token).1 = 0;
        send()
    }

    fn token(&self) -> Result<String, Failure> {
        let now_s = self.shop.wire.now_s();
        let (known, until_s) = lock(&self.token).clone();
        if now_s < until_s {
            return Ok(known);
        }
        let basic = STANDARD.encode(format!("{}:{}", self.client_id, self.client_secret.0));
        let url = format!("{}/v1/oauth2/token", self.api);
        let request = Request::form(url, "grant_type=client_credentials".into())
            .header("authorization", format!("Basic {basic}"));
        let given = read(self.shop.wire.send(&request)?).map_err(Failure::undecided)?;
        let token = given["access_token"]
            .as_str()
            .ok_or_else(|| missing("the token"))?;
        let life_s = given["expires_in"]
            .as_u64()
            .unwrap_or(0)
            .saturating_sub(TOKEN_MARGIN_S);
        *lock(&self.token) = (token.to_owned(), now_s.saturating_add(life_s));
        Ok(token.to_owned())
    }
}

/// Returns the most exact name that PayPal gives a refusal.
fn issue(answer: &Answer) -> String {
    let body = answer.message.json();
    let names = [&body["details"][0]["issue"], &body["name"], &body["error"]];
    names
        .into_iter()
        .find_map(Value::as_str)
        .unwrap_or("")
        .to_owned()
}

fn reason_of(answer: &Answer) -> String {
    let body = answer.message.json();
    let texts = [
        &body["details"][0]["description"],
        &body["message"],
        &body["error_description"],
    ];
    answer.reason(
        &issue(answer),
        texts.into_iter().find_map(Value::as_str).unwrap_or(""),
    )
}

fn read(answer: Answer) -> Result<Value, Failure> {
    if !answer.is_success() {
        let why = reason_of(&answer);
        return Err(match issue(&answer).as_str() {
            "REFUND_FAILED_INSUFFICIENT_FUNDS"
            | "PENDING_CAPTURE"
            | "PAYEE_ACCOUNT_RESTRICTED"
            | "TRANSACTION_DISPUTED" => Failure::Blocked(why),
            "PREVIOUS_REQUEST_IN_PROGRESS" | "DUPLICATE_REQUEST_ID" => Failure::Unknown(why),
            _ => answer.classify(why),
        });
    }
    Some(answer.message.json())
        .filter(Value::is_object)
        .ok_or_else(|| missing("the body"))
}

fn link<'a>(object: &'a Value, relation: &str) -> Option<&'a str> {
    let mut links = items(&object["links"]).iter();
    links.find(|link| link["rel"] == relation)?["href"].as_str()
}

/// Returns what a capture means for its payment.
fn captured(payment: PaymentId, capture: &Value) -> Result<Standing, Failure> {
    match word(&capture["status"]) {
        "COMPLETED" | "PARTIALLY_REFUNDED" | "REFUNDED" | "REVERSED" => {
            let (amount, currency) = to_ours(&capture["amount"])?;
            Ok(paid(
                payment,
                vec![charge(id(&capture["id"])?, amount, currency)],
            ))
        }
        "PENDING" => Ok(processing(payment)),
        status @ ("DECLINED" | "DENIED" | "FAILED") => Ok(refused(
            payment,
            reason(status, word(&capture["status_details"]["reason"]), ""),
        )),
        _ => Err(missing("the status of a capture")),
    }
}

fn refund_state(refund: &Value) -> RefundState {
    match word(&refund["status"]) {
        "COMPLETED" => RefundState::Done,
        "FAILED" | "CANCELLED" => RefundState::Failed,
        _ => RefundState::Pending,
    }
}

pub fn to_theirs(amount: i64, currency: &str) -> Result<Value, Failure> {
    let refused = |why| Err(Failure::Refused(format!("{currency} {why}")));
    let value = match currency {
        "JPY" => amount.to_string(),
        "HUF" | "TWD" if amount % 100 == 0 => (amount / 100).to_string(),
        "HUF" | "TWD" => return refused("must be a whole amount at PayPal"),
        _ if CURRENCIES.split(' ').any(|known| known == currency) => decimal(amount),
        _ => return refused("is not supported by PayPal"),
    };
    Ok(json!({ "currency_code": currency, "value": value }))
}

fn to_ours(money: &Value) -> Result<(i64, &str), Failure> {
    let (amount, currency) = (
        hundredths(word(&money["value"]))?,
        word(&money["currency_code"]),
    );
    Ok((
        if currency == "JPY" {
            amount / 100
        } else {
            amount
        },
        currency,
    ))
}
