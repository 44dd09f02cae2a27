//! `DescribeVisitor`: stores a waiting-room visitor's encrypted contact details, to notify them when they are admitted.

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
        let is_waitlisted = match status.turn {
            QueueState::Lobby | QueueState::Admitted { .. } => false,
            QueueState::Waiting { .. } => {
                let (available, _later) = self.tickets_for_visitors(self.now_ms);
                available < u32::from(status.party)
            }
            // A visitor who has finished needs no message.
            QueueState::Served | QueueState::Expired | QueueState::Left | QueueState::Removed { .. } => {
                return success();
            }
        };
        let number = status.number;
        if self.vault.visitor(number).is_some_and(|it| it.envelope.fingerprint == contact.fingerprint) {
            return success();
        }

        self.checks_passed = true;
        self.vault.remove_visitor(number);
        self.store_envelope(partner, Origin::Visitor { number, is_waitlisted }, contact);
        if let QueueState::Admitted { ends_ms, .. } = status.turn {
            self.notify_visitor(number, ends_ms);
        }
        success()
    }
}
