//! Stripe Checkout. Stripe cannot find a session by our reference, so the session is found by repeating its creation under
//! the same idempotency key. A callback only names what to read again, which makes its API version and its age irrelevant.

mod statement;

use serde_json::Value;

use super::text::{id, items, missing, query, whole, word};
use super::wire::{Answer, Message, Request};
use super::{
    Account, Begun, Date, Failure, Heard, Refunding, Secret, Shop, Terms, charge, paid, unpaid,
};
use crate::PaymentId;
use crate::sandbox::{Charge, Dispute, DisputeState, Refund, RefundState, Standing};
use crate::signature;

const VERSION: &str = "2024-06-20";
/// Stripe keeps an idempotency key for a day. After that a repeated creation would make a second session.
const KEY_LIFE_S: u64 = 23 * 3_600;
/// Keys that one payment may use up on failures that Stripe has stored.
const KEYS_MAX: u32 = 4;
/// Pages of 100 refunds that are read of one charge.
const REFUND_PAGES_MAX: usize = 20;

pub struct Stripe {
    pub shop: Shop,
    pub api: String,
    pub secret_key: Secret,
    pub webhook_secret: Secret,
}

impl Account for Stripe {
    fn begin(&self, terms: &Terms, _until_s: u64) -> Result<Begun, Failure> {
        // A session lives for at least 30 minutes, so it gets no end of its own and is expired when its hold ends.
        if self.is_forgotten(terms) {
            return Ok(Begun::Ended);
        }
        let session = self.session(terms)??;
        match (word(&session["status"]), session["url"].as_str()) {
            ("open", Some(url)) => Ok(Begun::Address(url.to_owned())),
            _ => Ok(Begun::Ended),
        }
    }

    fn ask(&self, terms: &Terms) -> Result<Standing, Failure> {
        if self.is_forgotten(terms) {
            return self.search(terms.id);
        }
        self.standing(terms.id, &self.session(terms)??)
    }

    fn close(&self, terms: &Terms) -> Result<Standing, Failure> {
        if self.is_forgotten(terms) {
            return self.search(terms.id);
        }
        let Ok(mut session) = self.session(terms)? else {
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
        // A bank debit that is still under way comes as late money.
        Ok(Standing {
            is_open: false,
            ..self.standing(terms.id, &session)?
        })
    }

    fn refund(&self, refund: &Refunding) -> Result<Standing, Failure> {
        let Refunding {
            terms,
            charge,
            number,
            amount,
            ..
        } = refund;
        // The key of an earlier attempt may be forgotten, so the list decides.
        let known = self.refunds(charge)?;
        if let Some(known) = known.iter().find(|known| known.number == *number) {
            return refund.found(known.state, Ok(known.amount));
        }
        let fields = [
            ("charge", charge.clone()),
            ("amount", to_theirs(*amount, &terms.currency)?.to_string()),
            ("metadata[order]", terms.id.to_string()),
            ("metadata[number]", number.to_string()),
        ];
        let request = Request::form(format!("{}/v1/refunds", self.api), query(fields))
            .header("idempotency-key", format!("refund-{charge}-{number}"));
        Ok(refund.stands(refund_state(&read(self.send(request)?)?)))
    }

    fn hear(&self, news: &Message) -> Result<Heard, Failure> {
        let (header, now_s) = (news.header("stripe-signature"), self.shop.wire.now_s());
        signature::stripe::check(&self.webhook_secret.0, header, &news.body, now_s)?;
        let event = news.json();
        let object = &event["data"]["object"];
        let charge = match word(&object["object"]) {
            "checkout.session" => {
                // Not by `client_reference_id`: a buyer can set that on any payment link of the account.
                let Ok(payment) = word(&object["metadata"]["order"]).parse() else {
                    return Ok(Heard::Nothing);
                };
                return self.standing(payment, object).map(Heard::Stands);
            }
            "charge" => &object["id"],
            "refund" | "dispute" if object["charge"].is_string() => &object["charge"],
            _ => return Ok(Heard::Nothing),
        };
        let found = self.get(&format!("/v1/charges/{}", id(charge)?))?;
        match word(&found["metadata"]["order"]).parse() {
            Ok(payment) if is_taken(&found) => {
                let mut charge = self.charge(&found)?;
                // A charge does not show that it has had a refund that failed.
                if charge.refunds.is_empty() && object["object"] == "refund" {
                    charge.refunds = self.refunds(&charge.id)?;
                }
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
    fn send(&self, request: Request) -> Result<Answer, Failure> {
        let request = request
            .header("authorization", format!("Bearer {}", self.secret_key.0))
            .header("stripe-version", VERSION);
        self.shop.wire.send(&request)
    }

    fn get(&self, path: &str) -> Result<Value, Failure> {
        read(self.send(Request::get(format!("{}{path}", self.api)))?)
    }

    fn is_forgotten(&self, terms: &Terms) -> bool {
        self.shop.wire.now_s() > terms.started_s + KEY_LIFE_S
    }

    /// Returns the payment's one session as it is now, and creates it if there is none. The inner error means that there
    /// is none and will be none.
    fn session(&self, terms: &Terms) -> Result<Result<Value, Failure>, Failure> {
        let (payment, back) = (terms.id.to_string(), (self.shop.back)(terms));
        let amount = match to_theirs(terms.amount, &terms.currency) {
            Ok(amount) => amount,
            Err(why) => return Ok(Err(why)),
        };
        let body = query([
            ("mode", "payment"),
            ("client_reference_id", &payment),
            ("metadata[order]", &payment),
            ("success_url", &back),
            ("cancel_url", &back),
            ("line_items[0][quantity]", "1"),
            (
                "line_items[0][price_data][currency]",
                &terms.currency.to_ascii_lowercase(),
            ),
            (
                "line_items[0][price_data][unit_amount]",
                &amount.to_string(),
            ),
            (
                "line_items[0][price_data][product_data][name]",
                &self.shop.title,
            ),
            ("payment_intent_data[metadata][order]", &payment),
        ]);
        for key in 0..KEYS_MAX {
            let request = Request::form(format!("{}/v1/checkout/sessions", self.api), body.clone())
                .header("idempotency-key", format!("session-{payment}-{key}"));
            let answer = self.send(request)?;
            let (status, is_replay) = (
                answer.status,
                answer.message.header("idempotent-replayed") == "true",
            );
            match read(answer) {
                Ok(first) if is_replay => {
                    return self
                        .get(&format!("/v1/checkout/sessions/{}", id(&first["id"])?))
                        .map(Ok);
                }
                // Stripe stores a failure under its key too. No buyer has seen a page of it, so every node takes the next key.
                Err(_) if is_replay && status >= 500 => {}
                Err(why @ Failure::Refused(_)) if status == 400 => return Ok(Err(why)),
                other => return other.map(Ok),
            }
        }
        Ok(Err(Failure::Refused(
            "Stripe has stored a failure for every idempotency key tried".into(),
        )))
    }

    fn standing(&self, payment: PaymentId, session: &Value) -> Result<Standing, Failure> {
        if session["payment_status"] != "paid" {
            return Ok(unpaid(payment, session["status"] != "expired"));
        }
        let charges = self.charges(id(&session["payment_intent"])?)?;
        if charges.is_empty() {
            return Err(missing("the charge of a paid session"));
        }
        Ok(paid(payment, charges))
    }

    /// Finds an old payment by its metadata. The search lags, so it is of no use for a new one.
    fn search(&self, payment: PaymentId) -> Result<Standing, Failure> {
        let asked = query([("query", format!("metadata['order']:'{payment}'"))]);
        let found = self.get(&format!("/v1/payment_intents/search?{asked}"))?;
        let mut charges = Vec::new();
        for intent in items(&found["data"]) {
            charges.extend(self.charges(id(&intent["id"])?)?);
        }
        Ok(paid(payment, charges))
    }

    fn charges(&self, intent: &str) -> Result<Vec<Charge>, Failure> {
        let list = self.get(&format!("/v1/charges?payment_intent={intent}&limit=100"))?;
        let taken = items(&list["data"]).iter().filter(|found| is_taken(found));
        taken.map(|found| self.charge(found)).collect()
    }

    fn charge(&self, found: &Value) -> Result<Charge, Failure> {
        let (theirs, currency) = (whole(&found["amount_captured"])?, currency(found));
        let mut charge = match to_ours(theirs, &currency) {
            Ok(amount) => charge(id(&found["id"])?, amount, &currency),
            // No whole number of ours, so it fits no price.
            Err(_) => charge(id(&found["id"])?, theirs, ""),
        };
        if found["amount_refunded"] != 0 {
            charge.refunds = self.refunds(&charge.id)?;
        }
        if found["disputed"] == true {
            let list = self.get(&format!("/v1/disputes?charge={}", charge.id))?;
            charge.dispute = dispute(&list["data"][0])?;
        }
        Ok(charge)
    }

    /// Lists the refunds that we made of a charge, the oldest first.
    fn refunds(&self, charge: &str) -> Result<Vec<Refund>, Failure> {
        let mut refunds = Vec::new();
        let path = format!("/v1/refunds?{}", query([("charge", charge)]));
        self.list(&path, REFUND_PAGES_MAX, |found| {
            if let Ok(number) = word(&found["metadata"]["number"]).parse() {
                let amount = to_ours(whole(&found["amount"])?, &currency(found))?;
                refunds.push(Refund {
                    number,
                    state: refund_state(found),
                    amount,
                });
            }
            Ok(())
        })?;
        refunds.sort_by_key(|refund| refund.number);
        Ok(refunds)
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
    let error = &body["error"];
    if error["type"] == "idempotency_error" {
        // The first request had other settings, and its session may be paid.
        return Err(Failure::Unknown("idempotency_error".into()));
    }
    if !answer.is_success() {
        return Err(answer.failure(error["code"].as_str().unwrap_or(word(&error["type"]))));
    }
    Some(body)
        .filter(|body| body["object"].is_string())
        .ok_or_else(|| missing("the body"))
}

fn is_taken(charge: &Value) -> bool {
    charge["status"] == "succeeded" && charge["captured"] == true
}

fn currency(object: &Value) -> String {
    word(&object["currency"]).to_ascii_uppercase()
}

fn refund_state(refund: &Value) -> RefundState {
    match word(&refund["status"]) {
        "succeeded" => RefundState::Done,
        "failed" | "canceled" => RefundState::Failed,
        _ => RefundState::Pending,
    }
}

fn dispute(found: &Value) -> Result<Option<Dispute>, Failure> {
    let state = match word(&found["status"]) {
        "needs_response" | "under_review" => DisputeState::Open,
        "won" => DisputeState::Won,
        "lost" => DisputeState::Lost,
        // An inquiry takes no money.
        _ => return Ok(None),
    };
    let booked = items(&found["balance_transactions"]).iter();
    let fees = booked.filter(|row| row["currency"] == found["currency"]);
    let fee = fees
        .filter_map(|row| row["fee"].as_i64())
        .fold(0, i64::saturating_add);
    Ok(Some(Dispute {
        state,
        amount: to_ours(whole(&found["amount"])?, &currency(found))?,
        fee: to_ours(fee, &currency(found)).unwrap_or(0),
    }))
}

/// Returns how many of Stripe's units make how many of ISO 4217.
fn ratio(currency: &str) -> (i64, i64) {
    match currency {
        "ISK" | "UGX" => (100, 1),
        "MGA" => (1, 100),
        _ => (1, 1),
    }
}

pub fn to_theirs(amount: i64, currency: &str) -> Result<i64, Failure> {
    let (theirs, ours) = ratio(currency);
    let step = match currency {
        "BHD" | "JOD" | "KWD" | "OMR" | "TND" => 10,
        _ => ours,
    };
    let converted = (amount / ours)
        .checked_mul(theirs)
        .filter(|_| amount % step == 0);
    converted.ok_or_else(|| {
        Failure::Refused(format!(
            "{currency} amounts must be multiples of {step} minor units"
        ))
    })
}

fn to_ours(amount: i64, currency: &str) -> Result<i64, Failure> {
    let (theirs, ours) = ratio(currency);
    let converted = (amount / theirs)
        .checked_mul(ours)
        .filter(|_| amount % theirs == 0);
    converted.ok_or_else(|| missing("an amount"))
}
