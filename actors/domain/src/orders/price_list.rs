//! A price list as a sale keeps it: what it says, and the file that said it.

use crate::price::{List, Who};
use crate::promo_codes::UNLIMITED;

/// Weights estimate bytes of memory. They decide commands, so they do not depend on `size_of`.
const ITEM_WEIGHT: usize = 256;
const TEXT_WEIGHT: usize = 24;
const NUMBER_WEIGHT: usize = 16;

/// A price list as it was put. It never changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PriceList {
    pub list: List,
    /// The file that it was read from, as it came.
    pub source: String,
}

impl PriceList {
    /// Stands where a list was that nobody bought by.
    pub(super) fn forgotten() -> PriceList {
        PriceList {
            list: List::plain(&[]),
            source: String::new(),
        }
    }

    pub(crate) fn is_forgotten(&self) -> bool {
        self.list.prices.is_empty()
    }

    /// Returns the list without what only new holds need: its file, promo codes and price table.
    pub fn abridged(&self) -> PriceList {
        let mut list = self.list.clone();
        list.prices = vec![vec![None; list.types.len()]];
        let types = list.types.iter_mut().map(|kind| &mut kind.who);
        let all = types.chain(list.limits.iter_mut().map(|rule| &mut rule.who));
        for who in all.filter(|who| who.needs_code()) {
            who.codes = Vec::new();
            who.uses_per_code.get_or_insert(UNLIMITED);
        }
        PriceList {
            list,
            source: String::new(),
        }
    }

    pub fn is_abridged(&self) -> bool {
        self.source.is_empty()
            && self.list.prices.len() <= 1
            && self.list.prices.iter().flatten().all(Option::is_none)
    }

    /// Returns whether this is the other list, or what remains of it.
    pub fn is_copy_of(&self, other: &PriceList) -> bool {
        self == other || self.is_abridged() && *self == other.abridged()
    }

    pub(super) fn weight(&self) -> usize {
        let codes = self
            .conditions()
            .map(|who| who.codes.len().saturating_mul(TEXT_WEIGHT));
        let table = self
            .list
            .prices
            .iter()
            .map(|row| row.len().saturating_mul(NUMBER_WEIGHT));
        codes
            .chain(table)
            .chain([self.source.len(), self.abridged_weight()])
            .sum()
    }

    pub(super) fn abridged_weight(&self) -> usize {
        let List {
            types, fees, terms, ..
        } = &self.list;
        let names = types.iter().flat_map(|kind| &kind.names);
        let texts = names
            .flat_map(|(language, name)| [language, name])
            .chain(fees.iter().map(|fee| &fee.name))
            .chain(self.conditions().flat_map(|who| &who.members));
        let lists = terms
            .rules()
            .iter()
            .flat_map(|rule| [&rule.types, &rule.sections])
            .chain(fees.iter().map(|fee| &fee.channels))
            .chain(self.conditions().map(|who| &who.channels));
        let items = [1, types.len(), fees.len(), terms.rules().len()];
        texts
            .map(|text| text.len().saturating_add(TEXT_WEIGHT))
            .chain(lists.map(|list| list.len().saturating_mul(2)))
            .chain(items.map(|count| count.saturating_mul(ITEM_WEIGHT)))
            .sum()
    }

    fn conditions(&self) -> impl Iterator<Item = &Who> {
        let types = self.list.types.iter().map(|kind| &kind.who);
        types.chain(self.list.limits.iter().map(|rule| &rule.who))
    }

    /// Returns whether it may be kept beside others that have so many rules and bytes.
    pub(super) fn fits_beside(&self, (rules, bytes): (usize, usize)) -> bool {
        rules.saturating_add(self.list.limits.len()) <= usize::from(u16::MAX)
            && bytes.saturating_add(self.source.len()) <= SOURCES_MAX
    }
}

/// Bytes that all files of one sale may have together.
pub const SOURCES_MAX: usize = 16 << 20;
