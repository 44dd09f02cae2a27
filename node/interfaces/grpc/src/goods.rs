//! What partners read of a sale of goods: its articles, and the collection of an order.

use onsale_core::ids::OrderId;
use onsale_domain::Sale;
use onsale_domain::event::goods::{Article, Variant};
use onsale_domain::orders::collection::Item;
use onsale_proto::channel::v1 as pb;

pub(crate) fn terms(sale: &Sale) -> Option<pb::GoodsTerms> {
    let terms = sale.goods_terms()?;
    let variant = |it: &Variant| pb::ArticleVariant { section: it.section.into(), name: it.name.clone() };
    let article =
        |it: &Article| pb::Article { name: it.name.clone(), variants: it.variants.iter().map(variant).collect() };
    Some(pb::GoodsTerms {
        instructions: terms.instructions.clone(),
        articles: terms.articles.iter().map(article).collect(),
    })
}

pub(crate) fn collection(sale: &Sale, order: OrderId) -> Option<pb::Collection> {
    let (terms, collection) = (sale.goods_terms()?, sale.collection(order)?);
    let item = |it: &Item| pb::CollectionItem { section: it.section.into(), collected_at_ms: it.collected_at_ms };
    Some(pb::Collection {
        code: collection.code,
        instructions: terms.instructions.clone(),
        items: collection.items.iter().map(item).collect(),
        withdrawn_at_ms: collection.withdrawn_at_ms,
    })
}
