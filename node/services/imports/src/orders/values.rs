//! Reads the ticket type and the total of a row against an event's price list.

use onsale_api::imports::{ImportReport, RowError};
use onsale_core::orders::PriceList;
use onsale_sheets::Row;
use onsale_units::message;
use onsale_units::text::fold;

use crate::cells;
use crate::columns::{Columns, SKIP};

const FIELD: &str = "ticket_type";
/// The meaning of a product is this prefix and a ticket type's ID, or `SKIP`.
const TYPE: &str = "type:";

/// Finds the row's ticket type by the mapping, its ID or any of its names. An empty cell selects the first type.
pub(super) fn ticket_type(columns: &Columns, row: &Row<'_>, prices: &PriceList) -> Result<u16, RowError> {
    let (input, types) = (cells::value(row, FIELD), &prices.list.types);
    let chosen = columns.chosen_meaning(row, FIELD).and_then(|meaning| meaning.strip_prefix(TYPE));
    let find = |is_same: &dyn Fn(&str) -> bool| {
        types.iter().position(|kind| is_same(&kind.id) || kind.names.iter().any(|(_, name)| is_same(name)))
    };
    find(&|name| Some(name) == chosen)
        .or_else(|| find(&|name| input.is_empty() || name.eq_ignore_ascii_case(input)))
        .or_else(|| find(&|name| fold(name) == fold(input)))
        .map(|at| at as u16)
        .ok_or_else(|| (FIELD, message!("import.type", input, columns.heading_of(FIELD))))
}

/// Lists the row's product in the report, and returns whether a person has said that it is not a ticket.
pub(super) fn is_no_admission(columns: &Columns, row: &Row<'_>, prices: &PriceList, report: &mut ImportReport) -> bool {
    let Some(column) = columns.table.column(FIELD) else { return false };
    let is_skipped = columns.chosen_meaning(row, FIELD) == Some(SKIP);
    let meanings = || prices.list.types.iter().map(|kind| format!("{TYPE}{}", kind.id));
    let meaning = if is_skipped {
        Some(SKIP.to_owned())
    } else {
        ticket_type(columns, row, prices).ok().and_then(|at| meanings().nth(at.into()))
    };
    report.observe(column, cells::value(row, FIELD), meaning.as_deref(), || {
        meanings().chain([SKIP.to_owned()]).collect()
    });
    is_skipped
}

/// Returns the price of all tickets in a row: what the buyer paid, less fees and any tax that the price list adds.
pub(super) fn total(columns: &Columns, row: &Row<'_>, prices: &PriceList) -> Result<Option<i64>, RowError> {
    let (list, currency) = (&prices.list, cells::currency(&prices.list));
    // Fees and taxes need not be multiples of the price step.
    let exact = onsale_prices::Currency { step: 1, ..currency };
    let Some(paid) = cells::amount(row, "row_total", &exact)? else { return Ok(None) };
    let gross = (paid - cells::amount(row, "row_fees", &exact)?.unwrap_or(0)).max(0);
    if list.taxes.included {
        return Ok(Some(gross));
    }
    let rate_ppm = list.types[usize::from(ticket_type(columns, row, prices)?)].tax_ppm;
    Ok(Some((gross as f64 / (1.0 + f64::from(rate_ppm) / 1e6)).round() as i64))
}

/// Takes one of `parts` even shares from an amount, as a multiple of `step`. Later shares get the remainder.
pub(super) fn take_share(amount: &mut i64, parts: usize, step: i64) -> i64 {
    let share = *amount / step / parts as i64 * step;
    *amount -= share;
    share
}
