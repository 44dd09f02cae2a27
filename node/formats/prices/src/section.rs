//! Sections of the hall as rules name them. Which there are only the event knows.

use std::collections::BTreeMap;

use super::fields::{Reader, Value};

/// A section that a rule names, and where it does so first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Section {
    pub name: String,
    pub line: usize,
    pub column: usize,
}

/// The sections that the rules have named so far.
#[derive(Default)]
pub struct Sections {
    /// In any case.
    known: BTreeMap<String, u16>,
    /// With their places in the file.
    named: Vec<(usize, String)>,
}

impl Sections {
    /// Reads `["Stalls", "Balcony"]` as places in the list of all that are named, sorted.
    pub fn read(&mut self, value: &Value<'_>, reader: &mut Reader<'_>) -> Vec<u16> {
        let names = reader.list(value);
        if names.is_empty() {
            reader.fault(value.span(), "must name sections of the seating plan");
        }
        let mut sections = Vec::new();
        for value in names {
            let Some(name) = reader.text(value) else {
                continue;
            };
            let next = u16::try_from(self.named.len());
            let section = match (self.known.get(&name.to_lowercase()), next) {
                (Some(known), _) => *known,
                (None, Ok(next)) => {
                    self.known.insert(name.to_lowercase(), next);
                    self.named.push((value.span().start, name));
                    next
                }
                (None, Err(_)) => {
                    reader.fault(
                        value.span(),
                        "the rules name more sections than a seating plan can have",
                    );
                    continue;
                }
            };
            sections.push(section);
        }
        sections.sort_unstable();
        sections.dedup();
        sections
    }

    /// Returns all that are named, by their places in the rules.
    pub fn all(self, reader: &Reader<'_>) -> Vec<Section> {
        let named = reader.places(self.named).into_iter();
        let named = named.map(|(line, column, name)| Section { name, line, column });
        named.collect()
    }
}
