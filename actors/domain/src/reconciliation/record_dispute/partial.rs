//! Settles a dispute that is lost for a part of its charge, when the sale can no longer be undone.
//!
//! Cancelling the tickets would refund the rest of their price, although they were used or their terms refund less.
//! So they stay valid, and the disputed money is treated like a partial refund that was made at the provider.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeDisposition, Dispute, DisputeStage, Payment};
use onsale_core::ticket::Ticket;

use crate::command::service::CommandResult;
use crate::money::ledger::Cause;
use crate::orders::TicketRecord;
use crate::orders::season_part::SeasonStatus;
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;
use crate::sale::parts::Commitments;

impl Sale {
    /// Returns whether a dispute is lost, but leaves money that pays for a ticket which cannot be returned.
    pub(super) fn sale_survives(&self, order: OrderId, index: usize, dispute: Dispute) -> bool {
        if !self.has(Feature::PartialDisputes) || dispute.stage != DisputeStage::Lost {
            return false;
        }
        let paying = self.order_book().charge_at(order, index).filter(|it| it.disposition == ChargeDisposition::Pays);
        let Some(mut charge) = paying.cloned() else {
            return false;
        };
        charge.lose_in_part(dispute, self.now_ms);
        charge.refunded() < charge.money.amount
            && self.payment(order).map_or(0, Payment::refundable) > 0
            && (self.commitments().pays_for_other_events(order) || self.pays_for_spent_ticket(order))
    }

    /// A ticket whose time has come counts too, because not every venue scans.
    fn pays_for_spent_ticket(&self, payment: OrderId) -> bool {
        let is_spent = |ticket: Ticket| {
            self.ticket_record(ticket.number).is_some_and(TicketRecord::has_entered)
                || (1..=self.now_ms).contains(&self.ticket_starts_ms(&ticket))
                || !self.has_free_return(&ticket, self.now_ms)
        };
        let funded = self.order_book().amounts_paid_by(payment, &self.order_book().orders_funded_by(payment));
        !self.sells_gift_cards() && funded.iter().filter_map(|(id, _)| self.tickets(*id).ok()).flatten().any(is_spent)
    }

    pub(super) fn lose_in_part(
        &mut self,
        order: OrderId,
        index: usize,
        dispute: Dispute,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        self.checks_passed = true;
        // Other events unblock their tickets, as they do after a win.
        self.dispute_season(order, DisputeStage::Won);
        self.dispute_loans(order, DisputeStage::Won);
        let now_ms = self.now_ms;
        self.change_payments_and_draft(order, |payments| {
            payments.update_charge(order, index, |charge| charge.lose_in_part(dispute, now_ms))
        });
        for id in self.order_book().orders_funded_by(order) {
            if id == order || self.is_paid(id) {
                self.announce_payment_change(id);
            }
        }
        self.post(Cause::Dispute, order);
        self.assign_advance(order, index, changes)
    }
}

impl Commitments<'_> {
    /// Returns whether a payment pays for tickets whose scans this event does not see.
    fn pays_for_other_events(self, order: OrderId) -> bool {
        self.season(order).is_some_and(|it| it.standing == SeasonStatus::Sold && !it.is_refunded())
            || self.book.lent(FundSource::Payment { order }) > 0
    }
}
