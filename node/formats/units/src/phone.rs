//! Parses phone numbers. The same rules apply on input and when an SMS is sent.

use unicode_normalization::UnicodeNormalization as _;

const BYTES_MAX: usize = 100;

/// The digits of a phone number.
#[derive(Debug, PartialEq, Eq)]
pub enum Number {
    /// It was typed with `+` or `00`. The digits begin with the country code.
    International(String),
    /// Its meaning depends on the country in which it is dialled.
    Local(String),
}

/// Returns the digits of a number, or the reason why it is invalid. The reason never repeats the number.
///
/// Only digits pass, because SMS services read a comma as a second recipient and a prefix as another channel.
pub fn read(input: &str) -> Result<Number, &'static str> {
    if input.len() > BYTES_MAX {
        return Err("it is too long");
    }
    let mut input: String = input.trim().nfkc().collect();
    // "+49 (0)170" shows the zero that only callers within the country dial.
    if !input.starts_with("(0)") {
        input = input.replacen("(0)", "", 1);
    }
    let bare = input.replace(|c: char| c.is_whitespace() || "-‐–./()".contains(c), "");
    let international = bare.strip_prefix('+').or(bare.strip_prefix("00"));
    let digits = international.unwrap_or(&bare).to_owned();
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err("it may contain only digits, a leading +, spaces and - . / ( )");
    }
    match (international, digits.len()) {
        (_, 16..) => Err("it has more than 15 digits"),
        (Some(_), ..7) | (None, ..5) => Err("it has too few digits"),
        (Some(_), _) if digits.starts_with('0') => Err("a country code cannot begin with 0"),
        (Some(_), _) => Ok(Number::International(digits)),
        (None, _) => Ok(Number::Local(digits)),
    }
}
