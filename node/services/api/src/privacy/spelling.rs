//! Brings the spellings of one text to one form, which is then hashed. Hashes are stored, so these forms must not change.

use domain::check_in::folded;

/// The digits at the end of a phone number that its national and its international form share.
const TAIL_DIGITS: usize = 7;

/// Reads the wide forms that Chinese and Japanese keyboards type as ASCII.
fn narrow(text: &str) -> String {
    let narrow = |letter: char| match letter {
        '\u{ff01}'..='\u{ff5e}' => char::from((u32::from(letter) - 0xfee0) as u8),
        _ if letter.is_whitespace() => ' ',
        _ => letter,
    };
    text.chars().map(narrow).collect()
}

/// Drops letter case, blanks and punctuation.
pub fn bare(text: &str) -> String {
    folded(&narrow(text))
}

/// Returns where a dash or slash divides digits, which [`bare`] drops: house `1-2` is not house `12`.
pub fn number_breaks(text: &str) -> String {
    let letters = Vec::from_iter(narrow(text).chars().filter(|letter| *letter != ' '));
    let from_digits = letters.windows(3).filter(|it| it[0].is_ascii_digit());
    let breaks = from_digits
        .enumerate()
        .filter(|(_, it)| "-–/".contains(it[1]) && it[2].is_ascii_digit());
    Vec::from_iter(breaks.map(|(at, _)| at.to_string())).join("x")
}

/// Keeps the punctuation: with another dot it may be another person's address.
pub fn mail(text: &str) -> String {
    narrow(text).trim().to_ascii_lowercase()
}

pub fn words(text: &str) -> impl Iterator<Item = String> + use<> {
    let text = narrow(text);
    let words = text.split(|letter: char| letter.is_ascii() && !letter.is_ascii_alphanumeric());
    let words: Vec<String> = words.filter(|word| !word.is_empty()).map(folded).collect();
    words.into_iter()
}

/// Returns the digits without the zeros that dial out, behind a `+` if the number names its country.
pub fn phone(text: &str) -> String {
    let text = narrow(text).replace("(0)", "");
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    let is_international =
        text.trim_start_matches([' ', '(']).starts_with('+') || digits.starts_with("00");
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

/// Returns whether two spellings can be one number. A national one fits the same digits in any country.
pub fn is_same_phone(one: &str, other: &str) -> bool {
    let (one, other) = (phone(one), phone(other));
    let completes = |long: &str, short: &str| {
        let country = long
            .strip_prefix('+')
            .and_then(|long| long.strip_suffix(short));
        country.is_some_and(|country| country.len() <= 3)
    };
    one == other || completes(&one, &other) || completes(&other, &one)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_text_meet_and_others_do_not() {
        assert_eq!(bare("ｃ01 x-００t47"), bare("C01X00T47"));
        assert_eq!(bare("ZOË\u{a0}MÜLLER"), bare("Zoë Müller"));
        assert_eq!(mail(" A.B@Example.org"), "a.b@example.org");
        let number = "+44 7700 900123";
        for same in [
            "0044 7700-900123",
            "+44 (0)7700 900123",
            "07700 900 123",
            "447700900123",
        ] {
            assert!(
                is_same_phone(number, same) && is_same_phone(same, number),
                "{same}"
            );
            assert_eq!(phone_tail(same), phone_tail(number));
        }
        for other in ["+49 7700 900123", "07800 900123", "0900123", ""] {
            assert!(!is_same_phone(number, other), "{other}");
        }
    }
}
