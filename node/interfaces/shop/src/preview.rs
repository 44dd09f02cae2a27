//! Links that show the page of an event which is not published yet. The console gives them to organisers.

use crate::prelude::*;
use crate::token::Keys;

/// Returns the path of an event's preview in a shop with this secret.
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

fn purpose(event_id: u64) -> String {
    format!("preview {event_id}")
}
