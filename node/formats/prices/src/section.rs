//! Collects the section names that a price list's rules use. They can only be validated later, against an event.

use std::collections::BTreeMap;

use onsale_units::Message;

use super::fields::{Reader, Value};

/// A section name, and the position of its first use in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Section {
    pub name: String,
    pub line: usize,
    pub column: usize,
}

/// The sections that the rules have named so far.
#[derive(Default)]
pub struct Sections {
    /// Indices into `names`, by lowercase name.
    indices: BTreeMap<String, u16>,
    /// Each name with its byte offset in the file.
    names: Vec<(usize, Message)>,
}

impl Sections {
    /// Reads a list such as `["Stalls", "Balcony"]`, registers new names, and returns the sorted indices.
    pub fn read(&mut self, value: &Value<'_>, reader: &mut Reader<'_>) -> Vec<u16> {
        let names = reader.list(value);
        if names.is_empty() {
            reader.error(value.span(), "must name sections of the seating plan");
        }
        let mut sections = Vec::new();
        for value in names {
            let Some(name) = reader.text(value) else {
                continue;
            };
            let next = u16::try_from(self.names.len());
            let section = match (self.indices.get(&name.to_lowercase()), next) {
                (Some(index), _) => *index,
                (None, Ok(next)) => {
                    self.indices.insert(name.to_lowercase(), next);
                    self.names.push((value.span().start, name.into()));
                    next
                }
                (None, Err(_)) => {
                    reader.error(value.span(), "the rules name more sections than a seating plan can have");
                    continue;
                }
            };
            sections.push(section);
        }
        sections.sort_unstable();
        sections.dedup();
        sections
    }

    /// Returns all sections in index order.
    pub fn finish(self, reader: &Reader<'_>) -> Vec<Section> {
        let sections = reader.locate(self.names).into_iter().map(|it| Section {
            name: it.what.into_text(),
            line: it.line,
            column: it.column,
        });
        sections.collect()
    }
}
