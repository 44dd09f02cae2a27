//! Access to the system: team members, partners, API keys and sign-in. Also the organiser's profile and uploads.

mod key_history;
mod login;
pub(crate) mod members;
pub(crate) mod partners;
mod passwords;
mod profile;
pub(crate) mod session;
mod sso;
pub(crate) mod uploads;
mod usernames;
