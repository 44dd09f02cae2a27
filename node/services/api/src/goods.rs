//! The articles of a sale of goods.

use onsale_domain::event::goods::{self as stored, INSTRUCTIONS_BYTES_MAX, NAME_BYTES_MAX, VARIANTS_MAX};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;

/// Groups the sale's products into articles. A product has the price and the stock of one variant.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GoodsTerms {
    /// Tells buyers where and when to collect.
    pub instructions: String,
    pub articles: Vec<Article>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Article {
    pub name: String,
    pub variants: Vec<ArticleVariant>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ArticleVariant {
    pub product_id: u16,
    /// Such as a size. It can be empty if the article has no other variant.
    pub name: String,
    /// Whether the product's capacity is a real stock, and not merely more than will sell.
    pub has_stock: bool,
}

impl GoodsTerms {
    pub fn into_stored(self) -> Result<stored::GoodsTerms, Problem> {
        let line = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
        let variant = |it: &ArticleVariant| stored::Variant {
            section: it.product_id,
            name: line(&it.name),
            has_stock: it.has_stock,
        };
        let article = |it: &Article| stored::Article {
            name: line(&it.name),
            variants: it.variants.iter().map(variant).collect(),
        };
        let terms = stored::GoodsTerms {
            instructions: line(&self.instructions),
            articles: self.articles.iter().map(article).collect(),
        };
        let is_plain = |text: &str| !text.contains(onsale_units::text::is_forbidden);
        if !(1..=INSTRUCTIONS_BYTES_MAX).contains(&terms.instructions.len()) || !is_plain(&terms.instructions) {
            let reason = format!("instructions: must be plain text of 1 to {INSTRUCTIONS_BYTES_MAX} bytes");
            return Err(Problem::bad_request(reason));
        }
        let has_plain_names =
            terms.articles.iter().all(|it| is_plain(&it.name)) && terms.variants().all(|it| is_plain(&it.name));
        if !terms.is_valid() || !has_plain_names {
            return Err(Problem::bad_request(format!(
                "articles: each needs a name and a variant, and several variants need names too. A name is plain \
                 text of at most {NAME_BYTES_MAX} bytes. There can be {VARIANTS_MAX} variants, each with its own \
                 product"
            )));
        }
        Ok(terms)
    }
}

impl From<&stored::GoodsTerms> for GoodsTerms {
    fn from(terms: &stored::GoodsTerms) -> GoodsTerms {
        let variant = |it: &stored::Variant| ArticleVariant {
            product_id: it.section,
            name: it.name.clone(),
            has_stock: it.has_stock,
        };
        let article = |it: &stored::Article| Article {
            name: it.name.clone(),
            variants: it.variants.iter().map(variant).collect(),
        };
        GoodsTerms { instructions: terms.instructions.clone(), articles: terms.articles.iter().map(article).collect() }
    }
}
