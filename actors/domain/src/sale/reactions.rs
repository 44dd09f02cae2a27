//! The hooks through which an earlier subject triggers work in later ones, which it may not call directly. `apply`
//! lists the work that follows every command.

mod charge;

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::OrderId;

use crate::command::service::CommandResult;
use crate::money::gift_cards::EntryId;
use crate::orders::season_part::Season;
use crate::orders::vault::Origin;
use crate::sale::Sale;
use crate::tickets::TicketDetails;

impl Sale {
    /// Gives a new order the group, the contact and the holders that were stored for it.
    pub(crate) fn apply_checkout(&mut self, order: OrderId) {
        self.carry_email_changes(order);
        if let Some((partner, name)) = self.contacts().checkout_group(order) {
            // The order stands even if its group has closed. It can still join another.
            let _refusal = self.join_group(partner, order, &name);
        }
        for entry in self.take_checkout(order, |_, _| true) {
            let Origin::Checkout { hold, place, .. } = entry.origin else {
                continue;
            };
            // Ignore details that were stored for a different hold under the same order ID.
            if hold.is_some() && hold != self.orders.get(order).map(|it| it.hold) {
                continue;
            }
            if let Some(position) = place.filter(|_| entry.envelope.has_answers()) {
                if self.orders.check_paid(order, entry.partner).is_ok() {
                    self.store_answers(order, position, &entry.envelope);
                }
                continue;
            }
            if let Some(place) = place.filter(|_| entry.envelope.tags.sends_at_ms.is_some()) {
                if self.orders.check_paid(order, entry.partner).is_ok() && self.vault.check_new(&entry.envelope).is_ok()
                {
                    let origin = Origin::CardRecipient { order, place, is_pending: true };
                    self.store_envelope(entry.partner, origin, &entry.envelope);
                }
                continue;
            }
            // A rejection is harmless: the order is another partner's, or an exchange has kept the ticket's holder.
            let (partner, person) = (entry.partner, Some(&entry.envelope));
            let details = TicketDetails { holder: person, medium: None, by_staff: false };
            let _refusal = match place {
                Some(place) => self.describe_ticket(partner, order, place, details),
                None => self
                    .describe_order(partner, order, person, &String::new())
                    .inspect(|_| self.notify_if_moved(order, entry.at_ms)),
            };
        }
        self.keep_advance_invoice(order);
    }

    /// An unpaid order gave way to another order of its buyer.
    pub(crate) fn on_order_displaced(&mut self, order: OrderId) {
        self.withdraw_from_basket(order);
    }

    /// A checkout without a hold or a payment here can no longer become an order.
    pub(crate) fn on_checkout_forgotten(&mut self, order: OrderId) {
        self.forget_late_part(order);
    }

    pub(crate) fn on_payment_wait_changed(&mut self, order: OrderId) {
        self.announce_basket_payment(order);
    }

    /// A season ticket was refunded outside Onsale.
    pub(crate) fn on_season_refunded_outside(
        &mut self,
        order: OrderId,
        season: Season,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        self.end_refunded_season(order, season, changes)
    }

    pub(crate) fn on_basket_part_sold(&mut self, changes: &mut Vec<Change>) {
        self.retry_lost_trade_ins(changes);
    }

    /// A gift card that paid here has lost its money, or has it back.
    pub(crate) fn on_gift_card_suspension(&mut self, id: EntryId, is_suspended: bool) {
        self.suspend_gift_payment(id, is_suspended);
    }

    /// A restore or a takeover may have lost the end of the log.
    pub(crate) fn on_data_lost(&mut self) {
        if let Some(passes) = &mut self.extensions.saved_passes {
            Arc::make_mut(passes).mark_all_changed(self.now_ms);
        }
        // The lost part of the log may have sent or cancelled the mailings.
        if self.organiser().is_some_and(|it| it.mailings.has_active())
            && let Ok(organiser) = self.organiser_mut()
        {
            organiser.mailings.pause();
        }
    }
}
