//! PayPal's Orders API, version 2. The buyer only approves, and no money moves until we capture. PayPal cannot find an order
//! by our reference, so the order is found by repeating its creation under the same request id.

mod news;
mod statement;

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::text::{decimal, hundredths, id, items, missing, plain, word};
use super::wire::{Answer, Message, Request};
use super::{
    Account, Begun, Date, Failure, Heard, Refunding, Secret, Shop, Terms, charge, paid, unpaid,
};
use crate::PaymentId;
use crate::sandbox::{Charge, RefundState, Standing};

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
}

impl Account for Paypal {
    fn begin(&self, terms: &Terms, _until_s: u64) -> Result<Begun, Failure> {
        if self.is_forgotten(terms) {
            return Ok(Begun::Ended);
        }
        let order = self.order(terms)??;
        if !matches!(word(&order["status"]), "CREATED" | "PAYER_ACTION_REQUIRED") {
            return Ok(Begun::Ended);
        }
        let page = link(&order, "payer-action").or_else(|| link(&order, "approve"));
        Ok(Begun::Address(
            page.ok_or_else(|| missing("the page"))?.to_owned(),
        ))
    }

    fn ask(&self, terms: &Terms) -> Result<Standing, Failure> {
        if self.is_forgotten(terms) {
            return Ok(unpaid(terms.id, false));
        }
        let order = self.order(terms)??;
        if order["status"] != "APPROVED" {
            return standing(terms.id, &order);
        }
        let path = format!("/v2/checkout/orders/{}", id(&order["id"])?);
        let key = format!("capture-{}", terms.id);
        let answer = self.post(&format!("{path}/capture"), &key, &json!({}))?;
        let order = match (answer.status, issue(&answer).as_str()) {
            (422, "ORDER_ALREADY_CAPTURED") => self.get(&path)?,
            // The buyer's means of payment was refused. The payment ends, and the shop may begin another.
            (422, "INSTRUMENT_DECLINED" | "PAYER_CANNOT_PAY" | "TRANSACTION_REFUSED") => {
                return Ok(unpaid(terms.id, false));
            }
            _ => read(answer)?,
        };
        standing(terms.id, &order)
    }

    fn close(&self, terms: &Terms) -> Result<Standing, Failure> {
        // An order cannot be voided. It is enough not to capture it.
        if self.is_forgotten(terms) {
            return Ok(unpaid(terms.id, false));
        }
        match self.order(terms)? {
            Ok(order) => Ok(Standing {
                is_open: false,
                ..standing(terms.id, &order)?
            }),
            Err(_) => Ok(unpaid(terms.id, false)),
        }
    }

    fn refund(&self, refund: &Refunding) -> Result<Standing, Failure> {
        let Refunding {
            terms,
            charge,
            number,
            amount,
            ..
        } = refund;
        let body = json!({
            "amount": to_theirs(*amount, &terms.currency)?,
            "custom_id": format!("{}.{number}", terms.id),
        });
        let path = format!("/v2/payments/captures/{}/refund", plain(charge)?);
        let mut made = read(self.post(&path, &format!("refund-{charge}-{number}"), &body)?)?;
        if refund_state(&made) == RefundState::Pending {
            made = self.get(&format!("/v2/payments/refunds/{}", id(&made["id"])?))?;
        }
        let paid = to_ours(&made["amount"]).map(|(amount, _)| amount);
        refund.found(refund_state(&made), paid)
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
    }

    /// Returns the payment's one order as it is now, and creates it if there is none. The inner error means that there is
    /// none and will be none.
    fn order(&self, terms: &Terms) -> Result<Result<Value, Failure>, Failure> {
        let (payment, back) = (terms.id.to_string(), (self.shop.back)(terms));
        let amount = match to_theirs(terms.amount, &terms.currency) {
            Ok(amount) => amount,
            Err(why) => return Ok(Err(why)),
        };
        let body = json!({
            "intent": "CAPTURE",
            "purchase_units": [{
                "custom_id": payment,
                // PayPal captures an invoice once, whatever becomes of request ids.
                "invoice_id": payment,
                "description": self.shop.title,
                "amount": amount,
            }],
            "payment_source": { "paypal": { "experience_context": {
                "return_url": back,
                "cancel_url": back,
                "user_action": "PAY_NOW",
                "shipping_preference": "NO_SHIPPING",
                "payment_method_preference": "IMMEDIATE_PAYMENT_REQUIRED",
            }}},
        });
        let answer = self.post("/v2/checkout/orders", &format!("order-{payment}"), &body)?;
        // A duplicate means that an order exists, which may be paid.
        if matches!(answer.status, 400 | 422) && !issue(&answer).starts_with("DUPLICATE") {
            return Ok(read(answer));
        }
        let made = read(answer)?;
        self.get(&format!("/v2/checkout/orders/{}", id(&made["id"])?))
            .map(Ok)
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
        let given = read(self.shop.wire.send(&request)?)?;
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

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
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

fn read(answer: Answer) -> Result<Value, Failure> {
    if !answer.is_success() {
        return Err(answer.failure(&issue(&answer)));
    }
    Some(answer.message.json())
        .filter(Value::is_object)
        .ok_or_else(|| missing("the body"))
}

fn link<'a>(object: &'a Value, relation: &str) -> Option<&'a str> {
    let mut links = items(&object["links"]).iter();
    links.find(|link| link["rel"] == relation)?["href"].as_str()
}

fn standing(payment: PaymentId, order: &Value) -> Result<Standing, Failure> {
    let captures = items(&order["purchase_units"][0]["payments"]["captures"]);
    let charges = captures
        .iter()
        .filter_map(|capture| taken(capture).transpose());
    let charges = charges.collect::<Result<Vec<_>, _>>()?;
    if !charges.is_empty() {
        return Ok(paid(payment, charges));
    }
    match word(&order["status"]) {
        "COMPLETED" if captures.is_empty() => Err(missing("the capture of a completed order")),
        "COMPLETED" => Ok(unpaid(
            payment,
            captures.iter().any(|one| one["status"] == "PENDING"),
        )),
        status => Ok(unpaid(payment, status != "VOIDED")),
    }
}

/// Returns a capture as a charge, if its money has come.
fn taken(capture: &Value) -> Result<Option<Charge>, Failure> {
    if !matches!(
        word(&capture["status"]),
        "COMPLETED" | "PARTIALLY_REFUNDED" | "REFUNDED"
    ) {
        return Ok(None);
    }
    let (amount, currency) = to_ours(&capture["amount"])?;
    Ok(Some(charge(id(&capture["id"])?, amount, currency)))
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
