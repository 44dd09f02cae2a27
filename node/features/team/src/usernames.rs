//! Finds users by name. Several organisers may have a user of the same name; see `onsale_auth::username`.

use onsale_api::call::Caller;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::username::{SEPARATOR, with_suffix};
use onsale_map::{ApiKey, Map};

/// The most passwords that one sign-in is checked against.
const CANDIDATES_MAX: usize = 8;

pub fn organiser_of(key: &ApiKey) -> &str {
    key.access.as_ref().map_or("", |access| &access.organiser)
}

/// Returns the keys whose ID is `name`, with or without an organiser's suffix.
pub(crate) fn all_named<'a>(map: &'a Map, name: &str) -> impl Iterator<Item = &'a ApiKey> + use<'a> {
    let prefix = format!("{name}{SEPARATOR}");
    let suffixed = map.keys.range(prefix.clone()..).map(|(_, key)| key);
    map.keys.get(name).into_iter().chain(suffixed.take_while(move |key| key.key_id.starts_with(&prefix)))
}

/// Finds one of an organiser's keys by its ID or username.
pub fn find<'a>(map: &'a Map, name: &str, organiser: &str) -> Option<&'a ApiKey> {
    all_named(map, name).find(|key| organiser_of(key) == organiser)
}

/// Like `find` for a caller that is limited to an organiser. Any other caller names a key by its ID.
pub fn find_for<'a>(map: &'a Map, name: &str, caller: &Caller) -> Option<&'a ApiKey> {
    match &caller.organiser {
        Some(own) => find(map, name, own),
        None => map.keys.get(name),
    }
}

/// Chooses the key ID of a new user.
pub(crate) fn new_id(map: &Map, name: &str, organiser: &str) -> Result<String, Problem> {
    if find(map, name, organiser).is_some() {
        let reason = format!(
            "the user {name:?} already exists. Choose another name, or remove the user with `onsale ctl keys revoke`"
        );
        return Err(Problem::new(Reason::AlreadyExists, reason));
    }
    Ok(if map.keys.contains_key(name) { with_suffix(name, organiser) } else { name.to_owned() })
}

/// Returns the key IDs to try for a sign-in as `name` or `organiser/name`. There is always at least
/// one, so that an unknown name takes as long as a wrong password.
pub(crate) fn candidates(map: &Map, input: &str) -> Vec<String> {
    let input = input.trim().to_lowercase();
    let (organiser, name) = input.rsplit_once('/').unzip();
    let name = name.unwrap_or(&input).trim();
    // An invitation stores an address in its ASCII spelling.
    let ascii = onsale_api::team::username(name).ok().filter(|ascii| ascii != name);
    let users = all_named(map, name)
        .chain(ascii.iter().flat_map(|ascii| all_named(map, ascii)))
        .filter(|key| organiser.is_none_or(|own| organiser_of(key).to_lowercase() == own.trim()));
    let ids = Vec::from_iter(users.take(CANDIDATES_MAX).map(|key| key.key_id.clone()));
    if ids.is_empty() { vec![input] } else { ids }
}
