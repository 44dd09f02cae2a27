//! Finds the messages in any serialisable value, and lists their IDs in JSON as `message_ids`.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer, ser};
use serde_json::{Error, Value};

use super::{Message, MessageId};

/// The name by which [`Finder`] recognises a message.
const NAME: &str = "onsale_units::Message";

/// Serialises a value. If it is an object and has messages with IDs, appends those as `message_ids`.
pub fn to_json(value: &impl Serialize) -> Result<Vec<u8>, Error> {
    let (mut json, ids) = (serde_json::to_vec(value)?, ids_in(value)?);
    if !ids.is_empty() && json.pop_if(|last| *last == b'}').is_some() {
        json.extend(br#","message_ids":"#);
        serde_json::to_writer(&mut json, &ids)?;
        json.push(b'}');
    }
    Ok(json)
}

/// Returns the IDs that [`to_json`] has listed, for [`Message::quoting`].
pub fn listed_ids(json: &[u8]) -> Vec<MessageId> {
    let body: Value = serde_json::from_slice(json).unwrap_or_default();
    Vec::deserialize(&body["message_ids"]).unwrap_or_default()
}

/// Returns the IDs of all messages in a value, one for each text. A `serde_json::Value` has none.
pub fn ids_in(value: &impl Serialize) -> Result<Vec<MessageId>, Error> {
    let mut finder = Finder::default();
    value.serialize(&mut finder)?;
    Ok(finder.0.into_values().collect())
}

/// Human-readable formats such as JSON get the text alone. Others, including `Finder`, get the IDs too.
impl Serialize for Message {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return serializer.serialize_str(&self.text);
        }
        serializer.serialize_newtype_struct(NAME, &(&self.text, &self.ids))
    }
}

impl<'de> Deserialize<'de> for Message {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Message, D::Error> {
        if deserializer.is_human_readable() {
            return String::deserialize(deserializer).map(Message::from);
        }
        Deserialize::deserialize(deserializer).map(|(text, ids)| Message { text, ids })
    }
}

/// A serializer that ignores everything but messages, and keeps their IDs by text.
#[derive(Default)]
struct Finder(BTreeMap<String, MessageId>);

/// Defines methods that ignore their arguments.
macro_rules! ignore {
    ($($method:ident($($kind:ty),*)),*) => {$(
        fn $method(self, $(_: $kind),*) -> Result<(), Error> {
            Ok(())
        }
    )*};
}

/// Defines methods that begin a compound value, and the traits that visit its parts.
macro_rules! descend {
    ($($method:ident($($kind:ty),*) -> $compound:ident),*) => {$(
        type $compound = Self;

        fn $method(self, $(_: $kind),*) -> Result<Self, Error> {
            Ok(self)
        }
    )*};
    ($(impl $compound:ident { $($method:ident($($kind:ty)?)),+ })*) => {$(
        impl ser::$compound for &mut Finder {
            type Ok = ();
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $(_: $kind,)? part: &T) -> Result<(), Error> {
                part.serialize(&mut **self)
            })+

            ignore!(end());
        }
    )*};
}

type Name = &'static str;

impl Serializer for &mut Finder {
    type Ok = ();
    type Error = Error;

    ignore! {
        serialize_i8(i8), serialize_i16(i16), serialize_i32(i32), serialize_i64(i64), serialize_i128(i128),
        serialize_u8(u8), serialize_u16(u16), serialize_u32(u32), serialize_u64(u64), serialize_u128(u128),
        serialize_f32(f32), serialize_f64(f64), serialize_bool(bool), serialize_char(char), serialize_str(&str),
        serialize_bytes(&[u8]), serialize_none(), serialize_unit(), serialize_unit_struct(Name),
        serialize_unit_variant(Name, u32, Name)
    }

    descend! {
        serialize_seq(Option<usize>) -> SerializeSeq,
        serialize_map(Option<usize>) -> SerializeMap,
        serialize_tuple(usize) -> SerializeTuple,
        serialize_struct(Name, usize) -> SerializeStruct,
        serialize_tuple_struct(Name, usize) -> SerializeTupleStruct,
        serialize_tuple_variant(Name, u32, Name, usize) -> SerializeTupleVariant,
        serialize_struct_variant(Name, u32, Name, usize) -> SerializeStructVariant
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        _: u32,
        _: Name,
        value: &T,
    ) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: Name, value: &T) -> Result<(), Error> {
        if name != NAME {
            return value.serialize(self);
        }
        let ids = Vec::<MessageId>::deserialize(&serde_json::to_value(value)?[1])?;
        self.0.extend(ids.into_iter().map(|id| (id.text.clone(), id)));
        Ok(())
    }
}

descend! {
    impl SerializeSeq { serialize_element() }
    impl SerializeMap { serialize_key(), serialize_value() }
    impl SerializeTuple { serialize_element() }
    impl SerializeStruct { serialize_field(Name) }
    impl SerializeTupleStruct { serialize_field() }
    impl SerializeTupleVariant { serialize_field() }
    impl SerializeStructVariant { serialize_field(Name) }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::message;

    #[derive(Serialize)]
    struct Outer {
        #[serde(flatten)]
        inner: Inner,
        rows: BTreeMap<u128, Option<Message>>,
    }

    #[derive(Serialize)]
    struct Inner {
        warnings: Vec<Message>,
    }

    #[test]
    fn an_object_lists_each_id_once() {
        let hours = || message!("duration.hours", 3);
        let warnings = vec![hours().prefixed("wait"), hours(), "no ID".into()];
        let value = Outer { inner: Inner { warnings }, rows: [(1, Some(message!("duration.days", 2)))].into() };
        let json = to_json(&value).unwrap();
        let days = message!("duration.days", 2);
        let expected = json!({
            "warnings": ["wait: 3 h", "3 h", "no ID"],
            "rows": { "1": days },
            "message_ids": [
                { "id": "duration.days", "arguments": { "count": "2" }, "text": days },
                { "id": "duration.hours", "arguments": { "count": "3" }, "text": "3 h" },
            ],
        });
        assert_eq!(serde_json::from_slice::<Value>(&json).unwrap(), expected);
        assert_eq!(listed_ids(&json), ids_in(&value).unwrap());
    }

    #[test]
    fn other_values_are_unchanged() {
        assert_eq!(to_json(&[message!("duration.hours", 3)]).unwrap(), br#"["3 h"]"#);
        let warnings = vec!["no ID".into()];
        assert_eq!(to_json(&Inner { warnings }).unwrap(), br#"{"warnings":["no ID"]}"#);
    }
}
