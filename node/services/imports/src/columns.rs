//! Decides what each column of a file holds, and from that which rows are valid.
//!
//! A column gets its field from, in rising precedence: its heading, one of the known `layouts`, the organiser's
//! mapping, and the option `columns`. The module `unknown` judges the remaining columns by their values.

mod layouts;
mod unknown;

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use onsale_api::imports::{ImportReport, RowError};
use onsale_api::problem::Problem;
use onsale_api::sets::set_of;
use onsale_prices::Currency;
use onsale_sheets::mapping::{self, Column, IGNORE, Mapping, Mappings, Proposal};
use onsale_sheets::{Options, Row, Table};
use onsale_units::currency::signs::is_sign;
use onsale_units::text::fold;
use onsale_units::{Message, message};

use self::unknown::{Judgement, Unknown};
use crate::cells::unless_blank;
use crate::fields::Field;
use crate::status::{self, Kind, is_in};

const ROWS_MAX: usize = 100_000;
// Several columns can have these two fields.
const STATUS: &str = "status";
const SKIP_IF_SET: &str = "skip_if_set";
// The meanings of values.
pub(crate) const SKIP: &str = "skip";
const VALID: &str = "valid";

pub(crate) struct Source<'a> {
    pub kind: Kind,
    pub fields: &'a [Field],
    pub sheet: Option<String>,
    pub header_row: Option<u32>,
    /// The option `columns`, such as `name:2,email:C`.
    pub columns: Option<&'a str>,
    pub mappings: &'a Mappings,
    pub today: Date,
}

pub(crate) struct Columns {
    pub table: Table,
    /// Whether the heading of the field `name` says that it holds only surnames.
    pub has_surnames: bool,
    kind: Kind,
    headings: BTreeMap<u32, String>,
    mapping: Mapping,
    /// The field of each column that has one, or `IGNORE`.
    fields: BTreeMap<u32, &'static str>,
    /// For each status column, whether each of its values makes a row valid. `None` if that is undecided.
    statuses: BTreeMap<u32, BTreeMap<String, Option<bool>>>,
    /// For each undecided column, the suspicious values. A row with one fails until the user maps the column.
    doubts: BTreeMap<u32, BTreeSet<String>>,
}

fn text_in<'a>(row: &Row<'a>, column: u32) -> &'a str {
    let cell = row.cells.iter().find(|cell| cell.column == column);
    cell.map_or("", |cell| unless_blank(&cell.text))
}

fn cells_by_column(table: &Table) -> BTreeMap<u32, Vec<&str>> {
    let mut columns = BTreeMap::<u32, Vec<&str>>::new();
    for cell in table.rows().flat_map(|row| row.cells) {
        if !unless_blank(&cell.text).is_empty() {
            columns.entry(cell.column).or_default().push(&cell.text);
        }
    }
    columns
}

fn headings(table: &Table) -> BTreeMap<u32, String> {
    table.headings().into_iter().map(|(at, text)| (at, format!("{text:.100}"))).collect()
}

fn width(headings: &BTreeMap<u32, String>) -> u32 {
    headings.keys().max().copied().unwrap_or(0)
}

/// Returns the key of the saved mapping.
fn layout(kind: Kind, headings: &BTreeMap<u32, String>) -> String {
    let columns = 1..=width(headings);
    mapping::layout(kind, columns.map(|at| headings.get(&at).map_or("", String::as_str)))
}

impl Columns {
    /// Parses a spreadsheet, and begins the report on it.
    pub fn read(bytes: &[u8], source: &Source<'_>) -> Result<(Columns, ImportReport), Problem> {
        // Lists from anywhere share headings such as `name,email`, so an earlier file's encoding does not apply.
        let encoding = source.mappings.given.encoding();
        let options =
            Options { sheet: source.sheet.clone(), header_row: source.header_row, encoding, ..Options::default() };
        let table = Table::read(bytes, source.fields, &options).map_err(Problem::bad_request)?;
        if table.rows().len() > ROWS_MAX {
            return Err(Problem::bad_request(message!("import.many_rows", ROWS_MAX)));
        }
        let headings = headings(&table);
        let (width, layout) = (width(&headings), layout(source.kind, &headings));
        let mut names = Vec::from_iter(source.fields.iter().map(|(name, _)| *name));
        let mut columns = Columns {
            fields: names.iter().filter_map(|name| Some((table.column(name)?, *name))).collect(),
            table,
            has_surnames: false,
            kind: source.kind,
            headings,
            mapping: source.mappings.for_layout(&layout),
            statuses: BTreeMap::new(),
            doubts: BTreeMap::new(),
        };
        if names.contains(&columns.status_field()) {
            names.push(SKIP_IF_SET);
        }
        columns.mapping.check(&names, width).map_err(Problem::bad_request)?;

        let is_known = columns.apply_layout(&names);
        // The mapping that came with the file goes last, so that it can take a field from a saved column.
        for chosen in [&columns.mapping.clone(), &source.mappings.given] {
            for (column, field) in &chosen.columns {
                columns.assign(*column, names.iter().copied().find(|name| name == field).unwrap_or(IGNORE));
            }
        }
        columns.apply_option(source.columns.unwrap_or_default(), &names)?;
        let notes = columns.judge_unknown(is_known, source.today);
        columns.has_surnames = is_in("lastname surname familyname nachname", &fold(columns.heading_of("name")));
        columns.read_statuses();

        let mut report = ImportReport::from_table(&columns.table, source.fields);
        report.notes.extend(notes);
        if let Some(saved) = source.mappings.saved.get(&layout) {
            let named = columns.headings.keys().filter(|column| saved.field(**column) == Some(IGNORE));
            let ignored = named.filter(|column| columns.fields.get(*column) == Some(&IGNORE));
            let ignored = Vec::from_iter(ignored.map(|column| columns.name(*column)));
            if !ignored.is_empty() {
                report.notes.push(message!("import.saved_left_out", ignored.join(", ")));
            }
        }
        report.mapping = Proposal {
            is_saved: source.mappings.saved.contains_key(&layout),
            layout,
            fields: names.into_iter().map(Into::into).collect(),
            columns: columns.headings.keys().map(|column| columns.describe(*column)).collect(),
            ..Proposal::default()
        };
        Ok((columns, report))
    }

    /// Returns whether any column says that a row is not valid. Otherwise an undecided status or a doubt is an error.
    pub(crate) fn is_skipped(&self, row: &Row<'_>) -> Result<bool, RowError> {
        let meanings = || self.statuses.iter().map(|(column, all)| (*column, all[text_in(row, *column)]));
        let mut flags = self.fields.iter().filter(|(_, field)| **field == SKIP_IF_SET);
        let is_invalid = meanings().any(|(_, is_valid)| is_valid == Some(false));
        if is_invalid || flags.any(|(column, _)| status::is_set(text_in(row, *column))) {
            return Ok(true);
        }
        if let Some((column, _)) = meanings().find(|(_, is_valid)| is_valid.is_none()) {
            let field = Some(self.status_field()).filter(|field| self.table.column(field) == Some(column));
            let error = match text_in(row, column) {
                "" => message!("import.no_status", self.name(column)),
                text => message!("import.status", text, self.name(column)),
            };
            return Err((field.unwrap_or_default(), error));
        }
        match self.doubts.iter().find(|(column, values)| values.contains(text_in(row, **column))) {
            Some((column, _)) => Err(("", message!("import.doubt", text_in(row, *column), self.name(*column)))),
            None => Ok(false),
        }
    }

    /// Returns whether a row is skipped for its currency. Fails unless it is skipped or in the event's currency.
    pub fn is_foreign(&self, row: &Row<'_>, own: &Currency, report: &mut ImportReport) -> Result<bool, RowError> {
        let Some(column) = self.table.column("currency") else { return Ok(false) };
        let text = text_in(row, column);
        let is_code = onsale_units::currency::exponent(&text.to_uppercase()).is_some();
        let meaning = match self.mapping.meaning(column, text) {
            _ if is_unit_of(text, own) => Some(own.code.as_str()),
            Some(SKIP) => Some(SKIP),
            Some(code) if code == own.code && !is_code => Some(own.code.as_str()),
            _ => None,
        };
        report.observe(column, text, meaning, || vec![own.code.clone(), SKIP.into()]);
        meaning
            .map(|meaning| meaning == SKIP)
            .ok_or_else(|| ("currency", message!("import.currency", self.name(column), text, own.code)))
    }

    /// Reports a heading such as "Balance (CZK)" or "Price (cents)", whose amounts are not in the event's currency.
    pub(crate) fn check_unit(&self, field: &str, own: &Currency, report: &mut ImportReport) {
        let heading = self.heading_of(field);
        let is_unit = |word: &&str| {
            onsale_units::currency::exponent(word).is_some()
                || is_in("% cent cents pence", &word.to_lowercase())
                || is_sign(word)
        };
        let mut named = heading.split([' ', '_', '(', ')', '[', ']', '（', '）']).filter(is_unit);
        // A title such as "All amounts in CZK" ends with the currency.
        let titles = self.table.sheet.cells.iter().take_while(|cell| cell.row < self.table.header_row);
        let has_foreign_title = titles
            .filter_map(|title| title.text.trim_end_matches([')', '.']).rsplit([' ', '(']).next())
            .any(|word| unknown::is_currency_code(word) && word != own.code);
        if named.any(|unit| !is_unit_of(unit, own))
            || has_foreign_title && self.table.has(field) && !self.table.has("currency")
        {
            report.add_file_error(message!("import.unit", heading, own.code));
        }
    }

    pub(crate) fn chosen_meaning(&self, row: &Row<'_>, field: &str) -> Option<&str> {
        self.mapping.meaning(self.table.column(field)?, unless_blank(row.text(field)))
    }

    pub(crate) fn heading_of(&self, field: &str) -> &str {
        self.table.column(field).and_then(|column| self.headings.get(&column)).map_or("", String::as_str)
    }

    fn name(&self, column: u32) -> String {
        let heading = self.headings.get(&column).filter(|heading| !heading.is_empty());
        heading.cloned().unwrap_or_else(|| column.to_string())
    }

    fn status_field(&self) -> &'static str {
        if self.kind == "guests" { "rsvp" } else { STATUS }
    }

    /// Takes the field from any other column, unless several may have it. `table` knows only the first status column.
    fn assign(&mut self, column: u32, field: &'static str) {
        let field = if field == STATUS { self.status_field() } else { field };
        let is_status = field == self.status_field();
        let is_single = !is_status && field != IGNORE && field != SKIP_IF_SET;
        self.fields.retain(|_, other| !is_single || *other != field);
        self.fields.insert(column, field);
        let is_first_status = is_status && self.table.column(field).is_none_or(|first| first == column);
        self.table.assign(column, (is_single || is_first_status).then_some(field));
    }

    /// Assigns the columns of a known layout, and returns whether the file has one. `is_own` marks Onsale's exports.
    fn apply_layout(&mut self, names: &[&'static str]) -> bool {
        let Some(layout) = layouts::find(&self.headings) else { return false };
        let (cells, mut chosen) = (cells_by_column(&self.table), Vec::new());
        let has_status = names.contains(&self.status_field());
        for (column, heading) in &self.headings {
            let (heading, cells) = (fold(heading), cells.get(column).map_or(&[][..], Vec::as_slice));
            // In an export of several productions, a person chooses which to import.
            let is_choice = layout.is_own && heading == "event" && cells.iter().any(|cell| *cell != cells[0]);
            let field = layout.fields.iter().find(|(known, _)| *known == heading).map(|(_, field)| *field);
            // An answer's heading can repeat that of an earlier column.
            let field = field.filter(|field| chosen.iter().all(|(_, taken)| taken != field));
            let is_allowed = |field: &&'static str| names.contains(field) || *field == STATUS && has_status;
            let field = field.or(is_choice.then_some(STATUS)).filter(|field| !cells.is_empty() && is_allowed(field));
            chosen.extend(field.or(layout.is_own.then_some(IGNORE)).map(|field| (*column, field)));
        }
        for (column, field) in chosen {
            self.assign(column, field);
        }
        true
    }

    fn apply_option(&mut self, option: &str, names: &[&'static str]) -> Result<(), Problem> {
        let mut chosen = Vec::new();
        for pair in option.split_terminator(',') {
            let (field, column) = pair.trim().split_once(':').unwrap_or_default();
            let column = column.parse().ok().or_else(|| onsale_sheets::column_number(column));
            let Some((column, field)) = column.zip(names.iter().copied().find(|name| *name == field)) else {
                return Err(Problem::bad_request(format!(
                    "columns: write FIELD:NUMBER or FIELD:LETTER. The fields are {}",
                    names.join(", ")
                )));
            };
            // The option replaces the detected column, and 0 only dismisses it.
            if let Some(detected) = self.table.column(field) {
                self.assign(detected, IGNORE);
            }
            if column > 0 {
                self.assign(column, IGNORE);
                chosen.push((column, field));
            }
        }
        // This option can give one column to several fields.
        for (column, field) in chosen {
            self.fields.insert(column, field);
            self.table.share(column, field);
        }
        Ok(())
    }

    /// Assigns or dismisses the remaining columns where that is safe, and returns notes about them.
    fn judge_unknown(&mut self, is_known: bool, today: Date) -> Vec<Message> {
        let (cells, mut chosen) = (cells_by_column(&self.table), Vec::new());
        let (mut notes, mut left_out) = (Vec::new(), Vec::new());
        let balance = fold(self.heading_of("balance"));
        let is_face_value = ["value", "amount", "wert", "betrag", "金额"].iter().any(|word| balance.starts_with(word));
        chosen.extend(
            self.table.column("currency").filter(|column| !cells.contains_key(column)).map(|column| (column, IGNORE)),
        );
        for (column, heading) in self.headings.iter().filter(|(column, _)| !self.fields.contains_key(column)) {
            let unknown = Unknown {
                kind: self.kind,
                heading,
                cells: cells.get(column).map_or(&[][..], Vec::as_slice),
                table: &self.table,
                has_remainders: self.table.has("balance") && !is_face_value,
                today,
            };
            match unknown.judge() {
                Judgement::Field(field) => chosen.push((*column, field)),
                Judgement::Doubt(values) => _ = self.doubts.insert(*column, values),
                Judgement::Unclear if !is_known => notes.push(message!("import.unclear", self.name(*column))),
                Judgement::Unclear | Judgement::Harmless => {
                    chosen.push((*column, IGNORE));
                    left_out.extend(cells.contains_key(column).then(|| self.name(*column)));
                }
            }
        }
        for (column, field) in chosen {
            self.assign(column, field);
        }
        if !left_out.is_empty() {
            notes.push(message!("import.left_out", left_out.join(", ")));
        }
        notes
    }

    fn read_statuses(&mut self) {
        let field = self.status_field();
        for (column, _) in self.fields.iter().filter(|(_, other)| **other == field) {
            let values = set_of(self.table.rows().map(|row| text_in(&row, *column)));
            let is_confirming = unknown::is_confirming(&self.name(*column));
            let is_denying = unknown::is_denying(&self.name(*column));
            let meaning = |text: &str| match self.mapping.meaning(*column, text) {
                Some(VALID) => Some(true),
                Some(SKIP) => Some(false),
                Some(_) => None,
                // A blank is valid only if the whole column is blank.
                None if text.is_empty() => (values.len() == 1).then_some(true),
                // "Yes" is not an acceptance under a heading such as "Declined".
                None if is_denying && status::yes_or_no(text).is_some() => None,
                None => status::is_valid(self.kind, text).or(status::yes_or_no(text).filter(|_| is_confirming)),
            };
            let meanings = values.iter().map(|text| ((*text).to_owned(), meaning(text))).collect();
            self.statuses.insert(*column, meanings);
        }
    }

    fn describe(&self, number: u32) -> Column {
        let (field, statuses) = (self.fields.get(&number).copied(), self.statuses.get(&number));
        let (meanings, rows): (&[&str], _) = if statuses.is_some() { (&[VALID, SKIP], ROWS_MAX) } else { (&[], 100) };
        let mut column = Column::new(number, &self.headings[&number], field, meanings);
        for text in self.doubts.get(&number).into_iter().flatten().take(2) {
            column.observe(text, None);
        }
        for row in self.table.rows().take(rows) {
            let text = text_in(&row, number);
            let is_valid = statuses.and_then(|all| all[text]);
            column.observe(text, is_valid.map(|is_valid| if is_valid { VALID } else { SKIP }));
        }
        column
    }
}

fn is_unit_of(text: &str, currency: &Currency) -> bool {
    text.eq_ignore_ascii_case(&currency.code)
        || !fold(text).is_empty()
            && !text.contains(char::is_numeric)
            && onsale_prices::amount(&format!("0 {text}"), currency).is_ok()
}
