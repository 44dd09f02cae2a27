//! `NotePayment`: records a status update for an open payment that involves no money. A late update is ignored.
//!
//! A payment's `lapsed` holds the seats and price of its expired hold, which late money can still buy.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::orders::{Payment, Stage};
use onsale_core::price::ShortString;
use onsale_core::stored;

use crate::command::service::{CommandResult, check_texts, success};
use crate::sale::Sale;
use crate::sale::after_sale::TEXT_MAX;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PaymentNote {
    /// The buyer has finished, and the money is on its way.
    Pending,
    /// The provider did not take the money. If that is final, `ClosePayment` follows.
    Refused { reason: String },
    /// The buyer wants to pay for the hold in another way. Money that still arrives is refunded.
    Abandoned,
}

stored!(PaymentNote: 1 Pending, 2 Refused { reason }, 3 Abandoned);

impl PaymentNote {
    /// Shortens a provider's reason, and drops email addresses from it, because an erasure would not find them.
    pub fn refused(reason: &str) -> PaymentNote {
        let words = reason.split_whitespace().filter(|word| !word.contains('@'));
        let mut reason = Vec::from_iter(words).join(" ");
        while reason.len() > TEXT_MAX {
            reason.pop();
        }
        PaymentNote::Refused { reason }
    }
}

impl Sale {
    pub(crate) fn note_payment(
        &mut self,
        order: OrderId,
        provider: ShortString,
        note: &PaymentNote,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        if let PaymentNote::Refused { reason } = note {
            check_texts([reason])?;
        }
        if *note == PaymentNote::Abandoned && self.payment(order).is_some_and(|it| it.is_transfer_at(provider)) {
            self.abandon_transfer(order, changes);
            return success();
        }
        // Only the provider of an open, unpaid payment can update it. A bank transfer has no such provider.
        let applies =
            |it: &&Payment| it.is_open && it.provider == provider && it.stage != Stage::Paid && it.transfer().is_none();
        let Some(payment) = self.payment(order).filter(applies).cloned() else {
            return success();
        };
        if let (PaymentNote::Pending, Some(lapsed)) = (note, &payment.lapsed) {
            self.await_shared(payment.hold, &lapsed.price)?;
        }

        self.checks_passed = true;
        match note {
            PaymentNote::Refused { reason } => self
                .edit_orders()
                .change_payment(order, |it| it.details.get_or_insert_default().refusal.clone_from(reason)),
            PaymentNote::Pending if !payment.is_pending() => self.note_pending(&payment, changes),
            PaymentNote::Abandoned if payment.stage == Stage::Awaiting && !payment.is_pending() => {
                self.edit_orders().change_payment(order, |it| it.stage = Stage::Over);
                self.drop_if_abandoned(order);
            }
            PaymentNote::Pending | PaymentNote::Abandoned => {}
        }
        success()
    }

    fn note_pending(&mut self, payment: &Payment, changes: &mut Vec<Change>) {
        // A buyer may finish just as the hold expires, so try to restore an expired hold.
        let keeps_seats = self.now_ms < payment.keep_until_ms()
            && match &payment.lapsed {
                Some(lapsed) => self.restore_hold(payment, lapsed, changes).is_some(),
                None => payment.stage == Stage::Awaiting,
            };
        self.edit_orders().change_payment(payment.order, |it| {
            it.details.get_or_insert_default().is_pending = true;
            if keeps_seats {
                (it.stage, it.lapsed) = (Stage::Awaiting, None);
            }
        });
        // Beyond the caps, the hold expires as usual, and the money buys its seats if they are still available.
        let hold = self.seating.hold(payment.hold);
        if keeps_seats && hold.is_some_and(|hold| self.may_wait(payment.order, hold)) {
            self.start_wait(payment.order, None, changes);
        }
    }
}
