//! Runs a reconciliation: reads both sides, joins them and tallies the verdicts.

mod debits;
mod tally;

use std::io;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use onsale_sheets::mapping::Mappings;

use crate::coverage::{Coverage, Days};
use crate::join::{Entry, Join};
use crate::statement::Reading;
use crate::transfers::references::Text;
use crate::{Difference, DifferenceKind, Item, Order, Row, Summary};
use tally::Tally;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// The start of the period in Unix time. The default is the start of the statements' first day.
    pub from_ms: Option<u64>,
    /// The exclusive end of the period. The default is the end of the statements' last day, or the earlier time at which
    /// a provider's file was saved.
    pub until_ms: Option<u64>,
    /// A movement this close to midnight may be in the neighbouring statement. The default is ten minutes.
    pub grace_ms: u64,
    /// Prefixes of our references. If any are given, a row is skipped unless it has one or belongs to a given order.
    pub prefixes: Vec<String>,
    /// The IANA zone of times without an offset. The default is UTC. Alipay and WeChat Pay always use Beijing time.
    pub time_zone: Option<String>,
    /// The column of a Stripe report that holds our reference.
    pub reference_column: Option<String>,
    /// The order of dates such as 01/09/2026. The default is the only order that fits the start of the file.
    pub date_order: Option<crate::DateOrder>,
    /// The currency of a bank export that does not state one.
    pub currency: Option<String>,
    /// The directory for temporary files. The default is the system's.
    pub temp_dir: Option<PathBuf>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            from_ms: None,
            until_ms: None,
            grace_ms: 600_000,
            prefixes: Vec::new(),
            time_zone: None,
            reference_column: None,
            date_order: None,
            currency: None,
            temp_dir: None,
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot read {}: {cause}", file.display())]
    Statement { file: PathBuf, cause: io::Error },
    #[error("cannot read our orders: {0}")]
    Orders(io::Error),
    #[error("cannot use temporary files: {0}")]
    Temporary(io::Error),
    #[error("{0}")]
    Options(String),
}

/// Compares statements with orders and calls `report` for each difference. Returns the summary, and how each file was
/// read. `mappings` applies to banks' tables.
///
/// Neither side needs to be sorted. The same input gives the same sequence of differences. Orders are consumed before
/// any file is read, so a connection that supplies them does not sit idle.
pub fn reconcile(
    files: &[PathBuf],
    orders: impl Iterator<Item = io::Result<Order>>,
    options: &Options,
    mappings: &Mappings,
    mut report: impl FnMut(Difference),
) -> Result<(Summary, Vec<Reading>), Error> {
    let from_ms = options.from_ms.unwrap_or(0);
    if options.until_ms.is_some_and(|until_ms| until_ms <= from_ms) {
        return Err(Error::Options("the period must end after it begins".into()));
    }
    let dir = options.temp_dir.clone().unwrap_or_else(std::env::temp_dir);
    let mut join = Join::new(&dir).map_err(Error::Temporary)?;
    let mut tally = Tally::new(files, options, &mut report);
    for order in orders {
        let mut order = order.map_err(Error::Orders)?;
        tally.summary.orders += 1;
        if order.reference.is_empty() {
            order.reference = format!("order {} without a reference", tally.summary.orders);
        }
        for movement in &mut order.movements {
            movement.currency.make_ascii_uppercase();
        }
        join.add_order(&order).map_err(Error::Temporary)?;
    }
    let (coverage, readings) = read_all(files, options, mappings, &mut join, &mut tally)?;
    join.run(&mut |joined| tally.add(joined, &coverage)).map_err(Error::Temporary)?;
    Ok((tally.finish(&coverage), readings))
}

fn read_all(
    files: &[PathBuf],
    options: &Options,
    mappings: &Mappings,
    join: &mut Join,
    tally: &mut Tally<'_>,
) -> Result<(Coverage, Vec<Reading>), Error> {
    let mut readings = Vec::new();
    let (mut provider_days, mut bank_days) = (Days::default(), Days::default());
    for (file, path) in files.iter().enumerate() {
        let (mut has_period, mut has_wrong_total, mut written) = (false, false, Ok(()));
        let mut add = |entry: Entry| {
            if written.is_ok() {
                written = join.add_row(&entry);
            }
        };
        let reading = crate::source::read(path, options, mappings, |item| match item {
            Item::Row(mut row) => {
                // If the payer's text contains one of our transfer references, prefer it, and keep the bank's own as a
                // hint.
                if row.is_bank()
                    && let Some(reference) = Text::from_row(&row).references().next()
                {
                    row.hints = format!("{} {}", row.reference, row.hints);
                    row.reference = reference.into();
                }
                tally.summary.rows += 1;
                tally.debits.record_failure(&row);
                let days = if row.is_bank() { &mut bank_days } else { &mut provider_days };
                days.add_row(&row, has_period);
                add(Entry { file, is_broken: false, row });
            }
            Item::Broken { line, cause, text } => {
                tally.report(Difference::new(DifferenceKind::BrokenRow, cause.into_text()).with_location(path, line));
                add(Entry { file, is_broken: true, row: Row { hints: text, ..Row::default() } });
            }
            Item::WrongTotal { line, cause } => {
                // One lost row spoils several totals.
                if !std::mem::replace(&mut has_wrong_total, true) {
                    tally.report(Difference::new(DifferenceKind::WrongTotal, cause).with_location(path, line));
                }
            }
            Item::Period { from_ms, until_ms } => {
                has_period = true;
                provider_days.add_period(from_ms, until_ms);
            }
        })?;
        written.map_err(Error::Temporary)?;
        readings.push(reading);
    }
    // A bank statement does not stand in for the provider's statement of that day.
    if provider_days.is_empty() {
        return Ok((Coverage::new(bank_days, None, options), readings));
    }
    Ok((Coverage::new(provider_days, files.iter().filter_map(|it| saved_ms(it)).max(), options), readings))
}

fn saved_ms(file: &Path) -> Option<u64> {
    file.metadata().ok()?.modified().ok()?.duration_since(UNIX_EPOCH).ok()?.as_millis().try_into().ok()
}
