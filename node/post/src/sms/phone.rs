//! Reads phone numbers as buyers type them.

/// Checks for a calling code: one to three digits.
pub fn is_country(code: &str) -> bool {
    (1..=3).contains(&code.len()) && !code.starts_with('0') && is_digits(code)
}

/// Returns the digits of a number in E.164. `country` completes a national number, unless it is empty.
///
/// Only digits pass, because services read a comma as a second recipient and a prefix as another channel.
pub fn international(typed: &str, country: &str) -> Result<String, &'static str> {
    let typed = typed.trim();
    // "+49 (0)170" shows the zero that only callers within the country dial.
    let typed = if typed.starts_with("(0)") {
        typed.to_owned()
    } else {
        typed.replacen("(0)", "", 1)
    };
    let bare = typed.replace(|c: char| c.is_whitespace() || "-./()".contains(c), "");
    let number = match bare.strip_prefix('+').or(bare.strip_prefix("00")) {
        Some(number) => number.to_owned(),
        None if country.is_empty() => {
            return Err(
                "the phone number has no country code, and the destination does not set country",
            );
        }
        // North America dials 1 where others dial 0, and no area code begins with it.
        None if country == "1" => format!("1{}", bare.strip_prefix('1').unwrap_or(&bare)),
        None => format!("{country}{}", bare.strip_prefix('0').unwrap_or(&bare)),
    };
    if (7..=15).contains(&number.len()) && !number.starts_with('0') && is_digits(&number) {
        Ok(number)
    } else {
        Err("the phone number is invalid")
    }
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typed_number_becomes_one_recipient_or_none() {
        for (typed, country, number) in [
            ("+49 (0)170 123-4567", "", Some("491701234567")),
            ("0049 170/1234567", "1", Some("491701234567")),
            ("0170 1234567", "49", Some("491701234567")),
            ("1 (415) 555.0100", "1", Some("14155550100")),
            ("138 0000 0000", "86", Some("8613800000000")),
            ("0170 1234567", "", None),
            ("+1234567,+1234568", "", None),
            ("whatsapp:+14155550100", "1", None),
            ("+1234567890123456", "", None),
            ("110", "49", None),
        ] {
            assert_eq!(
                international(typed, country).ok().as_deref(),
                number,
                "{typed}"
            );
        }
    }
}
