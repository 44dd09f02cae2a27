//! `DescribeVisitor`: stores a waiting-room visitor's contact details, to notify them when they are admitted.
//!
//! A visitor's `turn` is their state in the waiting room. An *envelope* is an encrypted record of personal data in the
//! sale's vault. Its `tags` are keyed hashes of single fields (0 if absent), and `fingerprint` is a hash of all its
//! contents.

use std::sync::Arc;

use onsale_core::ids::{PartnerId, VisitorId};
use onsale_core::rejection::Rejection;
use onsale_core::waiting_room::QueueState;

use crate::command::service::{CommandResult, success};
use crate::orders::vault::{Envelope, Origin};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn describe_visitor(
        &mut self,
        partner: PartnerId,
        visitor: VisitorId,
        contact: &Arc<Envelope>,
    ) -> CommandResult {
        self.vault.check_new(contact)?;
        let room = self.room.as_ref().ok_or(Rejection::NoRoom)?;
        let status = room.status(visitor, partner).ok_or(Rejection::UnknownVisitor)?;
        if status.partner != partner {
            return Err(Rejection::VisitorOfAnotherPartner);
        }
        // A visitor is waitlisted if too few tickets are on sale for their party. One who has finished needs no
        // message.
        let is_waitlisted = match status.turn {
            QueueState::Lobby | QueueState::Admitted { .. } => false,
            QueueState::Waiting { .. } => self.tickets_for_visitors(self.now_ms).0 < u32::from(status.party),
            QueueState::Served | QueueState::Expired | QueueState::Left | QueueState::Removed { .. } => {
                return success();
            }
        };
        let number = status.number;
        let existing = self.vault.visitor(number);
        if existing.is_some_and(|it| it.envelope.fingerprint == contact.fingerprint) {
            return success();
        }

        self.checks_passed = true;
        self.vault.remove_visitor(number);
        let origin = Origin::Visitor { number, is_waitlisted };
        self.store_envelope(partner, origin, contact);
        if let QueueState::Admitted { ends_ms, .. } = status.turn {
            self.notify_visitor(number, ends_ms);
        }
        success()
    }
}
