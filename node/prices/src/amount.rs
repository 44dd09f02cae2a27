//! Amounts and percentages as people write them.

use domain::price::{AMOUNT_MAX, WHOLE_PPM};

use super::Currency;

const SYMBOLS: [&str; 5] = ["€", "$", "£", "¥", "%"];

/// `65`, `65.5`, `65,50 €`, `EUR 1.234,50` in minor units.
pub fn amount(text: &str, currency: &Currency) -> Result<i64, String> {
    let digits = bare(text, &currency.code);
    let (whole, part) =
        parts(&digits, currency.exponent).map_err(|why| format!("{text:?} {why}"))?;
    let part = format!("{part:0<width$}", width = currency.exponent as usize);
    let amount = format!("{whole}{part}").parse::<i64>();
    match amount {
        Ok(amount) if amount <= AMOUNT_MAX => Ok(amount),
        _ => Err(format!("{text:?} is larger than the maximum amount")),
    }
}

/// `12.5` or `12,5 %` in millionths; at most 100.
pub fn percent(text: &str) -> Result<u32, String> {
    let digits = bare(text, "");
    let (whole, part) = parts(&digits, 4).map_err(|why| format!("{text:?} {why}"))?;
    let share = format!("{whole}{part:0<4}").parse::<u32>();
    match share {
        Ok(share) if share <= WHOLE_PPM => Ok(share),
        _ => Err(format!("{text:?} is not a percentage from 0 to 100")),
    }
}

/// Takes away blanks, the currency and apostrophes between thousands.
fn bare(text: &str, code: &str) -> String {
    let mut text = text.trim();
    for word in SYMBOLS
        .into_iter()
        .chain([code])
        .filter(|word| !word.is_empty())
    {
        text = text.strip_prefix(word).unwrap_or(text);
        text = text.strip_suffix(word).unwrap_or(text).trim();
    }
    let is_between = |letter: &char| letter.is_whitespace() || ['\'', '’'].contains(letter);
    text.chars().filter(|letter| !is_between(letter)).collect()
}

/// The digits before and behind the decimal sign. Which sign that is depends on the country.
fn parts(text: &str, decimals: u32) -> Result<(String, String), &'static str> {
    const NO_AMOUNT: &str = "is not a valid amount: write it like 65.00";
    let decimals = decimals as usize;
    let is_sign = |letter: char| letter == '.' || letter == ',';
    let digits = |text: &str| text.replace(is_sign, "");
    if text.is_empty()
        || !text
            .chars()
            .all(|letter| letter.is_ascii_digit() || is_sign(letter))
    {
        return Err(NO_AMOUNT);
    }
    let Some(last) = text.rfind(is_sign) else {
        return Ok((text.to_owned(), String::new()));
    };
    let (whole, part) = (&text[..last], &text[last + 1..]);
    let sign = &text[last..=last];
    let groups: Vec<&str> = text.split(is_sign).collect();
    let are_thousands = groups[1..].iter().all(|group| group.len() == 3) && !groups[0].is_empty();
    // Two signs of one kind are between thousands, and so is one where there are no decimals.
    if whole.contains(sign) || (decimals == 0 && !whole.contains(is_sign)) {
        return match are_thousands {
            true => Ok((digits(text), String::new())),
            false => Err(NO_AMOUNT),
        };
    }
    let whole_groups: Vec<&str> = whole.split(is_sign).collect();
    if whole_groups[1..].iter().any(|group| group.len() != 3) || part.is_empty() {
        return Err(NO_AMOUNT);
    }
    if part.len() > decimals {
        return Err(match are_thousands && !whole.contains(is_sign) {
            true => "could mean thousands or decimals: write it without a thousands separator",
            false => "has too many decimal places",
        });
    }
    Ok((digits(whole), part.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(code: &str, text: &str) -> Result<i64, String> {
        amount(text, &Currency::of(code).expect("is one"))
    }

    #[test]
    fn amounts_are_read_as_people_write_them() {
        for text in [
            "1234.5",
            "1234,50",
            "1.234,50",
            "1,234.50",
            "1 234,50 €",
            "1\u{202f}234,50\u{a0}€",
            "1'234.50",
            "EUR 1234.50",
            "€1,234.50",
        ] {
            assert_eq!(of("EUR", text), Ok(123_450), "{text}");
        }
        assert_eq!(of("EUR", "65"), Ok(6_500));
        assert_eq!(of("EUR", "1.234.567"), Ok(123_456_700));
        assert_eq!(of("JPY", "1,985"), Ok(1_985));
        assert_eq!(of("KWD", "1.234"), Ok(1_234));
        assert_eq!((percent("12,5 %"), percent("7")), (Ok(125_000), Ok(70_000)));
    }

    #[test]
    fn what_may_mean_two_things_is_refused() {
        for (code, text, why) in [
            ("EUR", "1.234", "could mean thousands or decimals"),
            ("EUR", "12.345,678", "too many decimal places"),
            ("EUR", "12.3456", "too many decimal places"),
            ("JPY", "12.5", "not a valid amount"),
            ("EUR", "1.23.4", "not a valid amount"),
            ("EUR", "-5", "not a valid amount"),
            ("EUR", "", "not a valid amount"),
            ("EUR", ".", "not a valid amount"),
            ("EUR", "5.", "not a valid amount"),
            ("EUR", "99999999999999999999", "larger than the maximum"),
        ] {
            let refused = of(code, text).expect_err(text);
            assert!(refused.contains(why), "{refused}");
        }
        assert!(percent("101").is_err());
    }
}
