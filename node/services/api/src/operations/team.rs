//! Team members, partners, keys and sign-in.

pub mod agents;
pub mod login;
pub mod members;
pub mod partners;
pub mod profile;
pub mod second_factor;
pub mod session;
pub mod sso;
pub mod uploads;
