//! PayPal's Orders API, version 2. The buyer only approves, and no money moves until we capture. PayPal cannot look up
//! an order by our reference, so we find it by repeating its creation with the same request ID.

mod changes;
mod orders;
mod probe;
mod refunds;
mod statement;
mod webhook;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, OnceLock};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_units::lock;
use serde_json::{Value, json};

use super::changes::{Changes, ReadStatement};
use super::probe::{Probe, require};
use super::text::{format_hundredths, id, items, missing, parse_hundredths, reason, safe_id, string};
use super::wire::{Message, Request, Response};
use super::{
    Account, AccountContext, Date, Failure, NextAction, PaymentTerms, Purchase, RefundRequest, Secret, WebhookEvent,
    awaiting, charge, closed, ended_unpaid, paid, processing, refused,
};
use crate::PaymentId;
use crate::sandbox::{PaymentStatus, RefundState};

/// How long a request ID is relied on, with an hour's margin: PayPal forgets it after six hours, and repeating the
/// creation would then make a second order.
const KEY_TTL_S: u64 = 5 * 3_600;
/// A token is renewed this long before it expires.
const TOKEN_MARGIN_S: u64 = 60;
const CURRENCIES: &str =
    "AUD BRL CAD CHF CNY CZK DKK EUR GBP HKD HUF ILS JPY MXN MYR NOK NZD PHP PLN SEK SGD THB TWD USD";

pub struct Paypal {
    pub context: AccountContext,
    pub api: String,
    pub merchant_id: String,
    pub client_id: String,
    pub client_secret: Secret,
    pub webhook_id: String,
    /// The access token and its renewal time, in Unix seconds.
    pub token: Mutex<(String, u64)>,
    /// The cached certificates that sign webhooks, by name.
    pub certificates: Mutex<BTreeMap<String, String>>,
    pub orders: orders::Orders,
    /// The merchant whom the credentials' orders pay, once it has been looked up. `merchant_id` may be mistyped.
    pub payee: OnceLock<String>,
    pub has_seen_test_mode: AtomicBool,
}

impl Account for Paypal {
    fn begin(
        &self,
        terms: &PaymentTerms,
        _until_s: u64,
        purchase: &Purchase,
        _fee: Option<i64>,
    ) -> Result<NextAction, Failure> {
        if self.is_untraceable(terms) {
            return Ok(NextAction::Ended);
        }
        let order = self.order(terms, purchase)?.map_err(Failure::Refused)?;
        match string(&order["status"]) {
            "CREATED" | "PAYER_ACTION_REQUIRED" => {
                self.describe(&order, terms, purchase)?;
                let page = orders::page(&order).ok_or_else(|| missing("the page"))?;
                Ok(NextAction::Address(page.to_owned()))
            }
            "APPROVED" => Ok(self.page_to_revisit(terms.id).map_or(NextAction::Ended, NextAction::Address)),
            _ => Ok(NextAction::Ended),
        }
    }

    fn test(&self) -> Result<(), Failure> {
        require(&self.probe(&self.context.webhook_url)?)
    }

    fn probe(&self, webhook_url: &str) -> Result<Vec<Probe>, Failure> {
        probe::run(self, webhook_url)
    }

    fn has_seen_test_mode(&self) -> bool {
        self.has_seen_test_mode.load(Relaxed)
    }

    fn poll(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure> {
        // The order cannot be looked up any more. Report it as open, because a pending capture may still complete,
        // which a webhook would announce.
        if self.is_untraceable(terms) {
            return Ok(awaiting(terms.id));
        }
        // Forget the previous redirect. The capture below stores it again if it is still needed.
        if self.page_to_revisit(terms.id).is_some() {
            self.orders.pages.put(terms.id, "");
        }
        match self.order(terms, &Purchase::default())? {
            Ok(order) if order["status"] == "APPROVED" => self.capture(terms.id, &order),
            Ok(order) => self.order_status(terms.id, &order),
            Err(reason) => Ok(refused(terms.id, reason)),
        }
    }

    fn page_to_revisit(&self, payment: PaymentId) -> Option<String> {
        self.orders.pages.get(payment).filter(|page| !page.is_empty())
    }

    fn close(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure> {
        // An order cannot be voided. It is enough not to capture it.
        if self.is_untraceable(terms) {
            return Ok(ended_unpaid(terms.id));
        }
        match self.order(terms, &Purchase::default())? {
            Ok(order) => self.order_status(terms.id, &order).map(closed),
            Err(_) => Ok(ended_unpaid(terms.id)),
        }
    }

    fn refund(&self, refund: &RefundRequest) -> Result<PaymentStatus, Failure> {
        let RefundRequest { terms, number, .. } = refund;
        let mut capture = charge(safe_id(&refund.charge)?, terms.amount, &terms.currency);
        let body = json!({
            "amount": to_paypal(refund.amount, &terms.currency)?,
            "custom_id": format!("{}.{number}", terms.id),
        });
        let path = format!("/v2/payments/captures/{}/refund", capture.id);
        let response = self.post(&path, &format!("refund-{}-{number}", capture.id), &body)?;
        if matches!(error_code(&response).as_str(), "REFUND_AMOUNT_EXCEEDED" | "CAPTURE_FULLY_REFUNDED") {
            // The money is already refunded: either outside Onsale (such as in PayPal's dashboard) with the webhook
            // lost, or by an earlier attempt whose request ID PayPal has forgotten.
            self.list_refunds(&mut capture)?;
            let is_preempted = refund.is_preempted_by_outside_refunds(&capture);
            capture.refunds.retain(|it| it.number == *number);
            // Report the status instead of an error if outside refunds took the money, or this refund already exists.
            if is_preempted || !capture.refunds.is_empty() {
                return Ok(paid(terms.id, vec![capture]));
            }
        }
        let mut created = parse(response)?;
        if refund_state(&created) == RefundState::Pending || created["amount"].is_null() {
            let path = format!("/v2/payments/refunds/{}", id(&created["id"])?);
            created = self.get(&path).map_err(Failure::inconclusive)?;
        }
        refunds::add_own_refund(&mut capture, *number, &created)?;
        Ok(paid(terms.id, vec![capture]))
    }

    fn read_webhook(&self, webhook: &Message) -> Result<WebhookEvent, Failure> {
        webhook::handle(self, webhook)
    }

    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        statement::fetch(self, day)
    }

    fn changes(&self, from_s: u64, _: ReadStatement) -> Result<Changes, Failure> {
        changes::list(self, from_s)
    }

    fn look_up_charge(&self, charge: &str) -> Result<Option<PaymentStatus>, Failure> {
        let mut status = webhook::disputed_status(self, charge)?;
        for charge in status.iter_mut().flat_map(|it| &mut it.charges) {
            self.list_refunds(charge)?;
            if let Some(case) = self.latest_dispute(&charge.id)? {
                refunds::add_dispute(charge, &case)?;
            }
        }
        Ok(status)
    }
}

impl Paypal {
    /// Returns whether the order's request ID may have expired and its order ID is not cached.
    fn is_untraceable(&self, terms: &PaymentTerms) -> bool {
        self.context.transport.now_s() > terms.started_s + KEY_TTL_S && self.orders.ids.get(terms.id).is_none()
    }

    /// Reads an object that may not exist.
    fn find(&self, path: &str) -> Result<Option<Value>, Failure> {
        let response = self.send(|| Request::get(format!("{}{path}", self.api)))?;
        (response.status != 404).then(|| parse(response).inspect(|object| self.note_mode(object))).transpose()
    }

    /// Remembers that an object from the API links to PayPal's sandbox.
    fn note_mode(&self, object: &Value) {
        let is_test = items(&object["links"]).iter().any(|it| super::config::is_test_host(string(&it["href"])));
        self.has_seen_test_mode.fetch_or(is_test, Relaxed);
    }

    fn get(&self, path: &str) -> Result<Value, Failure> {
        parse(self.send(|| Request::get(format!("{}{path}", self.api)))?)
    }

    fn post(&self, path: &str, key: &str, body: &Value) -> Result<Response, Failure> {
        self.send(|| {
            Request::json(format!("{}{path}", self.api), body)
                .header("paypal-request-id", key)
                .header("prefer", "return=representation")
        })
    }

    /// Sends a request, and retries once with a new token if PayPal has revoked the old one.
    fn send(&self, request: impl Fn() -> Request) -> Result<Response, Failure> {
        let send = || {
            let bearer = format!("Bearer {}", self.token()?);
            self.context.transport.send(&request().header("authorization", bearer))
        };
        let response = send()?;
        if response.status != 401 {
            return Ok(response);
        }
        self.forget_token();
        send()
    }

    fn forget_token(&self) {
        *lock(&self.token) = Default::default();
    }

    fn token(&self) -> Result<String, Failure> {
        let now_s = self.context.transport.now_s();
        let (cached, until_s) = lock(&self.token).clone();
        if now_s < until_s {
            return Ok(cached);
        }
        let basic = STANDARD.encode(format!("{}:{}", self.client_id, self.client_secret.0));
        let url = format!("{}/v1/oauth2/token", self.api);
        let request = Request::form(url, "grant_type=client_credentials".into())
            .header("authorization", format!("Basic {basic}"));
        let grant = parse(self.context.transport.send(&request)?).map_err(Failure::inconclusive)?;
        let token = grant["access_token"].as_str().ok_or_else(|| missing("the token"))?;
        let ttl_s = grant["expires_in"].as_u64().unwrap_or(0).saturating_sub(TOKEN_MARGIN_S);
        *lock(&self.token) = (token.to_owned(), now_s.saturating_add(ttl_s));
        Ok(token.to_owned())
    }
}

fn error_code(response: &Response) -> String {
    let body = response.message.json();
    let names = [&body["details"][0]["issue"], &body["name"], &body["error"]];
    names.into_iter().find_map(Value::as_str).unwrap_or("").to_owned()
}

fn error_reason(response: &Response) -> String {
    let body = response.message.json();
    let texts = [&body["details"][0]["description"], &body["message"], &body["error_description"]];
    response.reason(&error_code(response), texts.into_iter().find_map(Value::as_str).unwrap_or(""))
}

fn parse(response: Response) -> Result<Value, Failure> {
    if !response.is_success() {
        let reason = error_reason(&response);
        return Err(match error_code(&response).as_str() {
            "REFUND_FAILED_INSUFFICIENT_FUNDS"
            | "PENDING_CAPTURE"
            | "PAYEE_ACCOUNT_RESTRICTED"
            | "TRANSACTION_DISPUTED" => Failure::Blocked(reason),
            "PREVIOUS_REQUEST_IN_PROGRESS" | "DUPLICATE_REQUEST_ID" => Failure::Unknown(reason),
            _ => response.classify(reason),
        });
    }
    Some(response.message.json()).filter(Value::is_object).ok_or_else(|| missing("the body"))
}

fn link<'a>(object: &'a Value, relation: &str) -> Option<&'a str> {
    items(&object["links"]).iter().find(|link| link["rel"] == relation)?["href"].as_str()
}

fn capture_status(payment: PaymentId, capture: &Value) -> Result<PaymentStatus, Failure> {
    match string(&capture["status"]) {
        "COMPLETED" | "PARTIALLY_REFUNDED" | "REFUNDED" | "REVERSED" => {
            let (amount, currency) = from_paypal(&capture["amount"])?;
            Ok(paid(payment, vec![charge(id(&capture["id"])?, amount, currency)]))
        }
        "PENDING" => Ok(processing(payment)),
        status @ ("DECLINED" | "DENIED" | "FAILED") => {
            Ok(refused(payment, reason(status, string(&capture["status_details"]["reason"]), "")))
        }
        _ => Err(missing("the status of a capture")),
    }
}

fn refund_state(refund: &Value) -> RefundState {
    match string(&refund["status"]) {
        "COMPLETED" => RefundState::Done,
        "FAILED" | "CANCELLED" => RefundState::Failed,
        _ => RefundState::Pending,
    }
}

/// Converts minor units to PayPal's money object. We count HUF and TWD in hundredths, but PayPal accepts no decimals
/// for them: 150000 becomes "1500", and 150050 is refused.
pub(crate) fn to_paypal(amount: i64, currency: &str) -> Result<Value, Failure> {
    let refused = |reason| Err(Failure::Refused(format!("{currency} {reason}")));
    let value = match currency {
        "JPY" => amount.to_string(),
        "HUF" | "TWD" if amount % 100 == 0 => (amount / 100).to_string(),
        "HUF" | "TWD" => return refused("must be a whole amount at PayPal"),
        _ if CURRENCIES.split(' ').any(|code| code == currency) => format_hundredths(amount),
        _ => return refused("is not supported by PayPal"),
    };
    Ok(json!({ "currency_code": currency, "value": value }))
}

fn from_paypal(money: &Value) -> Result<(i64, &str), Failure> {
    let amount = parse_hundredths(string(&money["value"]))?;
    match string(&money["currency_code"]) {
        // The yen has no minor unit, so undo the scaling to hundredths.
        "JPY" => Ok((amount / 100, "JPY")),
        currency => Ok((amount, currency)),
    }
}
