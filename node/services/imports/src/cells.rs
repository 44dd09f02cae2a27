//! Parses the cells of an imported row: texts, codes, counts, amounts, statuses and contact details.

use domain::price::{List, TICKETS_MAX};
use onsale_api::privacy::Person;
use prices::Currency;
use sheets::Row;
use units::message;
use units::text::{fold, is_forbidden};

use crate::report::RowError;

const TEXT_BYTES_MAX: usize = 200;
/// Placeholders that mean that a cell has no value.
const BLANKS: [&str; 9] = ["-", "--", "–", "—", "n/a", "#n/a", "null", "none", "无"];
/// Status words, normalised with `fold`. The single letters come from pretix exports.
const VALID: &str = "paid p valid sold confirmed complete completed active open issued attending printed ok free comp \
    bezahlt gultig verkauft aktiv paye valide 已支付 已付款 已出票 有效";
const VOID: &str = "cancelled canceled c refunded r returned void voided expired e deleted invalid inactive redeemed notattending \
    storniert erstattet abgelaufen eingelost annule rembourse 已取消 已退款 已退票 已过期 作废";
const ACCEPTED: &str =
    "yes y x 1 true ok accepted confirmed attending coming ja zugesagt oui 是 出席 已确认";
const DECLINED: &str = "no n 0 false declined cancelled canceled notattending notcoming regrets nein abgesagt non 否 不出席 已取消";

/// Returns a field's text, or an empty string for a placeholder such as `n/a`.
pub(crate) fn value<'a>(row: &Row<'a>, field: &str) -> &'a str {
    let text = row.text(field);
    if BLANKS.iter().any(|blank| blank.eq_ignore_ascii_case(text)) {
        ""
    } else {
        text
    }
}

/// Validates a text field, and collapses its whitespace to a single line.
pub(crate) fn line(row: &Row<'_>, field: &'static str) -> Result<String, RowError> {
    let text = Vec::from_iter(value(row, field).split_whitespace()).join(" ");
    if text.len() > TEXT_BYTES_MAX {
        return Err((field, message!("import.long", TEXT_BYTES_MAX)));
    }
    if text.contains(|it| is_forbidden(it) || it == char::REPLACEMENT_CHARACTER) {
        return Err((field, message!("import.unreadable").into()));
    }
    Ok(text)
}

/// Returns a value that must be exact, such as a barcode. Fails if the spreadsheet may have rounded it.
pub(crate) fn code<'a>(row: &Row<'a>, field: &'static str) -> Result<&'a str, RowError> {
    let text = value(row, field);
    let is_digits = |text: &str| text.bytes().all(|it| it.is_ascii_digit());
    // Programs that hold numbers as floats write `1234.0`, which is exact up to 15 digits.
    let whole = text
        .split_once(['.', ','])
        .filter(|(whole, zeros)| is_digits(whole) && matches!(*zeros, "0" | "00"));
    let is_number = whole.is_some() || row.cell(field).is_some_and(|cell| !cell.is_exact);
    let text = whole.map_or(text, |(whole, _)| whole);
    let is_scientific = text.contains(['E', 'e'])
        && text.contains(['+', '.', ','])
        && text.replace(',', ".").parse::<f64>().is_ok();
    // `1.23E+12` has lost digits, and a numeric cell with a fraction or over 15 digits may have. A long code that is
    // stored as text is safe.
    if is_scientific || is_number && (text.len() > 15 || !is_digits(text)) {
        return Err((field, message!("import.rounded", text)));
    }
    Ok(text)
}

/// Parses a number of tickets. "Yes" counts as 1 and "no" as 0, and a blank cell gives `None`.
pub(crate) fn count(row: &Row<'_>, field: &'static str) -> Result<Option<usize>, RowError> {
    let text = units::text::simplify(value(row, field));
    let whole = text
        .split_once(['.', ','])
        .filter(|(_, zeros)| matches!(*zeros, "0" | "00"));
    match whole.map_or(text.as_str(), |(whole, _)| whole) {
        "" => Ok(None),
        "yes" | "y" | "x" | "true" | "ja" | "oui" | "是" => Ok(Some(1)),
        "no" | "n" | "false" | "nein" | "non" | "否" => Ok(Some(0)),
        number => match number.parse() {
            Ok(count @ 0..=TICKETS_MAX) => Ok(Some(count)),
            _ => Err((
                field,
                message!("import.count", row.text(field), TICKETS_MAX),
            )),
        },
    }
}

pub(crate) fn currency(list: &List) -> Currency {
    Currency {
        code: list.currency.clone(),
        exponent: list.decimals.into(),
        step: list.terms.step().max(1),
    }
}

/// Returns an amount in minor units.
pub(crate) fn amount(
    row: &Row<'_>,
    field: &'static str,
    currency: &Currency,
) -> Result<Option<i64>, RowError> {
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
        _ => prices::amount(text, currency),
    };
    match parsed {
        Ok(amount) if amount % currency.step == 0 => Ok(Some(amount)),
        Ok(_) => Err((
            field,
            message!("import.step", text, currency.format_amount(currency.step)),
        )),
        Err(_) => {
            let example = currency.format_amount(1_250);
            let error = message!("import.amount", text, currency.code, example);
            Err((field, error))
        }
    }
}

/// Returns whether the row's status is cancelled, refunded, expired or similar.
pub(crate) fn is_void(row: &Row<'_>) -> Result<bool, RowError> {
    let text = value(row, "status");
    let status = fold(text);
    let is_in = |words: &str| words.split(' ').any(|word| word == status);
    if status.is_empty() || is_in(VALID) {
        Ok(false)
    } else if is_in(VOID) {
        Ok(true)
    } else {
        Err(("status", message!("import.status", text)))
    }
}

/// Returns whether a guest has declined. A guest who has not replied is assumed to attend.
pub(crate) fn has_declined(row: &Row<'_>) -> Result<bool, RowError> {
    let text = value(row, "rsvp");
    let reply = fold(text);
    let is_in = |words: &str| words.split(' ').any(|word| word == reply);
    if reply.is_empty() || is_in(ACCEPTED) {
        Ok(false)
    } else if is_in(DECLINED) {
        Ok(true)
    } else {
        Err(("rsvp", message!("import.rsvp", text)))
    }
}

pub(crate) fn person(row: &Row<'_>) -> Result<Person, RowError> {
    let (first, mut name) = (line(row, "first_name")?, line(row, "name")?);
    // The `name` column may hold the surname or the full name. Both "Lee" and "Ann Lee" give "Ann Lee".
    if !first.is_empty() && !name.starts_with(&format!("{first} ")) {
        name = format!("{first} {name}").trim_end().into();
    }
    let (mail, phone) = (line(row, "email")?, line(row, "phone")?);
    if !mail.is_empty() && units::email::to_ascii(&mail).is_err() {
        return Err(("email", message!("import.email", mail)));
    }
    if !phone.is_empty() && units::phone::read(&phone).is_err() {
        return Err(("phone", message!("import.phone", phone)));
    }
    Ok(Person {
        name,
        mail,
        phone,
        ..Person::default()
    })
}
