//! Turns joined rows and their verdicts into differences, counts and sums.
//!
//! A *row* is a transaction in a provider's statement, and a `Verdict` is the result of comparing it with our records.
//! Amounts named `milli` are in thousandths of a minor unit.

use std::collections::BTreeMap;
use std::mem::take;
use std::path::PathBuf;

use super::debits::Debits;
use crate::compare::{Finding, Verdict, compare, is_dispute_hold};
use crate::coverage::{Coverage, Scope};
use crate::join::{Entry, Joined};
use crate::proposals::{MatchKey, Proposals};
use crate::{Difference, DifferenceKind, Options, Order, Row, RowKind, Summary, money, time};

pub struct Tally<'a> {
    pub summary: Summary,
    pub debits: Debits,
    files: &'a [PathBuf],
    options: &'a Options,
    report: &'a mut dyn FnMut(Difference),
    proposals: Proposals,
    /// For each day without a statement, the number of our transactions and one example reference.
    missing_days: BTreeMap<u64, (u64, String)>,
    fees_milli: BTreeMap<String, i128>,
    payouts_milli: BTreeMap<String, i128>,
}

impl<'a> Tally<'a> {
    pub fn new(files: &'a [PathBuf], options: &'a Options, report: &'a mut dyn FnMut(Difference)) -> Self {
        Self {
            summary: Summary::default(),
            debits: Debits::default(),
            files,
            options,
            report,
            proposals: Proposals::default(),
            missing_days: BTreeMap::new(),
            fees_milli: BTreeMap::new(),
            payouts_milli: BTreeMap::new(),
        }
    }

    pub fn add(&mut self, joined: Joined, coverage: &Coverage) {
        match joined {
            Joined::Repeated => self.summary.repeated += 1,
            // An unreadable row was already reported when its file was read.
            Joined::Unmatched(entry) if entry.is_broken => {}
            Joined::Unmatched(entry) => self.add_unmatched(&entry, coverage),
            Joined::Order(order, mut entries) => {
                entries.iter().for_each(|entry| self.add_fee_and_payout(&entry.row));
                // Pending and failed debits have paid for nothing, so they are not compared.
                let unpaid = entries.extract_if(.., |entry| self.debits.is_unpaid(&entry.row, Some(&order)));
                self.summary.unrelated += unpaid.count() as u64;
                for verdict in compare(&order, &entries, coverage) {
                    self.add_verdict(&order, verdict, coverage);
                }
            }
        }
    }

    pub fn report(&mut self, difference: Difference) {
        *self.summary.differences.entry(difference.kind).or_default() += 1;
        (self.report)(difference);
    }

    pub fn finish(mut self, coverage: &Coverage) -> Summary {
        take(&mut self.proposals).finish().for_each(|difference| self.report(difference));
        for (day, (count, example)) in take(&mut self.missing_days) {
            let midnight = time::format_time(day * time::DAY_MS);
            let date = midnight.trim_end_matches("T00:00:00Z");
            let detail = format!("no statement covers {date} (our transactions: {count}, for example for {example:?})");
            self.report(Difference::new(DifferenceKind::DayMissing, detail));
        }
        let [fees, payouts] = [self.fees_milli, self.payouts_milli].map(|sums| {
            sums.into_iter()
                // Round only the totals, so that fractional fees add up: three fees of 0.4 cents make 1 cent, not 0.
                .filter(|(_, milli)| *milli != 0)
                .map(|(currency, milli)| (currency, money::round(milli)))
                .collect()
        });
        let period = &coverage.period;
        Summary {
            period_ms: (period.end != u64::MAX).then_some((period.start, period.end)),
            fees,
            payouts,
            ..self.summary
        }
    }

    fn add_verdict(&mut self, order: &Order, verdict: Verdict<'_>, coverage: &Coverage) {
        let reference = &order.reference;
        match verdict {
            Verdict::Matched => self.summary.matched += 1,
            Verdict::Awaited => self.summary.awaited += 1,
            Verdict::Extra(entry, _) if self.is_outside_period(&entry.row) => self.skip(&entry.row),
            Verdict::Differs(entry, finding) | Verdict::Extra(entry, finding) => {
                self.report(self.row_difference(reference, entry, finding))
            }
            Verdict::Tickets((kind, detail)) => self.report(Difference::new(kind, detail).with_ids(reference, "")),
            Verdict::Absent(_, Scope::Outside) => self.summary.outside += 1,
            Verdict::Absent(_, Scope::MissingDay(day)) => {
                let (count, _) = self.missing_days.entry(day).or_insert_with(|| (0, reference.clone()));
                *count += 1;
            }
            Verdict::Absent(ours, Scope::Covered) => {
                let detail = format!("no statement has our {} (valid tickets: {})", ours.describe(), order.tickets);
                let difference =
                    Difference::new(DifferenceKind::WithUsOnly, detail).with_ids(reference, &ours.provider_id);
                let day = time::local_day(ours.at_ms, coverage.offset_s);
                self.defer((day, ours.amount, ours.currency.clone()), difference);
            }
        }
    }

    /// Handles a row without an order. It is skipped if it belongs to another period or, by its prefix, to another
    /// shop. Payouts, other bank bookings and unpaid debits need no order. Anything else is a difference.
    fn add_unmatched(&mut self, entry: &Entry, coverage: &Coverage) {
        let (row, prefixes) = (&entry.row, &self.options.prefixes);
        self.add_fee_and_payout(row);
        // Several shops may share an account. The configured prefixes identify this shop's order references; without
        // any, no row is skipped for its reference.
        let is_ours = |name: &str| prefixes.iter().any(|prefix| name.starts_with(prefix));
        let has_prefix = is_ours(&row.reference) || (row.is_bank() && row.identifiers().any(is_ours));
        if self.is_outside_period(row) || !(has_prefix || prefixes.is_empty()) {
            self.skip(row);
        } else if matches!(row.kind, RowKind::Payout | RowKind::Other)
            || (row.is_bank() && !has_prefix)
            || is_dispute_hold(row)
            || self.debits.is_unpaid(row, None)
        {
            self.summary.unrelated += 1;
        } else {
            let detail = format!("the provider has a {} that matches no order", row.describe());
            let finding = (DifferenceKind::AtProviderOnly, detail);
            let difference = self.row_difference(&row.reference, entry, finding);
            let day = time::local_day(row.at_ms, coverage.offset_s);
            self.defer((day, row.amount, row.currency.clone()), difference);
        }
    }

    fn is_outside_period(&self, row: &Row) -> bool {
        !(self.options.from_ms.unwrap_or(0)..self.options.until_ms.unwrap_or(u64::MAX)).contains(&row.at_ms)
    }

    fn row_difference(&self, reference: &str, entry: &Entry, (kind, detail): Finding) -> Difference {
        Difference::new(kind, detail)
            .with_ids(reference, &entry.row.provider_id)
            .with_location(&self.files[entry.file], entry.row.line)
    }

    /// Delays a difference until the end, when a counterpart with the same day and amount may be suggested for it.
    fn defer(&mut self, key: MatchKey, difference: Difference) {
        if let Some(difference) = self.proposals.hold(key, difference) {
            self.report(difference);
        }
    }

    fn add_fee_and_payout(&mut self, row: &Row) {
        *self.fees_milli.entry(row.currency.clone()).or_default() += i128::from(row.fee_milli);
        let paid_milli = match row.kind {
            // A payout leaves the provider's balance, so its row has a negative amount.
            RowKind::Payout => -row.amount * 1000,
            // This row was paid out by itself, less its fee: 1,000 cents with a fee of 29.5 give 970,500 thousandths.
            _ if row.is_paid_out => row.amount * 1000 - row.fee_milli,
            _ => return,
        };
        *self.payouts_milli.entry(row.currency.clone()).or_default() += i128::from(paid_milli);
    }

    /// Counts a row as skipped. Every row's fee is added before the row is classified, so it is subtracted again here.
    fn skip(&mut self, row: &Row) {
        self.summary.skipped += 1;
        *self.fees_milli.entry(row.currency.clone()).or_default() -= i128::from(row.fee_milli);
    }
}
