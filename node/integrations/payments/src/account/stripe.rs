//! Stripe Checkout, on a merchant's own account or a connected one. A webhook only names what to read again, which makes
//! its API version and its age irrelevant.

mod amounts;
mod charges;
mod checkout;
mod sessions;
mod statement;

use serde_json::Value;

use self::amounts::to_ours;
pub use self::amounts::{Connect, chargeable, to_theirs};
use self::charges::{add_refund, is_taken, number_of, refund_state};
use super::text::{id, missing, query, word};
use super::wire::{Answer, Message, Request};
use super::{
    Account, Begun, Date, Failure, Heard, Purchase, Refunding, Secret, Shop, Terms, charge, closed,
    paid, refused, unpaid,
};
use crate::PaymentId;
use crate::sandbox::{RefundState, Standing};
use crate::signature;

const VERSION: &str = "2024-06-20";
/// Stripe keeps an idempotency key for a day. After that a repeated creation would make a second session.
const KEY_LIFE_S: u64 = 23 * 3_600;
/// Keys that one payment may use up on failures that Stripe has stored.
const KEYS_MAX: u32 = 4;
const KEYS_USED: &str = "Stripe has stored a failure for every idempotency key tried";

pub struct Stripe {
    pub shop: Shop,
    pub api: String,
    pub secret_key: Secret,
    pub webhook_secret: Secret,
    pub connect: Option<Connect>,
    pub sessions: sessions::Sessions,
}

impl Account for Stripe {
    fn begin_for(
        &self,
        terms: &Terms,
        _until_s: u64,
        purchase: &Purchase,
    ) -> Result<Begun, Failure> {
        // A session lives for at least 30 minutes, so it gets no end of its own and is expired when its hold ends.
        if self.is_forgotten(terms) {
            return Ok(Begun::Ended);
        }
        let session = match self.known_session(terms)? {
            Some(session) => session,
            None => self
                .create_session(terms, purchase)?
                .map_err(Failure::Refused)?,
        };
        match (word(&session["status"]), session["url"].as_str()) {
            ("open", Some(url)) => Ok(Begun::Address(url.to_owned())),
            _ => Ok(Begun::Ended),
        }
    }

    fn test(&self) -> Result<(), Failure> {
        self.get("/v1/balance_transactions?limit=1")?;
        // A restricted key has a separate permission for Checkout.
        match self.get(&format!("{}?limit=1", sessions::PATH)) {
            Ok(_) | Err(Failure::Refused(_)) => Ok(()),
            Err(why) => Err(why),
        }
    }

    fn ask(&self, terms: &Terms) -> Result<Standing, Failure> {
        if self.is_forgotten(terms) {
            return self.search(terms.id);
        }
        let session = match self.find_session(terms) {
            Ok(None) if chargeable(terms.amount, &terms.currency).is_ok() => {
                return Ok(unpaid(terms.id, true));
            }
            found => self.or_create(terms, found)?,
        };
        match session {
            Ok(session) => self.standing(terms.id, &session),
            Err(why) => Ok(refused(terms.id, why)),
        }
    }

    fn close(&self, terms: &Terms) -> Result<Standing, Failure> {
        if self.is_forgotten(terms) {
            return self.search(terms.id);
        }
        // Using up the key stops a node that has not heard of the end from opening a page.
        let Ok(mut session) = self.or_create(terms, self.find_session(terms))? else {
            return Ok(unpaid(terms.id, false));
        };
        if session["status"] == "open" {
            let path = format!("/v1/checkout/sessions/{}", id(&session["id"])?);
            let expire = Request::form(format!("{}{path}/expire", self.api), String::new());
            session = match read(self.send(expire)?) {
                // The buyer was faster.
                Err(Failure::Refused(why)) => Some(self.get(&path)?)
                    .filter(|session| session["status"] != "open")
                    .ok_or(Failure::Refused(why))?,
                other => other?,
            };
        }
        self.standing(terms.id, &session).map(closed)
    }

    fn refund(&self, refund: &Refunding) -> Result<Standing, Failure> {
        let Refunding { terms, number, .. } = refund;
        let mut fields = vec![
            ("charge", refund.charge.clone()),
            (
                "amount",
                to_theirs(refund.amount, &terms.currency)?.to_string(),
            ),
            ("metadata[order]", terms.id.to_string()),
            ("metadata[number]", number.to_string()),
        ];
        if self.connect.is_some() {
            fields.push(("refund_application_fee", "true".into()));
        }
        let mut key = format!("refund-{}-{number}", refund.charge);
        for _ in 0..KEYS_MAX {
            // The key of an earlier attempt may be forgotten, so the list decides.
            let mut known = charge(&refund.charge, terms.amount, &terms.currency);
            self.list_refunds(&mut known).map_err(Failure::undecided)?;
            let is_displaced = refund.is_displaced(&known);
            known.refunds.retain(|known| known.number == *number);
            if is_displaced || !known.refunds.is_empty() {
                return Ok(paid(terms.id, vec![known]));
            }
            let answer = self.post("/v1/refunds", &key, query(fields.clone()))?;
            // Whether a charge has a fee depends on the settings at its time, which only Stripe knows.
            let has_no_fee = answer.status == 400
                && word(&answer.message.json()["error"]["message"]).contains("no application fee");
            if has_no_fee {
                fields.retain(|(name, _)| *name != "refund_application_fee");
            } else if !is_mismatch(&answer) {
                add_refund(&mut known, &read(answer)?)?;
                return Ok(paid(terms.id, vec![known]));
            }
            key.push('+');
        }
        Err(Failure::Unknown(KEYS_USED.into()))
    }

    fn hear(&self, news: &Message) -> Result<Heard, Failure> {
        let (header, now_s) = (news.header("stripe-signature"), self.shop.wire.now_s());
        signature::stripe::check(&self.webhook_secret.0, header, &news.body, now_s)?;
        let event = news.json();
        // A platform's endpoint gets the events of all its connected accounts under one secret.
        if event["account"].as_str() != self.connect.as_ref().map(|it| it.account.as_str()) {
            return Ok(Heard::Nothing);
        }
        let object = &event["data"]["object"];
        let charge = match word(&object["object"]) {
            "checkout.session" => {
                let Some(payment) = payment_of(object) else {
                    return Ok(Heard::Nothing);
                };
                self.sessions.remember(object);
                return self.standing(payment, object).map(Heard::Stands);
            }
            // The response to our request has said the same, and a cancelled event causes thousands of these.
            "refund"
                if event["type"] == "refund.created"
                    && number_of(object).is_some()
                    && refund_state(object) != RefundState::Failed =>
            {
                return Ok(Heard::Nothing);
            }
            "charge" => &object["id"],
            "refund" | "dispute" if object["charge"].is_string() => &object["charge"],
            _ => return Ok(Heard::Nothing),
        };
        let found = self.get(&format!("/v1/charges/{}?expand%5B%5D=refunds", id(charge)?))?;
        match payment_of(&found) {
            Some(payment) if is_taken(&found) => {
                let charge = self.charge(&found, object["object"] == "refund")?;
                Ok(Heard::Stands(paid(payment, vec![charge])))
            }
            _ => Ok(Heard::Nothing),
        }
    }

    fn receipt(&self) -> (u16, &'static str) {
        (200, "")
    }

    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        statement::fetch(self, day)
    }
}

impl Stripe {
    fn send(&self, mut request: Request) -> Result<Answer, Failure> {
        if let Some(connect) = &self.connect {
            request = request.header("stripe-account", &connect.account);
        }
        let request = request
            .header("authorization", format!("Bearer {}", self.secret_key.0))
            .header("stripe-version", VERSION);
        self.shop.wire.send(&request)
    }

    fn get(&self, path: &str) -> Result<Value, Failure> {
        read(self.send(Request::get(format!("{}{path}", self.api)))?)
    }

    fn post(&self, path: &str, key: &str, body: String) -> Result<Answer, Failure> {
        self.send(Request::form(format!("{}{path}", self.api), body).header("idempotency-key", key))
    }

    fn is_forgotten(&self, terms: &Terms) -> bool {
        self.shop.wire.now_s() > terms.started_s + KEY_LIFE_S
    }

    /// Falls back on the idempotency key if the list has no session or is refused.
    fn or_create(
        &self,
        terms: &Terms,
        found: Result<Option<Value>, Failure>,
    ) -> Result<Result<Value, String>, Failure> {
        match found {
            Ok(Some(session)) => Ok(Ok(session)),
            Ok(None) | Err(Failure::Refused(_)) => self.create_session(terms, &Purchase::default()),
            Err(why) => Err(why),
        }
    }

    fn list(
        &self,
        path: &str,
        pages_max: usize,
        mut take: impl FnMut(&Value) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut after = String::new();
        for _ in 0..pages_max {
            let page = self.get(&format!("{path}&limit=100{after}"))?;
            let found = page["data"].as_array().ok_or_else(|| missing("a list"))?;
            found.iter().try_for_each(&mut take)?;
            match found.last().filter(|_| page["has_more"] == true) {
                Some(last) => after = format!("&starting_after={}", id(&last["id"])?),
                None => return Ok(()),
            }
        }
        Err(Failure::Unknown("Stripe returned too many pages".into()))
    }
}

fn read(answer: Answer) -> Result<Value, Failure> {
    let body = answer.message.json();
    if !answer.is_success() {
        let error = &body["error"];
        let code = error["code"].as_str().unwrap_or(word(&error["type"]));
        let param = error["param"].as_str().map(|name| format!(" in {name}"));
        let why = answer.reason(
            &format!("{code}{}", param.unwrap_or_default()),
            word(&error["message"]),
        );
        return Err(match code {
            "rate_limit" => Failure::Limited(why),
            "balance_insufficient" | "insufficient_funds" => Failure::Blocked(why),
            _ => answer.classify(why),
        });
    }
    Some(body)
        .filter(|body| body["object"].is_string())
        .ok_or_else(|| missing("the body"))
}

fn is_replay(answer: &Answer) -> bool {
    answer.message.header("idempotent-replayed") == "true"
}

/// Returns whether a finished request has used the idempotency key with other parameters.
fn is_mismatch(answer: &Answer) -> bool {
    answer.status == 400 && answer.message.json()["error"]["type"] == "idempotency_error"
}

/// Returns the connected account that a webhook names. The signature is not checked: use it only to choose the account.
pub fn connected_account(webhook: &Message) -> Option<String> {
    webhook.json()["account"].as_str().map(str::to_owned)
}

/// Does not use `client_reference_id`, which a buyer can set on any payment link of the account.
fn payment_of(object: &Value) -> Option<PaymentId> {
    word(&object["metadata"]["order"]).parse().ok()
}

fn currency(object: &Value) -> String {
    word(&object["currency"]).to_ascii_uppercase()
}
