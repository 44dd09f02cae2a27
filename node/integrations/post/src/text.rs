//! Makes untrusted text safe for headers, logs and file names.

use ring::digest::{SHA256, digest};

/// Replaces line breaks and other control characters with spaces, and removes bidirectional controls.
pub(crate) fn single_line(text: &str) -> String {
    onsale_units::text::safe_line(text).into_owned()
}

/// Returns the first 200 characters as one line.
pub fn excerpt(text: &str) -> String {
    single_line(text).trim().chars().take(200).collect()
}

/// Checks that the text has 1 to `length_max` of `a-z 0-9 - _`.
pub(crate) fn is_name(text: &str, length_max: usize) -> bool {
    (1..=length_max).contains(&text.len())
        && text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'))
}

/// Returns an ID unchanged if it is safe as a file name, and otherwise `+` followed by its hash. Capital letters are
/// not safe, because some file systems ignore case.
pub fn safe_id(id: &str) -> String {
    if id.len() <= 200 && id.split('.').all(|part| is_name(part, 200)) {
        return id.to_owned();
    }
    let hash = digest(&SHA256, id.as_bytes());
    format!("+{}", hex::encode(&hash.as_ref()[..20]))
}
