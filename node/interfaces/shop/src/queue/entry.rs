//! A visitor's place in the queue, which is stored as a sealed token in a link and in a cookie.

use serde::{Deserialize, Serialize};

use crate::prelude::*;

const PURPOSE: &str = "queue place";
/// How long the cookie outlives the opening, or the last visit after it.
const COOKIE_LIFETIME: Duration = Duration::from_secs(24 * 3600);

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Entry {
    pub event_id: u64,
    /// A keyed hash that differs for each event, because the evidence of the draw publishes it.
    pub visitor: [u8; 16],
    /// The visitor's number in the whole room, in order of arrival.
    pub number: u32,
    pub lane: u32,
    /// The order of arrival within the lane, before the shuffle.
    pub rank: u32,
    pub party: u32,
    pub guests: Vec<Guest>,
    /// Whether the engine has registered the guests, so that tickets may be sold only to them.
    pub is_binding: bool,
    pub has_contact: bool,
    /// Set in the cookie after leaving, so that the visitor's old queue link no longer shows an estimated place.
    pub has_left: bool,
    /// The promo code of the link by which the visitor came.
    pub code: String,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Guest {
    pub name: String,
    pub document: String,
}

impl Entry {
    pub(crate) fn from_path(cx: &Context) -> Result<Entry, Error> {
        cx.unseal(PURPOSE, cx.param("token"))
    }

    pub(crate) fn from_request(cx: &Context, event_id: u64) -> Option<Entry> {
        Entry::read(cx, event_id, cx.value("place")).or_else(|| Entry::from_cookie(cx, event_id))
    }

    pub(crate) fn from_cookie(cx: &Context, event_id: u64) -> Option<Entry> {
        Entry::read(cx, event_id, cx.cookie(&cookie_name(event_id))?)
    }

    fn read(cx: &Context, event_id: u64, token: &str) -> Option<Entry> {
        cx.unseal::<Entry>(PURPOSE, token).ok().filter(|entry| entry.event_id == event_id)
    }

    pub fn set_cookie(&self, cx: &Context, room: &api::Room) {
        let until_opening = Duration::from_millis(room.opens_at_ms.saturating_sub(confirmed_ms()));
        let lifetime = Some(until_opening + COOKIE_LIFETIME);
        cx.set_cookie(&cookie_name(self.event_id), &self.token(cx), lifetime);
    }

    pub fn token(&self, cx: &Context) -> String {
        cx.seal(PURPOSE, self)
    }

    pub fn path(&self, cx: &Context) -> String {
        ["/q/", &self.token(cx)].concat()
    }

    /// Returns a path that makes the page ask the engine for the visitor's status instead of estimating it.
    pub(crate) fn exact_status_path(&self, cx: &Context) -> String {
        format!("{}?check=1", self.path(cx))
    }

    /// Returns the query that carries the place and its code to another page.
    pub fn query(&self, cx: &Context) -> String {
        let code = Some(&self.code).filter(|code| !code.is_empty());
        encode_query([("place", Some(&self.token(cx))), ("code", code)])
    }

    pub(crate) fn visitor_key(&self) -> Bytes {
        Bytes::copy_from_slice(&self.visitor)
    }

    /// Adopts the position that the engine reports.
    pub fn move_to(&mut self, place: &api::Place) {
        (self.number, self.lane, self.rank, self.party) = (place.number, place.lane, place.rank, place.party_size);
    }

    pub fn holders(&self, subject: &str) -> Vec<api::Holder> {
        let holder = |guest: &Guest| api::Holder {
            name: guest.name.clone(),
            document: guest.document.clone(),
            subject: subject.to_owned(),
            ..Default::default()
        };
        self.guests.iter().map(holder).collect()
    }
}

fn cookie_name(event_id: u64) -> String {
    format!("queue{event_id}")
}
