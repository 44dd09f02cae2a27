//! Adds `message_ids` to a JSON response: the IDs and arguments of its sentences, as `onsale_units::message` collected them.

use std::collections::BTreeMap;

use actix_web::body::{BoxBody, MessageBody as _};
use actix_web::dev::ServiceResponse;
use actix_web::http::header::CONTENT_TYPE;
use bytes::Bytes;
use onsale_engine::forward::MESSAGE_IDS_HEADER;
use onsale_units::message::{Collector, Message};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The ID and arguments of a sentence in the response, for translating it.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct MessageId {
    id: String,
    /// The values in the sentence. A value can be the text of another message.
    arguments: BTreeMap<String, String>,
    /// The sentence in English, as it appears in the response.
    text: String,
}

/// Adds the IDs to an error response, or to any JSON object if the request asks for them.
pub(crate) fn attach(response: ServiceResponse, collector: &Collector) -> ServiceResponse {
    let request_headers = response.request().headers();
    let is_requested = request_headers.contains_key(MESSAGE_IDS_HEADER);
    let applies = response.headers().get(CONTENT_TYPE).is_some_and(|kind| {
        kind == "application/problem+json" || is_requested && kind == "application/json"
    });
    if !applies || collector.messages().is_empty() {
        return response;
    }
    response.map_body(|_, body| match body.try_into_bytes() {
        Ok(json) => BoxBody::new(with_message_ids(&json, collector).unwrap_or(json)),
        // A forwarded response is a stream, to which the other node has already added the IDs.
        Err(stream) => stream,
    })
}

/// Collects the messages of another node's response, which this node is about to quote.
pub(crate) fn collect_from_peer(json: &[u8]) {
    let body: Value = serde_json::from_slice(json).unwrap_or_default();
    let collector = Collector::current();
    for entry in Vec::<MessageId>::deserialize(&body["message_ids"]).unwrap_or_default() {
        let (id, arguments, text) = (entry.id, entry.arguments, entry.text);
        collector.messages().insert(text, Message { id, arguments });
    }
}

/// Lists only the messages that the body shows, because the request may have withheld others from the caller.
fn with_message_ids(json: &[u8], collector: &Collector) -> Option<Bytes> {
    let body: Value = serde_json::from_slice(json).ok()?;
    if body.as_object()?.contains_key("message_ids") {
        return None;
    }
    // Walk every string in the body, and in the arguments of each message found.
    let (mut pending, mut shown) = (vec![body], Vec::new());
    while let Some(value) = pending.pop() {
        match value {
            Value::Object(fields) => pending.extend(fields.into_values()),
            Value::Array(items) => pending.extend(items),
            Value::String(text) => {
                for text in sentences(&text) {
                    if let Some((text, message)) = collector.messages().remove_entry(text) {
                        let Message { id, arguments } = message;
                        pending.extend(arguments.values().cloned().map(Value::String));
                        shown.push(MessageId {
                            id,
                            arguments,
                            text,
                        });
                    }
                }
            }
            _ => {}
        }
    }
    // Append the field to the original text, which leaves the rest of the body unchanged.
    let fields = str::from_utf8(json).ok()?.strip_suffix('}')?;
    let list = serde_json::to_string(&shown).ok()?;
    (!shown.is_empty()).then(|| format!("{fields},\"message_ids\":{list}}}").into())
}

/// Returns each line of a text, with and without prefixes such as `name: `.
fn sentences(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| {
        let suffixes = line.match_indices(": ").map(move |(at, _)| &line[at + 2..]);
        suffixes.chain([line])
    })
}

#[cfg(test)]
mod tests {
    use onsale_units::message;

    use super::*;

    #[test]
    fn shown_messages_survive_forwarding_and_others_are_left_out() {
        let (leader, follower) = (Collector::default(), Collector::default());
        leader.run(|| message!("team.exists", "withheld"));
        let text = leader.run(|| message!("gate.early", message!("duration.hours", 3)));
        let json = format!(r#"{{"detail":"code: {text}"}}"#).into_bytes();
        follower.run(|| collect_from_peer(&with_message_ids(&json, &leader).unwrap()));
        let body: Value =
            serde_json::from_slice(&with_message_ids(&json, &follower).unwrap()).unwrap();
        let expected = serde_json::json!([
            { "id": "gate.early", "arguments": { "duration": "3 h" }, "text": "entry begins in 3 h" },
            { "id": "duration.hours", "arguments": { "count": "3" }, "text": "3 h" },
        ]);
        assert_eq!(body["message_ids"], expected);
    }
}
