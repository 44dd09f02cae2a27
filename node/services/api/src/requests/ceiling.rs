//! Limits in a request that changes settings. An omitted one stays as it is, so lifting one takes a value of its own.

use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

/// An upper limit. No limit is `null` in JSON, and `none` on the command line and in TOML.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Ceiling(pub Option<u32>);

impl FromStr for Ceiling {
    type Err = String;

    fn from_str(text: &str) -> Result<Ceiling, String> {
        if text.trim().eq_ignore_ascii_case("none") {
            return Ok(Ceiling(None));
        }
        let limit = text.trim().parse().map(|number| Ceiling(Some(number)));
        limit.map_err(|_| format!("{text:?} is not a valid limit: use a number or `none`"))
    }
}

impl<'de> Deserialize<'de> for Ceiling {
    fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Ceiling, D::Error> {
        match Value::deserialize(input)? {
            Value::Null => Ok(Ceiling(None)),
            Value::String(text) => text.parse().map_err(D::Error::custom),
            other => other.to_string().parse().map_err(D::Error::custom),
        }
    }
}

/// Reads a field whose `null` differs from its absence. The field also needs `#[serde(default)]`.
pub(crate) fn stated<'de, T: Deserialize<'de>, D: Deserializer<'de>>(input: D) -> Result<Option<T>, D::Error> {
    T::deserialize(input).map(Some)
}
