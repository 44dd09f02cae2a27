//! Collects the price categories (*bands*) of a sketch or a seat list, in the order in which they appear.

use std::collections::HashMap;
use std::sync::Arc;

use crate::model::Category;

const COLOURS: [&str; 6] = ["#a3262a", "#d1843b", "#7a5195", "#4c8f8b", "#3b6ea5", "#6b7a2f"];

#[derive(Default)]
pub(crate) struct PriceBands {
    pub declared: Vec<Category>,
    by_lowercase: HashMap<String, Arc<str>>,
}

impl PriceBands {
    /// Declares a category, unless one has the same name apart from letter case. Returns the name as first declared.
    pub fn declare(&mut self, name: &str) -> Arc<str> {
        let existing = self.by_lowercase.entry(name.to_lowercase()).or_insert_with(|| {
            let color = COLOURS[self.declared.len() % COLOURS.len()].into();
            self.declared.push(Category { name: name.to_owned(), color });
            name.into()
        });
        Arc::clone(existing)
    }
}
