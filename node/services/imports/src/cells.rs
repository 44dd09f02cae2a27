//! Parses the cells of an imported row: texts, codes, counts, amounts and contact details.

use onsale_api::imports::RowError;
use onsale_api::privacy::Person;
use onsale_core::price::{List, TICKETS_MAX};
use onsale_domain::administration::import::barcode_key;
use onsale_prices::Currency;
use onsale_sheets::Row;
use onsale_units::message;
use onsale_units::text::{is_forbidden, words};

const TEXT_BYTES_MAX: usize = 200;
const BARCODE_MIN: usize = 4;
/// Placeholders that mean that a cell has no value.
const BLANKS: [&str; 9] = ["-", "--", "–", "—", "n/a", "#n/a", "null", "none", "无"];

pub(crate) fn value<'a>(row: &Row<'a>, field: &str) -> &'a str {
    unless_blank(row.text(field))
}

pub(crate) fn unless_blank(text: &str) -> &str {
    if BLANKS.iter().any(|blank| blank.eq_ignore_ascii_case(text)) { "" } else { text }
}

/// Validates a text field, and collapses its whitespace to a single line.
pub(crate) fn line(row: &Row<'_>, field: &'static str) -> Result<String, RowError> {
    let text = Vec::from_iter(value(row, field).split_whitespace()).join(" ");
    if text.len() > TEXT_BYTES_MAX {
        return Err((field, message!("import.long", TEXT_BYTES_MAX)));
    }
    if text.contains(|c| is_forbidden(c) || c == char::REPLACEMENT_CHARACTER) {
        return Err((field, message!("import.unreadable")));
    }
    Ok(text)
}

/// Returns a value that must be exact, such as a barcode. Fails if the spreadsheet may have rounded it.
pub(crate) fn code<'a>(row: &Row<'a>, field: &'static str) -> Result<&'a str, RowError> {
    let text = value(row, field);
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    // Programs that hold numbers as floats write `1234.0`, which is exact up to 15 digits.
    let whole = text.split_once(['.', ',']).filter(|(whole, zeros)| is_digits(whole) && matches!(*zeros, "0" | "00"));
    let is_number = whole.is_some() || row.cell(field).is_some_and(|cell| !cell.is_exact);
    let text = whole.map_or(text, |(whole, _)| whole);
    let is_scientific =
        text.contains(['E', 'e']) && text.contains(['+', '.', ',']) && text.replace(',', ".").parse::<f64>().is_ok();
    // `1.23E+12` has lost digits, and a numeric cell with a fraction or over 15 digits may have. A long code that is
    // stored as text is safe.
    if is_scientific || is_number && (text.len() > 15 || !is_digits(text)) {
        return Err((field, message!("import.rounded", text)));
    }
    Ok(text)
}

/// Returns the key of the row's barcode, if it has one. Fails if the barcode is easy to guess.
pub(crate) fn barcode(row: &Row<'_>) -> Result<Option<u64>, RowError> {
    let text = code(row, "barcode")?;
    if text.is_empty() {
        return Ok(None);
    }
    if text.len() < BARCODE_MIN || text.bytes().all(|byte| byte == b'0') {
        return Err(("barcode", message!("import.guess", format!("{text:.40}"), BARCODE_MIN)));
    }
    Ok(Some(barcode_key(text)))
}

/// Parses a number of tickets. "Yes" counts as 1 and "no" as 0, and a blank cell gives `None`.
pub(crate) fn count(row: &Row<'_>, field: &'static str) -> Result<Option<usize>, RowError> {
    let text = onsale_units::text::simplify(value(row, field));
    let whole = text.split_once(['.', ',']).filter(|(_, zeros)| matches!(*zeros, "0" | "00"));
    match whole.map_or(text.as_str(), |(whole, _)| whole) {
        "" => Ok(None),
        "yes" | "y" | "x" | "true" | "ja" | "oui" | "是" => Ok(Some(1)),
        "no" | "n" | "false" | "nein" | "non" | "否" => Ok(Some(0)),
        number => match number.parse() {
            Ok(count @ 0..=TICKETS_MAX) => Ok(Some(count)),
            _ => Err((field, message!("import.count", row.text(field), TICKETS_MAX))),
        },
    }
}

pub(crate) fn currency(list: &List) -> Currency {
    Currency { code: list.currency.clone(), exponent: list.decimals.into(), step: list.terms.step().max(1) }
}

/// Returns an amount in minor units.
pub(crate) fn amount(row: &Row<'_>, field: &'static str, currency: &Currency) -> Result<Option<i64>, RowError> {
    let text = value(row, field);
    if text.is_empty() {
        return Ok(None);
    }
    // A workbook holds 19.99 as 19.989999999999998.
    let is_float = text.contains(['E', 'e']) || row.cell(field).is_some_and(|cell| !cell.is_exact);
    let parsed = match text.parse::<f64>() {
        Ok(number) if is_float && (0.0..1e12).contains(&number) => {
            Ok((number * 10_f64.powi(currency.exponent as i32)).round() as i64)
        }
        _ => onsale_prices::amount(text, currency),
    };
    match parsed {
        Ok(amount) if amount % currency.step == 0 => Ok(Some(amount)),
        Ok(_) => Err((field, message!("import.step", text, currency.format_amount(currency.step)))),
        Err(_) => Err((field, message!("import.amount", text, currency.code, currency.format_amount(1_250)))),
    }
}

/// Returns the name that identifies a person. It must not change, because the IDs of imported orders derive from it.
pub(crate) fn identifying_name(row: &Row<'_>) -> Result<String, RowError> {
    let field = if value(row, "name").is_empty() { "last_name" } else { "name" };
    let (first, name) = (line(row, "first_name")?, line(row, field)?);
    // Both "Lee" and "Ann Lee" give "Ann Lee".
    if name.starts_with(&format!("{first} ")) {
        return Ok(name);
    }
    Ok(format!("{first} {name}").trim().into())
}

/// Unless the field `name` is known to hold surnames, it is a full name if it contains the first or the last name.
pub(crate) fn person(row: &Row<'_>, has_surnames: bool) -> Result<Person, RowError> {
    let mut name = line(row, "name")?;
    let contains = |field| {
        let part = value(row, field);
        // Chinese, Japanese and Korean names have no spaces.
        words(part).first().is_some_and(|word| words(&name).contains(word))
            || part.starts_with(|c: char| c >= '\u{3040}') && name.contains(part)
    };
    if has_surnames || !contains("first_name") && !contains("last_name") {
        name = identifying_name(row)?;
    }
    let (mail, phone) = (line(row, "email")?, line(row, "phone")?);
    if !mail.is_empty() && onsale_units::email::to_ascii(&mail).is_err() {
        return Err(("email", message!("import.email", mail)));
    }
    if !phone.is_empty() && onsale_units::phone::read(&phone).is_err() {
        return Err(("phone", message!("import.phone", phone)));
    }
    Ok(Person { name, mail, phone, ..Person::default() })
}
