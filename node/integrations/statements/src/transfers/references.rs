//! Finds creditor references in the text of a transfer. Payers and banks change their case, break them up, run them
//! into other words and leave out their start.

use std::collections::{BTreeSet, HashMap};

use crate::Row;

/// A reference is `RF`, two check digits and a random body.
const PREFIX_LEN: usize = 4;
const BODY_LEN: usize = 12;
/// One typing error leaves at least this many characters intact at one end of the body.
const END_LEN: usize = 5;
/// One typing error leaves at least this many of the body's 11 pairs of adjacent characters intact.
const INTACT_PAIRS_MIN: usize = 8;

/// The letters and digits of a row's text, in upper case.
pub struct Text(String);

/// Maps both ends (`END_LEN` characters) of each reference's body to that reference and its index in the list.
pub struct Index<'a>(HashMap<&'a [u8], Vec<(usize, &'a str)>>);

impl Text {
    pub(crate) fn from_row(row: &Row) -> Self {
        // The precisions truncate the two fields, which bounds the cost of a search.
        let text = onsale_units::text::fold(&format!("{:.1000}{:.100}", row.hints, row.reference));
        Self(text.replace(|letter: char| !letter.is_ascii_alphanumeric(), "").to_ascii_uppercase())
    }

    /// Returns the complete references with valid ISO 11649 check digits, whichever event they belong to.
    pub fn references(&self) -> impl Iterator<Item = &str> {
        let starts = self.0.match_indices("RF");
        starts
            .filter_map(|(at, _)| self.0.get(at..at + PREFIX_LEN + BODY_LEN))
            .filter(|candidate| candidate[2..PREFIX_LEN].parse::<u8>().is_ok() && has_check_digits(candidate))
    }
}

/// Checks an IBAN or a reference: with its prefix moved to the end, and A to Z as 10 to 35, it must be 1 modulo 97.
pub(crate) fn has_check_digits(code: &str) -> bool {
    let digits = code.chars().skip(PREFIX_LEN).chain(code.chars().take(PREFIX_LEN));
    let append = |remainder: u32, value: u32| (remainder * if value < 10 { 10 } else { 100 } + value) % 97;
    digits.map(|it| it.to_digit(36)).try_fold(0, |remainder, value| Some(append(remainder, value?))) == Some(1)
}

impl<'a> Index<'a> {
    pub fn new(references: impl Iterator<Item = &'a str>) -> Self {
        let mut ends = HashMap::<_, Vec<_>>::new();
        for (at, reference) in references.enumerate() {
            if let Some(body) = reference.get(PREFIX_LEN..PREFIX_LEN + BODY_LEN) {
                let bytes = body.as_bytes();
                for end in [&bytes[..END_LEN], &bytes[BODY_LEN - END_LEN..]] {
                    ends.entry(end).or_default().push((at, reference));
                }
            }
        }
        Self(ends)
    }

    /// Returns the positions of the references that the text quotes, and of those that it nearly quotes.
    pub fn find(&self, Text(text): &Text) -> (Vec<usize>, Vec<usize>) {
        let (mut exact, mut similar) = (Vec::new(), Vec::new());
        let hits = text.as_bytes().windows(END_LEN).filter_map(|end| self.0.get(end));
        for &(at, reference) in BTreeSet::from_iter(hits.flatten()) {
            let body = &reference[PREFIX_LEN..PREFIX_LEN + BODY_LEN];
            // British banks take 18 characters, which cuts the last one off a reference with spaces. The check digits
            // make up for it.
            let cut = reference.get(..PREFIX_LEN + BODY_LEN - 1);
            let is_in_text = |pair: &&[u8]| text.as_bytes().windows(2).any(|other| other == *pair);
            if text.contains(body) || cut.is_some_and(|it| text.contains(it)) {
                exact.push(at);
            } else if body.as_bytes().windows(2).filter(is_in_text).count() >= INTACT_PAIRS_MIN {
                similar.push(at);
            }
        }
        (exact, similar)
    }
}
