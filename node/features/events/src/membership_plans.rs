//! Turns an undated event into a membership plan, whose tickets are membership cards.

use std::sync::Arc;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::events::members::SetMembershipPlan;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Applied;
use onsale_core::ids::IdempotencyKey;
use onsale_core::venue::SectionPlan;
use onsale_domain::command::Service;
use onsale_domain::promotions::memberships::MembershipChange;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::set_membership_plan);
}

impl EventAdmin {
    async fn set_membership_plan(
        &self,
        call: &Call,
        SetMembershipPlan { event_id, body: terms }: SetMembershipPlan,
    ) -> Answer<Applied> {
        let needed_place = self.node.query(event_id, |sale, _| sale.membership_plan().map(|it| it.needs_place)).await?;
        let default = needed_place.unwrap_or(self.node.has_safe_defaults() && onsale_api::defaults::CARD_NEEDS_PLACE);
        let plan = Arc::new(terms.into_plan(&self.node.zone(event_id), self.node.now_ms(), default)?);
        if plan.needs_place {
            self.node.require_level(onsale_core::features::Feature::CardPlaces.level())?;
        }
        let choice = (default && !plan.needs_place).then_some("yearly cards beyond the capacity");
        let entry = self.node.event_entry(event_id)?;
        let is_undated = entry.starts_at_ms == 0;
        let is_suitable = self.node.query(event_id, move |sale, _| {
            sale.membership_plan().is_some()
                || is_undated
                    && sale.kind().is_event()
                    && sale.orders_placed() == 0
                    && onsale_domain::promotions::memberships::suits_plan(sale.policy())
                    && matches!(sale.venue().sections[..], [SectionPlan::General { .. }])
        });
        if !is_suitable.await? {
            let reason = "a membership plan must be an event with one standing area, no date and no orders, \
                whose policy has an empty [returns] table. Create a new event for it";
            return Err(Problem::new(Reason::Conflict, reason).permanent().into());
        }
        if needed_place.is_none() {
            self.forbid_card_transfers(&call.caller, event_id, call.key).await?;
        }
        // The organiser lists the event first, which is safe because readers skip one that is not a plan.
        let key = IdempotencyKey::NONE;
        self.node.run_for_organiser(&entry.organiser, key, Service::ListMembershipPlan { event: event_id }).await?;
        let change = MembershipChange::Plan { plan };
        let set = self.node.run_service(event_id, key, Service::ChangeMemberships { change });
        let applied = self.node.choose_unsafely(&entry.organiser, choice.as_slice(), set).await?;
        self.list_kind(event_id).await?;
        Ok(applied)
    }
}
