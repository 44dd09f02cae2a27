//! Finds the table in a file: its sheet, its header, the column of each field, and the rows that are data.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;

use onsale_units::text::fold;
use onsale_units::{Message, message};

use crate::encoding::Encoding;
use crate::totals::Totals;
use crate::{Cell, Sheet, merged};

/// The header is looked for in this many rows that are not blank.
const HEADER_ROWS_MAX: usize = 30;
const HEADING_BYTES_MAX: usize = 100;
const COLUMNS_MAX: usize = 500;
/// A cell that is merged over several rows could give these fields for each row, or for all together.
const ADDITIVE_FIELDS: [&str; 5] = ["price", "balance", "quantity", "companions", "places"];

/// Choices that override the detection.
#[derive(Clone, Debug, Default)]
pub struct Options {
    pub sheet: Option<String>,
    /// 0 if there is no header.
    pub header_row: Option<u32>,
    /// Columns by field. 0 leaves the field out.
    pub columns: BTreeMap<String, u32>,
    /// The encoding of a CSV file that is not Unicode.
    pub encoding: Option<&'static Encoding>,
}

#[derive(Debug)]
pub struct Table {
    /// The names of all sheets. A CSV file has one, which is empty.
    pub sheet_names: Vec<String>,
    pub sheet: Sheet,
    /// 0 if there is no header.
    pub header_row: u32,
    /// The rows that were left out as titles, totals, footers or repeated headers.
    pub skipped: Vec<u32>,
    columns: Columns,
    /// The cells of each row of data.
    data: Vec<Range<usize>>,
    /// The number of fields in the header of a CSV file.
    header_width: u32,
    /// The median number of fields in its rows.
    typical_width: u32,
    /// The row and column of each cell that is merged with one in another row of data.
    merged: BTreeSet<(u32, u32)>,
}

#[derive(Clone, Copy)]
pub struct Row<'a> {
    pub number: u32,
    pub cells: &'a [Cell],
    table: &'a Table,
}

type Columns = BTreeMap<&'static str, u32>;
/// Each field with its folded headings: the aliases in order of preference, then the field's own name.
type Headings = Vec<(&'static str, Vec<String>)>;

impl Table {
    /// Reads a file. `fields` has each field's name, and the other headings that are accepted for it.
    pub fn read(file: &[u8], fields: &[(&'static str, &[&str])], options: &Options) -> io::Result<Table> {
        let mut headings = Headings::new();
        for (field, aliases) in fields {
            headings.push((*field, aliases.iter().chain([field]).map(|name| fold(name)).collect()));
        }
        let sheets = crate::read_sheets(file, crate::MINUTE_S, options.encoding)?;
        let sheet_names: Vec<String> = sheets.iter().map(|(sheet, _)| sheet.name.clone()).collect();
        let is_selected = |(sheet, _): &(Sheet, _)| {
            let name = options.sheet.as_ref();
            name.is_none_or(|name| name.to_lowercase() == sheet.name.to_lowercase())
        };
        let sheet = sheets
            .into_iter()
            .filter(is_selected)
            .min_by_key(|(sheet, _)| Reverse(match_columns(find_header(sheet, &headings), &headings).len()));
        let (mut sheet, merged) = sheet.ok_or_else(|| {
            io::Error::other(if sheet_names.is_empty() {
                message!("import.empty")
            } else {
                "the file has no sheet with that name".into()
            })
        })?;
        let header = match options.header_row {
            Some(number) => rows(&sheet).find(|row| row[0].row == number).unwrap_or_default(),
            None => find_header(&sheet, &headings),
        };
        let found_row = header.first().map(|cell| cell.row);
        let header_row = options.header_row.or(found_row).unwrap_or(0);
        let mut columns = match_columns(header, &headings);
        // The caller's choices replace the detected columns, and column 0 drops a field.
        columns.retain(|_, column| !options.columns.values().any(|chosen| *chosen == *column));
        columns.extend(fields.iter().filter_map(|(field, _)| Some((*field, *options.columns.get(*field)?))));
        columns.retain(|_, column| *column > 0);
        let skipped = skipped_rows(&sheet, header_row, header);
        let header_width = header.first().map(|cell| cell.row_width);
        let is_data = |cell: &Cell| cell.row > header_row && skipped.binary_search(&cell.row).is_err();
        drop_zero_decimals(&mut sheet.cells, is_data);
        let merged = merged::fill(&mut sheet, &merged, is_data, |row| is_data(&row[0]))?;
        let (mut data, mut start) = (Vec::new(), 0);
        for row in rows(&sheet) {
            data.extend(is_data(&row[0]).then_some(start..start + row.len()));
            start += row.len();
        }
        let typical_width = median(data.iter().map(|cells| sheet.cells[cells.start].row_width));
        let header_width = header_width.unwrap_or(typical_width);
        Ok(Table { sheet_names, sheet, header_row, skipped, columns, data, header_width, typical_width, merged })
    }

    pub fn column(&self, field: &str) -> Option<u32> {
        self.columns.get(field).copied()
    }

    /// Gives a column to a field, in place of the field's earlier column, or leaves it out.
    pub fn assign(&mut self, column: u32, field: Option<&'static str>) {
        self.columns.retain(|_, assigned| *assigned != column);
        self.columns.extend(field.map(|field| (field, column)));
    }

    /// Gives a column to a field, and lets the column keep its other fields.
    pub fn share(&mut self, column: u32, field: &'static str) {
        self.columns.insert(field, column);
    }

    pub fn has(&self, field: &str) -> bool {
        self.columns.contains_key(field)
    }

    /// Returns the heading of each column that is in use, by its number. A heading may be empty.
    pub fn headings(&self) -> BTreeMap<u32, &str> {
        let mut headings = BTreeMap::new();
        for cell in &self.sheet.cells {
            if cell.row >= self.header_row && cell.column as usize <= COLUMNS_MAX {
                let is_heading = cell.row == self.header_row;
                let text = if is_heading { &*cell.text } else { "" };
                headings.entry(cell.column).or_insert(text);
            }
        }
        headings
    }

    pub fn rows(&self) -> impl ExactSizeIterator<Item = Row<'_>> {
        self.data.iter().map(move |cells| {
            let cells = &self.sheet.cells[cells.clone()];
            Row { number: cells[0].row, cells, table: self }
        })
    }
}

impl<'a> Row<'a> {
    pub fn cell(&self, field: &str) -> Option<&'a Cell> {
        let column = self.table.column(field)?;
        self.cells.iter().find(|cell| cell.column == column)
    }

    /// Returns a field's text, which is empty if the cell is blank or the field has no column.
    pub fn text(&self, field: &str) -> &'a str {
        let text = self.cell(field).map_or("", |cell| &*cell.text);
        // Exports protect text from spreadsheets as `="007"` or `'007`.
        let formula = text.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"'));
        let quoted = text.strip_prefix('\'');
        // An apostrophe before a letter is kept, as in the name `'t Hart`.
        let quoted = quoted.filter(|rest| !rest.starts_with(char::is_alphabetic));
        formula.or(quoted).unwrap_or(text)
    }

    /// Returns an error message if the row has too many fields, an unexpected date, or a formula without a result.
    /// `dates` names the fields that are dates or times.
    pub fn error(&self, dates: &[&str]) -> Option<Message> {
        let (header, typical) = (self.table.header_width, self.table.typical_width);
        let last = self.cells.last()?;
        // Extra fields suggest an unquoted delimiter. Trailing blank ones are harmless if the typical row has them too.
        if header > 0 && (last.column > header || last.row_width > header.max(typical)) {
            return Some(message!("import.wide"));
        }
        let mut amounts = ADDITIVE_FIELDS.iter().filter_map(|field| self.cell(field));
        if let Some(Cell { text, .. }) = amounts.find(|cell| self.table.merged.contains(&(cell.row, cell.column))) {
            return Some(message!("import.merged_amount", text));
        }
        // A cell is inexact if its text may differ from what a spreadsheet shows. Only columns that are in use matter.
        let mut inexact = self.cells.iter().filter(|cell| !cell.is_exact);
        inexact.find_map(|cell| {
            let (field, _) = self.table.columns.iter().find(|(_, column)| **column == cell.column)?;
            let text = &cell.text;
            if cell.is_date && !dates.contains(field) {
                Some(message!("import.became_date", text))
            } else if text.starts_with(['=', '#']) {
                Some(message!("import.formula", text))
            } else {
                None
            }
        })
    }
}

fn rows(sheet: &Sheet) -> impl DoubleEndedIterator<Item = &[Cell]> {
    sheet.cells.chunk_by(|a, b| a.row == b.row)
}

fn median<T: Ord + Copy + Default>(values: impl Iterator<Item = T>) -> T {
    let mut values = Vec::from_iter(values);
    values.sort_unstable();
    let middle = values.len().saturating_sub(1) / 2;
    values.get(middle).copied().unwrap_or_default()
}

/// Returns the columns that a row would give to the fields if it were the header.
fn match_columns(row: &[Cell], headings: &Headings) -> Columns {
    let short = row.iter().take(COLUMNS_MAX).filter(|cell| cell.text.len() <= HEADING_BYTES_MAX);
    // A unit may follow in brackets, and `#` beside a word stands for "number".
    let mut cells = Vec::from_iter(short.map(|cell| {
        let mut text = fold(cell.text.split(['(', '[', '（']).next().unwrap_or_default());
        if text != "#" {
            text = text.replace('#', "number");
        }
        (text, cell.column)
    }));
    let found = headings.iter().filter_map(|(field, names)| {
        // The field's own name, which is last, takes precedence over its aliases.
        let mut names = names.last().into_iter().chain(names);
        let at = names.find_map(|name| cells.iter().position(|(text, _)| text == name))?;
        Some((*field, cells.remove(at).1))
    });
    found.collect()
}

/// Returns the row near the top that matches the most headings, or else the first full row if it has only words. The
/// result is empty if there is no header.
fn find_header<'a>(sheet: &'a Sheet, headings: &Headings) -> &'a [Cell] {
    let top = Vec::from_iter(rows(sheet).take(HEADER_ROWS_MAX));
    let scores = Vec::from_iter(top.iter().map(|row| match_columns(row, headings).len()));
    let widest = top.iter().map(|row| row.len()).max().unwrap_or(0);
    // The number of cells in a row of data, sampled at the bottom, away from any titles.
    let typical = median(rows(sheet).rev().take(1_000).map(<[Cell]>::len));
    // A row is full if it is as wide as the data, and more than half as wide as the widest row near the top.
    let full_width = typical.max(widest / 2 + 1);
    let first_full = top.iter().position(|row| row.len() >= full_width).unwrap_or(0);
    // A single match can also be a title, or a value in a table whose headings are unknown. So it counts only in a
    // one-column table, or in a row of several cells that is no lower than the first full row or follows a blank row.
    let is_plausible = |at: &usize| match scores[*at] {
        0 => false,
        1 if typical == 1 => true,
        1 => top[*at].len() > 1 && (*at <= first_full || follows_blank_row(&top, *at)),
        _ => true,
    };
    let best = (0..top.len()).filter(is_plausible).min_by_key(|at| Reverse((scores[*at], top[*at].len())));
    match best {
        // A lone matching cell directly above another match is a title, and the header is the next row.
        Some(at) if top[at].len() == 1 && scores.get(at + 1) == Some(&1) => top[at + 1],
        Some(at) => top[at],
        None => {
            let is_value = |cell: &Cell| cell.text.contains(|c: char| c.is_numeric() || c == '@');
            top.get(first_full).copied().filter(|row| row.len() > 1 && !row.iter().any(is_value)).unwrap_or_default()
        }
    }
}

/// Returns whether a blank row precedes `rows[at]`. Blank rows are not stored, so they leave a gap in the numbers.
fn follows_blank_row(rows: &[&[Cell]], at: usize) -> bool {
    rows[at - 1][0].row + 1 < rows[at][0].row
}

fn skipped_rows(sheet: &Sheet, header_row: u32, header: &[Cell]) -> Vec<u32> {
    // A footer such as "Printed on 3 May" stands alone, below a blank row.
    let is_digit_or_colon = |c: char| c.is_numeric() || c == ':';
    let is_remark = |row: &[Cell]| match row {
        [only] => only.text.contains(' ') && only.text.contains(is_digit_or_colon),
        _ => false,
    };
    let all = Vec::from_iter(rows(sheet));
    let from_bottom = all.iter().rev();
    let remarks = from_bottom.take_while(|row| header.len() > 1 && is_remark(row));
    // The footer starts at the first trailing remark that follows a blank row. Index 0 is excluded, because
    // `follows_blank_row` needs a previous row.
    let first_remark = (all.len() - remarks.count()).max(1);
    let footer = (first_remark..all.len()).find(|at| follows_blank_row(&all, *at));
    let (mut skipped, mut totals) = (Vec::new(), Totals::default());
    for (at, row) in all.iter().enumerate() {
        let number = row[0].row;
        let repeats_header = row.iter().map(|cell| &cell.text).eq(header.iter().map(|cell| &cell.text));
        let is_footer = footer.is_some_and(|first| at >= first);
        let is_data = number > header_row && !repeats_header && !is_footer && !totals.is_total(row);
        if !is_data && number != header_row {
            skipped.push(number);
        }
    }
    skipped
}

/// Rewrites `12.0` as `12` in columns without fractions. Data tools save whole numbers like that.
fn drop_zero_decimals(cells: &mut [Cell], is_data: impl Fn(&Cell) -> bool) {
    /// Returns the whole part of a decimal number, and whether its fraction is `0`.
    fn decimal(cell: &Cell) -> Option<(&str, bool)> {
        let text = Some(&cell.text).filter(|text| text.len() <= HEADING_BYTES_MAX)?;
        let (whole, fraction) = text.split_once(['.', ','])?;
        whole.parse::<u64>().is_ok().then_some((whole, fraction == "0"))
    }
    let has_fraction = |cell: &&Cell| matches!(decimal(cell), Some((_, false))) && is_data(cell);
    let fractional = BTreeSet::from_iter(cells.iter().filter(has_fraction).map(|cell| cell.column));
    for cell in cells.iter_mut().filter(|cell| !fractional.contains(&cell.column)) {
        if let Some((whole, true)) = decimal(cell) {
            cell.text = whole.into();
        }
    }
}
