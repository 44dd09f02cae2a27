//! What has happened at a provider during a period, for the comparison with Onsale's records.
//!
//! Stripe and PayPal list any period. The other providers publish one statement for each day, which this file reads.

use std::collections::BTreeMap;
use std::ops::Range;

use jiff::tz::Offset;

use super::text::{DAY_S, refund_number, timestamp};
use super::{Date, Failure, charge, outside_refund, paid};
use crate::PaymentId;
use crate::sandbox::{Charge, PaymentStatus, Refund, RefundState};

/// The Chinese providers publish a day's statement by ten o'clock on the next morning.
const STATEMENT_LAG_S: u64 = 11 * 3_600;

/// The payments with Onsale's kind of reference that changed during a period.
#[derive(Debug, Default)]
pub struct Changes {
    /// A charge may list only the refunds of the period. Its amount is 0 if the period shows only those.
    pub payments: Vec<PaymentStatus>,
    /// Refunds that Onsale made, but whose payment the provider does not name. Each has its charge's ID.
    pub unassigned: Vec<Charge>,
    /// Nothing before this Unix time is missing. The next period starts here.
    pub until_s: u64,
    /// How long the provider takes to publish a change.
    pub lag_s: u64,
    /// Whether the provider has published nothing later.
    pub is_latest: bool,
}

/// Parses a statement, or says why that is impossible.
pub type ReadStatement = fn(&[u8]) -> Result<Vec<Entry>, String>;

/// Parses a downloaded statement. A refusal with one of the `empty_codes` means that the day has no transactions.
pub(super) fn entries(
    file: Result<Vec<u8>, Failure>,
    empty_codes: &[&str],
    read: ReadStatement,
) -> Result<Vec<Entry>, Failure> {
    let is_empty_day =
        |reason: &str| empty_codes.iter().any(|code| reason.to_uppercase().replace('_', "").contains(code));
    match file {
        Err(Failure::Refused(reason)) if is_empty_day(&reason) => Ok(Vec::new()),
        file => read(&file?).map_err(|cause| Failure::Unknown(format!("the statement cannot be read: {cause}"))),
    }
}

/// A row of a statement. Amounts are in fen, and positive.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entry {
    pub kind: EntryKind,
    pub payment: Option<PaymentId>,
    /// The provider's IDs of the charge, and of this row.
    pub charge: String,
    pub id: String,
    /// The merchant's own number for a refund.
    pub request: String,
    pub amount: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum EntryKind {
    #[default]
    Charge,
    Refund(RefundState),
    /// The row cannot be read, for this reason.
    Unreadable(String),
}

/// Who requested a refund.
pub(super) enum Origin {
    /// Onsale did, with this refund number.
    Own(PaymentId, u16),
    /// Somebody else did. Webhooks use the same ID.
    Outside(String),
    /// Onsale did, but for an unknown payment.
    Unassigned,
}

impl Changes {
    /// For Stripe and PayPal: returns the period to request, and an empty result for it.
    pub fn of_lists(from_s: u64, now_s: u64, lag_s: u64) -> (Range<u64>, Changes) {
        let (end_s, published_s) = (from_s + DAY_S, now_s.saturating_sub(lag_s));
        let until_s = end_s.min(published_s).max(from_s);
        (from_s..end_s, Changes { until_s, lag_s, is_latest: end_s > now_s || until_s == from_s, ..Changes::default() })
    }

    /// Reads the statement of the day that contains `from_s`, if it is published. Days start at midnight in
    /// UTC+`offset_h`. `fetch` returns no entries for a day without transactions.
    pub(super) fn of_statement(
        from_s: u64,
        now_s: u64,
        offset_h: i8,
        fetch: impl FnOnce(Date) -> Result<Vec<Entry>, Failure>,
        origin: impl Fn(&Entry) -> Result<Origin, Failure>,
    ) -> Result<Changes, Failure> {
        let offset_s = u64::from(offset_h.unsigned_abs()) * 3_600;
        let until_s = ((from_s + offset_s) / DAY_S + 1) * DAY_S - offset_s;
        let is_published = |end_s: u64| end_s + STATEMENT_LAG_S <= now_s;
        let mut changes = Changes { until_s: from_s, lag_s: STATEMENT_LAG_S, is_latest: true, ..Changes::default() };
        if is_published(until_s) {
            (changes.until_s, changes.is_latest) = (until_s, !is_published(until_s + DAY_S));
            changes.add_entries(&fetch(Offset::constant(offset_h).to_datetime(timestamp(from_s)).date())?, origin)?;
        }
        Ok(changes)
    }

    fn add_entries(
        &mut self,
        entries: &[Entry],
        origin: impl Fn(&Entry) -> Result<Origin, Failure>,
    ) -> Result<(), Failure> {
        let payments = BTreeMap::from_iter(entries.iter().filter_map(|it| Some((&it.charge, it.payment?))));
        let mut charges = Charges::default();
        for entry in entries {
            let (id, amount) = (entry.charge.as_str(), entry.amount);
            let payment = entry.payment.or_else(|| payments.get(&entry.charge).copied().filter(|_| !id.is_empty()));
            match (&entry.kind, payment) {
                (EntryKind::Charge, Some(payment)) => charges.of(payment, id, "CNY").amount = amount,
                (EntryKind::Unreadable(cause), Some(payment)) => {
                    charges.of(payment, id, "CNY").unknown_status = Some(cause.clone());
                }
                (&EntryKind::Refund(state), _) => match (origin(entry)?, payment) {
                    (Origin::Own(payment, number), _) => {
                        charges.of(payment, id, "CNY").refunds.push(Refund { number, state, amount });
                    }
                    (Origin::Outside(name), Some(payment)) => {
                        charges.of(payment, id, "CNY").outside.push(outside_refund(&name, state, amount));
                    }
                    (Origin::Outside(_), None) => {}
                    (Origin::Unassigned, _) => self.unassigned.push(charge(id, amount, "CNY")),
                },
                (EntryKind::Charge | EntryKind::Unreadable(_), None) => {}
            }
        }
        self.payments = charges.into_statuses();
        Ok(())
    }
}

impl Origin {
    /// Recognises Onsale's request numbers at Alipay and WeChat Pay.
    pub(super) fn of_request(request: &str, outside_id: &str) -> Origin {
        match refund_number(request) {
            Some((payment, number)) => Origin::Own(payment, number),
            None => Origin::Outside(outside_id.to_owned()),
        }
    }
}

/// Collects the rows of a period by charge.
#[derive(Default)]
pub(super) struct Charges(BTreeMap<(PaymentId, String), Charge>);

impl Charges {
    /// Returns a charge, whose amount is 0 if it is new.
    pub(super) fn of(&mut self, payment: PaymentId, id: &str, currency: &str) -> &mut Charge {
        self.0.entry((payment, id.to_owned())).or_insert_with(|| charge(id, 0, currency))
    }

    /// Keeps what is already known about a charge.
    pub(super) fn add(&mut self, payment: PaymentId, charge: Charge) -> &mut Charge {
        self.0.entry((payment, charge.id.clone())).or_insert(charge)
    }

    /// Replaces what is known about a payment's charges with their complete state.
    pub(super) fn replace(&mut self, status: Option<PaymentStatus>) {
        if let Some(status) = status
            && let Ok(payment) = status.payment.parse::<PaymentId>()
        {
            self.0.extend(status.charges.into_iter().map(|it| ((payment, it.id.clone()), it)));
        }
    }

    pub(super) fn into_statuses(self) -> Vec<PaymentStatus> {
        Vec::from_iter(self.0.into_iter().map(|((payment, _), charge)| paid(payment, vec![charge])))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statement_of_a_local_day_is_read_once_it_is_published() {
        // 1 January 2027 ends at 16:00 UTC in Beijing.
        let end_s = 1_798_819_200;
        let read = |now_s| {
            let fetch = |day: Date| {
                assert_eq!(day.to_string(), "2027-01-01");
                Ok(Vec::new())
            };
            let changes = Changes::of_statement(end_s - 1, now_s, 8, fetch, |_| Ok(Origin::Unassigned)).unwrap();
            (changes.until_s, changes.is_latest)
        };
        assert_eq!(read(end_s + STATEMENT_LAG_S - 1), (end_s - 1, true));
        assert_eq!(read(end_s + STATEMENT_LAG_S), (end_s, true));
        assert_eq!(read(end_s + STATEMENT_LAG_S + DAY_S), (end_s, false));
    }
}
