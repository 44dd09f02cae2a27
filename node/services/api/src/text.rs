//! IDs, keys and timestamps as responses spell them.

use crate::timestamp;

/// A 16-byte id as a UUID's text.
pub fn id_text(id: u128) -> String {
    uuid::Uuid::from_u128(id).to_string()
}

/// A key of up to 16 bytes as the partner gave it, if that was text without blanks at its ends.
pub fn key_text(id: u128) -> Option<String> {
    let bytes = id.to_be_bytes();
    let end = bytes.iter().rposition(|byte| *byte != 0)?;
    let text = str::from_utf8(&bytes[..=end]).ok()?;
    let is_text = !text.chars().any(char::is_control) && text.trim() == text;
    is_text.then(|| text.to_owned())
}

/// A moment of the log as RFC 3339.
pub fn moment_text(unix_ms: u64) -> String {
    timestamp::show(i64::try_from(unix_ms).unwrap_or(i64::MAX))
}
