//! Finds the recipients of sold gift cards, and those whose email is due.
//!
//! The schedule is part of the recipient's vault entry, so erasing the entry also cancels its email.

use onsale_core::ids::OrderId;

use super::{Origin, Vault, VaultEntry};

impl VaultEntry {
    /// Returns the order and the place of the gift card, if the entry has its recipient.
    pub fn addressed_card(&self) -> Option<(OrderId, u16)> {
        match self.origin {
            Origin::CardRecipient { order, place, .. } => Some((order, place)),
            _ => None,
        }
    }

    /// Returns the time of sending, if the entry has a recipient who still waits for a card.
    pub fn card_due_ms(&self) -> Option<u64> {
        self.envelope.tags.sends_at_ms.filter(|_| matches!(self.origin, Origin::CardRecipient { is_pending: true, .. }))
    }
}

impl Vault {
    pub fn card_recipient(&self, order: OrderId, place: u16) -> Option<&VaultEntry> {
        let mut entries = self.of_order(order).filter_map(|number| self.get(number));
        entries.find(|it| it.addressed_card() == Some((order, place)))
    }

    #[inline]
    pub(crate) fn has_due_card(&self, now_ms: u64) -> bool {
        self.pending_cards.first().is_some_and(|(at_ms, _)| *at_ms <= now_ms)
    }

    /// Marks the next card that is due as handled, and returns its order and its place.
    pub(crate) fn take_due_card(&mut self, now_ms: u64) -> Option<(OrderId, u16)> {
        if !self.has_due_card(now_ms) {
            return None;
        }
        let (_, number) = self.pending_cards.pop_first()?;
        let (order, place) = self.get(number)?.addressed_card()?;
        self.set_origin(number, Origin::CardRecipient { order, place, is_pending: false });
        Some((order, place))
    }
}
