//! Formats IDs, keys and timestamps for responses.

use crate::timestamp;

pub fn id_text(id: u128) -> String {
    uuid::Uuid::from_u128(id).to_string()
}

/// Returns the original text of a partner's key, if it is printable and has no leading or trailing whitespace.
pub fn key_text(id: u128) -> Option<String> {
    let bytes = id.to_be_bytes();
    let end = bytes.iter().rposition(|byte| *byte != 0)?;
    let text = str::from_utf8(&bytes[..=end]).ok()?;
    let is_text = !text.chars().any(char::is_control) && text.trim() == text;
    is_text.then(|| text.to_owned())
}

/// Formats Unix milliseconds as RFC 3339.
pub fn time_text(unix_ms: u64) -> String {
    timestamp::format(i64::try_from(unix_ms).unwrap_or(i64::MAX))
}
