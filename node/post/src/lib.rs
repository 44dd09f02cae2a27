//! Delivers one letter to the outside, blocking. The caller keeps positions, paces and retries.
//!
//! ```text
//! Config::open ─► Adapter ─┬─ webhook   envelope, guard, trust
//!                          ├─ smtp      notice, guard, trust
//!                          └─ folder    envelope
//! ```

#![forbid(unsafe_code)]

mod config;
mod envelope;
mod folder;
mod guard;
mod letter;
mod notice;
mod route;
mod smtp;
mod text;
mod trust;
mod webhook;

pub use config::{Carries, Config, Destination, DestinationConfig};
pub use letter::{Adapter, Letter, Receipt, Undelivered};
pub use notice::{About, Notice, NoticeTicket};
