//! The languages in which a catalogue can be read, and the choice of one for a reader.

use std::sync::Arc;

use crate::catalogue::{COMMON, Catalogue};
use crate::language::Language;
use crate::tag::{self, ENGLISH, canonical_tag, weighted};
use crate::translations::Translations;

/// The regions whose readers get their own formats without a file. Each adds a copy of the shop's pages to caches.
const REGIONS: &str = "de-AT de-CH en-AU en-CA en-IN en-NZ en-US es-419 es-AR es-CL es-CO es-MX es-US fr-CA fr-CH";

/// The built-in languages of a catalogue, and all of the operator's. Cloning is cheap.
///
/// A reader's tag only ever selects one of them, so no request can add a formatter.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Languages {
    all: Arc<[Language]>,
    regions: Arc<[Language]>,
}

impl Default for Languages {
    fn default() -> Languages {
        Languages::new(&COMMON, &Translations::default())
    }
}

impl Languages {
    pub fn new(catalogue: &'static Catalogue, translations: &Translations) -> Languages {
        let mut tags = vec![ENGLISH];
        tags.extend(catalogue.tags());
        tags.extend(translations.0.iter().map(|file| file.tag.as_str()));
        tags.sort_by_key(|tag| (*tag != ENGLISH, *tag));
        tags.dedup();
        let language = |tag: &str| Language::new(tag, catalogue, translations);
        let regions = REGIONS.split(' ').filter(|region| tags.contains(&tag::base(region)) && !tags.contains(region));
        Languages { all: tags.iter().copied().map(language).collect(), regions: regions.map(language).collect() }
    }

    /// Returns English, and then the others in the order of their tags.
    pub fn all(&self) -> &[Language] {
        &self.all
    }

    /// Returns the variants of `all` that differ only in their formats. They are not offered as a choice.
    pub fn regions(&self) -> &[Language] {
        &self.regions
    }

    /// Like `find`, but with the formats of the reader's region.
    pub fn for_reader(&self, tag: &str) -> &Language {
        let exact = canonical_tag(tag).unwrap_or_default();
        let region = self.regions.iter().find(|region| region.tag() == exact);
        region.unwrap_or_else(|| self.find(tag))
    }

    /// Returns the language with exactly this tag, in any spelling.
    pub fn get(&self, tag: &str) -> Option<&Language> {
        let tag = canonical_tag(tag)?;
        self.all.iter().find(|language| language.tag() == tag)
    }

    /// Returns the language with this tag or a shorter form of it, such as `de` for `de-AT`.
    pub fn closest(&self, tag: &str) -> Option<&Language> {
        tag::with_parents(tag).find_map(|tag| self.get(tag))
    }

    /// Returns the closest language, or else English.
    pub fn find(&self, tag: &str) -> &Language {
        self.closest(tag).unwrap_or(&self.all[0])
    }

    /// Returns the best offered language for an `Accept-Language` header. Another region is better than another
    /// language.
    pub fn negotiate(&self, header: &str, is_offered: &dyn Fn(&Language) -> bool) -> Option<&Language> {
        let (mut best, mut best_weight) = (None, 0.0);
        for (tag, weight) in weighted(header) {
            let closest = tag::with_parents(tag).filter_map(|tag| self.get(tag));
            let siblings = self.all.iter().filter(|other| tag::base(other.tag()).eq_ignore_ascii_case(tag::base(tag)));
            if weight > best_weight
                && let Some(language) = closest.chain(siblings).find(|language| is_offered(language))
            {
                (best, best_weight) = (Some(language), weight);
            }
        }
        best
    }
}
