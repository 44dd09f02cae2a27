//! Connects orders and tickets to the *vault*, which stores personal data in encrypted *envelopes*.

use std::sync::Arc;

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;

use crate::orders::TicketIndexKey;
use crate::orders::vault::{Envelope, Origin, Tag, Vault, VaultEntry};
use crate::sale::Sale;

impl Sale {
    pub fn vault(&self) -> &Vault {
        &self.vault
    }

    /// Returns the buyer's contact details, unless they are missing or erased.
    pub fn contact(&self, order: OrderId) -> Option<&Arc<Envelope>> {
        self.vault.envelope(self.after_sale_record(order)?.contact)
    }

    /// Returns the details of the ticket's holder, unless they are missing or erased.
    pub fn holder(&self, ticket: TicketNumber) -> Option<&Arc<Envelope>> {
        self.vault.envelope(self.ticket_record(ticket)?.holder)
    }

    /// Returns the tickets whose holder matches `tag`, a keyed hash of a value such as a document number.
    pub fn tickets_by_holder(&self, tag: Tag) -> impl Iterator<Item = TicketNumber> {
        let envelopes = self.vault.tagged(tag, 0);
        envelopes.flat_map(|number| self.tickets_indexed_under(TicketIndexKey::Holder(number), TicketNumber::default()))
    }

    /// Checks the envelope of a new holder.
    pub(crate) fn check_holder(&self, holder: &Envelope) -> Result<(), Rejection> {
        self.vault.check_new(holder)?;
        if self.vault.terms().real_names && holder.tags.document == 0 {
            return Err(Rejection::DocumentNeeded);
        }
        Ok(())
    }

    /// Stores an envelope in the vault and returns its number. It is linked to the envelope that it replaces, unless
    /// that one belongs to another person.
    pub(crate) fn store_envelope(
        &mut self,
        (partner, by_staff): (PartnerId, bool),
        origin: Origin,
        envelope: &Arc<Envelope>,
        replaces: Option<u32>,
        counted: Vec<Tag>,
    ) -> u32 {
        let old = self.vault.envelope(replaces);
        // `subject` identifies the person, and is 0 if they are unknown.
        let is_same = old.is_some_and(|old| [0, envelope.tags.subject].contains(&old.tags.subject));
        self.vault.push(Some(VaultEntry {
            envelope: Arc::clone(envelope),
            partner,
            by_staff,
            origin,
            replaces: replaces.filter(|_| is_same),
            at_ms: self.now_ms,
            counted,
            misses: 0,
            missed_ms: 0,
        }))
    }
}
