//! A key that opens a hidden event's legal and sign-in pages on any device, and nothing else. The links on buyers'
//! pages carry it in the parameter `key`.

use crate::context::Context;

pub(crate) fn draft_key(cx: &Context, event_id: u64) -> String {
    hex::encode(&cx.keyed_hash("draft key", &[&event_id.to_be_bytes()])[..8])
}

pub(crate) fn has_draft_key(cx: &Context, event_id: u64) -> bool {
    cx.has("key") && cx.value("key") == draft_key(cx, event_id)
}
