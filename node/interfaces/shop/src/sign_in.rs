//! The buyer's verified email address, and the rate limits that count a signed-in person apart from their network.

use crate::prelude::*;
use crate::revocations;

const COOKIE: &str = "account";
const HOUR: Duration = Duration::from_secs(3_600);
const SESSION: Duration = Duration::from_secs(12 * 3_600);
const REMEMBERED: Duration = Duration::from_secs(30 * 24 * 3_600);

/// The refusal that leads to the sign-in prompt. All limits share it, so it does not reveal which was reached.
pub(crate) const NEEDED: &str = "ADDRESS_UNVERIFIED";
/// The form field with which a buyer gives up their unpaid orders.
pub(crate) const REPLACE_UNPAID: &str = "replace_unpaid";
/// The longest path that the link in a sign-in email can lead to. The browser keeps a longer one in a cookie.
pub(crate) const NEXT_BYTES_MAX: usize = 300;
const LONG_NEXT_COOKIE: &str = "next";
/// Stores the order's page to which a buyer returns from the waiting room of another date.
pub(crate) const EXCHANGE_QUEUE_COOKIE: &str = "exchange-queue";
/// Proxies commonly allow 4 KiB for all headers of a response.
const COOKIE_BYTES_MAX: usize = 2_800;
/// Stands for the path in `LONG_NEXT_COOKIE`.
const LONG_NEXT: &str = "/basket?signed_in=1";

/// The scope of a limit that covers all events.
pub(crate) const WHOLE_SHOP: u64 = 0;
const BY_CLIENT: Limit = Limit::new("emails_by_client", 60, HOUR);
const BY_CLIENT_TO_MAILBOX: Limit = Limit::new("emails_by_client_to_mailbox", 12, Duration::from_secs(24 * 3_600));
const TO_MAILBOX: Limit = Limit::new("emails_to_mailbox", 8, HOUR);
const SIGN_INS_TO_MAILBOX: Limit = Limit::new("sign_ins_to_mailbox", 16, HOUR);

/// Returns the address with which this browser is signed in.
pub fn email(cx: &Context) -> Option<String> {
    let cookie = cx.cookie(COOKIE).filter(|_| cx.request().is_signed_out.get() != Some(&true))?;
    // This reads only the address at the start of the token, and ignores the session's ID.
    normalize_email(&cx.unseal::<String>(COOKIE, cookie).ok()?)
}

/// Returns the ID of the session in the cookie, unless that has expired.
fn session(cx: &Context) -> Option<api::BuyerToken> {
    let cookie = cx.cookie(COOKIE)?;
    if let Ok((_, issued_at_ms, nonce)) = cx.unseal::<(String, u64, u64)>(COOKIE, cookie) {
        return Some(api::BuyerToken { issued_at_ms, nonce });
    }
    // A cookie of release 0.4 has only the address. Its ID must not change when the secrets are rotated.
    cx.unseal::<String>(COOKIE, cookie).ok()?;
    let hash = ring::digest::digest(&ring::digest::SHA256, cookie.as_bytes());
    Some(api::BuyerToken { issued_at_ms: 0, nonce: revocations::nonce(hash.as_ref().first_chunk()?) })
}

/// Makes this request anonymous if its session has been signed out.
pub(crate) async fn check_session(cx: &Context) -> Result<(), Error> {
    if let Some(session) = session(cx) {
        let has_ended = revocations::has_ended(cx, session).await?;
        cx.request().is_signed_out.get_or_init(|| has_ended);
    }
    Ok(())
}

/// A session has the ID of the email that began it, so a form that is posted again cannot outlive a sign-out.
pub(crate) fn start_session(cx: &Context, email: &str, id: api::BuyerToken, is_remembered: bool) {
    let lifetime = is_remembered.then_some(REMEMBERED);
    let expires_at_ms = now_ms() + lifetime.unwrap_or(SESSION).as_millis() as u64;
    cx.set_cookie(COOKIE, &cx.seal_until(COOKIE, &(email, id.issued_at_ms, id.nonce), expires_at_ms), lifetime);
}

/// Ends the session on every instance. The cookies go even if that fails.
pub(crate) async fn end_session(cx: &Context) -> Result<(), Error> {
    for cookie in [COOKIE, LONG_NEXT_COOKIE, EXCHANGE_QUEUE_COOKIE] {
        cx.delete_cookie(cookie);
    }
    match session(cx) {
        // The hour covers a session that the same email starts again before it expires.
        Some(session) => revocations::end_session(cx, session, REMEMBERED + HOUR).await,
        None => Ok(()),
    }
}

/// Returns the path of the sign-in page, which leads on to `next`. Both include the language.
pub fn url(cx: &Context, next: &str, event_id: u64) -> String {
    let query = encode_query([("event", event_id.to_string().as_str()), ("next", next)]);
    cx.url(format!("/sign-in?{query}"))
}

/// Works like `url` for somebody who may know the event, but whose browser may not have its private link.
pub(crate) fn buyer_url(cx: &Context, next: &str, event_id: u64) -> String {
    url(cx, next, event_id) + "&key=" + crate::draft_key::draft_key(cx, event_id).as_str()
}

/// Returns the path of the sign-in page for a buyer who has reached a limit.
pub(crate) fn prompt_url(cx: &Context, next: &str, event_id: u64) -> String {
    let mut next = next.to_owned();
    if next.len() > NEXT_BYTES_MAX {
        let token = cx.seal(LONG_NEXT_COOKIE, &next);
        let token = if token.len() <= COOKIE_BYTES_MAX { token.as_str() } else { "" };
        cx.set_cookie(LONG_NEXT_COOKIE, token, Some(HOUR));
        next = cx.url(LONG_NEXT);
    }
    url(cx, &next, event_id) + "&limit=1"
}

/// Returns `next`, or the longer path that it stands for in this browser.
pub fn destination(cx: &Context, next: &str) -> String {
    let token = cx.cookie(LONG_NEXT_COOKIE).filter(|_| next.ends_with(LONG_NEXT));
    token.and_then(|it| cx.unseal(LONG_NEXT_COOKIE, it).ok()).unwrap_or_else(|| next.to_owned())
}

/// Returns an address in the form that gives access to its orders.
pub(crate) fn normalize_email(typed: &str) -> Option<String> {
    onsale_units::email::address(typed).filter(|address| !address.ends_with("@localhost"))
}

/// Returns the key by which limits count an address.
pub(crate) fn mailbox_key(email: &str) -> String {
    onsale_units::email::inbox(email).unwrap_or_default()
}

/// Returns the ID that joins a buyer's contact and ticket holders, so that an export or erasure finds them together.
pub(crate) fn subject_id(shop: &Shop, email: &str) -> String {
    let hash = |email: String| hex::encode(&shop.keyed_hash("subject", &[email.as_bytes()])[..16]);
    normalize_email(email).map(hash).unwrap_or_default()
}

/// Returns the contact for an email to this visitor that links to `order_url`.
pub(crate) fn contact(cx: &Context, email: &str, order_url: String) -> api::Contact {
    let (language, subject) = (cx.reader_tag(), subject_id(cx, email));
    api::Contact { mail: email.to_owned(), language, subject, order_url, ..Default::default() }
}

/// Returns whether the browser is signed in with exactly this address.
pub(crate) fn has_verified(cx: &Context, address: &str) -> bool {
    email(cx).is_some_and(|own| normalize_email(address) == Some(own))
}

/// Also accepts another spelling of the same mailbox.
pub(crate) fn is_signed_in_as(cx: &Context, address: &str) -> bool {
    email(cx).is_some_and(|own| mailbox_key(&own) == mailbox_key(address))
}

/// Returns a pseudonym for the mailbox with which this browser is signed in.
pub fn person(cx: &Context) -> Option<[u8; 16]> {
    let hash = cx.keyed_hash("person", &[mailbox_key(&email(cx)?).as_bytes()]);
    hash.first_chunk().copied()
}

pub(crate) fn buyer_check(cx: &Context, address: &str) -> i32 {
    let check = if !is_signed_in_as(cx, address) {
        api::BuyerCheck::Unverified
    } else if cx.has(REPLACE_UNPAID) {
        api::BuyerCheck::ReplaceUnpaid
    } else {
        api::BuyerCheck::Verified
    };
    check.into()
}

/// Returns the key of a limit per client: the signed-in person, or else the network address.
pub fn client(cx: &Context, scope: u64) -> Vec<u8> {
    let client = person(cx).unwrap_or_else(|| cx.client_key());
    [&client[..], &scope.to_be_bytes()[..]].concat()
}

/// Replaces the error of a limit with the sign-in prompt, unless the buyer is signed in already.
pub(crate) fn prompt_or(cx: &Context, error: Error) -> Error {
    email(cx).map_or_else(|| Refusal::new(NEEDED).into(), |_| error)
}

/// Counts against a limit per client. `scope` is an event's ID, or `WHOLE_SHOP`.
pub(crate) fn limit_client(cx: &Context, limit: &Limit, scope: u64, cost: u32) -> Result<(), Error> {
    cx.check_rate_limit(limit, &client(cx, scope), cost).map_err(|error| prompt_or(cx, error))
}

/// Counts against a limit per mailbox, and returns the key. The signed-in owner has an allowance of their own.
pub(crate) fn limit_mailbox(cx: &Context, limit: &Limit, address: &str) -> Result<Vec<u8>, Error> {
    let key = if is_signed_in_as(cx, address) { client(cx, WHOLE_SHOP) } else { mailbox_key(address).into_bytes() };
    cx.check_rate_limit(limit, &key, 1).map_err(|error| prompt_or(cx, error))?;
    Ok(key)
}

/// Counts one email to an address that anybody could have typed.
pub(crate) fn limit_emails(cx: &Context, email: &str) -> Result<(), Error> {
    count_email(cx, &client(cx, WHOLE_SHOP), email).map_err(|error| prompt_or(cx, error))?;
    limit_mailbox(cx, &TO_MAILBOX, email).map(drop)
}

/// Counts one sign-in email. It counts by network even after a sign-in, or each sign-in would unlock more emails.
pub(crate) fn limit_sign_ins(cx: &Context, email: &str) -> Result<(), Error> {
    count_email(cx, &cx.client_key(), email)?;
    cx.check_rate_limit(&SIGN_INS_TO_MAILBOX, mailbox_key(email).as_bytes(), 1)
}

fn count_email(cx: &Context, client: &[u8], email: &str) -> Result<(), Error> {
    cx.check_rate_limit(&BY_CLIENT, client, 1)?;
    let pair = [client, mailbox_key(email).as_bytes()].concat();
    cx.check_rate_limit(&BY_CLIENT_TO_MAILBOX, &pair, 1)
}
