//! Reads phone numbers as buyers type them.

use onsale_units::phone::Number;

/// Checks for a calling code: one to three digits.
pub(crate) fn is_country(code: &str) -> bool {
    (1..=3).contains(&code.len()) && !code.starts_with('0') && is_digits(code)
}

/// Returns the digits of a number in E.164. `country` completes a national number, unless it is empty.
///
/// Only digits pass, because services read a comma as a second recipient and a prefix as another channel.
pub(crate) fn international(typed: &str, country: &str) -> Result<String, &'static str> {
    let number = match onsale_units::phone::read(typed).map_err(|_| "the phone number is invalid")? {
        Number::International(number) => number,
        Number::Local(_) if country.is_empty() => {
            return Err("the phone number has no country code, and the destination does not set country");
        }
        // North America dials 1 where others dial 0, and no area code begins with it.
        Number::Local(bare) if country == "1" => format!("1{}", bare.strip_prefix('1').unwrap_or(&bare)),
        // The buyer typed the country code without `+`.
        Number::Local(bare) if bare.starts_with(country) && bare.len() > national_digits_max(country) => bare,
        Number::Local(bare) => format!("{country}{}", bare.strip_prefix('0').unwrap_or(&bare)),
    };
    if (7..=15).contains(&number.len()) && !number.starts_with('0') && is_digits(&number) {
        Ok(number)
    } else {
        Err("the phone number is invalid")
    }
}

/// Returns the length above which a mobile number that begins with its country's code cannot be a national one.
fn national_digits_max(country: &str) -> usize {
    match country {
        "45" | "47" | "53" | "64" | "65" => 9,
        "55" => 11,
        _ if country.len() == 3 => 9,
        _ => 10,
    }
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn input_yields_at_most_one_recipient() {
        for (typed, country, number) in [
            ("+49 (0)170 123-4567", "", Some("491701234567")),
            ("0049 170/1234567", "1", Some("491701234567")),
            ("0170 1234567", "49", Some("491701234567")),
            ("1 (415) 555.0100", "1", Some("14155550100")),
            ("138 0000 0000", "86", Some("8613800000000")),
            ("447700900123", "44", Some("447700900123")),
            ("86 138 0000 0000", "86", Some("8613800000000")),
            ("4520123456", "45", Some("4520123456")),
            ("91234 56789", "91", Some("919123456789")),
            ("55 99123 4567", "55", Some("5555991234567")),
            ("0170 1234567", "", None),
            ("+1234567,+1234568", "", None),
            ("whatsapp:+14155550100", "1", None),
            ("+1234567890123456", "", None),
            ("110", "49", None),
        ] {
            let parsed = international(typed, country).ok();
            assert_eq!(parsed.as_deref(), number, "{typed}");
        }
    }
}
