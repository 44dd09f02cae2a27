//! Delivers one letter to the outside, blocking. The caller keeps positions, paces and retries.
//!
//! ```text
//! Config::open ─► Adapter ─┬─ webhook   envelope, http, guard, trust
//!                          ├─ sms       notice, http, guard, trust
//!                          ├─ smtp      notice, guard, trust
//!                          └─ folder    envelope
//! ```

#![forbid(unsafe_code)]

mod config;
mod envelope;
mod folder;
mod guard;
mod guarded;
mod http;
mod letter;
mod mail_server;
mod notice;
mod route;
mod sms;
mod smtp;
mod text;
mod trust;
mod webhook;

pub use config::{Carries, Config, Destination, DestinationConfig};
pub use guarded::{AddressGuard, guarded_agent};
pub use letter::{Adapter, Letter, Receipt, Undelivered};
pub use mail_server::MailServer;
pub use notice::{
    About, Attachment, Calendar, CalendarEntry, Details, Email, EventChange, IssueReason, Language,
    Languages, Notice, NoticeTicket, Organiser, PriceLine, RefundMethod, TicketOutcome,
};
pub use sms::{Occasion, SmsService, Template, Variable};
pub use smtp::{OAuthConfig, Security};
