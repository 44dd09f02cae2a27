//! Creates and finds the one Checkout Session of a payment.
//!
//! Stripe cannot look up a session by our reference. Repeating its creation would find it, but that consumes the rate
//! limit that buyers need, and fails if the description has changed. So a node caches the IDs that it sees, and finds
//! the others by scanning the account's list of sessions, a hundred per request.

use std::sync::Mutex;

use onsale_units::lock;
use serde_json::Value;

use super::{KEYS_MAX, Stripe, checkout, is_key_conflict, is_replay, parse, payment_id};
use crate::account::cache::Cache;
use crate::account::text::{id, missing, query, string};
use crate::account::{Failure, PaymentTerms, Purchase};

pub const PATH: &str = "/v1/checkout/sessions";
/// Our clock may be this far ahead of Stripe's.
const SKEW_S: u64 = 60;
/// A session may appear in the list this long after a newer one.
const OVERLAP_S: u64 = 5;
/// After a longer gap between lookups, the sessions created during the gap are skipped.
const GAP_MAX_S: u64 = 600;
/// The number of pages that one lookup reads. The next lookup continues from there.
const PAGES_MAX: usize = 100;

#[derive(Default)]
pub struct Sessions {
    ids: Cache,
    listing: Mutex<Listing>,
}

/// The progress through the list, which all lookups share.
#[derive(Default)]
struct Listing {
    scans_started: u64,
    /// The latest complete scan.
    finished: Scan,
    current: Option<Scan>,
}

/// One scan from the newest session back to `stop_s`. Together with the earlier scans that it extends, it caches all
/// sessions created from `from_s` to `until_s`.
#[derive(Default)]
struct Scan {
    number: u64,
    from_s: u64,
    until_s: u64,
    stop_s: u64,
    /// The pagination cursor: the ID of the last session that was read.
    after: Option<String>,
}

impl Sessions {
    pub fn remember(&self, session: &Value) {
        if let (Some(payment), Ok(id)) = (payment_id(session), id(&session["id"])) {
            self.ids.put(payment, id);
        }
    }
}

impl Stripe {
    /// Reads the payment's session, if this node knows its ID.
    pub(super) fn cached_session(&self, terms: &PaymentTerms) -> Result<Option<Value>, Failure> {
        let id = self.sessions.ids.get(terms.id);
        id.map(|id| self.get(&format!("{PATH}/{id}"))).transpose()
    }

    pub(super) fn find_session(&self, terms: &PaymentTerms) -> Result<Option<Value>, Failure> {
        self.look_up(terms, &self.sessions.listing)
    }

    fn look_up(&self, terms: &PaymentTerms, listing: &Mutex<Listing>) -> Result<Option<Value>, Failure> {
        let since_s = terms.started_s.saturating_sub(SKEW_S);
        let mut scans_before_lookup = None;
        for _ in 0..PAGES_MAX {
            if let Some(session) = self.cached_session(terms)? {
                return Ok(Some(session));
            }
            let mut listing = lock(listing);
            // Another lookup may have found the session while this one waited for the lock.
            if self.sessions.ids.get(terms.id).is_some() {
                continue;
            }
            // Only a scan that started after this lookup, and reaches back to the payment's start, proves that there is
            // no session.
            let scans_before_lookup = *scans_before_lookup.get_or_insert(listing.scans_started);
            if listing.finished.number > scans_before_lookup && listing.finished.from_s <= since_s {
                return Ok(None);
            }
            self.read_page(&mut listing, since_s)?;
        }
        Err(Failure::Unknown("Stripe's list of sessions is not read to its end yet".into()))
    }

    /// Caches the next page of the current scan. If none is running, it starts one that reaches back to `since_s`.
    fn read_page(&self, listing: &mut Listing, since_s: u64) -> Result<(), Failure> {
        let Listing { scans_started, finished, current } = listing;
        let scan = current.get_or_insert_with(|| {
            *scans_started += 1;
            // If the cached period includes `since_s` or ends shortly before it, read only the newer sessions.
            let extends_last_scan = (finished.from_s..finished.until_s + GAP_MAX_S).contains(&since_s);
            let (from_s, stop_s) =
                if extends_last_scan { (finished.from_s, finished.until_s) } else { (since_s, since_s) };
            // The scan pages backwards in time to `stop_s`. When it ends, the cache is complete from `from_s` to
            // `until_s`, which is at least the time at which the scan began, less the possible clock skew.
            let until_s = stop_s.max(self.context.transport.now_s().saturating_sub(SKEW_S));
            Scan { number: *scans_started, from_s, until_s, stop_s, after: None }
        });
        let params = [("created[gte]", scan.stop_s.to_string()), ("limit", "100".to_owned())];
        let after = scan.after.clone().map(|id| ("starting_after", id));
        let page = self.get(&format!("{PATH}?{}", query(params.into_iter().chain(after))))?;
        let sessions = page["data"].as_array().ok_or_else(|| missing("a list"))?;
        for session in sessions {
            self.sessions.remember(session);
            let created_s = session["created"].as_u64().unwrap_or(0);
            // A listed session proves that the list is complete up to shortly before its creation.
            scan.until_s = scan.until_s.max(created_s.saturating_sub(OVERLAP_S));
        }
        match sessions.last().filter(|_| page["has_more"] == true) {
            Some(last) => scan.after = Some(id(&last["id"])?.to_owned()),
            None => *finished = current.take().unwrap_or_default(),
        }
        Ok(())
    }

    /// Fetches the payment's session, and creates it if necessary. The inner error is a permanent refusal.
    pub(super) fn create_session(
        &self,
        terms: &PaymentTerms,
        purchase: &Purchase,
        fee: i64,
    ) -> Result<Result<Value, String>, Failure> {
        let mut fields = match checkout::fields(self, terms, purchase, fee) {
            Err(Failure::Refused(reason)) => return Ok(Err(reason)),
            fields => fields?,
        };
        let mut key_number = 0;
        while key_number < KEYS_MAX {
            let idempotency_key = format!("session-{}-{key_number}", terms.id);
            let response = self.post(PATH, &idempotency_key, query(fields.clone()))?;
            let (status, is_replay) = (response.status, is_replay(&response));
            let has_key_conflict = is_key_conflict(&response);
            if has_key_conflict {
                // An earlier request used this key with another description, so look for the session that it created.
                // Use a separate scan, so that the buyer does not wait for the lock on the shared one.
                if let Some(session) = self.look_up(terms, &Mutex::default()).map_err(Failure::inconclusive)? {
                    return Ok(Ok(session));
                }
            }
            // Stripe also stores failures under their key. This key produced no session, so every node tries the next.
            if has_key_conflict || (is_replay && status >= 500) {
                key_number += 1;
                continue;
            }
            // If Stripe rejected an optional parameter, retry without it.
            if status == 400 && checkout::omit(&mut fields, string(&response.message.json()["error"]["param"])) {
                continue;
            }
            let session = match parse(response) {
                Err(Failure::Refused(reason)) if status == 400 => return Ok(Err(reason)),
                session => session?,
            };
            let id = id(&session["id"])?;
            self.sessions.ids.put(terms.id, id);
            // A replayed response shows the session as it was created, so fetch its current state.
            if is_replay {
                return self.get(&format!("{PATH}/{id}")).map(Ok);
            }
            return Ok(Ok(session));
        }
        Ok(Err(super::KEYS_EXHAUSTED.into()))
    }
}
