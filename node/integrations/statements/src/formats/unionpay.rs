//! Reads UnionPay's file of ordinary transactions (`ZM`). It has no header and no totals. Each field has a fixed width
//! and is followed by a space.

use std::io::{self, BufRead};

use super::Context;
use crate::table::Table;
use crate::{Row, RowKind, time};

/// The widths of the fields up to the last one that is read. Chinese text, whose width depends on the encoding, comes later.
const WIDTHS: [usize; 27] =
    [3, 11, 11, 6, 10, 19, 12, 4, 2, 21, 2, 32, 2, 6, 10, 13, 13, 4, 15, 2, 2, 6, 2, 4, 32, 1, 21];
const SENT_AT: usize = 4;
const AMOUNT: usize = 6;
const QUERY_ID: usize = 9;
const ORDER: usize = 11;
const FEE: usize = 15;
const KIND: usize = 19;
const ORIGINAL: usize = 26;
/// A settlement day ends at 23:00 in Beijing (UTC+8), which is midnight at UTC+9.
const DAY_OFFSET_S: i32 = 9 * 3_600;

/// Returns whether the first line has this layout.
pub(crate) fn is_start(start: &str) -> bool {
    let first = fields(start.lines().next().unwrap_or(""));
    first.is_some_and(|fields| is_number(fields[SENT_AT]) && is_number(fields[QUERY_ID]))
}

/// Returns false if `start` is not that of such a file.
pub fn read(start: &str, text: &mut dyn BufRead, context: &mut Context<'_>) -> io::Result<bool> {
    if !is_start(start) {
        return Ok(false);
    }
    let mut table = Table::new(text, b'\t', 1);
    while let Some(record) = table.next_record()? {
        context.line = record.line;
        match row(&record.text) {
            Ok(row) => context.emit_row(row),
            Err(_) if record.text.trim().is_empty() => {}
            Err(cause) => context.emit_broken_row(cause, record.text),
        }
    }
    Ok(true)
}

fn fields(line: &str) -> Option<Vec<&str>> {
    // A spreadsheet keeps each line in one cell, which it may quote and trim.
    let mut line = line.trim_matches('"');
    let fields = WIDTHS.iter().enumerate().map(|(index, width)| {
        // Trimming removes the blank fields after `KIND`, and the space after the last field.
        if index > KIND && (line.is_empty() || line.len() == *width) {
            return Some(std::mem::take(&mut line).trim());
        }
        let (field, rest) = line.split_at_checked(*width)?;
        line = rest.strip_prefix(' ')?;
        Some(field.trim())
    });
    fields.collect()
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn number(text: &str) -> Result<i64, String> {
    text.parse().ok().filter(|_| is_number(text)).ok_or_else(|| format!("{text:?} is not an amount in fen"))
}

fn row(line: &str) -> Result<Row, String> {
    let fields = fields(line).ok_or("the row does not match the fixed-width layout")?;
    let amount = number(fields[AMOUNT])?;
    // `D` (debit) marks a fee that was charged, and `C` (credit) one that was returned.
    let fee = match fields[FEE].split_at_checked(1) {
        None => 0,
        Some(("D", fee)) => number(fee)?,
        Some(("C", fee)) => -number(fee)?,
        Some(_) => number(fields[FEE])?,
    };
    let row = Row {
        provider_id: fields[QUERY_ID].into(),
        at_ms: sent_at_ms(fields[QUERY_ID], fields[SENT_AT])?,
        offset_s: DAY_OFFSET_S,
        fee_milli: fee * 1000,
        currency: "CNY".into(),
        ..Row::default()
    };
    match fields[KIND] {
        "01" => {
            Ok(Row { kind: RowKind::Charge, reference: super::expand_reference(fields[ORDER].into()), amount, ..row })
        }
        // A refund, or a purchase that was voided on the same day. Each has its own order number.
        "04" | "31" => Ok(Row {
            kind: RowKind::Refund,
            refund: fields[ORDER].into(),
            hints: fields[ORIGINAL].into(),
            amount: -amount,
            ..row
        }),
        other => Err(format!("unknown transaction type {other:?}")),
    }
}

/// Reads a time without a year, `MMDDhhmmss`. The year and month of the order are digits 3 to 6 of the query id.
fn sent_at_ms(query_id: &str, sent: &str) -> Result<u64, String> {
    if !is_number(query_id) || query_id.len() < 6 || !is_number(sent) || sent.len() != 10 {
        return Err(format!("{sent:?} and {query_id:?} do not form a valid timestamp"));
    }
    let is_next_year = &query_id[4..6] == "12" && sent.starts_with("01");
    let year = 2000 + number(&query_id[2..4])? + i64::from(is_next_year);
    let [month, day, hour, minute, second] = [0, 2, 4, 6, 8].map(|at| &sent[at..at + 2]);
    let text = format!("{year}-{month}-{day} {hour}:{minute}:{second}");
    Ok(time::parse(&text, &time::BEIJING, None)?.0)
}
