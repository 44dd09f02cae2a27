//! Decides which lines of a bank statement pay for which orders. It records nothing.
//!
//! `lines` finds the orders that each line names. `book` then drafts the changes to the organiser's bank book.
//! This file converts between dates, day numbers and the names under which orders record bookings.

pub mod book;
pub mod lines;
pub(crate) mod references;

use jiff::civil::Date;

use crate::{Row, time};

const EPOCH: Date = jiff::civil::date(1970, 1, 1);
const MANUAL_PREFIX: &str = "manual/";

/// Names a booking that staff record. Equal arguments mean the same booking.
pub fn manual_booking_name(day: Date, id: &str) -> String {
    format!("{MANUAL_PREFIX}{day}/{id}")
}

/// Returns the day in a booking's name.
fn day_of_name(name: &str) -> Option<Date> {
    name.split('/').find_map(|part| part.parse().ok())
}

/// Returns noon in UTC of the day in a booking's name.
pub fn booked_at_ms(name: &str) -> Option<u64> {
    let noon = day_of_name(name)?.at(12, 0, 0, 0);
    jiff::tz::Offset::UTC.to_timestamp(noon).ok()?.as_millisecond().try_into().ok()
}

pub fn day_of(row: &Row) -> Date {
    date_of(time::local_day(row.at_ms, row.offset_s) as i64)
}

/// Converts days since 1970.
pub fn date_of(day: i64) -> Date {
    EPOCH.saturating_add(jiff::SignedDuration::from_secs(day.saturating_mul(86_400)))
}

fn days_of(date: Date) -> i64 {
    date.duration_since(EPOCH).as_hours() / 24
}
