//! Looks up user input in a set of names or codes, tolerating differences in spelling. The closest spelling wins, so
//! two names that differ only in accents can both still be selected.

use std::collections::BTreeMap;

use unicode_normalization::UnicodeNormalization as _;

use super::{is_separator, keys, plain_punctuation, variants};

/// An index of names, such as sections, categories or ticket types, or of codes.
#[derive(Clone, Debug)]
pub struct Names {
    are_codes: bool,
    entries: BTreeMap<(Closeness, String), Entry>,
}

#[derive(Clone, Debug, Default)]
struct Entry {
    positions: Vec<usize>,
    /// The first position of the name, or `None` if different names share the entry.
    unique_name: Option<usize>,
}

/// The ways in which two spellings may differ, from strict to loose. Each level includes the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Closeness {
    Case,
    Encoding,
    Folding,
    WordOrder,
}

impl Names {
    pub fn new(names: impl IntoIterator<Item = impl AsRef<str>>) -> Names {
        Names::index(names, false)
    }

    /// Indexes codes. Unlike in names, the order of words counts, and a separator between digits does not.
    pub fn of_codes(codes: impl IntoIterator<Item = impl AsRef<str>>) -> Names {
        Names::index(codes, true)
    }

    fn index(names: impl IntoIterator<Item = impl AsRef<str>>, are_codes: bool) -> Names {
        let mut entries = BTreeMap::<_, Entry>::new();
        for (position, name) in names.into_iter().enumerate() {
            // A name is identified by the first position that has its strictest form, so repeats in another case count
            // as one name. An entry becomes ambiguous once a different name joins it.
            let mut first = None;
            for form in forms(name.as_ref(), are_codes) {
                let entry = entries.entry(form).or_default();
                entry.positions.push(position);
                let first = *first.get_or_insert(entry.positions[0]);
                let is_unambiguous = entry.positions.len() == 1 || entry.unique_name == Some(first);
                entry.unique_name = is_unambiguous.then_some(first);
            }
        }
        Names { are_codes, entries }
    }

    /// Returns the first position of the name that `typed` means.
    pub fn find(&self, typed: &str) -> Option<usize> {
        self.all(typed).first().copied()
    }

    /// Returns every position of the name that `typed` means. It is empty if different names are equally close.
    pub fn all(&self, typed: &str) -> &[usize] {
        let forms = forms(typed, self.are_codes);
        let closest = forms.iter().find_map(|form| self.entries.get(form)).filter(|entry| entry.unique_name.is_some());
        closest.map_or(&[], |entry| &entry.positions)
    }
}

/// Looks up one name. To look up many, build [`Names`] once.
pub fn find(names: impl IntoIterator<Item = impl AsRef<str>>, typed: &str) -> Option<usize> {
    Names::new(names).find(typed)
}

/// Returns whether two texts are spellings of one name.
pub fn same(a: &str, b: &str) -> bool {
    find([a], b).is_some()
}

/// Works like [`same`], but the order of words counts: the event `Ajax v PSV` is not `PSV v Ajax`.
pub fn same_in_order(a: &str, b: &str) -> bool {
    let others = forms(b, false);
    forms(a, false).iter().any(|form @ (closeness, _)| *closeness < Closeness::WordOrder && others.contains(form))
}

/// Returns the forms under which a name is indexed, the closest first.
fn forms(name: &str, is_code: bool) -> Vec<(Closeness, String)> {
    let lower = name.trim().to_lowercase();
    let encoded = lower.chars().filter_map(plain_punctuation).nfkc().collect();
    let mut forms = vec![(Closeness::Case, lower), (Closeness::Encoding, encoded)];
    if is_code {
        forms.extend(keys(name).into_iter().map(|key| (Closeness::Folding, key)));
        return forms;
    }
    for variant in variants(name) {
        let variant = variant.replace('\'', "");
        let mut words: Vec<&str> = variant.split(is_separator).filter(|word| !word.is_empty()).collect();
        if words.is_empty() {
            continue;
        }
        // The category `A-` is not `A`.
        words.extend(variant.trim_end().ends_with('-').then_some("-"));
        forms.push((Closeness::Folding, join(&words)));
        // `Block 1 Box 2` is not `Block 2 Box 1`.
        let is_label = |word: &str| word.len() <= 2 || word.contains(char::is_numeric);
        if words.iter().filter(|word| is_label(word)).count() <= 1 {
            words.sort_unstable();
            forms.push((Closeness::WordOrder, words.join(" ")));
        }
    }
    forms.sort_by_key(|(closeness, _)| *closeness);
    forms
}

/// Joins words, but keeps numbers apart: `Box 1-1` is not `Box 11`.
fn join(words: &[&str]) -> String {
    let mut joined = String::new();
    for word in words {
        if joined.ends_with(char::is_numeric) && word.starts_with(char::is_numeric) {
            joined.push(' ');
        }
        joined.push_str(word);
    }
    joined
}
