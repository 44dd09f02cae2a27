//! Converts partners' messages between Protobuf and JSON, from the descriptors at run time.

use std::sync::OnceLock;

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD};
use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, SerializeOptions};
use serde_json::{Map, Value};
use tonic::Status;
use uuid::Uuid;
use uuid::fmt::Hyphenated;

use crate::status;

/// The descriptors of all that the partner port sends and receives, except for reflection itself.
pub(crate) const DESCRIPTOR_SETS: [&[u8]; 3] =
    [onsale_proto::DESCRIPTORS, tonic_health::pb::FILE_DESCRIPTOR_SET, tonic_types::pb::FILE_DESCRIPTOR_SET];

/// An error quotes at most this much of the caller's input.
const QUOTE_CHARS_MAX: usize = 200;

static POOL: OnceLock<DescriptorPool> = OnceLock::new();

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Style {
    /// Protobuf's JSON mapping: names in lower camel case, and bytes in base64.
    Standard,
    /// Names as in the `.proto` files, and IDs and buyers as text.
    Plain,
}

fn pool() -> &'static DescriptorPool {
    POOL.get_or_init(|| {
        let mut pool = DescriptorPool::new();
        for set in DESCRIPTOR_SETS {
            pool.decode_file_descriptor_set(set).expect("the built-in descriptors are valid");
        }
        pool
    })
}

/// Returns the descriptors. The first call reads them on a thread that may block.
pub(crate) async fn descriptors() -> &'static DescriptorPool {
    if POOL.get().is_none() {
        let _ = tokio::task::spawn_blocking(pool).await;
    }
    pool()
}

/// Encodes a JSON request as Protobuf. An unknown field is an error, because a misspelt limit or category would
/// otherwise sell something else.
pub fn parse(message: &MessageDescriptor, text: &[u8], style: Style) -> Result<Vec<u8>, Status> {
    if text.is_empty() {
        return Ok(Vec::new());
    }
    let mut value: Value =
        serde_json::from_slice(text).map_err(|error| invalid("body", &format!("is not valid JSON: {error}")))?;
    walk(message, &mut value, "", &|field, value| read_bytes(field, value, style))?;
    match DynamicMessage::deserialize(message.clone(), &value) {
        Ok(parsed) => Ok(parsed.encode_to_vec()),
        Err(error) => {
            // The library's error does not name the field.
            walk(message, &mut value, "", &check_type)?;
            Err(invalid("body", &error.to_string()))
        }
    }
}

/// Returns an encoded message as JSON text.
pub fn print(message: &MessageDescriptor, bytes: &[u8], style: Style) -> Result<Vec<u8>, Status> {
    let mut text = Vec::new();
    let written = match style {
        Style::Standard => {
            decode(message, bytes)?.serialize_with_options(&mut serde_json::Serializer::new(&mut text), &options(style))
        }
        Style::Plain => serde_json::to_writer(&mut text, &to_value(message.full_name(), bytes)?),
    };
    written.map_err(unprintable)?;
    Ok(text)
}

/// Returns an encoded message as JSON in the plain style.
pub fn to_value(full_name: &str, bytes: &[u8]) -> Result<Value, Status> {
    to_styled_value(full_name, bytes, Style::Plain)
}

pub(crate) fn to_styled_value(full_name: &str, bytes: &[u8], style: Style) -> Result<Value, Status> {
    let message = pool().get_message_by_name(full_name).ok_or_else(|| unprintable("its type is unknown"))?;
    let mut value = decode(&message, bytes)?
        .serialize_with_options(serde_json::value::Serializer, &options(style))
        .map_err(unprintable)?;
    if style == Style::Plain {
        walk(&message, &mut value, "", &|field, value| {
            for item in items(value) {
                if let Some(text) = plain_text(field, item) {
                    *item = text.into();
                }
            }
            Ok(())
        })?;
    }
    Ok(value)
}

fn decode(message: &MessageDescriptor, bytes: &[u8]) -> Result<DynamicMessage, Status> {
    DynamicMessage::decode(message.clone(), bytes).map_err(unprintable)
}

fn options(style: Style) -> SerializeOptions {
    // A caller without the `.proto` files cannot know that a missing section is section 0.
    SerializeOptions::new().skip_default_fields(false).use_proto_field_name(style == Style::Plain)
}

fn unprintable(error: impl std::fmt::Display) -> Status {
    status::internal(&format!("cannot convert a message to JSON: {error}"))
}

fn invalid(path: &str, reason: &str) -> Status {
    status::bad_field(shorten(path), shorten(reason))
}

fn shorten(text: &str) -> String {
    text.chars().take(QUOTE_CHARS_MAX).collect()
}

type Visitor<'a> = &'a dyn Fn(&FieldDescriptor, &mut Value) -> Result<(), String>;

/// Visits each field of a JSON message, innermost first. `path` is empty or ends with a dot.
fn walk(message: &MessageDescriptor, value: &mut Value, path: &str, visit: Visitor<'_>) -> Result<(), Status> {
    let mut seen = Vec::new();
    for (name, value) in value.as_object_mut().into_iter().flatten() {
        let at = || format!("{path}{name}");
        let field = message.get_field_by_name(name);
        let Some(field) = field.or_else(|| message.get_field_by_json_name(name)) else {
            let names: Vec<_> = message.fields().map(|it| it.name().to_owned()).collect();
            let reason = format!("is not a field of {}, which has: {}", message.name(), names.join(", "));
            return Err(status::bad_field(shorten(&at()), reason));
        };
        if seen.contains(&field.number()) {
            return Err(invalid(&at(), "is given in both spellings. Remove one"));
        }
        seen.push(field.number());
        if let Kind::Message(inner) = field.kind()
            && !field.is_map()
        {
            for (index, item) in items(value).iter_mut().enumerate() {
                let path = if field.is_list() { format!("{path}{name}[{index}].") } else { format!("{path}{name}.") };
                walk(&inner, item, &path, visit)?;
            }
        }
        visit(&field, value).map_err(|reason| invalid(&at(), &reason))?;
    }
    Ok(())
}

/// Returns the items of a list, or a single value as one.
fn items(value: &mut Value) -> &mut [Value] {
    match value {
        Value::Array(items) => items,
        item => std::slice::from_mut(item),
    }
}

fn check_type(field: &FieldDescriptor, value: &mut Value) -> Result<(), String> {
    let alone = Value::Object(Map::from_iter([(field.name().to_owned(), value.clone())]));
    let parsed = DynamicMessage::deserialize(field.parent_message().clone(), &alone);
    parsed.map(drop).map_err(|error| error.to_string())
}

/// What a field of the type `bytes` contains.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Content {
    Id,
    /// A partner's own key for a person.
    Buyer,
    Binary,
}

fn content(field: &FieldDescriptor) -> Option<Content> {
    matches!(field.kind(), Kind::Bytes).then(|| match field.name() {
        "buyer" | "visitor" | "visitors" => Content::Buyer,
        "id" | "idempotency_key" => Content::Id,
        name if name.ends_with("_id") || name.ends_with("_ids") => Content::Id,
        _ => Content::Binary,
    })
}

/// Replaces each accepted form of bytes with base64.
fn read_bytes(field: &FieldDescriptor, value: &mut Value, style: Style) -> Result<(), String> {
    let Some(content) = content(field) else {
        return Ok(());
    };
    for item in items(value) {
        let Value::String(text) = item else { continue };
        let bytes = match (content, text.trim().parse::<Hyphenated>()) {
            (Content::Id | Content::Buyer, Ok(id)) => id.as_uuid().as_bytes().to_vec(),
            (Content::Buyer, _) if style == Style::Plain => text.as_bytes().to_vec(),
            (Content::Buyer, _) => {
                from_base64(text).ok_or("must be a UUID or base64. To send text, add ?style=plain to the URL")?
            }
            (Content::Id, _) => match Uuid::try_parse(text.trim()) {
                Ok(id) => id.as_bytes().to_vec(),
                Err(_) => from_base64(text).ok_or("must be a UUID, as text or in base64")?,
            },
            (Content::Binary, _) => from_base64(text).ok_or("must be base64")?,
        };
        *text = BASE64_STANDARD.encode(bytes);
    }
    Ok(())
}

/// Decodes either alphabet. Unlike the library, it refuses surplus bits, or the customer numbers 100001 and 100002 would
/// be the same buyer.
fn from_base64(text: &str) -> Option<Vec<u8>> {
    let standard = text.trim_end_matches('=').replace('-', "+").replace('_', "/");
    BASE64_STANDARD_NO_PAD.decode(standard).ok()
}

/// Returns an ID or a buyer as the text that `read_bytes` accepts for it.
fn plain_text(field: &FieldDescriptor, value: &Value) -> Option<String> {
    let content = content(field).filter(|it| *it != Content::Binary)?;
    let bytes = from_base64(value.as_str()?)?;
    // A short buyer key is stored with zeros at its end.
    let text = str::from_utf8(&bytes).map(|text| text.trim_end_matches('\0'));
    match text {
        Ok(text) if content == Content::Buyer && !text.contains(char::is_control) => Some(text.to_owned()),
        _ => Uuid::from_slice(&bytes).ok().map(|id| id.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use onsale_proto::channel::v1::PlaceHoldRequest;
    use serde_json::json;

    use super::*;

    const HOLD: &str = "onsale.channel.v1.PlaceHoldRequest";
    const ID: &str = "0190a1b2-c3d4-7e5f-8a9b-0c1d2e3f4a5b";

    fn hold(value: &Value, style: Style) -> Result<PlaceHoldRequest, Status> {
        let message = pool().get_message_by_name(HOLD).unwrap();
        let bytes = parse(&message, value.to_string().as_bytes(), style)?;
        Ok(PlaceHoldRequest::decode(&*bytes).unwrap())
    }

    #[test]
    fn id_is_accepted_as_text_and_in_base64() {
        let bytes = Uuid::parse_str(ID).unwrap().into_bytes();
        for text in [ID.to_owned(), ID.to_uppercase(), ID.replace('-', ""), BASE64_STANDARD.encode(bytes)] {
            let request = hold(&json!({ "holdId": text }), Style::Standard).unwrap();
            assert_eq!(request.hold_id.to_vec(), bytes);
        }
    }

    #[test]
    fn plain_style_prints_what_it_reads() {
        for (buyer, length) in [("cus_1234", 8), ("100001", 6), (ID, 16)] {
            let request = hold(&json!({ "hold_id": ID, "buyer": buyer }), Style::Plain).unwrap();
            assert_eq!(request.buyer.len(), length);
            let printed = to_value(HOLD, &request.encode_to_vec()).unwrap();
            assert_eq!(printed["hold_id"], ID);
            assert_eq!(printed["buyer"], buyer);
            assert_eq!(hold(&printed, Style::Plain).unwrap(), request);
        }
    }

    #[test]
    fn mistake_is_refused_with_its_path() {
        let best = |best: Value| json!({ "lines": [{}, { "best_available": best }] });
        for (request, path) in [
            (best(json!({ "categroy": 1 })), "lines[1].best_available.categroy"),
            (best(json!({ "quantity": 1.5 })), "lines[1].best_available.quantity"),
            (json!({ "lines": [{ "seats": {}, "best_available": {} }] }), "lines"),
            (json!({ "eventId": 1, "event_id": 2 }), "event_id"),
            (json!({ "buyer": "100001" }), "buyer"),
            (json!({ "hold_id": "order 1" }), "hold_id"),
            (json!([1]), "body"),
        ] {
            let error = hold(&request, Style::Standard).unwrap_err();
            assert!(error.message().starts_with(&format!("{path}: ")), "{error}");
        }
    }
}
