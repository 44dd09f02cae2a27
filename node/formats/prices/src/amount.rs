//! Parses amounts and percentages in local formats. It rejects a unit that does not match, and any ambiguous number.

mod released;

use onsale_core::price::{AMOUNT_MAX, WHOLE_PPM};
use onsale_units::currency::signs;
use onsale_units::{Message, message};

use super::Currency;

const PERCENT_DECIMALS: u32 = 4;
const SEPARATORS: [char; 4] = ['.', ',', ' ', '\''];
const AMBIGUOUS: &str = "could mean thousands or decimals: write it without a thousands separator, and with a full \
     stop before any decimals";

/// Returns `65`, `65,50 €`, `EUR 1.234,50` or `Fr. 12.–` in minor units.
pub fn amount(text: &str, currency: &Currency) -> Result<i64, Message> {
    minor_units(&normalised(text), currency).map_err(|reason| message!("terms.value", text, reason))
}

/// Works like [`amount`], but also reads `-5`, `€ −5` and the accountant's `(5)` as negative.
pub fn signed_amount(text: &str, currency: &Currency) -> Result<i64, Message> {
    let plain = normalised(text);
    let bracketed = plain.strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
    // In `Fr. -.50`, the dash can also stand for "no whole units".
    let minus = plain
        .split_once('-')
        .filter(|(unit, rest)| !unit.contains(char::is_numeric) && (unit.is_empty() || !rest.starts_with(['.', ','])));
    match bracketed.map(|inner| ("", inner)).or(minus) {
        Some((unit, rest)) => amount(&format!("{unit}{rest}"), currency).map(|amount| -amount),
        None => amount(text, currency),
    }
}

/// Returns `12.5` or `12,5 %` in millionths. The maximum is 100 %.
pub fn percent(text: &str) -> Result<u32, String> {
    let plain = normalised(text);
    let number = plain.trim_matches(['%', ' ']).replace(',', ".");
    let (whole, fraction) = number.split_once('.').unwrap_or((&number, ""));
    let reason = if number.contains(|c: char| !c.is_ascii_digit() && !SEPARATORS.contains(&c) && c != '-') {
        "is not a percentage: write a number from 0 to 100, with no unit other than %"
    } else if fraction.len() > PERCENT_DECIMALS as usize {
        "has too many decimal places: the limit is 4"
    } else {
        // One percent is 10,000 millionths, so padding to four decimals does the scaling: `12.5` becomes 125000.
        match format!("{whole}{fraction:0<4}").parse() {
            Ok(share @ 0..=WHOLE_PPM) if number.ends_with(|c: char| c.is_ascii_digit()) => {
                return Ok(share);
            }
            _ => "is not a percentage from 0 to 100",
        }
    };
    Err(format!("{text:?} {reason}"))
}

/// Parses an amount in a stored price list. It falls back to the older, lenient rules, so that the list keeps its
/// meaning.
pub(crate) fn stored_amount(text: &str, currency: &Currency) -> Result<i64, Message> {
    let released = || released::scaled(text, currency.exponent).filter(|amount| *amount <= AMOUNT_MAX);
    amount(text, currency).or_else(|reason| released().ok_or(reason))
}

/// Reads a percentage of a stored price list.
pub(crate) fn stored_percent(text: &str) -> Result<u32, String> {
    let released = || u32::try_from(released::scaled(text, PERCENT_DECIMALS)?).ok();
    percent(text).or_else(|reason| released().filter(|share| *share <= WHOLE_PPM).ok_or(reason))
}

/// Replaces full-width characters, other scripts' digits and typographic punctuation with their plain forms.
fn normalised(text: &str) -> String {
    let shifted = |c: char, from: char, to: char| char::from_u32(c as u32 - from as u32 + to as u32);
    let plain = text.trim().chars().filter_map(|c| match c {
        '！'..='～' => shifted(c, '！', '!'),
        '\u{660}'..='\u{669}' => shifted(c, '\u{660}', '0'),
        '\u{6f0}'..='\u{6f9}' => shifted(c, '\u{6f0}', '0'),
        '०'..='९' => shifted(c, '०', '0'),
        '০'..='৯' => shifted(c, '০', '0'),
        '\u{66a}' => Some('%'),
        '\u{66b}' => Some('.'),
        '\u{66c}' | '’' => Some('\''),
        '–' | '—' | '−' => Some('-'),
        '￥' => Some('¥'),
        '￡' => Some('£'),
        '￦' => Some('₩'),
        // Spreadsheets put direction marks around amounts in right-to-left languages.
        '\u{200e}' | '\u{200f}' | '\u{61c}' => None,
        c if c.is_whitespace() => Some(' '),
        c => Some(c),
    });
    plain.collect()
}

fn minor_units(text: &str, currency: &Currency) -> Result<i64, Message> {
    let (code, exponent) = (currency.code.as_str(), currency.exponent as usize);
    let is_digit = |c: char| c.is_ascii_digit();
    let (mut first, last) = text.find(is_digit).zip(text.rfind(is_digit)).ok_or_else(|| message!("terms.amount"))?;
    // The full stop belongs to the number in `$.50`, but to the currency sign in `Rs.50`.
    if text[..first].ends_with(['.', ','])
        && (text[..first].ends_with(" .") || !signs::matches_currency(code, &text[..first]))
    {
        first -= 1;
    }
    let (before, number, after) = (text[..first].trim(), &text[first..=last], &text[last + 1..]);
    // A dash stands for "no decimals".
    let dashes = [".--", ",--", ".-", ",-", ":-", "/-"];
    let after_dash = dashes.into_iter().find_map(|dash| after.strip_prefix(dash));
    let after = after_dash.unwrap_or(after).trim();
    check_unit(before, code)?;
    check_unit(after, code)?;

    let decimals = if after_dash.is_some() { 0 } else { exponent };
    let has_unit = !before.is_empty() || !after.is_empty();
    let (whole, fraction) = split(number, decimals, code, has_unit)?;
    // Pad the fraction to the currency's decimals: `1.234,5` in euros becomes 123450 cents.
    let digits = format!("{}{fraction:0<exponent$}", whole.replace(SEPARATORS, ""));
    match digits.parse() {
        Ok(amount @ 0..=AMOUNT_MAX) => Ok(amount),
        _ => Err("is larger than the maximum amount".into()),
    }
}

fn check_unit(unit: &str, code: &str) -> Result<(), Message> {
    // The code may stand beside a sign, as in `USD $5`.
    let sign = unit.trim_start_matches(code).trim_end_matches(code);
    if sign.is_empty() || signs::matches_currency(code, unit) || signs::matches_currency(code, sign) {
        Ok(())
    } else if unit.contains('%') {
        Err(format!("is a percentage, but an amount in {code} is expected").into())
    } else if unit.contains(['-', '(']) {
        Err("is not a valid amount: it must not be negative".into())
    } else if unit.trim_matches(SEPARATORS).is_empty() {
        Err(message!("terms.amount"))
    } else {
        Err(format!("is not a valid amount in {code}: {unit:?} is not a sign of that currency").into())
    }
}

/// Splits a number at its decimal separator, if it has one.
fn split<'a>(number: &'a str, decimals: usize, code: &str, has_unit: bool) -> Result<(&'a str, &'a str), Message> {
    if number.contains(|c: char| !c.is_ascii_digit() && !SEPARATORS.contains(&c)) {
        return Err(message!("terms.amount"));
    }
    let Some(at) = number.rfind(SEPARATORS) else {
        return Ok((number, ""));
    };
    let (whole, fraction) = (&number[..at], &number[at + 1..]);
    let mark = char::from(number.as_bytes()[at]);
    let may_be_decimal = matches!(mark, '.' | ',') && !whole.contains(mark) && is_whole(whole);
    // The last separator may group thousands, may start the decimals, or may be able to do either, as in `1,500`.
    match (is_whole(number), may_be_decimal && decimals > 0) {
        (true, false) => Ok((number, "")),
        // With a currency sign, follow that currency's convention.
        (true, true) if has_unit && signs::thousands_separator(code) == Some(mark) => Ok((number, "")),
        // Of the currencies with three decimals, only the Tunisian dinar is usually written with a decimal comma.
        (true, true) if decimals == 3 && (mark == '.' || code == "TND") => Ok((whole, fraction)),
        (true, true) => Err(AMBIGUOUS.into()),
        (false, true) if fraction.len() > decimals => Err("has too many decimal places".into()),
        (false, true) => Ok((whole, fraction)),
        (false, false) if may_be_decimal => Err("is not a valid amount: write it without decimals".into()),
        (false, false) => {
            Err("is not a valid amount: a separator is misplaced. Write it without thousands separators".into())
        }
    }
}

/// Returns whether digits are ungrouped, or grouped by one separator as in 1,500,000 or the Indian 15,00,000.
fn is_whole(number: &str) -> bool {
    let Some(separator) = number.chars().find(|c| SEPARATORS.contains(c)) else {
        return true;
    };
    let lengths: Vec<usize> = number.split(separator).map(str::len).collect();
    let [first @ 1..=3, middle @ .., 3] = &lengths[..] else {
        return false;
    };
    let has_groups_of = |size: usize| *first <= size && middle.iter().all(|length| *length == size);
    number.chars().all(|c| c.is_ascii_digit() || c == separator)
        && !number.starts_with('0')
        && (has_groups_of(3) || separator == ',' && has_groups_of(2))
}

#[cfg(test)]
mod tests;
