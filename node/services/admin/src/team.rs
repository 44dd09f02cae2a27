//! Who has access: members, partners, keys and sign-in, and the organiser's profile.

mod key_history;
mod login;
pub(crate) mod members;
pub(crate) mod partners;
mod passwords;
mod profile;
pub(crate) mod session;
mod sso;
mod uploads;
mod usernames;
