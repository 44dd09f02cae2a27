//! Normalises personal data before it is hashed for search, so that different spellings match. The hashes are stored,
//! so these normal forms must not change.

use onsale_core::check_in::normalize_name;

/// The digits at the end of a phone number that its national and its international form share.
const TAIL_DIGITS: usize = 7;

/// Converts the full-width characters that Chinese and Japanese keyboards produce to ASCII.
fn half_width(text: &str) -> String {
    let convert = |letter: char| match letter {
        '\u{ff01}'..='\u{ff5e}' => char::from((u32::from(letter) - 0xfee0) as u8),
        _ if letter.is_whitespace() => ' ',
        _ => letter,
    };
    text.chars().map(convert).collect()
}

/// Folds letter case, and removes whitespace and punctuation.
pub fn fold_text(text: &str) -> String {
    normalize_name(&half_width(text))
}

/// Returns the indexes, among a text's digits, of those that a dash or slash separates from the next digit, joined by
/// `x`. [`fold_text`] removes these separators, but house number `1-2` must differ from `12`.
pub fn digit_separator_positions(text: &str) -> String {
    let letters = Vec::from_iter(half_width(text).chars().filter(|letter| *letter != ' '));
    let mut positions = Vec::new();
    for (index, three) in letters.windows(3).filter(|three| three[0].is_ascii_digit()).enumerate() {
        if "-–/".contains(three[1]) && three[2].is_ascii_digit() {
            positions.push(index.to_string());
        }
    }
    positions.join("x")
}

/// Normalises an email address. Punctuation stays, because an extra dot can make it another person's address.
pub fn mail(text: &str) -> String {
    half_width(text).trim().to_ascii_lowercase()
}

pub fn words(text: &str) -> impl Iterator<Item = String> + use<> {
    let text = half_width(text);
    let words = text.split(|letter: char| letter.is_ascii() && !letter.is_ascii_alphanumeric());
    let words: Vec<String> = words.filter(|word| !word.is_empty()).map(normalize_name).collect();
    words.into_iter()
}

/// Returns a phone number's digits without leading zeros, prefixed with `+` if it has a country code.
pub fn phone(text: &str) -> String {
    let text = half_width(text).replace("(0)", "");
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    let is_international = text.trim_start_matches([' ', '(']).starts_with('+') || digits.starts_with("00");
    match digits.trim_start_matches('0') {
        "" => text.trim().to_owned(),
        digits if is_international => format!("+{digits}"),
        digits => digits.to_owned(),
    }
}

pub fn phone_tail(text: &str) -> String {
    let number: Vec<char> = phone(text).chars().collect();
    String::from_iter(&number[number.len().saturating_sub(TAIL_DIGITS)..])
}

/// Returns whether two spellings can be the same number. A national number matches its digits in any country.
pub(crate) fn is_same_phone(a: &str, b: &str) -> bool {
    let (a, b) = (phone(a), phone(b));
    let adds_country_code = |long: &str, short: &str| {
        let country = long.strip_prefix('+').and_then(|long| long.strip_suffix(short));
        country.is_some_and(|country| country.len() <= 3)
    };
    a == b || adds_country_code(&a, &b) || adds_country_code(&b, &a)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_equivalent_spellings_match() {
        assert_eq!(fold_text("ｃ01 x-００t47"), fold_text("C01X00T47"));
        assert_eq!(fold_text("ZOË\u{a0}MÜLLER"), fold_text("Zoë Müller"));
        assert_eq!(mail(" A.B@Example.org"), "a.b@example.org");
        let number = "+44 7700 900123";
        for same in ["0044 7700-900123", "+44 (0)7700 900123", "07700 900 123", "447700900123"] {
            assert!(is_same_phone(number, same) && is_same_phone(same, number), "{same}");
            assert_eq!(phone_tail(same), phone_tail(number));
        }
        for other in ["+49 7700 900123", "07800 900123", "0900123", ""] {
            assert!(!is_same_phone(number, other), "{other}");
        }
    }
}
