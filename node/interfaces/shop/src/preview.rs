//! The private link of a draft, which the console gives to organisers. It shows the page of an event that is not on
//! sale yet, and admits to a private sale. A cookie then carries it to the event's other pages.

use crate::prelude::*;
use crate::token::Keys;

const COOKIE_LIFETIME: Duration = Duration::from_secs(7 * 86_400);

pub fn preview_path(secret: Vec<u8>, event_id: u64, expires_at_ms: u64) -> String {
    let keys = Keys::new(&[secret]).expect("one secret is enough");
    format!("/e/{event_id}/preview/{}", keys.seal(&purpose(event_id), &[], expires_at_ms))
}

/// Returns the event whose preview the request's path allows.
pub fn event_id(cx: &Context) -> Result<u64, Error> {
    let event_id = cx.id("event")?;
    cx.unseal::<()>(&purpose(event_id), cx.param("token")).map_err(|_| Error::NotFound)?;
    Ok(event_id)
}

/// Lets this browser open the pages of a hidden event, because it has shown the private link or an order.
pub(crate) fn admit(cx: &Context, event_id: u64) {
    if !is_admitted(cx, event_id) {
        // Its purpose differs from the link's, so that a cookie cannot be renewed by using it as a link.
        let token = cx.seal_until(&cookie_name(event_id), &(), now_ms() + COOKIE_LIFETIME.as_millis() as u64);
        cx.set_cookie(&cookie_name(event_id), &token, Some(COOKIE_LIFETIME));
    }
}

pub(crate) fn is_admitted(cx: &Context, event_id: u64) -> bool {
    let name = cookie_name(event_id);
    cx.cookie(&name).is_some_and(|token| cx.unseal::<()>(&name, token).is_ok())
}

/// Returns whether a request is for an event to which its browser was admitted. Its page must not be shared.
pub(crate) fn is_for_admitted_event(cx: &Context) -> bool {
    let event_id = cx.id("event").ok().or_else(|| cx.value("event").parse().ok());
    event_id.is_some_and(|event_id| is_admitted(cx, event_id))
}

fn purpose(event_id: u64) -> String {
    format!("preview {event_id}")
}

fn cookie_name(event_id: u64) -> String {
    format!("draft-{event_id}")
}
