//! A price list as a sale keeps it: what it says, and the file that said it.

use crate::price::List;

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

    /// Returns whether it may be kept beside others that have so many rules and bytes.
    pub(super) fn fits_beside(&self, (rules, bytes): (usize, usize)) -> bool {
        rules.saturating_add(self.list.limits.len()) <= usize::from(u16::MAX)
            && bytes.saturating_add(self.source.len()) <= SOURCES_MAX
    }
}

/// Bytes that all files of one sale may have together.
pub const SOURCES_MAX: usize = 16 << 20;
