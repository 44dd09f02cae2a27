//! Suggests a key for an unknown one that is too different from it to be found in the list of valid keys.

/// An unknown key or value, and the one that was probably meant.
const MEANT: [(&str, &str); 7] = [
    ("post", "notifications"),
    ("inside", "allow_private"),
    ("authority", "ca_cert"),
    ("mail", "email"),
    ("rest_after_s", "archive_after_s"),
    ("folder", "directory"),
    ("plain_too", "allow_plaintext"),
];

/// Adds a suggestion to a deserialiser's message, such as "unknown field `a`, expected `b` or `c`".
pub(super) fn add_to(message: &str) -> String {
    let (found, expected) = message.rsplit_once(", expected ").unwrap_or_default();
    let meant = MEANT
        .iter()
        .find(|(unknown, valid)| found.ends_with(&format!("`{unknown}`")) && expected.contains(&format!("`{valid}`")));
    match meant {
        Some((_, valid)) => format!("{message}. Did you mean `{valid}`?"),
        None => message.to_owned(),
    }
}
