//! `NoteReversal`: staff record why tickets or money left an order.

use super::service::{Served, at_most, served};
use crate::ids::OrderId;
use crate::rejection::Rejection;
use crate::sale::Sale;

/// Enough for 200 characters of any script.
const NOTE_BYTES_MAX: usize = 800;

impl Sale {
    pub(super) fn note_reversal(&mut self, order: OrderId, index: u32, note: &str) -> Served {
        at_most(note.len(), NOTE_BYTES_MAX)?;
        self.orders.bill(order).ok_or(Rejection::UnknownOrder)?;
        let index = index as usize;
        self.reversals(order)
            .get(index)
            .ok_or(Rejection::UnknownPayment)?;

        self.changing = true;
        self.change_case(order, |case| {
            if let Some(reversal) = case
                .money
                .as_mut()
                .and_then(|it| it.reversals.get_mut(index))
            {
                note.clone_into(&mut reversal.note);
            }
        });
        served()
    }
}
