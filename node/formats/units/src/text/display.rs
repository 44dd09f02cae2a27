//! Neutralises characters that control a terminal or reorder the text around them.
//!
//! Right-to-left letters, direction marks and the joiners in emoji and Persian words are left alone.

use std::borrow::Cow;

/// Returns whether input with this character is refused: a C0 or C1 control, or the right-to-left override.
///
/// Phones wrap copied names and numbers in the other bidirectional controls, so those are only removed from output.
pub fn is_forbidden(letter: char) -> bool {
    letter.is_control() || letter == '\u{202e}'
}

/// Returns whether a character must not reach a terminal, an email header, a log or a spreadsheet.
pub fn is_unsafe(letter: char) -> bool {
    letter.is_control() || matches!(letter, '\u{2028}' | '\u{2029}') || is_bidi_control(letter)
}

fn is_bidi_control(letter: char) -> bool {
    matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Removes bidirectional controls, and replaces other controls and line breaks with spaces.
pub fn safe_line(text: &str) -> Cow<'_, str> {
    replace(text, is_unsafe, blank)
}

/// Works like [`safe_line`], but keeps tabs and line endings.
pub fn safe_lines(text: &str) -> Cow<'_, str> {
    replace(text, is_unsafe_in_lines, |letter, rest, out| {
        if letter == '\r' && rest.starts_with('\n') {
            out.push(letter);
        } else {
            blank(letter, rest, out);
        }
    })
}

/// Escapes the unsafe characters that JSON allows in strings. The document keeps its meaning.
pub fn safe_json(json: &str) -> Cow<'_, str> {
    let is_replaced = |letter| letter > '~' && is_unsafe(letter);
    replace(json, is_replaced, |letter, _, out| {
        out.push_str(&format!("\\u{:04x}", u32::from(letter)));
    })
}

fn is_unsafe_in_lines(letter: char) -> bool {
    is_unsafe(letter) && !matches!(letter, '\n' | '\t')
}

fn blank(letter: char, _rest: &str, out: &mut String) {
    if !is_bidi_control(letter) {
        out.push(' ');
    }
}

/// Calls `write` with each character to replace and the text after it.
fn replace(text: &str, is_replaced: impl Fn(char) -> bool, write: impl Fn(char, &str, &mut String)) -> Cow<'_, str> {
    if !text.contains(&is_replaced) {
        return Cow::Borrowed(text);
    }
    let (mut out, mut letters) = (String::with_capacity(text.len()), text.chars());
    while let Some(letter) = letters.next() {
        if is_replaced(letter) {
            write(letter, letters.as_str(), &mut out);
        } else {
            out.push(letter);
        }
    }
    Cow::Owned(out)
}
