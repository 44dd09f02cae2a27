//! `EndGift`: the giver recalls a gift, or its recipient declines it or gives it back. The ticket is the buyer's again.
//!
//! The transfer policy does not apply, because a stricter one must not separate a ticket from its refund.

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;

use crate::command::service::{CommandResult, success};
use crate::event::policy::TransferPolicy;
use crate::orders::gifts::Gift;
use crate::orders::outbox::{CodeChange, OutboxTopic};
use crate::orders::vault::{Origin, VaultEntry};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn end_gift(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        gift: u32,
        by_giver: bool,
    ) -> CommandResult {
        let (ticket, gift) = self.check_end_gift(partner, order, place, gift, by_giver, self.now_ms)?;

        self.checks_passed = true;
        let restored_holder = self.holder_before_gift(&ticket);
        let (mut recipient, mut holder) = (None, None);
        self.after_sale.ticket_records.update(ticket.number, |record| {
            recipient = record.recipient.take();
            if record.is_given {
                holder = core::mem::replace(&mut record.holder, restored_holder);
                (record.medium, record.offer, record.is_given) = (String::new(), None, false);
            }
        });
        // The recipient's personal data must not pass to the buyer with the ticket.
        for number in recipient.into_iter().chain(holder) {
            self.vault.remove(number);
        }
        if !by_giver {
            self.notify(order, OutboxTopic::GiftCameBack { place });
        }
        if gift.is_pending {
            self.mark_order_changed(order);
        } else {
            self.reissue(&ticket, CodeChange::Replaced);
            self.apply_cards(order);
        }
        success()
    }

    /// Returns the holder whom the buyer had named, unless their document is on another ticket by now.
    fn holder_before_gift(&self, ticket: &Ticket) -> Option<u32> {
        let (order, place) = (ticket.order, ticket.number.place);
        let current = self.ticket_record(ticket.number)?.holder;
        // Follow the chain of holders from the oldest entry, up to the first gift.
        let mut named = None;
        for number in self.vault.of_order(order) {
            let entry = self.vault.get(number)?;
            // A transfer stores its holder directly before its recipient.
            let next = self.vault.get(number.saturating_add(1)).filter(|it| it.at_ms == entry.at_ms);
            let is_recipient = |entry: &VaultEntry| entry.origin == Origin::Recipient { order, place };
            if is_recipient(entry) || next.is_some_and(is_recipient) || Some(number) == current {
                break;
            }
            if entry.origin == (Origin::Ticket { order, place }) && entry.replaces == named {
                named = Some(number);
            }
        }
        let holder = self.vault.envelope(named)?;
        named.filter(|_| self.check_document(ticket, holder).is_ok())
    }

    pub fn check_end_gift(
        &self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        gift: u32,
        by_giver: bool,
        now_ms: u64,
    ) -> Result<(Ticket, Gift), Rejection> {
        let (ticket, gift) = self.ticket_book().check_gift(partner, order, place, gift)?;
        if gift.is_pending {
            return Ok((ticket, gift));
        }
        // A recipient without a contact never hears of a new date, so the refund would be lost to both.
        let is_refund_stranded = self.recipient(ticket.number).is_none() && self.has_full_refund(order, now_ms);
        if by_giver && !is_refund_stranded {
            return Err(Rejection::TicketGivenAway);
        }
        self.check_transferable(partner, order, place, TransferPolicy::None)?;
        Ok((ticket, gift))
    }
}
