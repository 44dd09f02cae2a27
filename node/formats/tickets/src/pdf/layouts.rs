//! Keeps the operations that draw an event's shared texts. The texts are fixed at the start, so no name can enter.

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
pub struct Layouts(Vec<(String, bool, [OnceLock<Layout>; PLACES_MAX])>);

impl Layouts {
    /// The texts must already be shaped, so that their glyphs have the same codes in every document.
    pub fn new(texts: &[(String, bool)]) -> Layouts {
        Layouts(Vec::from_iter(texts.iter().map(|(text, bold)| (text.clone(), *bold, Default::default()))))
    }

    /// Returns the slot with a shared text's layout, or else an empty one if any is left.
    pub fn slot(&self, text: &str, bold: bool, place: &Place) -> Option<&OnceLock<Layout>> {
        let (.., slots) = self.0.iter().find(|it| it.0 == text && it.1 == bold)?;
        slots.iter().find(|slot| slot.get().is_none_or(|it| it.place == *place))
    }
}
