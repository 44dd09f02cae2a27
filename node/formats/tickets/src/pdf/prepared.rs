//! Shapes the texts that all tickets of an event share once, instead of for each order. It keeps nothing about a buyer.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use onsale_units::lock;

use super::fonts::Fonts;
use super::glyphs::Glyphs;
use super::layouts::Layouts;
use super::text;

const ENTRIES_MAX: usize = 64;

/// The newest entry is first.
#[derive(Default)]
pub struct Prepared(Mutex<VecDeque<(Key, Arc<Glyphs>)>>);

#[derive(PartialEq)]
struct Key {
    fonts: Option<Instant>,
    language: String,
    texts: Vec<(String, bool)>,
}

impl Prepared {
    /// Returns the start of a document that has these texts, each with whether it is bold.
    pub fn glyphs(&self, fonts: &Fonts, language: &str, texts: Vec<(String, bool)>) -> Arc<Glyphs> {
        let key = Key { fonts: fonts.version(), language: language.to_owned(), texts };
        if let Some((_, glyphs)) = lock(&self.0).iter().find(|(other, _)| *other == key) {
            return Arc::clone(glyphs);
        }
        let mut glyphs = Glyphs::new(fonts, language);
        glyphs.select_ascii_fonts();
        for (text, bold) in &key.texts {
            for line in text::clean(text).lines() {
                glyphs.shape(line, *bold);
            }
        }
        glyphs.layouts = Arc::new(Layouts::new(&key.texts));
        let (glyphs, mut entries) = (Arc::new(glyphs), lock(&self.0));
        entries.retain(|(other, _)| other.fonts == key.fonts);
        entries.push_front((key, Arc::clone(&glyphs)));
        entries.truncate(ENTRIES_MAX);
        glyphs
    }
}
