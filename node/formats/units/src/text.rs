//! Compares names and codes as people type them, and makes text safe to display.
//!
//! The results depend on Unicode tables, which may differ between builds, so the deterministic `Sale::apply` must never
//! call this module. Hashes of [`fold`] and of the keys in [`person`] are stored, so changing them needs a migration.

mod display;
mod letters;
mod links;
mod names;
pub mod person;

use unicase::UniCase;
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

pub use self::display::{is_forbidden, is_unsafe, safe_json, safe_line, safe_lines};
pub use self::links::without_links;
pub use self::names::{Names, find, same, same_in_order};

/// Returns a text without its case, accents, width, spaces, punctuation and invisible characters.
///
/// Symbols such as `+` stay, and so do marks that make another letter, such as kana voicing and Indic vowels.
pub fn fold(text: &str) -> String {
    without_separators(simplify(text))
}

/// Returns the folded text and, if it differs, the folded transliteration that passports use: `muller` and `mueller`.
/// Two texts match if they share a key. A text of only punctuation has none.
pub fn keys(text: &str) -> Vec<String> {
    variants(text).map(without_separators).filter(|key| !key.is_empty()).collect()
}

/// Returns the folded words of a text.
pub fn words(text: &str) -> Vec<String> {
    split(&simplify(text)).map(str::to_owned).collect()
}

/// A search for words, or parts of words, in any order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Search(Vec<Vec<String>>);

impl Search {
    pub fn new(query: &str) -> Search {
        Search(query.split_whitespace().map(keys).filter(|keys| !keys.is_empty()).collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether each word occurs in one of the texts.
    pub fn matches<'a>(&self, texts: impl IntoIterator<Item = &'a str>) -> bool {
        self.occurs_in(&mut texts.into_iter())
    }

    /// Is not generic, so that it is fully optimised whichever crate calls it.
    fn occurs_in(&self, texts: &mut dyn Iterator<Item = &str>) -> bool {
        if self.is_empty() {
            return true;
        }
        // Spaces stay, so that a word is not found across parts of two others. Each spelling has a line.
        let mut haystack = String::with_capacity(128);
        for text in texts {
            let spellings = if text.is_ascii() { 1 } else { 2 };
            for transliterates in [false, true].into_iter().take(spellings) {
                let start = haystack.len();
                if letters::append(text, transliterates, &mut haystack).is_none() {
                    haystack.truncate(start);
                    haystack.push_str(&fold_in_context(text, transliterates));
                }
                haystack.push('\n');
            }
        }
        if !haystack.bytes().all(|byte| byte.is_ascii_whitespace() || byte.is_ascii_alphanumeric()) {
            haystack.retain(|letter| letter.is_whitespace() || !is_separator(letter));
        }
        let occurs = |key: &String| haystack.contains(key.as_str()) || joins_words(key, &haystack);
        self.0.iter().all(|keys| keys.iter().any(occurs))
    }
}

/// Returns whether a key consists of whole words that follow each other in one line.
fn joins_words(key: &str, lines: &str) -> bool {
    let (key, text) = (key.as_bytes(), lines.as_bytes());
    let is_start = |at: &usize| text.get(*at) == key.first() && (*at == 0 || text[*at - 1].is_ascii_whitespace());
    (0..text.len()).filter(is_start).any(|at| {
        let mut rest = text[at..].iter();
        key.iter().all(|byte| rest.find(|other| **other != b' ') == Some(byte))
            && rest.next().is_none_or(u8::is_ascii_whitespace)
    })
}

/// Returns a text, followed by its other Unicode normal forms. They are needed to look up hashes of unfolded text.
pub fn normal_forms(text: &str) -> Vec<String> {
    let visible = || text.chars().filter_map(plain_punctuation);
    let mut all = vec![text.to_owned()];
    let others: [String; 4] =
        [text.nfc().collect(), text.nfd().collect(), visible().nfkc().collect(), visible().nfkd().collect()];
    for other in others {
        if !all.contains(&other) {
            all.push(other);
        }
    }
    all
}

/// Folds the letters of a text, and keeps its spaces and punctuation.
pub fn simplify(text: &str) -> String {
    fold_letters(text, false)
}

/// Returns the simplified text and, if it differs, its transliteration.
fn variants(text: &str) -> impl Iterator<Item = String> + use<> {
    let plain = simplify(text);
    let transliterated = (!text.is_ascii()).then(|| fold_letters(text, true)).filter(|other| *other != plain);
    std::iter::once(plain).chain(transliterated)
}

fn fold_letters(text: &str, transliterates: bool) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    letters::fold(text, transliterates).unwrap_or_else(|| fold_in_context(text, transliterates))
}

fn fold_in_context(text: &str, transliterates: bool) -> String {
    let decomposed: String = text.chars().filter_map(plain_punctuation).nfkd().collect();
    let mut folded = String::with_capacity(text.len());
    for letter in UniCase::unicode(decomposed).to_folded_case().nfkd() {
        match (folded.chars().next_back(), letter) {
            (Some('a' | 'o' | 'u'), '\u{308}') if transliterates => folded.push('e'),
            (Some('a'), '\u{30a}') if transliterates => folded.push('a'),
            (_, 'ø') if transliterates => folded.push_str("oe"),
            (_, 'ə' | 'ǝ') if transliterates => folded.push('e'),
            // The Cyrillic й, ў and ї are letters of their own.
            (Some('и' | 'у'), '\u{306}') | (Some('і'), '\u{308}') => folded.push(letter),
            (_, 'æ') => folded.push_str("ae"),
            (_, 'œ') => folded.push_str("oe"),
            (_, 'þ') => folded.push_str("th"),
            _ => folded.extend(base_letter(letter)),
        }
    }
    folded.nfc().collect()
}

/// Drops accents and optional vowel signs, and maps the variants that Unicode does not decompose.
fn base_letter(letter: char) -> Option<char> {
    let shifted = |from: char, to: char| char::from_u32(letter as u32 - from as u32 + to as u32);
    match letter {
        '\u{300}'..='\u{36f}' | '\u{1ab0}'..='\u{1aff}' | '\u{1dc0}'..='\u{1dff}' => None,
        // Hebrew points, and Arabic vowel signs and elongation.
        '\u{591}'..='\u{5c7}' if is_combining_mark(letter) => None,
        '\u{64b}'..='\u{65f}' | '\u{670}' | '\u{640}' => None,
        'ø' | 'ɔ' => Some('o'),
        'ł' => Some('l'),
        'đ' | 'ð' | 'ɖ' | 'ɗ' => Some('d'),
        'ħ' => Some('h'),
        'ı' => Some('i'),
        'ŧ' => Some('t'),
        'ŋ' | 'ɲ' => Some('n'),
        'ə' | 'ǝ' => Some('a'),
        'ɓ' => Some('b'),
        'ɛ' => Some('e'),
        'ƙ' => Some('k'),
        'ƴ' => Some('y'),
        // Persian keyboards have their own yeh, kaf and digits.
        '\u{6cc}' => Some('\u{64a}'),
        '\u{6a9}' => Some('\u{643}'),
        '\u{660}'..='\u{669}' => shifted('\u{660}', '0'),
        '\u{6f0}'..='\u{6f9}' => shifted('\u{6f0}', '0'),
        'ぁ'..='ゖ' => shifted('ぁ', 'ァ'),
        _ => plain_punctuation(letter),
    }
}

fn plain_punctuation(letter: char) -> Option<char> {
    match letter {
        '´' | '\u{2b9}'..='\u{2bf}' | '‘'..='‛' | '′' | '\u{5f3}' => Some('\''),
        '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{5be}' => Some('-'),
        '\u{ad}'
        | '\u{61c}'
        | '\u{180b}'..='\u{180f}'
        | '\u{200b}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}'
        | '\u{3164}'
        | '\u{fe00}'..='\u{fe0f}'
        | '\u{feff}'
        | '\u{e0000}'..='\u{e0fff}' => None,
        _ => Some(letter),
    }
}

fn is_separator(letter: char) -> bool {
    !letter.is_ascii_alphanumeric()
        && (letter.is_whitespace() || "-_'`\".,:;/()[]“”„«»·•‧・、。「」《》\u{60c}".contains(letter))
}

fn without_separators(mut text: String) -> String {
    text.retain(|letter| !is_separator(letter));
    text
}

fn split(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| is_separator(letter) || letter.is_ascii_punctuation());
    words.filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests;
