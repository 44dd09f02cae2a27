//! Stripe Checkout, on a merchant's own account or a connected one. A webhook is used only to decide which object to
//! fetch, so its API version and its age do not matter.
//!
//! An *outside refund* is one that Onsale did not request, such as one made in the dashboard of the provider.

mod amounts;
mod changes;
mod charges;
mod checkout;
mod probe;
mod sessions;
mod statement;

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use serde_json::Value;

pub use self::amounts::Connect;
use self::amounts::from_stripe;
pub(crate) use self::amounts::{chargeable, to_stripe};
use self::charges::{add_refund, refund_number, refund_state};
use super::changes::{Changes, ReadStatement};
use super::probe::{Probe, require};
use super::text::{id, missing, query, safe_id, string};
use super::wire::{Message, Request, Response};
use super::{
    Account, AccountContext, Date, Failure, NextAction, PaymentTerms, Purchase, RefundRequest, Secret, WebhookEvent,
    awaiting, charge, closed, ended_unpaid, paid, refused,
};
use crate::PaymentId;
use crate::sandbox::{PaymentStatus, RefundState};
use crate::signature;

const VERSION: &str = "2024-06-20";
/// Stripe keeps an idempotency key for a day. After that a repeated creation would make a second session.
const KEY_TTL_S: u64 = 23 * 3_600;
/// The number of idempotency keys to try. Stripe replays a stored failure for a used key.
const KEYS_MAX: u32 = 4;
const KEYS_EXHAUSTED: &str = "Stripe has stored a failure for every idempotency key tried";

pub struct Stripe {
    pub context: AccountContext,
    pub api: String,
    pub secret_key: Secret,
    pub webhook_secret: Secret,
    pub connect: Option<Connect>,
    pub sessions: sessions::Sessions,
    pub has_seen_test_mode: AtomicBool,
}

impl Account for Stripe {
    fn begin(
        &self,
        terms: &PaymentTerms,
        _until_s: u64,
        purchase: &Purchase,
        fee: Option<i64>,
    ) -> Result<NextAction, Failure> {
        // A session lasts at least 30 minutes, so we set no expiry and expire it explicitly when its hold ends.
        if self.is_key_expired(terms) {
            return Ok(NextAction::Ended);
        }
        let fee = fee.unwrap_or_else(|| self.current_fee(terms));
        let session = match self.cached_session(terms)? {
            Some(session) => session,
            None => self.create_session(terms, purchase, fee)?.map_err(Failure::Refused)?,
        };
        self.note_mode(&session);
        match (string(&session["status"]), session["url"].as_str()) {
            ("open", Some(url)) => Ok(NextAction::Address(url.to_owned())),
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
        if self.is_key_expired(terms) {
            return self.search(terms.id);
        }
        let session = match self.find_session(terms) {
            // The buyer has not opened the page yet. An unchargeable amount falls through, to be reported as refused.
            Ok(None) if chargeable(terms.amount, &terms.currency).is_ok() => return Ok(awaiting(terms.id)),
            lookup => self.or_create(terms, lookup)?,
        };
        match session {
            Ok(session) => self.session_status(terms.id, &session),
            Err(reason) => Ok(refused(terms.id, reason)),
        }
    }

    fn close(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure> {
        if self.is_key_expired(terms) {
            return self.search(terms.id);
        }
        // Create the session even if there is none yet. That uses up its idempotency key, so a lagging node cannot open
        // a new payment page.
        let Ok(mut session) = self.or_create(terms, self.find_session(terms))? else {
            return Ok(ended_unpaid(terms.id));
        };
        if session["status"] == "open" {
            let path = format!("/v1/checkout/sessions/{}", id(&session["id"])?);
            let expire = Request::form(format!("{}{path}/expire", self.api), String::new());
            session = match parse(self.send(expire)?) {
                // The buyer may have completed the session in the meantime.
                Err(Failure::Refused(reason)) => Some(self.get(&path)?)
                    .filter(|session| session["status"] != "open")
                    .ok_or(Failure::Refused(reason))?,
                other => other?,
            };
        }
        self.session_status(terms.id, &session).map(closed)
    }

    fn refund(&self, refund: &RefundRequest) -> Result<PaymentStatus, Failure> {
        let RefundRequest { terms, number, .. } = refund;
        let amount = to_stripe(refund.amount, &terms.currency)?;
        let mut fields = vec![
            ("charge", refund.charge.clone()),
            ("amount", amount.to_string()),
            ("metadata[order]", terms.id.to_string()),
            ("metadata[number]", number.to_string()),
        ];
        if self.connect.is_some() {
            fields.push(("refund_application_fee", "true".into()));
        }
        let mut key = format!("refund-{}-{number}", refund.charge);
        for _ in 0..KEYS_MAX {
            // The key of an earlier attempt may have expired, so check the list of refunds first.
            let mut current = charge(&refund.charge, terms.amount, &terms.currency);
            self.list_refunds(&mut current).map_err(Failure::inconclusive)?;
            let is_preempted = refund.is_preempted_by_outside_refunds(&current);
            current.refunds.retain(|it| it.number == *number);
            // Send nothing if outside refunds took the money, or this refund already exists.
            if is_preempted || !current.refunds.is_empty() {
                return Ok(paid(terms.id, vec![current]));
            }
            let response = self.post("/v1/refunds", &key, query(fields.clone()))?;
            // Whether a charge has a fee depends on the settings at its time, which only Stripe knows.
            let has_no_fee = response.status == 400
                && string(&response.message.json()["error"]["message"]).contains("no application fee");
            if has_no_fee {
                fields.retain(|(name, _)| *name != "refund_application_fee");
            } else if !is_key_conflict(&response) {
                add_refund(&mut current, &parse(response)?)?;
                return Ok(paid(terms.id, vec![current]));
            }
            // The key is now tied to other parameters, so the next attempt needs a new one.
            key.push('+');
        }
        Err(Failure::Unknown(KEYS_EXHAUSTED.into()))
    }

    fn read_webhook(&self, webhook: &Message) -> Result<WebhookEvent, Failure> {
        let header = webhook.header("stripe-signature");
        let now_s = self.context.transport.now_s();
        signature::stripe::check(&self.webhook_secret.0, header, &webhook.body, now_s)?;
        let event = webhook.json();
        // A platform's endpoint gets the events of all its connected accounts under one secret.
        if event["account"].as_str() != self.connect.as_ref().map(|it| it.account.as_str()) {
            return Ok(WebhookEvent::Nothing);
        }
        // A live endpoint also gets the test events of connected accounts, whose objects a live key cannot read.
        if event["livemode"] == false && self.secret_key.0.contains("_live_") {
            return Ok(WebhookEvent::Nothing);
        }
        let object = &event["data"]["object"];
        let charge = match string(&object["object"]) {
            "checkout.session" => {
                let Some(payment) = payment_id(object) else {
                    return Ok(WebhookEvent::Nothing);
                };
                self.sessions.remember(object);
                return self.session_status(payment, object).map(WebhookEvent::Status);
            }
            // The response to our request had the same information, and a cancelled event causes thousands of these.
            "refund"
                if event["type"] == "refund.created"
                    && refund_number(object).is_some()
                    && refund_state(object) != RefundState::Failed =>
            {
                return Ok(WebhookEvent::Nothing);
            }
            "charge" => &object["id"],
            "refund" | "dispute" if object["charge"].is_string() => &object["charge"],
            _ => return Ok(WebhookEvent::Nothing),
        };
        let status = self.fetch_charge(id(charge)?, object["object"] == "refund")?;
        Ok(status.map_or(WebhookEvent::Nothing, WebhookEvent::Status))
    }

    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        statement::fetch(self, day)
    }

    fn changes(&self, from_s: u64, _: ReadStatement) -> Result<Changes, Failure> {
        changes::list(self, from_s)
    }

    fn look_up_charge(&self, charge: &str) -> Result<Option<PaymentStatus>, Failure> {
        self.fetch_charge(safe_id(charge)?, true)
    }
}

impl Stripe {
    fn send(&self, mut request: Request) -> Result<Response, Failure> {
        if let Some(connect) = &self.connect {
            request = request.header("stripe-account", &connect.account);
        }
        self.send_as_key_owner(request)
    }

    /// Sends a request about the key's own account, which for a connected account is the platform.
    fn send_as_key_owner(&self, request: Request) -> Result<Response, Failure> {
        let request =
            request.header("authorization", format!("Bearer {}", self.secret_key.0)).header("stripe-version", VERSION);
        self.context.transport.send(&request)
    }

    fn get(&self, path: &str) -> Result<Value, Failure> {
        let response = self.send(Request::get(format!("{}{path}", self.api)))?;
        match (response.status, parse(response)) {
            // Stripe does not always name the missing permission.
            (403, Err(Failure::Blocked(reason))) => {
                let objects = path.split(['/', '?']).nth(2).unwrap_or(path);
                Err(Failure::Blocked(format!("cannot read {objects}: {reason}")))
            }
            (_, result) => result,
        }
    }

    /// Remembers that an object from the API is a test object.
    fn note_mode(&self, object: &Value) {
        self.has_seen_test_mode.fetch_or(object["livemode"] == false, Relaxed);
    }

    fn post(&self, path: &str, key: &str, body: String) -> Result<Response, Failure> {
        self.send(Request::form(format!("{}{path}", self.api), body).header("idempotency-key", key))
    }

    fn is_key_expired(&self, terms: &PaymentTerms) -> bool {
        self.context.transport.now_s() > terms.started_s + KEY_TTL_S
    }

    /// Falls back on idempotent creation if the lookup found no session or was refused. The inner error is Stripe's
    /// reason for refusing to create one.
    fn or_create(
        &self,
        terms: &PaymentTerms,
        lookup: Result<Option<Value>, Failure>,
    ) -> Result<Result<Value, String>, Failure> {
        match lookup {
            Ok(Some(session)) => Ok(Ok(session)),
            Ok(None) | Err(Failure::Refused(_)) => {
                self.create_session(terms, &Purchase::default(), self.current_fee(terms))
            }
            Err(error) => Err(error),
        }
    }

    fn current_fee(&self, terms: &PaymentTerms) -> i64 {
        self.connect.as_ref().map_or(0, |it| it.fee(terms))
    }

    fn list(
        &self,
        path: &str,
        pages_max: usize,
        mut visit: impl FnMut(&Value) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut after = String::new();
        for _ in 0..pages_max {
            let page = self.get(&format!("{path}&limit=100{after}"))?;
            let items = page["data"].as_array().ok_or_else(|| missing("a list"))?;
            items.iter().try_for_each(&mut visit)?;
            match items.last().filter(|_| page["has_more"] == true) {
                Some(last) => after = format!("&starting_after={}", id(&last["id"])?),
                None => return Ok(()),
            }
        }
        Err(Failure::Unknown("Stripe returned too many pages".into()))
    }
}

fn parse(response: Response) -> Result<Value, Failure> {
    let body = response.message.json();
    if !response.is_success() {
        let error = &body["error"];
        let code = error["code"].as_str().unwrap_or(string(&error["type"]));
        let param = error["param"].as_str().map(|name| format!(" in {name}"));
        let reason = response.reason(&format!("{code}{}", param.unwrap_or_default()), string(&error["message"]));
        return Err(match code {
            "rate_limit" => Failure::Limited(reason),
            "balance_insufficient" | "insufficient_funds" => Failure::Blocked(reason),
            _ => response.classify(reason),
        });
    }
    Some(body).filter(|body| body["object"].is_string()).ok_or_else(|| missing("the body"))
}

fn is_replay(response: &Response) -> bool {
    response.message.header("idempotent-replayed") == "true"
}

/// Returns whether a finished request has used the idempotency key with other parameters.
fn is_key_conflict(response: &Response) -> bool {
    response.status == 400 && response.message.json()["error"]["type"] == "idempotency_error"
}

/// Returns the connected account that a webhook names. The signature is not checked: use it only to choose the account.
pub fn connected_account(webhook: &Message) -> Option<String> {
    webhook.json()["account"].as_str().map(str::to_owned)
}

/// Does not use `client_reference_id`, which a buyer can set on any payment link of the account.
fn payment_id(object: &Value) -> Option<PaymentId> {
    string(&object["metadata"]["order"]).parse().ok()
}

fn currency(object: &Value) -> String {
    string(&object["currency"]).to_ascii_uppercase()
}
