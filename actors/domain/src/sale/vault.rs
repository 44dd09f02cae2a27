//! Connects orders and tickets to the *vault*, which stores personal data in encrypted *envelopes*.

use std::sync::Arc;

use crate::after_sale::{EventStatus, TicketIndexKey};
use crate::bounds::TIME_MAX_MS;
use crate::ids::{OrderId, PartnerId};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::ticket::TicketNumber;
use crate::vault::{Envelope, Origin, Tag, Vault, VaultEntry};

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

    /// Returns the last time from which any retention counts: the event's last date, or the end of a plan's last card.
    pub fn retention_starts_ms(&self, starts_at_ms: u64) -> u64 {
        self.last_date_ms(starts_at_ms).max(self.cards_end_ms())
    }

    /// Returns the time at which an envelope's retention ends.
    pub fn retained_until_ms(&self, entry: &VaultEntry, starts_at_ms: u64) -> u64 {
        let ends_ms = self.last_date_ms(starts_at_ms).max(self.membership_ends_ms(entry.origin));
        self.vault.retained_until_ms(entry, ends_ms)
    }

    /// Returns the envelopes whose retention has ended.
    pub fn overdue_envelopes(&self, starts_at_ms: u64, now_ms: u64) -> impl Iterator<Item = u32> {
        self.vault.overdue(self.last_date_ms(starts_at_ms), now_ms).filter(move |number| {
            let entry = self.vault.get(*number);
            entry.is_some_and(|it| self.vault.retained_until_ms(it, self.membership_ends_ms(it.origin)) <= now_ms)
        })
    }

    /// Returns the event's start, its end or the end of its entry, whichever is last, or 0 if it has no date.
    /// `starts_at_ms` is the start that the cluster map has.
    pub fn last_date_ms(&self, starts_at_ms: u64) -> u64 {
        let postponed_ms = match self.after_sale_header().status {
            EventStatus::Postponed { starts_at_ms, .. } => starts_at_ms,
            EventStatus::AsPlanned | EventStatus::Cancelled => 0,
        };
        let schedule = self.after_sale_header().schedule;
        let entry_rules = self.policy().entry.rules.iter();
        entry_rules
            .flat_map(|rule| [rule.from_ms, rule.until_ms])
            .filter(|at_ms| *at_ms < TIME_MAX_MS)
            .chain(schedule.and_then(|it| it.explicit_end_ms()))
            .chain([postponed_ms, self.policy().starts_at_ms])
            .fold(starts_at_ms, u64::max)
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
