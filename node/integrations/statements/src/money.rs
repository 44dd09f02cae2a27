//! Reads and prints amounts without floating point.

/// Returns the decimals of a currency by ISO 4217. An unknown currency has two.
pub fn decimals(currency: &str) -> usize {
    onsale_units::currency::exponent(currency).unwrap_or(2) as usize
}

pub(crate) fn parse_currency(text: &str) -> Result<String, String> {
    if text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_alphabetic()) {
        Ok(text.to_ascii_uppercase())
    } else {
        Err(format!("{text:?} is not a currency code like EUR"))
    }
}

#[derive(Clone, Copy)]
pub(crate) enum Unit<'a> {
    Minor,
    /// A currency, and the number of decimals to keep.
    Major(&'a str, usize),
}

impl Unit<'_> {
    pub(crate) fn parse(self, text: &str) -> Result<i64, String> {
        let Unit::Major(currency, decimals) = self else {
            // Minor units are whole numbers, so a dot or comma can only be a thousands separator.
            let last_group = text.rsplit_once(['.', ',']);
            if last_group.is_some_and(|(_, group)| group.len() != 3) {
                return Err(format!("{text:?} must be a whole number of minor units, such as 5000 for 50.00"));
            }
            return parse(text, 0);
        };
        // If the text is not a plain number, retry without a currency symbol before or after its digits.
        parse(text, decimals).or_else(|cause| {
            let is_number = |letter: char| letter.is_ascii_digit() || "+-−()".contains(letter);
            let mut parts = text.split(is_number);
            let symbol = parts.find(|part| onsale_units::currency::signs::matches_currency(currency, part.trim()));
            // The symbol must not stand between digits: `-€50` and `(50€)` pass, but `12€50` does not.
            let (before, after) = symbol
                .and_then(|symbol| text.split_once(symbol))
                .filter(|(before, after)| matches!(*after, "" | ")") || !before.contains(char::is_numeric))
                .ok_or(cause)?;
            parse(&format!("{before}{after}"), decimals)
        })
    }
}

/// Returns a number times ten to the power of `decimals`. The result can be multiplied by 1,000 without overflow.
pub fn parse(text: &str, decimals: usize) -> Result<i64, String> {
    let invalid = || format!("{text:?} is not a number with at most {decimals} decimals");
    let negative = text
        .strip_prefix(['-', '−'])
        .or_else(|| text.strip_suffix(['-', '−']))
        .or_else(|| text.strip_prefix('(')?.strip_suffix(')'));
    let (sign, digits) = match negative {
        Some(digits) => (-1, digits),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    };
    // The last dot or comma is the decimal mark, unless the currency has no decimals and it looks like a thousands
    // separator: three digits follow it, and the number starts with at most three, without a leading 0.
    let (whole, mut fraction) = digits
        .rsplit_once(['.', ','])
        .filter(|(whole, fraction)| {
            decimals > 0 || fraction.len() != 3 || whole.starts_with('0') || starts_ungrouped(whole)
        })
        .unwrap_or((digits, ""));
    // The decimal mark, which cannot also be a thousands separator.
    let mark = digits[whole.len()..].chars().next();
    // In a currency with two decimals, `1,000` could mean one or a thousand.
    if fraction.len() == 3 && decimals < 3 && fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(format!("{text:?} is ambiguous: write at most {decimals} decimals and no thousands separator"));
    }
    fraction = fraction.trim_end_matches('0');
    let groups = whole.split(|c: char| Some(c) != mark && (c.is_whitespace() || ".,'’".contains(c)));
    if digits.is_empty()
        || whole.is_empty()
        || fraction.len() > decimals
        || groups.clone().skip(1).any(|group| group.len() != 3)
    {
        return Err(invalid());
    }
    // Read the digits as one integer, padded to `decimals` places: `1.234,5` with two decimals is 123450.
    let zeros = std::iter::repeat_n('0', decimals - fraction.len());
    let mut value = 0;
    for digit in groups.flat_map(str::chars).chain(fraction.chars()).chain(zeros) {
        value = value * 10 + i64::from(digit.to_digit(10).ok_or_else(invalid)?);
        if value > 1_000_000_000_000_000 {
            return Err(format!("{text:?} is too large"));
        }
    }
    Ok(sign * value)
}

/// Returns the decimal mark of a column, if some of its numbers show it and none contradicts them.
pub(crate) fn decimal_mark(numbers: &[&str]) -> Option<char> {
    let mut marks = numbers.iter().filter_map(|text| {
        let digits = text.trim_matches(|it: char| !it.is_ascii_digit());
        let (whole, fraction) = digits.rsplit_once(['.', ','])?;
        let is_clear = fraction.len() != 3 || whole.starts_with('0') || starts_ungrouped(whole);
        digits[whole.len()..].chars().next().filter(|_| is_clear)
    });
    let first = marks.next()?;
    marks.all(|mark| mark == first).then_some(first)
}

/// Parses an amount whose decimal mark is known, so that `1.000` is not ambiguous.
pub(crate) fn parse_with_mark(text: &str, mark: char, decimals: usize) -> Option<i64> {
    let (whole, fraction) = text.split_once(mark).unwrap_or((text, ""));
    let is_number = text.contains(char::is_numeric) && fraction.bytes().all(|it| it.is_ascii_digit());
    let zero = if matches!(whole, "" | "+" | "-") { "0" } else { "" };
    // Four digits after a mark cannot be a group of thousands.
    parse(&format!("{whole}{zero}{mark}{fraction}0000"), decimals).ok().filter(|_| is_number)
}

/// Reads an XML Schema decimal that is not negative.
pub(crate) fn parse_xml(text: &str, decimals: usize) -> Result<i64, String> {
    let digits = text.strip_prefix('+').unwrap_or(text);
    let is_decimal = digits.bytes().all(|it| it.is_ascii_digit() || it == b'.');
    // A decimal comma is not valid XML, but has only one meaning if `parse` accepts it.
    let number = if is_decimal { parse_with_mark(digits, '.', decimals) } else { parse(text, decimals).ok() };
    number
        .filter(|it| *it >= 0)
        .ok_or_else(|| format!("{text:?} is not a positive number with at most {decimals} decimals"))
}

/// Returns whether a number starts with more than three digits, so that no thousands separator can follow.
fn starts_ungrouped(number: &str) -> bool {
    number.bytes().take_while(u8::is_ascii_digit).count() > 3
}

/// Rounds thousandths to minor units, halves away from zero.
pub fn round(milli: i128) -> i64 {
    ((milli + 500 * milli.signum()) / 1000).clamp(i64::MIN.into(), i64::MAX.into()) as i64
}

pub fn format_amount(amount: i64, currency: &str) -> String {
    format!("{} {currency}", format_decimal(amount.into(), decimals(currency)))
}

/// Prints a result of [`parse`].
pub(crate) fn format_decimal(value: i128, decimals: usize) -> String {
    if decimals == 0 {
        return value.to_string();
    }
    let unit = 10_i128.pow(decimals as u32);
    let sign = if value < 0 { "-" } else { "" };
    let (whole, fraction) = (value.abs() / unit, value.abs() % unit);
    format!("{sign}{whole}.{fraction:0decimals$}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amount_must_fit_the_unit_of_its_column() {
        let euros = Unit::Major("EUR", 2);
        for text in ["-€50.00", "€ -50", "−50,00\u{a0}€", "-50 EUR"] {
            assert_eq!(euros.parse(text), Ok(-5_000), "{text}");
        }
        for text in ["$50.00", "50%", "12€50", "€.50"] {
            assert!(euros.parse(text).is_err(), "{text}");
        }
        assert_eq!(Unit::Minor.parse("5000"), Ok(5_000));
        let error = Unit::Minor.parse("50.00").unwrap_err();
        assert!(error.contains("minor units"));
    }

    #[test]
    fn a_number_is_read_exactly_or_refused() {
        for text in ["-1234.5", "-1.234,50", "-1,234.50", "−1 234,5", "-1234.50000"] {
            assert_eq!(parse(text, 2), Ok(-123_450), "{text}");
        }
        for text in ["", "-", "1,000", "1.234.5", "12,34.5", "1e3", "0.0001", "99999999999999999999"] {
            assert!(parse(text, 2).is_err(), "{text}");
        }
        assert_eq!(format_amount(-5, "KWD"), "-0.005 KWD");
    }
}
