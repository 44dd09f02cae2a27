//! The emails about goods: the confirmation with its collection code, and the receipt of a withdrawal.

use std::collections::BTreeMap;

use onsale_core::ids::OrderId;
use onsale_domain::Sale;
use onsale_post::{Details, NoticeKind};

use super::Writer;

#[derive(Clone)]
pub struct GoodsFacts {
    code: String,
    instructions: String,
}

impl GoodsFacts {
    pub(super) fn read(sale: &Sale, order: OrderId) -> Option<GoodsFacts> {
        Some(GoodsFacts { code: sale.collection(order)?.code, instructions: sale.goods_terms()?.instructions.clone() })
    }
}

impl Writer<'_> {
    pub(super) fn is_goods_confirmation(&self) -> bool {
        self.facts.goods.is_some() && self.facts.occasion.has_codes()
    }

    pub(super) fn goods_confirmation(&self) -> NoticeKind {
        let mut counts = BTreeMap::<u16, u32>::new();
        for item in &self.facts.tickets {
            *counts.entry(item.ticket.place.section).or_default() += 1;
        }
        let items =
            counts.into_iter().map(|(section, count)| format!("{count} × {}", self.translated_section(section)));
        let items = Vec::from_iter(items).join("; ");
        let code = self.facts.goods.as_ref().map_or("", |it| it.code.as_str());
        self.phrased("goods", &[("items", items.as_str()), ("code", code)])
    }

    pub(super) fn goods_withdrawal(&self) -> NoticeKind {
        let (time, number) = (self.time(self.facts.at_ms), self.order_number());
        self.phrased("goods_withdrawn", &[("time", time.as_str()), ("number", number.as_str())])
    }

    /// Says where the goods are collected or brought back, in place of the organiser's message to visitors.
    pub(super) fn add_collection(&self, details: &mut Details) {
        if let Some(goods) = &self.facts.goods {
            details.organiser.message.clear();
            details.remarks.push(self.context.performance.translate(&goods.instructions, self.tag).to_owned());
        }
    }
}
