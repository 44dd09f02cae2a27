//! What callers send: JSON bodies and query strings, checked and turned into the words of
//! `api`. Unknown fields are refused, so that a misspelt limit is not silently no limit.

mod books;
mod brakes;
mod catalogue;
mod counter;
mod event;
mod gate;
mod node;
mod office;
mod partner;
mod payment;
mod prices;
mod privacy;
mod reinstate;
mod release;
mod report;
mod room;
mod rules;
mod search;
mod seats;
mod ticket;

pub use books::{BookTransfer, Collected, Period};
pub use brakes::{SetBreaker, SetShedding};
pub use catalogue::{CatalogueQuery, listing};
pub use counter::{CounterHold, CounterOrder, Holder, Rehearsal};
pub use event::{ChangeEvent, CreateEvent, CreateEventQuery};
pub use gate::{Redeem, UPLOAD_MAX, Upload};
pub use node::{Invite, Join, MoveEvent, Recover, Replace, SetAddresses, TakeOver, Transfer};
pub use office::{
    CancelEvent, EndLease, OnePlace, Postpone, Receipt, ReportLease, TakeBack, TakeLease, Through,
    places,
};
pub use partner::{AddKey, AddPartner};
pub use payment::RefundCharge;
pub use prices::{DecidePrices, PricedCategory, ProposePrices};
pub use privacy::{ChangePrivacy, ErasureQuery, SubjectQuery};
pub use reinstate::{Lost, Reapply, Reinstate, ReinstatedPrice, ReinstatedSeats, Told};
pub use release::SetRelease;
pub use report::{FormatQuery, OrderQuery, ReportQuery};
pub use room::{
    ArmQueue, Beacon, MoveQueue, QueueLane, QueueSettings, RemoveVisitor, Trust, TrustPurpose,
};
pub use rules::{Channel, Rules};
pub use search::SearchQuery;
pub use seats::{Note, RECORD_SEATS_MAX, SEATS_MAX, SeatList, Span};
pub use ticket::TicketCode;

use super::problem::Problem;
use super::timestamp;

const TEXT_CHARS_MAX: usize = 200;

/// A 16-byte id: a UUID, with or without hyphens.
pub fn id(field: &str, text: &str) -> Result<u128, Problem> {
    uuid::Uuid::try_parse(text)
        .map(|id| id.as_u128())
        .map_err(|_| Problem::bad_request(format!("{field}: {text:?} is not a UUID")))
}

/// A key that a partner chose for a buyer or a visitor: as the partner gave it, up to 16 bytes, or as a UUID. One that
/// has blanks at its ends is found by its UUID alone.
pub fn chosen_key(field: &str, text: &str) -> Result<u128, Problem> {
    let text = text.trim();
    if let Ok(id) = id(field, text) {
        return Ok(id);
    }
    let mut bytes = [0; 16];
    match bytes.get_mut(..text.len()) {
        Some(start) if !text.is_empty() => start.copy_from_slice(text.as_bytes()),
        _ => {
            let why = format!("{field}: {text:?} is neither a key of up to 16 bytes nor a UUID");
            return Err(Problem::bad_request(why));
        }
    }
    Ok(u128::from_be_bytes(bytes))
}

pub fn instant(field: &str, text: &str) -> Result<u64, Problem> {
    moment(field, text).map(|ms| u64::try_from(ms).unwrap_or(0))
}

/// RFC 3339 as Unix milliseconds.
pub fn moment(field: &str, text: &str) -> Result<i64, Problem> {
    timestamp::read(text).ok_or_else(|| {
        Problem::bad_request(format!(
            "{field}: {text:?} is not a moment like 2026-09-01T19:30:00Z"
        ))
    })
}

/// A name people read: not longer than a line, without control characters.
pub fn text(field: &str, text: &str, required: bool) -> Result<(), Problem> {
    let why = if required && text.trim().is_empty() {
        "must not be empty"
    } else if text.chars().count() > TEXT_CHARS_MAX {
        "must be 200 characters or fewer"
    } else if text.chars().any(char::is_control) {
        "must not have control characters"
    } else {
        return Ok(());
    };
    Err(Problem::bad_request(format!("{field}: {why}")))
}

fn milliseconds(field: &str, seconds: u32) -> Result<u32, Problem> {
    seconds
        .checked_mul(1000)
        .ok_or_else(|| Problem::bad_request(format!("{field}: {seconds} s is too long")))
}
