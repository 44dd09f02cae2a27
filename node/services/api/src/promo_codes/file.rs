//! Finds the promo codes in an organiser's spreadsheet.
//!
//! A heading or a name that was imported as a code would be easy to guess. An ambiguous file is therefore refused, and
//! the error names the option that resolves the ambiguity.

use std::collections::BTreeMap;

use onsale_core::price::ID_MAX;
use onsale_core::promo_codes::Codes;
use onsale_sheets::{Cell, Sheet};
use onsale_units::Message;
use onsale_units::text::fold;

use super::{BATCH_MAX, to_entry};
use crate::problem::Problem;
use crate::requests::ImportCodes;

/// The number of non-blank rows that are searched for a header.
const HEADER_ROWS_MAX: usize = 20;
const HEADING_BYTES_MAX: usize = 100;
/// Common headings of the code column, normalised with `fold` and without a plural s.
const HEADINGS: &str = "code promocode promotioncode promotionalcode discountcode couponcode vouchercode accesscode \
    coupon voucher gutschein gutscheine gutscheincode rabattcode aktionscode codepromo codigo codice kod kode \
    kortingscode код промокод 优惠码 兑换码 券码 優惠碼";
/// Values that mean that a row has no code, normalised with `fold`.
const PLACEHOLDERS: &str = "na nan nil null none no nocode tba tbc tbd todo pending unknown undefined missing empty \
    notapplicable notavailable kein keine keiner offen aucun ninguno нет 无 無 待定 なし";
const FOOTERS: &str = "total totals sum summe gesamt 合计";

#[derive(Debug, Default)]
pub struct CodeFile {
    pub codes: Codes,
    pub duplicates: usize,
    /// Messages that explain what was read, skipped and assumed.
    pub notes: Vec<Message>,
}

pub fn read_file(file: &[u8], options: &ImportCodes) -> Result<CodeFile, Problem> {
    let read = || {
        let sheets = onsale_sheets::read(file)?;
        Ok(read_sheet(choose_sheet(&sheets, options)?, options)?)
    };
    read().map_err(|reason: Message| Problem::bad_request(reason.prefixed("no codes were imported")))
}

fn choose_sheet<'a>(sheets: &'a [Sheet], options: &ImportCodes) -> Result<&'a Sheet, Message> {
    let matches = |sheet: &&Sheet| match &options.sheet {
        Some(name) => onsale_units::text::same(name, &sheet.name),
        None => sheets.len() == 1 || !headings(sheet, options.column.as_deref()).is_empty(),
    };
    let matching: Vec<_> = sheets.iter().filter(matches).collect();
    match (&matching[..], sheets) {
        ([sheet], _) => Ok(*sheet),
        (_, []) => Err(onsale_units::message!("import.empty")),
        (_, [only]) if only.name.is_empty() => Err("a CSV file has no sheets. Leave out the option `sheet`".into()),
        _ => Err(format!(
            "cannot tell which sheet has the codes. Set the option `sheet` to one of: {}",
            quoted(sheets.iter().map(|sheet| &*sheet.name))
        )
        .into()),
    }
}

fn rows(sheet: &Sheet) -> impl Iterator<Item = &[Cell]> {
    sheet.cells.chunk_by(|a, b| a.row == b.row)
}

/// Returns the cell's text normalised for comparison, or `None` if it is too long to be a heading.
fn folded(cell: &Cell) -> Option<String> {
    (cell.text.len() <= HEADING_BYTES_MAX).then(|| fold(&cell.text))
}

fn is_total(cell: &Cell) -> bool {
    let first = fold(cell.text.split(' ').next().unwrap_or_default());
    FOOTERS.split(' ').any(|word| word == first)
}

fn is_placeholder(cell: &Cell) -> bool {
    folded(cell).is_some_and(|text| {
        // Fillers such as "???" and "xxx" count too.
        text.trim_matches(['?', 'x']).is_empty() || PLACEHOLDERS.split(' ').any(|word| word == text)
    })
}

fn is_heading(cell: &Cell) -> bool {
    folded(cell).is_some_and(|text| HEADINGS.split(' ').any(|word| word == text.trim_end_matches('s')))
}

/// Returns the header cells that match `name`, or by default one of `HEADINGS`. A title above the header can match too.
fn headings<'a>(sheet: &'a Sheet, name: Option<&str>) -> Vec<&'a Cell> {
    let name = name.map(fold);
    let matches = |cell: &&Cell| match name {
        Some(_) => folded(cell) == name,
        None => is_heading(cell),
    };
    let mut header: &[Cell] = &[];
    for row in rows(sheet).take(HEADER_ROWS_MAX) {
        if row.iter().any(|cell| matches(&cell)) {
            // A match alone in its row may be a title, so keep looking. A row of several cells is the real header, and
            // a word such as "Voucher" below it is data.
            header = row;
            if row.len() > 1 {
                break;
            }
        } else if row
            .iter()
            .any(|cell| !cell.text.contains(' ') && header.first().is_some_and(|it| it.column == cell.column))
        {
            // A single word in the heading's column is the first code, so the search ends.
            break;
        }
    }
    header.iter().filter(matches).collect()
}

fn resembles_code(cell: &Cell) -> bool {
    let is_allowed = |letter: char| letter.is_alphanumeric() || "-_".contains(letter);
    (4..=ID_MAX).contains(&cell.text.len()) && cell.text.chars().all(is_allowed)
}

/// Returns the column of the codes, and its heading if it has one.
fn choose_column<'a>(sheet: &'a Sheet, options: &ImportCodes) -> Result<(u32, Option<&'a Cell>), String> {
    let find = |name| {
        if options.no_header { Vec::new() } else { headings(sheet, name) }
    };
    let found = find(options.column.as_deref());
    // Records for each column whether all of its cells look like codes.
    let mut columns: BTreeMap<u32, bool> = BTreeMap::new();
    let is_relevant = |cell: &&Cell| options.no_header || !is_placeholder(cell);
    for cell in sheet.cells.iter().filter(is_relevant) {
        *columns.entry(cell.column).or_insert(true) &= resembles_code(cell);
    }
    let mut candidates = columns.iter().filter(|(_, has_codes)| **has_codes || columns.len() == 1);
    // Use the only matching heading. Without a heading or an option, use the only column that looks like codes.
    // Otherwise read the option as a column's number or letter.
    let column = match (&found[..], &options.column) {
        ([heading], _) => return Ok((heading.column, Some(*heading))),
        ([], None) => candidates.next().filter(|_| candidates.next().is_none()).map(|(column, _)| *column),
        (_, Some(name)) => name.parse().ok().or_else(|| onsale_sheets::column_number(name)),
        _ => None,
    };
    let column = column.filter(|it| columns.contains_key(it)).ok_or_else(|| {
        let widest = rows(sheet).take(HEADER_ROWS_MAX).min_by_key(|row| std::cmp::Reverse(row.len()));
        format!(
            "cannot tell which column has the codes. Set the option `column` to its heading, letter or number. The \
             columns begin with: {}",
            quoted(widest.into_iter().flatten().map(|cell| &*cell.text))
        )
    })?;
    let heading = find(None).into_iter().find(|it| it.column == column);
    Ok((column, heading))
}

fn read_sheet(sheet: &Sheet, options: &ImportCodes) -> Result<CodeFile, String> {
    let (column, heading) = choose_column(sheet, options)?;
    let heading_text = heading.and_then(folded);
    let (mut cells, mut skipped) = (Vec::new(), Vec::new());
    let mut placeholders = Vec::new();
    check_widths(sheet, column, heading)?;
    let last_row = sheet.cells.last().map(|cell| cell.row);
    // Sort the rows into codes, placeholders and skipped rows.
    for row in rows(sheet).filter(|row| heading.is_none_or(|it| it.row != row[0].row)) {
        let is_footer = !options.no_header && Some(row[0].row) == last_row && is_total(&row[0]);
        // A file made by concatenating several exports repeats its header, which is not a code.
        let is_data = |cell: &&Cell| heading.is_none_or(|it| cell.row > it.row && folded(cell) != heading_text);
        let code_cell = row.iter().find(|cell| cell.column == column);
        match code_cell.filter(is_data) {
            Some(cell) if is_placeholder(cell) && !options.no_header => placeholders.push(cell),
            Some(cell) if !is_footer => cells.push(cell),
            _ => skipped.push(row[0].row),
        }
        if cells.len() > BATCH_MAX {
            return Err(format!("the file has more than {BATCH_MAX} codes. Split it"));
        }
    }
    let (first, last) = cells.first().zip(cells.last()).ok_or("the file has no codes below its header")?;
    let mut file = CodeFile::default();
    for cell in &cells {
        let (key, spelling) = parse_code(cell).map_err(|reason| cell_error(cell, &reason))?;
        file.codes.entry(key).or_insert(spelling);
    }
    if !options.no_header {
        check_outliers(&cells, heading.is_some())?;
    }
    file.duplicates = cells.len() - file.codes.len();

    // Tell the organiser what was read and what was skipped.
    let of_sheet = if sheet.name.is_empty() { String::new() } else { format!(" of sheet {}", quoted([&*sheet.name])) };
    let locate = |cell: &Cell| format!("{:?} in row {}", cell.text, cell.row);
    let mut notes = vec![format!("Read column {column}{of_sheet}, from {} to {}.", locate(first), locate(last))];
    if let Some(row) = skipped.first() {
        let count = skipped.len();
        notes.push(format!("Rows skipped as titles, totals or without a code: {count}, starting with row {row}."));
    }
    if let Some(cell) = placeholders.first() {
        notes.push(format!("Rows skipped as placeholders: {}, starting with {}.", placeholders.len(), locate(cell)));
    }
    notes.extend(warning(sheet, &cells));
    file.notes = notes.into_iter().map(Message::from).collect();
    Ok(file)
}

/// Refuses a CSV row with an unquoted separator, which can move another value into the column of the codes.
fn check_widths(sheet: &Sheet, column: u32, heading: Option<&Cell>) -> Result<(), String> {
    let data = || {
        rows(sheet).filter(|row| {
            row[0].row_width >= column && !is_total(&row[0]) && heading.is_none_or(|it| row[0].row > it.row)
        })
    };
    // Some programs end every row but the header with a separator.
    let narrowest = data().map(|row| row[0].row_width).min().unwrap_or(0);
    let width = heading.map_or(narrowest, |it| it.row_width);
    // A row is too wide if it has a value beyond the header. An extra empty field counts too, unless the codes are in
    // the first column, which cannot shift.
    let wide = data()
        .filter_map(<[Cell]>::last)
        .find(|last| heading.is_some() && last.column > width || column > 1 && last.row_width > width.max(narrowest));
    wide.map_or(Ok(()), |cell| Err(format!(
        "row {} has {} columns instead of {width}. Put quotation marks around values that contain the separator, and give each code its own row",
        cell.row, cell.row_width
    )))
}

/// Parses a cell as an entry of `Codes`. Returns `None` for a placeholder such as `n/a`.
pub fn code_in(cell: &Cell) -> Option<Result<(String, String), String>> {
    (!is_placeholder(cell)).then(|| parse_code(cell))
}

fn parse_code(cell: &Cell) -> Result<(String, String), String> {
    if !cell.is_exact && cell.text.starts_with('=') {
        return Err(
            "is a formula without a saved result. Recalculate the workbook in a spreadsheet program and save it".into(),
        );
    }
    // Exports protect leading zeros as `="007"` or `'007`.
    let formula = cell.text.strip_prefix("=\"").and_then(|it| it.strip_suffix('"'));
    let text = formula.unwrap_or(cell.text.trim_start_matches('\''));
    // A spreadsheet rewrites a numeric code as `1.2E+15` or `1234.0`.
    let is_rounded = (text.contains('+') || text.ends_with(".0")) && text.replace(',', ".").parse::<f64>().is_ok();
    let is_error = text == "#N/A" || text.starts_with('#') && text.ends_with(['!', '?']);
    if !cell.is_exact || is_rounded || is_error {
        return Err(
            "is a date, an error, or a number that the spreadsheet has formatted or rounded. Format the column \
            as text and enter the codes again"
                .into(),
        );
    }
    to_entry(text)
}

/// Refuses a cell that differs so much from the other codes that it is probably a remark or an unknown heading.
fn check_outliers(cells: &[&Cell], has_header: bool) -> Result<(), String> {
    // A property is rare if at most half of the cells have it.
    let is_rare = |test: &dyn Fn(&str) -> bool| cells.iter().filter(|it| test(&it.text)).count() * 2 <= cells.len();
    if let [first, second, ..] = cells
        && !has_header
    {
        // The first cell is probably a heading if it has no digits and stands out: either the codes mostly have digits
        // and the next one has another length, or they mostly lack the lower-case letters that it has.
        let is_word = |text: &str| !text.contains(char::is_numeric);
        let is_lower = |text: &str| text.contains(char::is_lowercase);
        let is_odd_word = is_rare(&is_word) && first.text.len() != second.text.len();
        if is_word(&first.text) && (is_odd_word || is_lower(&first.text) && is_rare(&is_lower)) {
            return Err(cell_error(
                first,
                "looks like a heading. If it is one, set the option `column` to it. If it is a \
                code, set the option `no_header`",
            ));
        }
    }
    let has_space = |text: &str| text.contains(char::is_whitespace);
    match cells.iter().find(|it| has_space(&it.text)) {
        Some(cell) if is_rare(&has_space) => Err(cell_error(
            cell,
            "looks like a remark. Remove the row or, if it is a code, its spaces. Buyers can still type them",
        )),
        _ => Ok(()),
    }
}

/// Warns if the codes may be corrupted by a guessed encoding, or by the loss of leading zeros.
fn warning(sheet: &Sheet, cells: &[&Cell]) -> Option<String> {
    if let Some((encoding, cell)) = sheet.legacy_encoding.zip(cells.iter().find(|it| !it.text.is_ascii())) {
        return Some(format!(
            "The file was read as {encoding}. If {:?} in row {} is wrong, remove the codes and import the file as UTF-8.",
            cell.text, cell.row
        ));
    }
    // If all codes are numeric, a shorter one is suspect: `123` beside `4567` may have been `0123`.
    let longest = cells.iter().map(|it| it.text.len()).max()?;
    let short = cells.iter().find(|it| it.text.len() < longest)?;
    cells.iter().all(|it| it.text.bytes().all(|byte| byte.is_ascii_digit())).then(|| {
        format!(
            "{:?} in row {} is shorter than other codes. Check that it has not lost leading zeros.",
            short.text, short.row
        )
    })
}

fn cell_error(cell: &Cell, reason: &str) -> String {
    format!("row {}, column {}: {} {reason}", cell.row, cell.column, quoted([&*cell.text]))
}

/// Quotes the beginnings of the first few texts.
fn quoted<'a>(texts: impl IntoIterator<Item = &'a str>) -> String {
    let short = texts.into_iter().take(12).map(|text| format!("{:?}", text.chars().take(50).collect::<String>()));
    short.collect::<Vec<_>>().join(", ")
}
