//! Reads a provider's daily statement for the automatic comparison, with the parsers that reconciliation uses.

use std::io::Cursor;

use jiff::tz::TimeZone;
use onsale_payments::PaymentId;
use onsale_payments::account::changes::{Entry, EntryKind};
use onsale_payments::sandbox::RefundState;
use onsale_sheets::mapping::Mappings;

use crate::formats::Context;
use crate::{Item, Options, Row, RowKind, source};

/// An organiser chooses the address that the file comes from, so an archive must not unpack without a limit.
const UNPACKED_BYTES_MAX: u64 = 1 << 30;

/// Returns the charges and refunds of a statement, and the unreadable rows that name one of Onsale's payments.
pub fn entries(file: &[u8]) -> Result<Vec<Entry>, String> {
    let (mut entries, mut wrong_total) = (Vec::new(), None);
    let mut emit = |item| match item {
        Item::Row(row) => entries.extend(entry(row)),
        Item::Broken { cause, text, .. } => {
            let payment = text.split(|it: char| !it.is_ascii_alphanumeric()).find_map(PaymentId::from_short);
            let kind = EntryKind::Unreadable(format!("{cause:.100}"));
            entries.extend(payment.is_some().then(|| Entry { kind, payment, ..Entry::default() }));
        }
        Item::WrongTotal { cause, .. } => wrong_total = Some(cause),
        Item::Period { .. } => {}
    };
    let (options, mappings) = (Options::default(), Mappings::default());
    let mut context = Context::new(TimeZone::UTC, &options, &mappings, &mut emit);
    context.bytes_left = UNPACKED_BYTES_MAX;
    if !source::unpack(Cursor::new(file), &mut context).map_err(|error| error.to_string())? {
        return Err("its format is unknown".into());
    }
    wrong_total.map_or(Ok(entries), Err)
}

fn entry(row: Row) -> Option<Entry> {
    let kind = match row.kind {
        RowKind::Charge => EntryKind::Charge,
        RowKind::Refund if row.is_pending => EntryKind::Refund(RefundState::Pending),
        RowKind::Refund => EntryKind::Refund(RefundState::Done),
        RowKind::RefundFailed => EntryKind::Refund(RefundState::Failed),
        // These come from the formats of banks, and of providers that list their changes.
        RowKind::Dispute | RowKind::DisputeWon | RowKind::Payout => return None,
        RowKind::Bank | RowKind::Returned | RowKind::Other => return None,
    };
    Some(Entry {
        kind,
        payment: row.reference.parse().ok(),
        // Alipay lists a refund under the ID of its charge. The others name the charge separately.
        charge: if row.hints.is_empty() { row.provider_id.clone() } else { row.hints },
        id: row.provider_id,
        request: row.refund,
        amount: row.amount.saturating_abs(),
    })
}
