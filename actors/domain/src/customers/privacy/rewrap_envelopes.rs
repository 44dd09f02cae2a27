//! `RewrapEnvelopes`: replaces the wrapped data keys of encrypted personal data after a rotation of the master key.
//!
//! It counts as an erasure, so that every node rewrites or deletes the files that contain the old keys.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::administration::import::Item;
use crate::command::service::{CommandResult, check_len, success};
use crate::orders::vault::{ENVELOPES_PER_COMMAND_MAX, Envelope};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn rewrap_envelopes(&mut self, keys: &[((u32, u128), Vec<u8>)]) -> CommandResult {
        check_len(keys.len(), ENVELOPES_PER_COMMAND_MAX)?;

        self.checks_passed = true;
        for ((number, fingerprint), key) in keys {
            self.vault.rewrap(*number, *fingerprint, key);
        }
        // An empty erasure still has the files rewritten.
        self.vault.erase(&[]);
        success()
    }

    /// Counts the envelopes by the master key that opens them. Those of an unfinished exchange or import count too,
    /// although they can be rewrapped only once they are in the vault.
    pub fn envelopes_by_key(&self) -> BTreeMap<u64, u32> {
        let mut counts = self.vault.counts_by_master_key().clone();
        let mut count = |envelope: Option<&Arc<Envelope>>| {
            if let Some(envelope) = envelope {
                let count = counts.entry(envelope.key_id()).or_default();
                *count = count.saturating_add(1);
            }
        };
        for rebooking in &self.after_sale_header().rebookings {
            count(rebooking.contact.as_ref());
            count(rebooking.trade_in.note.as_ref());
            for (_, holder) in &rebooking.holders {
                count(holder.as_ref());
            }
        }
        for item in self.after_sale_header().imports.staged_items() {
            match item {
                Item::Order { order } => count(order.contact.as_ref()),
                Item::Holder { holder, .. } => count(Some(holder)),
                Item::Voucher { .. } | Item::Block { .. } => {}
            }
        }
        counts
    }
}
