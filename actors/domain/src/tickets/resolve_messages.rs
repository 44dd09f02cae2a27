//! `ResolveMessages`: staff resend or dismiss one undelivered message, or all that have failed.
//!
//! A *destination* is a webhook endpoint, email server or SMS service, and its *position* is its progress through the
//! outbox. A *guest* is an addressee without an order, such as the recipient of a gift.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::command::service::{CommandResult, success};
use crate::orders::outbox::{RETRYING_MAX, UndeliveredMessage};
use crate::orders::vault::{Envelope, Origin, VaultEntry};
use crate::sale::Sale;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Resolution {
    pub destination: String,
    /// `None` selects every failed message.
    pub sequence: Option<u32>,
    pub is_dismissal: bool,
    /// The corrected contact of the message's recipient.
    pub contact: Option<Arc<Envelope>>,
}

stored!(Resolution: destination sequence is_dismissal contact);

impl Sale {
    pub(crate) fn resolve_messages(&mut self, resolution: &Resolution) -> CommandResult {
        let position = self.position(&resolution.destination).ok_or(Rejection::UnknownDestination)?;
        let messages = match resolution.sequence {
            Some(sequence) => Vec::from_iter(self.undelivered(position, sequence)),
            None => {
                // Take only as many as the retry queue has room for.
                let mut failed = self.failed_messages(position);
                failed.truncate(RETRYING_MAX.saturating_sub(position.retrying.len()));
                failed
            }
        };
        if let Some(contact) = &resolution.contact {
            // A contact can be corrected only for a single message. Sequence numbers count from 1.
            let message = resolution.sequence.and(messages.first()).ok_or(Rejection::UnknownOrder)?;
            match self.outbox_entry(message.sequence.saturating_sub(1)) {
                Some(entry) if entry.topic.is_for_guest() => self.correct_guest(entry, contact)?,
                _ => self.correct_contact(message.order.ok_or(Rejection::UnknownOrder)?, contact)?,
            }
        }

        let position = self.after_sale.header.position_mut(&resolution.destination)?;
        if resolution.is_dismissal && resolution.sequence.is_none() {
            position.forget_failed();
            return success();
        }
        for message in messages {
            position.forget(message.sequence);
            if !resolution.is_dismissal {
                position.retry(UndeliveredMessage { attempts: 0, due_ms: 0, ..message });
            }
        }
        success()
    }

    /// Replaces an order's contact without adding a message. An erased contact is not brought back.
    fn correct_contact(&mut self, order: OrderId, contact: &Arc<Envelope>) -> Result<(), Rejection> {
        self.vault.check_new(contact)?;
        let number = self.after_sale_record(order).and_then(|record| record.contact);
        self.replace_contact(order, number.ok_or(Rejection::UnknownOrder)?, contact)
    }

    pub(crate) fn replace_contact(&mut self, order: OrderId, old: u32, new: &Arc<Envelope>) -> Result<(), Rejection> {
        let entry = self.vault.get(old).ok_or(Rejection::UnknownOrder)?;
        let corrected = VaultEntry {
            by_staff: entry.by_staff,
            replaces: Some(old),
            ..VaultEntry::new(entry.partner, Origin::Order { order }, new, self.now_ms)
        };

        self.checks_passed = true;
        let number = self.vault.store(corrected);
        self.change_after_sale_record(order, |record| record.contact = Some(number));
        Ok(())
    }
}
