//! `AskReminder`: subscribes a visitor to a reminder before the sale opens. Subscribing twice yields one reminder.
//!
//! The contact is encrypted, so it is compared by keyed hashes: `tags` of single fields, and a `fingerprint` of all.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::PartnerId;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::orders::vault::{Envelope, Origin, Vault, VaultEntry};
use crate::sale::Sale;
use crate::sale::after_sale::ROWS_MAX;

/// How many of the newest vault entries with the same address are searched for an earlier subscription.
const SEARCH_MAX: usize = 100;
/// How long before the lobby or the sale opens a reminder is sent, unless the policy says when.
const NOTICE_MS: u64 = 15 * 60 * 1000;

impl Sale {
    /// Returns when reminders are sent, and the opening that they announce. Before log level 3 only a policy sets them.
    pub fn reminder_times(&self) -> Option<(u64, u64)> {
        let policy = self.policy();
        if policy.remind_at_ms != 0 {
            return Some((policy.remind_at_ms, policy.opens_at_ms));
        }
        if !self.has(Feature::DefaultReminders) || policy.is_silent {
            return None;
        }
        let plan = self.room().map(|room| room.plan());
        let opens_ms = plan.map(|plan| plan.open_at_ms).max(self.sale_opens_ms())?;
        let first_ms = plan.map_or(opens_ms, |plan| plan.lobby_at_ms);
        Some((first_ms.saturating_sub(NOTICE_MS), opens_ms))
    }

    pub(crate) fn ask_reminder(&mut self, partner: PartnerId, contact: &Arc<Envelope>) -> CommandResult {
        self.vault.check_new(contact)?;
        if self.reminder_times().is_none_or(|(_, opens_ms)| self.now_ms >= opens_ms) {
            return Err(Rejection::NoReminders);
        }
        check_len(self.after_sale.reminders.len(), ROWS_MAX)?;
        // Update an earlier subscription in place. A new one is keyed by the next envelope number.
        let row = match self.earlier_reminder(partner, contact) {
            Some((_, existing)) if existing.fingerprint == contact.fingerprint => return success(),
            Some((row, _)) => row,
            None => self.vault.total_stored().into(),
        };

        self.checks_passed = true;
        let origin = Origin::Reminder { row };
        let replaces = self.after_sale.reminders.get(row).copied();
        let number =
            self.vault.store(VaultEntry { replaces, ..VaultEntry::new(partner, origin, contact, self.now_ms) });
        self.after_sale.reminders.update(row, |it| *it = number);
        success()
    }

    /// Finds the partner's existing reminder for the same addresses, and returns its row and encrypted contact.
    fn earlier_reminder(&self, partner: PartnerId, new: &Envelope) -> Option<(u128, &Envelope)> {
        self.vault.with_same_addresses(partner, new).find_map(|(number, entry)| match entry.origin {
            Origin::Reminder { row } if self.after_sale.reminders.get(row) == Some(&number) => {
                Some((row, &*entry.envelope))
            }
            _ => None,
        })
    }
}

impl Vault {
    /// Returns a partner's recent entries with the email address and phone number of `contact`, newest first.
    pub(crate) fn with_same_addresses(
        &self,
        partner: PartnerId,
        contact: &Envelope,
    ) -> impl Iterator<Item = (u32, &VaultEntry)> + use<'_> {
        let (mail, phone) = (contact.tags.mail, contact.tags.phone);
        // Search by either address. An absent one is 0, so `max` picks one that is present.
        let similar = self.tagged(mail.max(phone), 0).rev().take(SEARCH_MAX);
        similar.filter_map(move |number| Some((number, self.get(number)?))).filter(move |(_, it)| {
            (it.partner, it.envelope.tags.mail, it.envelope.tags.phone) == (partner, mail, phone)
        })
    }
}
