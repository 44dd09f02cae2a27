//! `ListMembershipPlan`: adds an event to its organiser's membership plans.

use onsale_core::ids::SaleId;

use super::EVENTS_MAX;
use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn list_membership_plan(&mut self, event: SaleId) -> CommandResult {
        let plans = self.organiser().into_iter().flat_map(|it| &it.membership_plans);
        check_len(plans.filter(|it| **it != event).count(), EVENTS_MAX)?;
        self.organiser_mut()?.membership_plans.insert(event);
        success()
    }
}
