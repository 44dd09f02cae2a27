//! Makes one date sell goods, so that the other generators put them into baskets, and collect, refund and dispute them.

use std::sync::Arc;

use onsale_domain::command::Service;
use onsale_domain::event::goods::GoodsTerms;

use super::draw::Draw;
use super::fixture::DATES;

pub(crate) fn start_selling(d: &Draw<'_>) -> Option<()> {
    let terms = GoodsTerms { instructions: "In the foyer".into(), articles: Vec::new() };
    d.at(DATES[1])?.send(Service::SetGoodsTerms { terms: Arc::new(terms) })
}
