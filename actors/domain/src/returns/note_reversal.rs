//! `NoteReversal`: attaches a staff note to a reversal (a return, refund or cancellation).
//!
//! A note can name a person, so it is kept in the vault and is erased with any other personal data of its order.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::orders::vault::{Envelope, Origin};
use crate::sale::Sale;

impl Sale {
    /// Sets a reversal's note, or removes it if `note` is `None`. Without an index, the note goes on the latest
    /// reversal, unless that already has one.
    pub(crate) fn note_reversal(
        &mut self,
        order: OrderId,
        index: Option<u32>,
        note: Option<&Arc<Envelope>>,
    ) -> CommandResult {
        self.orders.get(order).ok_or(Rejection::UnknownOrder)?;
        let reversals = self.reversals(order);
        let position = index.map_or(reversals.len().saturating_sub(1), |index| index as usize);
        let found = reversals.get(position).filter(|it| index.is_some() || it.note.is_none());
        found.ok_or(Rejection::UnknownPayment)?;
        self.vault.check_all(note.into_iter())?;

        self.put_reversal_note(order, position, note);
        success()
    }

    /// Runs `work`, and puts a note on the first reversal that it adds to an order.
    pub(crate) fn with_reversal_note(
        &mut self,
        order: OrderId,
        note: Option<&Arc<Envelope>>,
        work: impl FnOnce(&mut Sale) -> CommandResult,
    ) -> CommandResult {
        self.vault.check_all(note.into_iter())?;
        let index = self.reversals(order).len();
        let seats = work(self)?;
        self.put_reversal_note(order, index, note);
        Ok(seats)
    }

    fn put_reversal_note(&mut self, order: OrderId, index: usize, note: Option<&Arc<Envelope>>) {
        let partner = self.orders.get(order).map(|it| it.partner);
        let Some((partner, old)) = partner.zip(self.reversals(order).get(index).map(|it| it.note)) else {
            return;
        };
        self.checks_passed = true;
        if let Some(old) = old {
            self.vault.remove(old);
        }
        let number = note.map(|note| self.store_staff_envelope(partner, Origin::Note { order }, note));
        self.change_after_sale_record(order, |record| {
            if let Some(reversal) = record.money.as_mut().and_then(|it| it.reversals.get_mut(index)) {
                reversal.note = number;
            }
        });
    }
}
