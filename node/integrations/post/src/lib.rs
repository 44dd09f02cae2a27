//! Delivers single notifications with blocking calls. The caller tracks progress, limits the rate and retries.
//!
//! ```text
//! Config::open ─► Adapter ─┬─ webhook   envelope, http, guard, trust
//!                          ├─ sms       notice, http, guard, trust
//!                          ├─ smtp      notice, guard, trust
//!                          └─ directory envelope
//! ```
//!
//! `sender_records` checks the DNS records that inboxes require of a sender. Its calls are asynchronous, and so
//! are those of an `Endpoint`, because partners may register hundreds.

#![forbid(unsafe_code)]

mod config;
mod directory;
mod endpoint;
mod envelope;
mod guard;
mod guarded;
mod http;
mod mail_server;
mod notice;
mod notification;
mod route;
pub mod sender_records;
mod sms;
mod smtp;
mod text;
mod trust;
mod webhook;

pub use onsale_outbound::copy::REFUSAL as COPY_REFUSAL;

pub use config::{Config, Destination, DestinationConfig, PayloadKind};
pub use endpoint::Endpoint;
pub use guarded::{AddressGuard, guarded_agent};
pub use mail_server::MailServer;
pub use notice::{
    Attachment, CATALOGUE, Calendar, CalendarEntry, Details, Email, EmailSection, EventChange, IssueReason, Language,
    Languages, Notice, NoticeKind, NoticeTicket, Organiser, PriceLine, RefundMethod, TicketOutcome,
};
pub use notification::{Adapter, Cause, DeliveryError, Notification, Receipt};
pub use sms::{SmsService, Template, TemplateKind, Variable};
pub use smtp::{Failure as SmtpFailure, OAuthConfig, Security, Step as SmtpStep};
