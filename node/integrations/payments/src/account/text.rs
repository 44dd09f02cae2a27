//! Parses and formats the amounts, times, IDs and errors of provider APIs.

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;
use serde_json::Value;

use super::Failure;

pub const DAY_S: u64 = 86_400;
pub const BEIJING_OFFSET_H: i8 = 8;

pub fn missing(name: &str) -> Failure {
    Failure::Unknown(format!("{name} is missing or cannot be read"))
}

/// Describes a provider's error in at most 400 bytes. Words that quote a key or an email address are left out.
pub fn reason(code: &str, message: &str, request_id: &str) -> String {
    let is_private = |word: &str| {
        let mut parts = word.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
        word.contains('@') || parts.any(|it| matches!(it.split_once('_'), Some(("sk" | "rk" | "whsec", _))))
    };
    let clean = |text: &str, bytes_max| {
        let words: Vec<_> = (text.split(|it: char| it.is_whitespace() || it.is_control()))
            .filter(|word| !word.is_empty())
            .map(|word| if is_private(word) { "…" } else { word })
            .collect();
        truncate(&words.join(" "), bytes_max).to_owned()
    };
    let (code, message) = (clean(code, 100), clean(message, 200));
    let has_both = !code.is_empty() && !message.is_empty();
    let text = [code, message].join(if has_both { ": " } else { "" });
    match clean(request_id, 80).as_str() {
        "" => text,
        id => format!("{text} (request ID {id})"),
    }
}

pub fn truncate(text: &str, bytes_max: usize) -> &str {
    text[..text.floor_char_boundary(bytes_max)].trim_end()
}

/// Returns a JSON string, or "" for any other value.
pub fn string(value: &Value) -> &str {
    value.as_str().unwrap_or("")
}

/// Returns the items of a JSON array, or an empty slice for any other value.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns a provider's ID, after checking that it is safe to use in a URL path.
pub fn id(value: &Value) -> Result<&str, Failure> {
    safe_id(string(value))
}

pub fn safe_id(id: &str) -> Result<&str, Failure> {
    let is_safe = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    if (1..=255).contains(&id.len()) && id.bytes().all(is_safe) { Ok(id) } else { Err(missing("an ID")) }
}

pub fn integer(value: &Value) -> Result<i64, Failure> {
    value.as_i64().ok_or_else(|| missing("an amount"))
}

/// Writes hundredths as `12.50`.
pub(crate) fn format_hundredths(hundredths: i64) -> String {
    format!("{}.{:02}", hundredths / 100, hundredths % 100)
}

/// Reads `-12.5` as hundredths.
pub(crate) fn parse_hundredths(text: &str) -> Result<i64, Failure> {
    let (units, part) = text.split_once('.').unwrap_or((text, ""));
    let is_exact = part.len() <= 2 && units.ends_with(|last: char| last.is_ascii_digit());
    format!("{units}{part:0<2}").parse().ok().filter(|_| is_exact).ok_or_else(|| missing("an amount"))
}

pub fn query<N: AsRef<str>, V: AsRef<str>>(fields: impl IntoIterator<Item = (N, V)>) -> String {
    let fields = Vec::from_iter(fields);
    let pairs = fields.iter().map(|(name, value)| (name.as_ref(), value.as_ref()));
    serde_urlencoded::to_string(pairs.collect::<Vec<_>>()).unwrap_or_default()
}

pub(crate) fn format_beijing_time(at_s: u64, format: &str) -> String {
    Offset::constant(BEIJING_OFFSET_H).to_datetime(timestamp(at_s)).strftime(format).to_string()
}

pub fn timestamp(at_s: u64) -> Timestamp {
    Timestamp::from_second(at_s as i64).unwrap_or(Timestamp::UNIX_EPOCH)
}

/// Returns the first second of a day in UTC.
pub(crate) fn midnight_s(day: Date) -> u64 {
    Offset::UTC.to_timestamp(day.into()).map_or(0, |at| at.as_second().max(0) as u64)
}

/// Splits the id of a refund, `…R7`, into the short id of its payment and its number.
pub(crate) fn refund_number(text: &str) -> Option<(crate::PaymentId, u16)> {
    let (payment, number) = text.rsplit_once('R')?;
    Some((crate::PaymentId::from_short(payment)?, number.parse().ok()?))
}
