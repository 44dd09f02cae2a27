//! Access to the system: team members, partners, API keys and sign-in. Also the organiser's profile and uploads.

mod agents;
pub(crate) mod confirmation;
mod derived_access;
mod key_history;
mod login;
pub(crate) mod members;
pub(crate) mod partners;
mod passwords;
mod profile;
mod second_factor;
pub(crate) mod session;
mod sso;
pub(crate) mod uploads;
pub(crate) mod usernames;
