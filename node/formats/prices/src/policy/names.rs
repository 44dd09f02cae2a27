//! Finds the names that a policy uses. Each set of names is indexed once, so a lookup does not scan it.

use std::collections::{BTreeMap, BTreeSet};

use crate::fields::{Reader, Value};

/// The most names that an error suggests.
const SUGGESTED_MAX: usize = 20;

pub struct Names<'a> {
    exact: BTreeMap<&'a str, u16>,
    folded: BTreeMap<String, u16>,
    similar: onsale_units::text::Names,
    suggested: String,
}

/// Returns the form in which names are compared: lowercase, with `_` and `-` replaced by spaces.
fn fold(name: &str) -> String {
    name.to_lowercase().replace(['_', '-'], " ")
}

impl<'a> Names<'a> {
    pub fn new(names: &'a [impl AsRef<str>]) -> Names<'a> {
        let names = names.iter().map(AsRef::as_ref);
        let suggested: Vec<&str> = names.clone().take(SUGGESTED_MAX).collect();
        let mut index = Names {
            exact: BTreeMap::new(),
            folded: BTreeMap::new(),
            similar: onsale_units::text::Names::new(names.clone()),
            suggested: if suggested.is_empty() { "(none is defined yet)".into() } else { suggested.join(", ") },
        };
        for (name, at) in names.zip(0..=u16::MAX) {
            index.exact.entry(name).or_insert(at);
            index.folded.entry(fold(name)).or_insert(at);
        }
        index
    }

    pub fn contains(&self, name: &str) -> bool {
        self.folded.contains_key(&fold(name.trim()))
    }

    /// Returns the position of a name. The exact spelling wins over a similar one.
    pub fn find(&self, value: &Value<'_>, reader: &mut Reader<'_>) -> Option<u16> {
        let text = reader.text(value)?;
        let found = self.exact.get(text.as_str()).or_else(|| self.folded.get(&fold(&text)));
        let found = found.copied().or_else(|| self.similar.find(&text)?.try_into().ok());
        if found.is_none() {
            let message = format!("unknown name {text:?}, expected one of: {}", self.suggested);
            reader.error(value.span(), message);
        }
        found
    }

    /// Returns the positions of a list of names, in the list's order and without repeats.
    pub fn find_all(&self, value: Option<&Value<'_>>, reader: &mut Reader<'_>) -> Vec<u16> {
        let values = value.map(|value| reader.list(value)).unwrap_or_default();
        let found = values.into_iter().filter_map(|value| self.find(value, reader));
        let mut unique = BTreeSet::new();
        found.filter(|at| unique.insert(*at)).collect()
    }
}
