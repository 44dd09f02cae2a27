//! Usernames are unique within an organiser, but key IDs are unique in the cluster. A user's key ID is therefore the
//! username, with a suffix if another organiser had that name first. The user's own organiser never sees the suffix.

use sha2::{Digest as _, Sha256};

/// Separates a username from its suffix. Usernames cannot contain it.
pub const SEPARATOR: char = '~';

pub fn with_suffix(name: &str, organiser: &str) -> String {
    let suffix = hex::encode(&Sha256::digest(organiser)[..6]);
    format!("{name}{SEPARATOR}{suffix}")
}

/// Strips the suffix of the caller's own organiser from a text that ends in a key ID.
pub fn strip_own_suffix<'a>(text: &'a str, organiser: Option<&str>) -> &'a str {
    let organiser = organiser.filter(|_| text.contains(SEPARATOR));
    organiser.and_then(|own| text.strip_suffix(&with_suffix("", own))).unwrap_or(text)
}

/// Returns the username in a key ID.
pub fn without_suffix(key_id: &str) -> &str {
    key_id.split_once(SEPARATOR).map_or(key_id, |(name, _)| name)
}

/// Splits `NAME (SUBJECT at ISSUER)`, the actor for an issuer's token. Any other actor is returned twice.
pub fn name_and_subject(actor: &str) -> [&str; 2] {
    let parts = actor.strip_suffix(')').and_then(|rest| rest.split_once(" ("));
    parts.map_or([actor; 2], Into::into)
}
