//! `SetGoodsTerms`: makes an unused event a sale of goods, or changes the articles of one.

use std::sync::Arc;

use onsale_core::rejection::Rejection;
use onsale_core::venue::SectionPlan;

use crate::command::service::{CommandResult, success};
use crate::event::goods::GoodsTerms;
use crate::sale::Sale;

impl Sale {
    /// Returns whether the sale sells goods, or can begin to. Tickets that were sold must not become goods.
    pub fn can_sell_goods(&self) -> bool {
        self.goods_terms().is_some()
            || self.kind().is_event() && self.orders_placed() == 0 && self.seating.holds().next().is_none()
    }

    /// Returns whether each variant is a standing section of the plan.
    pub fn has_sections_for(&self, terms: &GoodsTerms) -> bool {
        let sections = &self.venue().sections;
        terms.variants().all(|it| matches!(sections.get(usize::from(it.section)), Some(SectionPlan::General { .. })))
    }

    pub(crate) fn set_goods_terms(&mut self, terms: &Arc<GoodsTerms>) -> CommandResult {
        self.check_no_import()?;
        if !terms.is_valid() || !self.has_sections_for(terms) || !self.can_sell_goods() {
            return Err(Rejection::RulesInvalid);
        }

        self.checks_passed = true;
        self.extensions.goods = Some(Arc::clone(terms));
        success()
    }
}
