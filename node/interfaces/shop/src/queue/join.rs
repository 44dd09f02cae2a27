//! The engine calls that join or leave a waiting room, and that register a visitor's email address.

use onsale_proto::channel::v1::VisitorPhase;

use super::entry::Entry;
use super::overview::Overview;
use super::{Screening, batch};
use crate::prelude::*;
use crate::sign_in;

/// The longest `Contact.order_url`.
const LINK_BYTES_MAX: usize = 1_000;

/// Returns a key that reveals nothing about its source, and cannot be linked across events.
pub(crate) fn pseudonym(cx: &Context, purpose: &str, event_id: u64, source: &[u8]) -> [u8; 16] {
    let hash = cx.keyed_hash(purpose, &[&event_id.to_be_bytes(), source]);
    std::array::from_fn(|at| hash[at])
}

pub(crate) fn anonymous_key(cx: &Context, event_id: u64) -> [u8; 16] {
    pseudonym(cx, "queue visitor", event_id, &cx.buyer())
}

/// Returns a source's pseudonym under each of the shop's secrets, so that a rotation takes nobody's place.
fn pseudonyms(cx: &Context, purpose: &str, event_id: u64, source: &[u8]) -> Vec<[u8; 16]> {
    let hashes = cx.keys().hashes(purpose, &[&event_id.to_be_bytes(), source]);
    hashes.iter().filter_map(|hash| hash.first_chunk().copied()).collect()
}

/// Returns whether this browser took a place without a sign-in.
pub(crate) fn is_anonymous(cx: &Context, entry: &Entry) -> bool {
    pseudonyms(cx, "queue visitor", entry.event_id, &cx.buyer()).contains(&entry.visitor)
}

/// Returns the keys of the signed-in person, if any. All spellings of one email address count as the same visitor.
pub(crate) fn account_keys(cx: &Context, event_id: u64) -> Vec<[u8; 16]> {
    let keys = |email: String| pseudonyms(cx, "queue account", event_id, sign_in::mailbox_key(&email).as_bytes());
    sign_in::email(cx).map(keys).unwrap_or_default()
}

/// Returns the key with which the signed-in person joins: one that already has a place, or else the present one.
pub(crate) async fn account_key(cx: &Context, event_id: u64) -> Result<Option<[u8; 16]>, Error> {
    let keys = account_keys(cx, event_id);
    for key in keys.iter().skip(1) {
        let place = batch::status(cx, event_id, Bytes::copy_from_slice(key)).await?;
        if !matches!(place.phase(), VisitorPhase::Unspecified | VisitorPhase::Unknown) {
            return Ok(Some(*key));
        }
    }
    Ok(keys.first().copied())
}

fn request(cx: &Context, overview: &Overview, entry: &Entry, email: &str) -> api::JoinRequest {
    let screening =
        Screening::of(overview.prefers_sign_in(), account_keys(cx, entry.event_id).contains(&entry.visitor));
    let hash =
        |purpose: &str, source: [u8; 16]| Bytes::copy_from_slice(&pseudonym(cx, purpose, entry.event_id, &source));
    api::JoinRequest {
        event_id: entry.event_id,
        visitor: entry.visitor_key(),
        party_size: entry.party,
        priority_class: screening.priority_class().into(),
        address_hash: hash("queue address", screening.source(entry.visitor, cx.client_key())),
        device_hash: hash("queue device", cx.buyer()),
        proof_of_work: Bytes::copy_from_slice(cx.value("proof").as_bytes()),
        captcha_token: cx.value("captcha").to_owned(),
        holders: if entry.is_binding { entry.holders(&sign_in::subject_id(cx, email)) } else { Vec::new() },
        ..Default::default()
    }
}

/// Keeps the visitor's place, or takes a new one at the back if their turn is over. `email` may be empty.
pub(crate) async fn take_place(cx: &Context, overview: &Overview, entry: &mut Entry, email: &str) -> Result<(), Error> {
    let mut request = request(cx, overview, entry, email);
    let mut place = batch::join(cx, &request).await?;
    if matches!(place.phase(), VisitorPhase::Served | VisitorPhase::Expired) {
        request.rejoin = true;
        place = batch::join(cx, &request).await?;
    }
    // A new number means a new place in the queue, for which no email address is registered yet.
    entry.has_contact &= place.number == entry.number;
    entry.has_left = false;
    entry.move_to(&place);
    if email.is_empty() {
        return Ok(());
    }
    match Box::pin(add_contact(cx, overview, entry, email)).await {
        Err(Error::Refused(refusal)) if refusal.is("NAMES_DIFFER") => Err(refusal.into()),
        // The join succeeds even if the address was not saved. The waiting page asks for it again.
        _ => Ok(()),
    }
}

/// Asks for an email, with a link to this place, when the visitor is admitted.
pub(crate) async fn add_contact(
    cx: &Context,
    overview: &Overview,
    entry: &mut Entry,
    email: &str,
) -> Result<(), Error> {
    if sign_in::email(cx).as_deref() != Some(email) {
        sign_in::limit_emails(cx, email)?;
    }
    let mut linked = Entry { has_contact: true, ..entry.clone() };
    let mut link = cx.absolute_url(linked.exact_status_path(cx));
    // Shorten the link by dropping the attendees' names, unless tickets are restricted to them.
    if link.len() > LINK_BYTES_MAX && !linked.is_binding {
        linked.guests.clear();
        link = cx.absolute_url(linked.exact_status_path(cx));
    }
    let contact = Some(Box::new(sign_in::contact(cx, email, link)));
    cx.call(api::JoinRequest { contact, ..request(cx, overview, entry, email) }).await?;
    entry.has_contact = true;
    Ok(())
}

pub async fn leave(cx: &Context, entry: &Entry) -> Result<(), Error> {
    cx.call(api::LeaveRequest { event_id: entry.event_id, visitor: entry.visitor_key() }).await?;
    Ok(())
}

/// Gives up the place that this browser took before it signed in, unless its turn has come.
pub(crate) async fn leave_unless_admitted(cx: &Context, entry: &Entry) -> Result<(), Error> {
    match batch::status(cx, entry.event_id, entry.visitor_key()).await?.phase() {
        VisitorPhase::Admitted | VisitorPhase::Served => Ok(()),
        _ => leave(cx, entry).await,
    }
}

pub(crate) fn read_email(cx: &Context) -> Result<String, Error> {
    sign_in::normalize_email(cx.value("email")).ok_or_else(|| cx.invalid("queue.email_invalid"))
}

pub(crate) fn read_party_size(cx: &Context, max: u32) -> Result<u32, Error> {
    let party = if cx.has("party") { cx.number("party") } else { Some(1) };
    party
        .filter(|party| (1..=max).contains(party))
        .ok_or_else(|| Error::Invalid(cx.tf("queue.party_invalid", &[("most", &max)])))
}
