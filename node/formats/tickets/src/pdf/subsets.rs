//! An LRU cache of a font's subsets: font files with only the glyphs that a PDF uses. Building one takes longer than
//! drawing a page.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use sha2::{Digest as _, Sha256};

const SUBSETS_MAX: usize = 32;

#[derive(Default)]
pub struct Subsets(Mutex<VecDeque<Arc<FontFile>>>);

pub struct FontFile {
    glyph_ids: Vec<u16>,
    pub compressed: Vec<u8>,
    /// Different subsets need different names, or merging two PDFs mixes up their letters.
    pub tag: String,
}

impl Subsets {
    /// Returns the subset with these glyphs in this order. `make` returns its compressed file.
    pub fn get(
        &self,
        glyph_ids: Vec<u16>,
        make: impl FnOnce() -> Result<Vec<u8>, subsetter::Error>,
    ) -> Result<Arc<FontFile>, subsetter::Error> {
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let cached = lock().iter().find(|it| it.glyph_ids == glyph_ids).cloned();
        let file = match cached {
            Some(file) => file,
            None => {
                let compressed = make()?;
                let hash = Sha256::digest(&compressed);
                let letter = |byte: &u8| char::from(b'A' + byte % 26);
                let tag = hash.iter().take(6).map(letter).collect();
                Arc::new(FontFile {
                    glyph_ids,
                    compressed,
                    tag,
                })
            }
        };
        let mut files = lock();
        files.retain(|other| other.glyph_ids != file.glyph_ids);
        files.push_front(Arc::clone(&file));
        files.truncate(SUBSETS_MAX);
        Ok(file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_subset_is_made_once_among_many_rare_ones() {
        let (subsets, mut builds) = (Subsets::default(), 0);
        for id in (1..=100_u8).flat_map(|rare| [0, rare]) {
            let file = subsets.get(vec![id.into()], || {
                builds += 1;
                Ok(vec![id])
            });
            assert_eq!(file.unwrap().compressed, [id]);
        }
        assert_eq!(builds, 101);
        assert_eq!(subsets.0.lock().unwrap().len(), SUBSETS_MAX);
    }
}
