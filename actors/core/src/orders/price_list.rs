//! One stored version of a price list, with its source file and an estimate of its memory use.

use crate::price::{Audience, List};
use crate::promo_codes::UNLIMITED;

/// Estimates of memory. They affect replicated decisions, so they must not depend on `size_of`.
const ITEM_BYTES: usize = 256;
const TEXT_BYTES: usize = 24;
const NUMBER_BYTES: usize = 16;

/// An immutable version of a price list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PriceList {
    pub list: List,
    /// The source file, verbatim.
    pub source: String,
}

/// The total size of a sale's stored versions.
#[derive(Clone, Copy, Default)]
pub(crate) struct ListsSize {
    pub rules: usize,
    pub source_bytes: usize,
}

impl PriceList {
    /// Returns the placeholder for an unused version that was dropped.
    pub(super) fn tombstone() -> PriceList {
        PriceList { list: List::plain(&[]), source: String::new() }
    }

    pub fn is_tombstone(&self) -> bool {
        self.list.prices.is_empty()
    }

    /// Returns a copy without the parts that only new holds need: the source file, promo codes and price table.
    pub(crate) fn abridged(&self) -> PriceList {
        let mut list = self.list.clone();
        list.prices = vec![vec![None; list.types.len()]];
        let types = list.types.iter_mut().map(|kind| &mut kind.audience);
        let all = types.chain(list.limits.iter_mut().map(|rule| &mut rule.audience));
        for audience in all.filter(|audience| audience.needs_code()) {
            audience.codes = Vec::new();
            // With its codes gone, this limit is what keeps `needs_code` true.
            audience.uses_per_code.get_or_insert(UNLIMITED);
        }
        PriceList { list, source: String::new() }
    }

    pub fn is_abridged(&self) -> bool {
        self.source.is_empty() && self.list.prices.len() <= 1 && self.list.prices.iter().flatten().all(Option::is_none)
    }

    /// Returns whether this equals `other` or its abridged form.
    pub fn is_copy_of(&self, other: &PriceList) -> bool {
        self == other || self.is_abridged() && *self == other.abridged()
    }

    pub(super) fn size_bytes(&self) -> usize {
        let code_counts = self.audiences().map(|it| it.codes.len());
        let codes = code_counts.map(|count| count.saturating_mul(TEXT_BYTES));
        let table = self.list.prices.iter().map(|row| row.len().saturating_mul(NUMBER_BYTES));
        let rest = [self.source.len(), self.abridged_size_bytes()];
        codes.chain(table).chain(rest).sum()
    }

    pub(super) fn abridged_size_bytes(&self) -> usize {
        let List { types, fees, terms, .. } = &self.list;
        let names = types.iter().flat_map(|kind| &kind.names);
        let texts = names
            .flat_map(|(language, name)| [language, name])
            .chain(fees.iter().map(|fee| &fee.name))
            .chain(self.audiences().flat_map(|it| &it.members));
        let lists = terms
            .rules()
            .iter()
            .flat_map(|rule| [&rule.types, &rule.sections])
            .chain(fees.iter().map(|fee| &fee.channels))
            .chain(self.audiences().map(|it| &it.channels));
        // The price list itself counts as one item, and each ID in `lists` takes two bytes.
        let items = [1, types.len(), fees.len(), terms.rules().len()];
        texts
            .map(|text| text.len().saturating_add(TEXT_BYTES))
            .chain(lists.map(|list| list.len().saturating_mul(2)))
            .chain(items.map(|count| count.saturating_mul(ITEM_BYTES)))
            .sum()
    }

    /// Returns the conditions on who may use each ticket type and each discount rule.
    fn audiences(&self) -> impl Iterator<Item = &Audience> {
        let types = self.list.types.iter().map(|kind| &kind.audience);
        types.chain(self.list.limits.iter().map(|rule| &rule.audience))
    }

    pub(super) fn fits_beside(&self, stored: ListsSize) -> bool {
        stored.rules.saturating_add(self.list.limits.len()) <= usize::from(u16::MAX)
            && stored.source_bytes.saturating_add(self.source.len()) <= SOURCES_MAX
    }
}

/// The limit on the total size of a sale's price list files, in bytes.
pub const SOURCES_MAX: usize = 16 << 20;

stored!(PriceList: list source);
