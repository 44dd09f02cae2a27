//! The report on an imported file: the detected columns, the changes that importing it makes, and its errors.

use std::collections::BTreeSet;

use onsale_sheets::mapping::Proposal;
use onsale_sheets::{Row, Table};
use onsale_units::{Message, message};
use schemars::JsonSchema;
use serde::Serialize;

use crate::problem::Problem;

const ERRORS_MAX: usize = 1_000;
const SAMPLE_ROWS: usize = 5;
const NOTED_ROWS: usize = 8;

#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct ImportReport {
    /// The names of the file's sheets. A CSV file has one, which is empty.
    pub sheets: Vec<String>,
    pub sheet: String,
    /// 0 if the file has no headings.
    pub header_row: u32,
    pub columns: Vec<ImportColumn>,
    pub fields: Vec<ImportField>,
    /// The numbers of the rows in each column's `sample`.
    pub sample_rows: Vec<u32>,
    /// The performances that the option `events` can name.
    pub performances: Vec<ImportPerformance>,
    /// The rules and ticket types that can take promo codes.
    pub code_targets: Vec<ImportCodeTarget>,
    /// Whether the option `date_order` is needed.
    pub has_ambiguous_dates: bool,
    /// Whether the option `skip_other_dates` applies to any row.
    pub has_other_dates: bool,
    /// The rows of data.
    pub rows: usize,
    /// The new tickets, seats, codes or vouchers. A season ticket counts once.
    pub added: usize,
    /// Those that are there already, and stay as they are.
    pub existing: usize,
    /// The rows of data that are left out, for example because they are cancelled. `notes` has the reasons.
    pub skipped: usize,
    /// The ID by which the import can be undone. Absent in a preview, and if it cannot be undone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub import_id: Option<String>,
    pub mapping: Proposal,
    /// The value of the new ones, as a decimal. Empty if they have none.
    pub value: String,
    pub currency: String,
    pub error_count: usize,
    /// The first 1,000 errors, at most one for each row.
    pub errors: Vec<ImportError>,
    /// What was skipped or assumed.
    pub notes: Vec<Message>,
    /// For a seat list without errors: the seating plan in pretix's format.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<serde_json::Value>,
    #[serde(skip)]
    failed: BTreeSet<u32>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ImportColumn {
    pub number: u32,
    pub heading: String,
    pub sample: Vec<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ImportField {
    pub name: String,
    /// 0 if it has none.
    pub column: u32,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ImportPerformance {
    pub event_id: u64,
    pub name: String,
    /// The start by the venue's clocks, without an offset.
    pub starts_at_local: Option<String>,
    pub is_selected: bool,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ImportCodeTarget {
    /// The option that selects it: `rule` or `ticket_type`.
    pub option: String,
    pub id: String,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ImportError {
    /// 0 if the error concerns the whole file.
    pub row: u32,
    /// Empty if the error concerns the whole row.
    pub field: String,
    pub message: Message,
}

/// A field's name and an error message. The name is empty if the error concerns the whole row.
pub type RowError = (&'static str, Message);

impl ImportReport {
    pub fn from_table(table: &Table, fields: &[(&str, &[&str])]) -> ImportReport {
        let sample = Vec::from_iter(table.rows().take(SAMPLE_ROWS));
        let columns = table.headings().into_iter().map(|(number, heading)| {
            let text = |row: &Row<'_>| {
                let cell = row.cells.iter().find(|cell| cell.column == number);
                cell.map_or_else(String::new, |cell| format!("{:.60}", cell.text))
            };
            ImportColumn { number, heading: format!("{heading:.60}"), sample: sample.iter().map(text).collect() }
        });
        let fields = fields
            .iter()
            .map(|(name, _)| ImportField { name: (*name).into(), column: table.column(name).unwrap_or(0) });
        let mut report = ImportReport {
            sheets: table.sheet_names.clone(),
            sheet: table.sheet.name.clone(),
            header_row: table.header_row,
            columns: columns.collect(),
            fields: fields.collect(),
            sample_rows: sample.iter().map(|row| row.number).collect(),
            rows: table.rows().len(),
            ..ImportReport::default()
        };
        report.note_rows("import.skipped", &table.skipped);
        if let Some(encoding) = table.sheet.legacy_encoding
            && let Some(cell) = table.sheet.cells.iter().rfind(|cell| !cell.text.is_ascii())
        {
            report.notes.push(message!("import.encoding", encoding, cell.text));
        }
        if report.sheets.len() > 1 {
            report.notes.push(message!("import.sheet_only", report.sheet));
        }
        if report.rows == 0 {
            report.add_file_error(message!("import.no_rows"));
        }
        report
    }

    /// Adds an error, unless the row already has one.
    pub fn add_row_error(&mut self, row: u32, (field, message): RowError) {
        if self.failed.insert(row) {
            self.errors.push(ImportError { row, field: field.into(), message });
        }
    }

    pub fn add_file_error(&mut self, message: Message) {
        self.add_row_error(0, ("", message));
    }

    pub fn has_file_error(&self) -> bool {
        self.failed.contains(&0)
    }

    /// Records a cell's text and its meaning, so that the user can map the column's values to one of the `meanings`.
    pub fn observe(&mut self, column: u32, text: &str, meaning: Option<&str>, meanings: impl FnOnce() -> Vec<String>) {
        if let Some(column) = self.mapping.columns.iter_mut().find(|it| it.number == column) {
            if column.meanings.is_empty() {
                column.meanings = meanings();
            }
            column.observe(text, meaning);
        }
    }

    pub fn skip_rows(&mut self, message_id: &str, rows: &[u32]) {
        self.skipped += rows.len();
        self.note_rows(message_id, rows);
    }

    /// Adds a note that lists the first few of these rows.
    pub fn note_rows(&mut self, message_id: &str, rows: &[u32]) {
        if !rows.is_empty() {
            let first = Vec::from_iter(rows.iter().take(NOTED_ROWS).map(u32::to_string)).join(", ");
            let more = if rows.len() > NOTED_ROWS { format!(", … ({})", rows.len()) } else { String::new() };
            self.notes.push(message!(message_id, format!("{first}{more}")));
        }
    }

    pub fn finish(mut self) -> ImportReport {
        self.error_count = self.errors.len();
        self.errors.sort_by_key(|error| error.row);
        self.errors.truncate(ERRORS_MAX);
        self
    }

    pub fn must_be_clean(&self) -> Result<(), Problem> {
        let Some(ImportError { row, message, .. }) = self.errors.first() else {
            return Ok(());
        };
        let detail = match row {
            0 => message.clone().prefixed("nothing was imported"),
            _ => message.clone().prefixed(format_args!("nothing was imported: row {row}")),
        };
        Err(Problem::bad_request(detail).with("errors", self.error_count))
    }
}
