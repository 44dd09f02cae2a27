//! Finds the answers to an event's questions, and carries them through exchanges.
//!
//! The answers for one *position* share an envelope. Position 0 is the whole order, and its tickets count from 1. The
//! vault stores such an envelope as a note of the order, so it belongs to the buyer even after a gift.

use std::sync::Arc;

use onsale_core::ids::OrderId;

use crate::event::questions::{WHOLE_ORDER, position_of};
use crate::orders::vault::{Envelope, Origin, VaultEntry};
use crate::sale::Sale;

impl VaultEntry {
    /// Returns the order and the position, if the entry has the answers of a placed order.
    pub fn answered(&self) -> Option<(OrderId, u16)> {
        match self.origin {
            Origin::Note { order } => Some((order, self.envelope.tags.answers_at?)),
            _ => None,
        }
    }
}

impl Sale {
    pub fn answers_at(&self, order: OrderId, position: u16) -> Option<&Arc<Envelope>> {
        self.vault.envelope(self.vault.latest_answers(order, position))
    }

    /// Returns the answers for an order and its remaining tickets, by position.
    pub fn answers(&self, order: OrderId) -> Vec<(u16, Arc<Envelope>)> {
        let positions = self.answer_positions(order, &[]).into_iter();
        positions.filter_map(|at| Some((at, Arc::clone(self.answers_at(order, at)?)))).collect()
    }

    /// Returns what follows the holders in a `StageExchange`: the order's answers, and then those of each ticket.
    pub fn answers_for_exchange(&self, order: OrderId, places: &[u16]) -> Vec<Option<Arc<Envelope>>> {
        self.answer_positions(order, places).into_iter().map(|at| self.answers_at(order, at).cloned()).collect()
    }

    /// Without `places`, covers all tickets. Returns nothing if the event has no answers.
    fn answer_positions(&self, order: OrderId, places: &[u16]) -> Vec<u16> {
        if !self.vault.has_answers() {
            return Vec::new();
        }
        let tickets = self.tickets(order).unwrap_or_default();
        let all = tickets.iter().map(|ticket| ticket.number.place);
        let chosen = all.filter(|place| places.is_empty() || places.contains(place));
        [WHOLE_ORDER].into_iter().chain(chosen.map(position_of)).collect()
    }

    /// Replaces the answers at a position. Answers that the vault refuses are dropped.
    pub(crate) fn store_answers(&mut self, order: OrderId, position: u16, answers: &Envelope) {
        let old = self.vault.latest_answers(order, position);
        let is_same = self.vault.envelope(old).is_some_and(|it| it.fingerprint == answers.fingerprint);
        if let Some(partner) = self.orders.get(order).map(|it| it.partner)
            && answers.has_answers()
            && !is_same
            && self.vault.check_new(answers).is_ok()
        {
            let mut envelope = answers.clone();
            envelope.tags.answers_at = Some(position);
            let entry = VaultEntry::new(partner, Origin::Note { order }, &Arc::new(envelope), self.now_ms);
            self.vault.store(VaultEntry { replaces: old, ..entry });
        }
    }

    /// Gives a new order the result of `answers_for_exchange`. `types` are those of the old tickets, which are paired
    /// with the new ones by type, and otherwise in order.
    pub(crate) fn inherit_answers(&mut self, order: OrderId, types: &[String], answers: &[Option<Arc<Envelope>>]) {
        let Some((of_order, of_tickets)) = answers.split_first() else {
            return;
        };
        let mut new = self.tickets(order).unwrap_or_default();
        let (mut pairs, mut others) = (vec![(WHOLE_ORDER, of_order)], Vec::new());
        for (kind, answers) in types.iter().zip(of_tickets) {
            match new.iter().position(|it| self.ticket_class(it).kind == kind) {
                Some(at) => pairs.push((position_of(new.remove(at).number.place), answers)),
                None => others.push(answers),
            }
        }
        pairs.extend(new.iter().map(|it| position_of(it.number.place)).zip(others));
        for (position, answers) in pairs {
            if let Some(answers) = answers {
                self.store_answers(order, position, answers);
            }
        }
    }
}
