//! `NoteReversal`: staff record why tickets or money left an order.
//!
//! A note can name a person, so it is kept in the vault and is erased with any other personal data of its order.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::service::{Served, served};
use crate::ids::OrderId;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::vault::{Envelope, Origin};

impl Sale {
    /// Without an index, it explains the latest reversal, unless that has a note already.
    pub(super) fn note_reversal(
        &mut self,
        order: OrderId,
        index: Option<u32>,
        note: Option<&Arc<Envelope>>,
    ) -> Served {
        self.orders.bill(order).ok_or(Rejection::UnknownOrder)?;
        let reversals = self.reversals(order);
        let at = index.map_or(reversals.len().saturating_sub(1), |index| index as usize);
        let found = reversals
            .get(at)
            .filter(|it| index.is_some() || it.note.is_none());
        found.ok_or(Rejection::UnknownPayment)?;
        self.vault.check_all(note.into_iter())?;

        self.put_reversal_note(order, at, note);
        served()
    }

    /// Runs `work`, and puts a note on the first reversal that it adds to an order.
    pub(super) fn with_reversal_note(
        &mut self,
        order: OrderId,
        note: Option<&Arc<Envelope>>,
        work: impl FnOnce(&mut Sale) -> Served,
    ) -> Served {
        self.vault.check_all(note.into_iter())?;
        let index = self.reversals(order).len();
        let seats = work(self)?;
        self.put_reversal_note(order, index, note);
        Ok(seats)
    }

    fn put_reversal_note(&mut self, order: OrderId, index: usize, note: Option<&Arc<Envelope>>) {
        let partner = self.orders.bill(order).map(|bill| bill.partner);
        let Some((partner, old)) = partner.zip(self.reversals(order).get(index).map(|it| it.note))
        else {
            return;
        };
        self.changing = true;
        if let Some(old) = old {
            self.vault.remove(old);
        }
        let number = note.map(|note| {
            self.keep(
                (partner, true),
                Origin::Note { order },
                note,
                None,
                Vec::new(),
            )
        });
        self.change_case(order, |case| {
            if let Some(reversal) = case
                .money
                .as_mut()
                .and_then(|it| it.reversals.get_mut(index))
            {
                reversal.note = number;
            }
        });
    }

    /// Removes the notes of the orders that these envelopes were given for, and of the orders that they were exchanged for.
    pub(super) fn erase_reversal_notes(&mut self, envelopes: &[u32]) {
        let order_of = |number: &u32| match self.vault.get(*number)?.origin {
            Origin::Order { order }
            | Origin::Ticket { order, .. }
            | Origin::Recipient { order, .. } => Some(order),
            _ => None,
        };
        let mut orders = Vec::from_iter(envelopes.iter().filter_map(order_of));
        let (mut seen, mut notes) = (BTreeSet::new(), Vec::new());
        while let Some(order) = orders.pop() {
            if let Some(case) = self.case(order).filter(|_| seen.insert(order)) {
                orders.extend(case.exchanges.iter().map(|(_, new)| new).chain(&case.heirs));
                notes.extend(self.reversals(order).iter().filter_map(|it| it.note));
            }
        }
        for note in notes {
            self.vault.remove(note);
        }
    }
}
