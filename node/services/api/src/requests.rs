//! The JSON bodies and query strings of requests, with their validation and conversion to the types in `call`.
//!
//! Unknown fields are refused, so that a misspelt limit is not silently ignored.

mod after_sale;
mod box_office;
mod catalogue;
mod ceiling;
mod check_in;
mod clock;
mod emails;
mod events;
mod feature_flags;
mod ledger;
mod nodes;
mod partners;
mod payments;
mod prices;
mod privacy;
mod promo_codes;
mod reinstate;
mod reports;
mod rules;
mod search;
mod seats;
mod shedding;
mod tickets;
mod waiting_room;

use onsale_core::ids::SaleId;
use onsale_units::message;
use schemars::Schema;
use serde_json::Value;

pub use self::after_sale::{
    CancelEvent, EndLease, Goodwill, OnePlace, Postpone, Receipt, ReportLease, SelectMessages, TakeBack, TakeLease,
    Through, VoidTickets, ticket_indexes,
};
pub use self::box_office::{CounterHold, CounterOrder, CounterTrip, Holder, Rehearsal, Reserve, VoucherCode};
pub use self::catalogue::{CatalogueQuery, language, listing};
pub use self::ceiling::Ceiling;
pub(crate) use self::ceiling::stated;
pub use self::check_in::{Redeem, UPLOAD_MAX, Upload, gate_name};
pub use self::clock::ConfirmClock;
pub use self::emails::{EmailPart, EmailQuery, TestMessage};
pub use self::events::{ChangeEvent, CreateEvent, CreateEventQuery};
pub use self::feature_flags::SetRelease;
pub use self::ledger::{BookTransfer, Collected, DebtPaid, DebtQuery, Period, RefundPaid};
pub use self::nodes::{Invite, Join, LockRollout, MoveEvent, Recover, Replace, SetAddresses, TakeOver, Transfer};
pub use self::partners::{AddKey, AddPartner, RevokeKeyQuery};
pub use self::payments::{BindAccounts, RefundCharge};
pub use self::prices::{DecidePrices, PricedCategory, ProposePrices};
pub use self::privacy::{ChangePrivacy, ChangeTerm, ErasureQuery, SubjectOrder, SubjectQuery};
pub use self::promo_codes::{CodeQuery, GenerateCodes, ImportCodes, RemoveCodes, code_target};
pub use self::reinstate::{Acknowledged, LostOperation, Reapply, Reinstate, ReinstatedPrice, ReinstatedSeats};
pub use self::reports::{FormatQuery, OrderQuery, ReportQuery};
pub use self::rules::{ChangeChannel, ChangeRules, Channel, Rules};
pub use self::search::SearchQuery;
pub use self::seats::{Note, RECORD_SEATS_MAX, SEATS_MAX, SeatList, Span};
pub use self::shedding::{SetBreaker, SetShedding};
pub use self::tickets::TicketCode;
pub use self::waiting_room::{
    Beacon, EnableQueue, MoveQueue, QueueLane, QueueOptions, QueueSettings, RemoveVisitor, Trust, TrustPurpose,
};
use crate::problem::{Problem, invalid};
use crate::timestamp;

const TEXT_CHARS_MAX: usize = 200;
const DEFAULT_PAGE_SIZE: usize = 100;
const PAGE_SIZE_MAX: usize = 1_000;

/// Lists a field of a request's schema a second time, under another name that requests accept.
fn also_named(field: &'static str, alias: &'static str) -> impl FnMut(&mut Schema) {
    move |schema| {
        let fields = schema.get_mut("properties").and_then(Value::as_object_mut);
        if let Some(fields) = fields
            && let Some(mut copy) = fields.get(field).cloned()
        {
            copy["description"] = format!("Another name for `{field}`.").into();
            fields.insert(alias.to_owned(), copy);
        }
    }
}

/// Parses a 16-byte ID from a UUID, with or without hyphens.
pub fn id(field: &str, text: &str) -> Result<u128, Problem> {
    uuid::Uuid::try_parse(text)
        .map(|id| id.as_u128())
        .map_err(|_| Problem::bad_request(format!("{field}: {text:?} is not a UUID")))
}

/// Parses a partner's key for a buyer or a visitor: either the original text of up to 255 bytes, or a UUID. A key with
/// leading or trailing spaces can only be given as a UUID.
pub fn parse_partner_key(field: &str, text: &str) -> Result<u128, Problem> {
    let text = text.trim();
    let key = onsale_auth::buyer::key(text.as_bytes()).filter(|_| !text.is_empty());
    key.ok_or_else(|| Problem::bad_request(format!("{field}: {text:?} is neither a key of up to 255 bytes nor a UUID")))
}

/// Like `parse_time`, but clamps a time before 1970 to 0.
pub fn parse_unix_ms(field: &str, text: &str) -> Result<u64, Problem> {
    parse_time(field, text).map(|ms| u64::try_from(ms).unwrap_or(0))
}

/// Parses an RFC 3339 timestamp to Unix milliseconds.
pub fn parse_time(field: &str, text: &str) -> Result<i64, Problem> {
    timestamp::parse(text).ok_or_else(|| {
        Problem::bad_request(format!("{field}: {text:?} is not a valid timestamp, such as 2026-09-01T19:30:00Z"))
    })
}

/// Validates a text field: it must be one short line without control characters.
pub fn validate_text(field: &str, value: &str) -> Result<(), Problem> {
    let detail = if value.chars().count() > TEXT_CHARS_MAX {
        message!("input.long")
    } else if value.contains(onsale_units::text::is_forbidden) {
        message!("input.control")
    } else {
        return Ok(());
    };
    invalid(detail.prefixed(field))
}

/// Like [`validate_text`], for a field that must not be blank.
pub fn require_text(field: &str, value: &str) -> Result<(), Problem> {
    if value.trim().is_empty() {
        return invalid(message!("input.empty").prefixed(field));
    }
    validate_text(field, value)
}

/// Parses a comma-separated list, and skips empty items.
pub(crate) fn parse_event_ids(text: &str) -> Option<Vec<SaleId>> {
    text.split(',').map(str::trim).filter(|id| !id.is_empty()).map(|id| id.parse().ok()).collect()
}

fn page_size(requested: Option<usize>) -> Result<usize, Problem> {
    match requested.unwrap_or(DEFAULT_PAGE_SIZE) {
        size @ 1..=PAGE_SIZE_MAX => Ok(size),
        size => invalid(format!("page_size: must be 1 to {PAGE_SIZE_MAX}, not {size}")),
    }
}

fn milliseconds(field: &str, seconds: u32) -> Result<u32, Problem> {
    seconds.checked_mul(1000).ok_or_else(|| Problem::bad_request(format!("{field}: {seconds} s is too long")))
}
