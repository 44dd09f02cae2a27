//! The table that every report produces: its columns, cells and totals.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use schemars::JsonSchema;
use serde::{Serialize, Serializer};

use crate::problem::{Problem, invalid};
use crate::reports::Format;
use crate::time_zone::Local;

/// The most rows of a report in JSON.
pub const JSON_ROWS_MAX: usize = 5_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "ColumnKind")]
pub enum Kind {
    Text,
    /// A whole number.
    Count,
    /// A decimal as text, such as "12.50", in the row's `currency`.
    Money,
    /// From 0 to 1.
    Share,
    /// An RFC 3339 timestamp in the event's time zone.
    #[serde(rename = "moment")]
    Timestamp,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Column {
    pub name: Cow<'static, str>,
    pub kind: Kind,
    #[serde(skip)]
    pub is_summed: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Cell {
    Empty,
    Text(String),
    Count(i64),
    /// Minor units, and the currency's decimals.
    Money(i64, u8),
    Share(f64),
    /// A timestamp in the venue's time zone.
    Timestamp(Local),
}

pub type Row = Vec<Cell>;

/// The source of a table's data.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
#[schemars(rename = "TableAbout")]
pub struct Provenance {
    pub report: String,
    /// The event's name; empty for a table over all events.
    pub event: String,
    /// The event's start, with the venue's UTC offset. Empty if it has none, and for a table over all events.
    pub starts_at: String,
    /// The query string of the request.
    pub filter: String,
    /// The time zone. Empty if each row uses its own event's time zone.
    pub zone: String,
    /// The sale's revision when the read started. Later orders are not included.
    pub revision: Option<u64>,
    pub made_at: String,
    /// The number of events that are left out because no node could read them. Exports are refused unless it is 0.
    pub events_elsewhere: usize,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Table {
    pub about: Provenance,
    pub columns: Vec<Column>,
    /// A report returns at most 5,000 rows. Export it to get all of them.
    #[schemars(with = "Vec<Vec<Option<CellValue>>>")]
    pub rows: Vec<Row>,
    /// Column totals for all rows of a report, or for this page of a list. Amounts in different currencies have no
    /// total.
    #[schemars(with = "Vec<Option<CellValue>>")]
    pub totals: Row,
    /// The same totals for the rows of each currency.
    #[schemars(with = "Vec<Vec<Option<CellValue>>>")]
    pub totals_by_currency: Vec<Row>,
    /// The total number of rows. Null for the lists of orders and tickets, which are not counted.
    pub rows_in_all: Option<usize>,
    /// Pass this as `page` to get the next page of a list. A short page is not necessarily the last.
    pub next_page: Option<String>,
}

/// The schema of a cell.
struct CellValue;

impl JsonSchema for CellValue {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Cell".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({ "type": ["string", "number"] })
    }
}

impl Column {
    pub const fn new(name: &'static str, kind: Kind) -> Column {
        Column { name: Cow::Borrowed(name), kind, is_summed: false }
    }

    pub const fn summed(name: &'static str, kind: Kind) -> Column {
        Column { name: Cow::Borrowed(name), kind, is_summed: true }
    }
}

impl Cell {
    pub fn text(text: impl ToString) -> Cell {
        Cell::Text(text.to_string())
    }

    pub fn count(count: impl TryInto<i64>) -> Cell {
        count.try_into().map_or(Cell::Empty, Cell::Count)
    }

    /// Returns `part / whole`, rounded to hundredths of a percent.
    pub fn share(part: u64, whole: u64) -> Cell {
        if whole == 0 {
            return Cell::Empty;
        }
        Cell::Share((part as f64 / whole as f64 * 1e4).round() / 1e4)
    }
}

/// Formats minor units as a decimal, such as `-0.05`.
pub fn decimal(minor: i64, decimals: u8) -> String {
    let digits = format!("{:01$}", minor.unsigned_abs(), usize::from(decimals) + 1);
    let (whole, fraction) = digits.split_at(digits.len() - usize::from(decimals));
    let sign = if minor < 0 { "-" } else { "" };
    let point = if decimals > 0 { "." } else { "" };
    format!("{sign}{whole}{point}{fraction}")
}

impl Serialize for Cell {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Cell::Empty => serializer.serialize_none(),
            Cell::Text(text) => serializer.serialize_str(text),
            Cell::Count(count) => serializer.serialize_i64(*count),
            Cell::Money(minor, decimals) => serializer.serialize_str(&decimal(*minor, *decimals)),
            Cell::Share(share) => serializer.serialize_f64(*share),
            Cell::Timestamp(local) => serializer.collect_str(local),
        }
    }
}

pub struct Totals {
    columns: Vec<Column>,
    currency_column: Option<usize>,
    /// The totals by currency. Rows without a currency use the empty key.
    sums: BTreeMap<String, Row>,
    pub rows: u64,
}

/// Adds a row to `sums`. The first row fills the summed columns and the currency; other columns stay empty.
fn add_cells(columns: &[Column], sums: &mut [Cell], row: &[Cell]) {
    for ((column, sum), cell) in columns.iter().zip(sums).zip(row) {
        match (sum, cell) {
            (Cell::Count(sum), Cell::Count(more)) | (Cell::Money(sum, _), Cell::Money(more, _)) => {
                *sum = sum.saturating_add(*more);
            }
            (sum @ Cell::Empty, first) if column.is_summed || column.name == "currency" => *sum = first.clone(),
            _ => {}
        }
    }
}

impl Totals {
    pub fn new(columns: &[Column]) -> Totals {
        Totals {
            columns: columns.to_vec(),
            currency_column: columns.iter().position(|column| column.name == "currency"),
            sums: BTreeMap::new(),
            rows: 0,
        }
    }

    pub fn add(&mut self, row: &Row) {
        self.rows += 1;
        let currency = match self.currency_column.and_then(|at| row.get(at)) {
            Some(Cell::Text(currency)) => currency.clone(),
            _ => String::new(),
        };
        let sums = self.sums.entry(currency);
        let sums = sums.or_insert_with(|| vec![Cell::Empty; row.len()]);
        add_cells(&self.columns, sums, row);
    }

    pub fn by_currency(&self) -> Vec<Row> {
        let priced = self.sums.iter().filter(|(code, _)| !code.is_empty());
        priced.map(|(_, sums)| sums.clone()).collect()
    }

    /// Returns the grand totals. Amounts are left empty if there are several currencies.
    pub fn row(&self) -> Row {
        let mut all = vec![Cell::Empty; self.columns.len()];
        for sums in self.sums.values() {
            add_cells(&self.columns, &mut all, sums);
        }
        if self.by_currency().len() > 1 {
            let mixed = all.iter_mut().filter(|sum| matches!(sum, Cell::Money(..) | Cell::Text(_)));
            mixed.for_each(|sum| *sum = Cell::Empty);
        }
        all
    }
}

impl Table {
    pub fn new(about: Provenance, columns: &[Column], rows: Vec<Row>) -> Table {
        let mut totals = Totals::new(columns);
        rows.iter().for_each(|row| totals.add(row));
        Table {
            about,
            columns: columns.to_vec(),
            totals: totals.row(),
            totals_by_currency: totals.by_currency(),
            rows_in_all: Some(rows.len()),
            rows,
            next_page: None,
        }
    }
}

/// The rows of a long report that a request asks for: one page, or all for an export.
#[derive(Clone, Copy)]
pub struct RowPage {
    first: usize,
    size: usize,
}

impl RowPage {
    /// A page's token is the number of its first row, so it reveals nothing where addresses are logged.
    pub fn new(format: Option<Format>, page: Option<&str>, size: Option<usize>) -> Result<RowPage, Problem> {
        if format.is_some() {
            if page.is_some() || size.is_some() {
                return invalid("page: cannot be used with format, because an export contains all rows");
            }
            return Ok(RowPage { first: 0, size: usize::MAX });
        }
        let size = size.unwrap_or(JSON_ROWS_MAX);
        if !(1..=JSON_ROWS_MAX).contains(&size) {
            return invalid(format!("page_size: must be 1 to {JSON_ROWS_MAX}, not {size}"));
        }
        match page.map_or(Ok(0), str::parse::<usize>) {
            Ok(first) => Ok(RowPage { first, size }),
            Err(_) => invalid("page: must be the next_page of an earlier response"),
        }
    }

    pub fn range(self) -> Range<usize> {
        self.first..self.first.saturating_add(self.size)
    }

    /// Marks a table of these rows as a page of a report with `rows_in_all` rows.
    pub fn of_table(self, table: Table, rows_in_all: usize) -> Table {
        let end = self.range().end;
        Table { rows_in_all: Some(rows_in_all), next_page: (end < rows_in_all).then(|| end.to_string()), ..table }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_use_the_decimals_of_their_currency() {
        let texts = [(1250, 2), (-5, 2), (0, 2), (1200, 0), (7, 3)].map(|(minor, decimals)| decimal(minor, decimals));
        assert_eq!(texts, ["12.50", "-0.05", "0.00", "1200", "0.007"]);
    }

    #[test]
    fn money_of_two_currencies_is_not_added() {
        let columns = [
            Column::summed("tickets", Kind::Count),
            Column::summed("amount", Kind::Money),
            Column::new("currency", Kind::Text),
        ];
        let row = |amount, currency| vec![Cell::Count(2), Cell::Money(amount, 2), Cell::text(currency)];
        let unpriced = vec![Cell::Count(1), Cell::Empty, Cell::Empty];
        let totals = |rows| Table::new(Provenance::default(), &columns, rows).totals;
        assert_eq!(
            totals(vec![unpriced, row(100, "EUR"), row(50, "EUR")]),
            [Cell::Count(5), Cell::Money(150, 2), Cell::text("EUR")]
        );
        assert_eq!(totals(vec![row(100, "EUR"), row(50, "CNY")]), [Cell::Count(4), Cell::Empty, Cell::Empty]);
    }
}
