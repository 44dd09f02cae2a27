//! `ChangeMemberships`: makes an event a membership plan or changes its terms, or changes the dates of cards.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;

use crate::command::service::{CommandResult, check_len, success};
use crate::promotions::memberships::{CardChange, MembershipChange};
use crate::sale::Sale;

const CARDS_MAX: usize = 1_000;

impl Sale {
    pub(crate) fn change_memberships(&mut self, change: &MembershipChange) -> CommandResult {
        let is_plan = self.membership_plan().is_some();
        match change {
            MembershipChange::Plan { plan } => {
                // Tickets that were sold as something else must not become cards.
                if !plan.is_valid() || !is_plan && self.orders_placed() > 0 || self.kind().is_extra() {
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
                let changed = self.change_cards(cards);
                // An import sends no emails.
                if matches!(change, MembershipChange::Cards { .. }) {
                    self.announce_tickets(changed);
                } else {
                    for (order, _) in changed {
                        self.mark_passes_changed(order);
                    }
                }
            }
        }
        success()
    }

    /// Returns the cards whose periods have changed, by order.
    fn change_cards(&mut self, cards: &[CardChange]) -> Vec<(OrderId, Vec<Ticket>)> {
        let mut changed = BTreeMap::<OrderId, Vec<Ticket>>::new();
        for card in cards {
            let ticket = self.ticket_book().ticket_of(card.order, card.place).ok();
            let before = ticket.map(|it| self.describe(&it).times);
            self.change_member_card(card);
            if let Some(ticket) = ticket.filter(|it| Some(self.describe(it).times) != before) {
                changed.entry(card.order).or_default().push(ticket);
            }
        }
        changed.into_iter().collect()
    }
}
