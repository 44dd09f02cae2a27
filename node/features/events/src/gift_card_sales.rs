//! Turns an undated event into a sale of gift cards.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::events::gift_cards::SellGiftCards;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Applied;
use onsale_core::venue::SectionPlan;
use onsale_domain::money::gift_cards::Issue;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::sell_gift_cards);
}

impl EventAdmin {
    async fn sell_gift_cards(&self, call: &Call, SellGiftCards { event_id }: SellGiftCards) -> Answer<Applied> {
        let is_undated = self.node.event_entry(event_id)?.starts_at_ms == 0;
        let is_suitable = self.node.query(event_id, move |sale, _| {
            let mut sections = sale.venue().sections.iter();
            is_undated && sale.can_sell_gift_cards() && sections.all(|it| matches!(it, SectionPlan::General { .. }))
        });
        if !is_suitable.await? {
            let reason = "gift cards need an event with prices without tax, and with no date, seats, holds or orders. \
                Create a new event for them";
            return Err(Problem::new(Reason::Conflict, reason).permanent().into());
        }
        if !self.node.query(event_id, |sale, _| sale.sells_gift_cards()).await? {
            self.forbid_card_transfers(&call.caller, event_id, call.key).await?;
        }
        let applied = self.money.issue_gift_cards(event_id, Issue::Sell).await?;
        self.list_kind(event_id).await?;
        Ok(applied)
    }
}
