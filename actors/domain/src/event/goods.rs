//! A sale of goods: its articles and their variants.
//!
//! Each variant of an article is a standing section, whose capacity is its stock.

use std::collections::BTreeSet;

use onsale_core::stored;

use crate::sale::Sale;

/// The limit for all articles together.
pub const VARIANTS_MAX: usize = 100;
pub const NAME_BYTES_MAX: usize = 400;
pub const INSTRUCTIONS_BYTES_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GoodsTerms {
    /// Tells buyers where and when to collect.
    pub instructions: String,
    pub articles: Vec<Article>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Article {
    pub name: String,
    pub variants: Vec<Variant>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Variant {
    pub section: u16,
    /// Such as a size. It can be empty if the article has no other variant.
    pub name: String,
    /// Whether the section's capacity is a real stock, and not merely more than will sell.
    pub has_stock: bool,
}

stored!(GoodsTerms: instructions articles);
stored!(Article: name variants);
stored!(Variant: section name has_stock);

impl GoodsTerms {
    pub fn is_valid(&self) -> bool {
        let mut sections = BTreeSet::new();
        self.instructions.len() <= INSTRUCTIONS_BYTES_MAX
            && self.articles.iter().all(Article::is_valid)
            && self.variants().count() <= VARIANTS_MAX
            && self.variants().all(|it| sections.insert(it.section))
    }

    pub fn variants(&self) -> impl Iterator<Item = &Variant> {
        self.articles.iter().flat_map(|it| &it.variants)
    }
}

impl Article {
    fn is_valid(&self) -> bool {
        let shortest = usize::from(self.variants.len() > 1);
        (1..=NAME_BYTES_MAX).contains(&self.name.len())
            && !self.variants.is_empty()
            && self.variants.iter().all(|it| (shortest..=NAME_BYTES_MAX).contains(&it.name.len()))
    }
}

impl Sale {
    pub fn goods_terms(&self) -> Option<&GoodsTerms> {
        self.extensions.goods.as_deref()
    }
}
