//! Caches the PDF operations that draw the texts which all tickets of an event share. The set of texts is fixed at the
//! start, so no buyer's name can enter the cache.

use std::sync::OnceLock;

/// A label moves when a text above it takes another line.
const PLACES_MAX: usize = 4;

/// The size, colour, alignment and box of a text.
pub type Place = [f32; 10];

pub struct Layout {
    pub place: Place,
    pub operations: Vec<u8>,
    pub bottom: f32,
}

#[derive(Default)]
pub struct Layouts(Vec<SharedText>);

struct SharedText {
    text: String,
    bold: bool,
    slots: [OnceLock<Layout>; PLACES_MAX],
}

impl Layouts {
    /// The texts must already be shaped, so that their glyphs have the same codes in every document.
    pub fn new(texts: &[(String, bool)]) -> Layouts {
        let shared =
            |(text, bold): &(String, bool)| SharedText { text: text.clone(), bold: *bold, slots: Default::default() };
        Layouts(texts.iter().map(shared).collect())
    }

    /// Returns the slot with a shared text's layout, or else an empty one if any is left.
    pub fn slot(&self, text: &str, bold: bool, place: &Place) -> Option<&OnceLock<Layout>> {
        let shared = self.0.iter().find(|shared| shared.text == text && shared.bold == bold)?;
        shared.slots.iter().find(|slot| slot.get().is_none_or(|layout| layout.place == *place))
    }
}
