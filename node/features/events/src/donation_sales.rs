//! Turns an undated event into a sale of donations, and changes its terms.

use std::sync::Arc;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::events::donations::SetDonationTerms;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Applied;
use onsale_core::features::Feature;
use onsale_core::ids::IdempotencyKey;
use onsale_core::venue::SectionPlan;
use onsale_domain::command::Service;
use onsale_domain::promotions::memberships::suits_plan;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::set_donation_terms);
}

impl EventAdmin {
    async fn set_donation_terms(
        &self,
        call: &Call,
        SetDonationTerms { event_id, body }: SetDonationTerms,
    ) -> Answer<Applied> {
        self.node.require_level(Feature::Donations.level())?;
        let terms = Arc::new(body.into_stored()?);
        let is_undated = self.node.event_entry(event_id)?.starts_at_ms == 0;
        let read = self.node.query(event_id, move |sale, _| {
            let is_new = sale.donation_terms().is_none();
            let has_one_area = matches!(sale.venue().sections[..], [SectionPlan::General { .. }]);
            let is_suitable =
                !is_new || is_undated && has_one_area && sale.can_take_donations() && suits_plan(sale.policy());
            (is_new, sale.donation_limits().filter(|_| is_suitable))
        });
        let (is_new, Some(limits)) = read.await? else {
            let reason = "donations need an event with one standing area, no date, holds or orders, and an empty \
                [returns] table. Its price list needs one type with pay_up_to, a price above 0, and no tax, fee or \
                rule";
            return Err(Problem::new(Reason::Conflict, reason).permanent().into());
        };
        if !terms.suggested.iter().all(|amount| limits.allow(*amount)) {
            let reason = "suggested: must be between the smallest and the largest donation, in the currency's steps";
            return Err(Problem::bad_request(reason).into());
        }
        if is_new {
            self.forbid_card_transfers(&call.caller, event_id, call.key).await?;
        }
        let applied =
            self.node.run_service(event_id, IdempotencyKey::NONE, Service::SetDonationTerms { terms }).await?;
        self.list_kind(event_id).await?;
        Ok(applied)
    }
}
