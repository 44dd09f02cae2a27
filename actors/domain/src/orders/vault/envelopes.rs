//! Connects orders and tickets to the *vault*, which stores personal data in encrypted *envelopes*.

use std::sync::Arc;

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;

use crate::orders::TicketIndexKey;
use crate::orders::vault::{Envelope, Origin, Tag, Vault, VaultEntry};
use crate::sale::Sale;

impl VaultEntry {
    pub(crate) fn new(partner: PartnerId, origin: Origin, envelope: &Arc<Envelope>, at_ms: u64) -> VaultEntry {
        VaultEntry {
            envelope: Arc::clone(envelope),
            partner,
            by_staff: false,
            origin,
            replaces: None,
            at_ms,
            counted: Vec::new(),
            misses: 0,
            missed_ms: 0,
        }
    }
}

impl Vault {
    /// Adds an entry and returns its number. It stays linked to the one that it replaces, unless that is another
    /// person's.
    pub(crate) fn store(&mut self, mut entry: VaultEntry) -> u32 {
        // `subject` identifies the person, and is 0 if they are unknown.
        let is_other_person = |old: Tag| old != 0 && old != entry.envelope.tags.subject;
        if self.envelope(entry.replaces).is_none_or(|old| is_other_person(old.tags.subject)) {
            entry.replaces = None;
        }
        self.push(Some(entry))
    }

    pub(crate) fn check_holder(&self, holder: &Envelope) -> Result<(), Rejection> {
        self.check_new(holder)?;
        if self.terms().real_names && holder.tags.document == 0 {
            return Err(Rejection::DocumentNeeded);
        }
        Ok(())
    }
}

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

    /// Stores an envelope that a partner or its buyer has entered, and returns its number.
    pub(crate) fn store_envelope(&mut self, partner: PartnerId, origin: Origin, envelope: &Arc<Envelope>) -> u32 {
        self.vault.store(VaultEntry::new(partner, origin, envelope, self.now_ms))
    }

    /// Works like `store_envelope` for one that staff have entered.
    pub(crate) fn store_staff_envelope(&mut self, partner: PartnerId, origin: Origin, envelope: &Arc<Envelope>) -> u32 {
        self.vault.store(VaultEntry { by_staff: true, ..VaultEntry::new(partner, origin, envelope, self.now_ms) })
    }
}
