//! `ChangeMemberships`: makes an event a membership plan or changes its terms, or changes the dates of cards.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::promotions::memberships::MembershipChange;
use crate::sale::Sale;

const CARDS_MAX: usize = 1_000;

impl Sale {
    pub(crate) fn change_memberships(&mut self, change: &MembershipChange) -> CommandResult {
        let is_plan = self.membership_plan().is_some();
        match change {
            MembershipChange::Plan { plan } => {
                // Tickets that were sold as something else must not become cards.
                if !plan.is_valid() || !is_plan && self.orders_placed() > 0 || self.donation_terms().is_some() {
                    return Err(Rejection::RulesInvalid);
                }
                self.memberships_mut().plan = Some(Arc::clone(plan));
                if !is_plan {
                    self.skip_todays_reminders();
                }
            }
            MembershipChange::Cards { cards } | MembershipChange::ImportedDates { cards, .. } => {
                check_len(cards.len(), CARDS_MAX)?;
                if !is_plan || cards.iter().filter_map(|it| it.period).any(|it| it.first > it.last) {
                    return Err(Rejection::RulesInvalid);
                }
                if let MembershipChange::ImportedDates { import, .. } = change
                    && self.has(Feature::UndoneCardDates)
                {
                    self.record_redatings(*import, cards);
                }
                for card in cards {
                    self.change_member_card(card);
                }
            }
        }
        success()
    }
}
