//! The counts and sums of a reconciliation.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use crate::{DifferenceKind, money, time};

/// The result of [`crate::reconcile()`]. Everything agrees if `differences` is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Summary {
    /// The start and the exclusive end of the period compared, unless it is open.
    pub period_ms: Option<(u64, u64)>,
    pub orders: u64,
    /// Readable rows in all files.
    pub rows: u64,
    /// Rows that agree with our books. Refunds and failures that cancel out are included.
    pub matched: u64,
    /// Rows left out because another file has them too.
    pub repeated: u64,
    /// Unmatched rows with another prefix or outside the named period.
    pub skipped: u64,
    /// Rows that concern no order, such as payouts and other bookings of a bank account.
    pub unrelated: u64,
    /// Our movements that belong in an earlier or a later statement.
    pub outside: u64,
    /// Refunds that we still owe and that no statement shows.
    pub awaited: u64,
    pub differences: BTreeMap<DifferenceKind, u64>,
    /// Fees taken in minor units, by currency, without skipped rows.
    pub fees: BTreeMap<String, i64>,
    /// Payouts of the whole account in minor units, by currency, positive towards the bank.
    pub payouts: BTreeMap<String, i64>,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((from_ms, until_ms)) = self.period_ms {
            let [from, until] = [from_ms, until_ms].map(time::format_time);
            writeln!(f, "period: {from} to {until}")?;
        }
        writeln!(f, "orders: {}\nrows: {}\nmatched: {}", self.orders, self.rows, self.matched)?;
        for (name, count) in [
            ("rows repeated in overlapping files, counted once", self.repeated),
            ("rows skipped", self.skipped),
            ("rows unrelated to orders", self.unrelated),
            ("our transactions outside the period", self.outside),
            ("pending refunds", self.awaited),
        ] {
            if count > 0 {
                writeln!(f, "{name}: {count}")?;
            }
        }
        for (name, sums) in [("fees", &self.fees), ("payouts", &self.payouts)] {
            for (currency, amount) in sums {
                writeln!(f, "{name}: {}", money::format_amount(*amount, currency))?;
            }
        }
        write!(f, "differences: {}", self.differences.values().sum::<u64>())?;
        self.differences.iter().try_for_each(|(kind, count)| write!(f, "\n  {kind}: {count}"))
    }
}
