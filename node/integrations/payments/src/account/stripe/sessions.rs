//! Creates and finds the one Checkout Session of a payment.
//!
//! Stripe cannot look a session up by our reference. Repeating its creation would find it, but that uses up the endpoint
//! that buyers need, and fails if the description has changed. So a node remembers the IDs that it sees, and learns the
//! others from the account's list of sessions, a hundred with each request.

use std::sync::Mutex;

use serde_json::Value;

use super::{KEYS_MAX, Stripe, checkout, is_mismatch, is_replay, payment_of, read};
use crate::account::known::{Known, lock};
use crate::account::text::{id, missing, query, word};
use crate::account::{Failure, Purchase, Terms};

pub const PATH: &str = "/v1/checkout/sessions";
/// Our clock may be this far ahead of Stripe's.
const SKEW_S: u64 = 60;
/// A session may appear in the list this long after a newer one.
const OVERLAP_S: u64 = 5;
/// After a longer time without a lookup, the sessions in between are not read.
const GAP_MAX_S: u64 = 600;
/// Pages that one lookup reads. The next lookup continues from there.
const PAGES_MAX: usize = 100;

#[derive(Default)]
pub struct Sessions {
    ids: Known,
    listing: Mutex<Listing>,
}

/// The progress through the list, which all lookups share.
#[derive(Default)]
struct Listing {
    /// The number of passes that have begun.
    begun: u64,
    finished: Pass,
    current: Option<Pass>,
}

/// One walk from the newest session back to `stop_s`. Afterwards all sessions from `from_s` to `until_s` are known.
#[derive(Default)]
struct Pass {
    number: u64,
    from_s: u64,
    until_s: u64,
    stop_s: u64,
    after: Option<String>,
}

impl Sessions {
    pub fn remember(&self, session: &Value) {
        if let (Some(payment), Ok(id)) = (payment_of(session), id(&session["id"])) {
            self.ids.put(payment, id);
        }
    }
}

impl Stripe {
    /// Reads the payment's session, if this node knows its ID.
    pub(super) fn known_session(&self, terms: &Terms) -> Result<Option<Value>, Failure> {
        let id = self.sessions.ids.get(terms.id);
        id.map(|id| self.get(&format!("{PATH}/{id}"))).transpose()
    }

    /// Reads the payment's session, if it has one.
    pub(super) fn find_session(&self, terms: &Terms) -> Result<Option<Value>, Failure> {
        self.look_up(terms, &self.sessions.listing)
    }

    fn look_up(&self, terms: &Terms, listing: &Mutex<Listing>) -> Result<Option<Value>, Failure> {
        let since_s = terms.started_s.saturating_sub(SKEW_S);
        let mut earlier = None;
        for _ in 0..PAGES_MAX {
            if let Some(session) = self.known_session(terms)? {
                return Ok(Some(session));
            }
            let mut listing = lock(listing);
            if self.sessions.ids.get(terms.id).is_some() {
                continue;
            }
            // Only a pass that began after the question shows that there is no session.
            let earlier = *earlier.get_or_insert(listing.begun);
            if listing.finished.number > earlier && listing.finished.from_s <= since_s {
                return Ok(None);
            }
            self.read_page(&mut listing, since_s)?;
        }
        Err(Failure::Unknown(
            "Stripe's list of sessions is not read to its end yet".into(),
        ))
    }

    fn read_page(&self, listing: &mut Listing, since_s: u64) -> Result<(), Failure> {
        let Listing {
            begun,
            finished,
            current,
        } = listing;
        let pass = current.get_or_insert_with(|| {
            *begun += 1;
            let continues = (finished.from_s..finished.until_s + GAP_MAX_S).contains(&since_s);
            let (from_s, stop_s) = if continues {
                (finished.from_s, finished.until_s)
            } else {
                (since_s, since_s)
            };
            let until_s = stop_s.max(self.shop.wire.now_s().saturating_sub(SKEW_S));
            Pass {
                number: *begun,
                from_s,
                until_s,
                stop_s,
                after: None,
            }
        });
        let asked = [
            ("created[gte]", pass.stop_s.to_string()),
            ("limit", "100".to_owned()),
        ];
        let after = pass.after.clone().map(|id| ("starting_after", id));
        let page = self.get(&format!("{PATH}?{}", query(asked.into_iter().chain(after))))?;
        let found = page["data"].as_array().ok_or_else(|| missing("a list"))?;
        for session in found {
            self.sessions.remember(session);
            let created_s = session["created"].as_u64().unwrap_or(0);
            pass.until_s = pass.until_s.max(created_s.saturating_sub(OVERLAP_S));
        }
        match found.last().filter(|_| page["has_more"] == true) {
            Some(last) => pass.after = Some(id(&last["id"])?.to_owned()),
            None => *finished = current.take().unwrap_or_default(),
        }
        Ok(())
    }

    /// Returns the payment's session as it is now, and creates it if there is none. The inner error is the reason why
    /// there is none and will be none.
    pub(super) fn create_session(
        &self,
        terms: &Terms,
        purchase: &Purchase,
    ) -> Result<Result<Value, String>, Failure> {
        let mut fields = match checkout::fields(self, terms, purchase) {
            Err(Failure::Refused(why)) => return Ok(Err(why)),
            fields => fields?,
        };
        let mut key = 0;
        while key < KEYS_MAX {
            let answer = self.post(
                PATH,
                &format!("session-{}-{key}", terms.id),
                query(fields.clone()),
            )?;
            let (status, is_replay) = (answer.status, is_replay(&answer));
            let is_mismatch = is_mismatch(&answer);
            if is_mismatch {
                // The first request had another description. A pass of its own does not wait behind the polling.
                let found = self.look_up(terms, &Mutex::default());
                if let Some(session) = found.map_err(Failure::undecided)? {
                    return Ok(Ok(session));
                }
            }
            // Stripe stores a failure under its key too. No buyer has seen a page of it, so every node takes the next key.
            if is_mismatch || (is_replay && status >= 500) {
                key += 1;
                continue;
            }
            if status == 400
                && checkout::omit(&mut fields, word(&answer.message.json()["error"]["param"]))
            {
                continue;
            }
            let session = match read(answer) {
                Err(Failure::Refused(why)) if status == 400 => return Ok(Err(why)),
                session => session?,
            };
            let id = id(&session["id"])?;
            self.sessions.ids.put(terms.id, id);
            if is_replay {
                return self.get(&format!("{PATH}/{id}")).map(Ok);
            }
            return Ok(Ok(session));
        }
        Ok(Err(super::KEYS_USED.into()))
    }
}
