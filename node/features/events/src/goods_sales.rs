//! Turns an undated event into a sale of goods, and changes its articles.

use std::sync::Arc;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::events::goods::SetGoodsTerms;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Applied;
use onsale_core::features::Feature;
use onsale_core::ids::IdempotencyKey;
use onsale_core::inventory::Inventory;
use onsale_core::venue::SectionPlan;
use onsale_domain::command::Service;
use onsale_domain::promotions::memberships::suits_plan;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::set_goods_terms);
}

impl EventAdmin {
    async fn set_goods_terms(&self, call: &Call, SetGoodsTerms { event_id, body }: SetGoodsTerms) -> Answer<Applied> {
        self.node.require_level(Feature::Goods.level())?;
        let terms = Arc::new(body.into_stored()?);
        let (is_undated, wanted) = (self.node.event_entry(event_id)?.starts_at_ms == 0, Arc::clone(&terms));
        let read = self.node.query(event_id, move |sale, _| {
            let is_new = sale.goods_terms().is_none();
            let is_plain = sale.venue().sections.iter().all(|it| matches!(it, SectionPlan::General { .. }))
                && *sale.inventory() == Inventory::default();
            let is_suitable = !is_new || is_undated && is_plain && sale.can_sell_goods() && suits_plan(sale.policy());
            (is_new, is_suitable, sale.has_sections_for(&wanted))
        });
        let (is_new, is_suitable, has_sections) = read.await?;
        if !is_suitable {
            let reason = "goods need an event with only plain standing areas, no date, holds or orders, and an empty \
                [returns] table";
            return Err(Problem::new(Reason::Conflict, reason).permanent().into());
        }
        if !has_sections {
            return Err(Problem::bad_request("product_id: must be one of the sale's products, without seats").into());
        }
        if is_new {
            self.forbid_card_transfers(&call.caller, event_id, call.key).await?;
        }
        let applied = self.node.run_service(event_id, IdempotencyKey::NONE, Service::SetGoodsTerms { terms }).await?;
        self.list_kind(event_id).await?;
        Ok(applied)
    }
}
