//! `DescribeVisitor`: stores a waiting-room visitor's contact details, to notify them when they are admitted.

use std::sync::Arc;

use super::service::{SeatsResult, no_seats};
use crate::ids::{PartnerId, VisitorId};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::vault::{Envelope, Origin};
use crate::waiting_room::Turn;

impl Sale {
    pub(super) fn describe_visitor(
        &mut self,
        partner: PartnerId,
        visitor: VisitorId,
        contact: &Arc<Envelope>,
    ) -> SeatsResult {
        self.vault.check_new(contact)?;
        let room = self.room.as_ref().ok_or(Rejection::NoRoom)?;
        let status = room
            .status(visitor, partner)
            .ok_or(Rejection::UnknownVisitor)?;
        if status.partner != partner {
            return Err(Rejection::VisitorOfAnotherPartner);
        }
        let is_waitlisted = match status.turn {
            Turn::Lobby | Turn::Admitted { .. } => false,
            Turn::Waiting { .. } => self.tickets_left(self.now_ms).0 < u32::from(status.party),
            Turn::Served | Turn::Expired | Turn::Left | Turn::Removed { .. } => return no_seats(),
        };
        let number = status.number;
        let existing = self.vault.visitor(number);
        if existing.is_some_and(|it| it.envelope.print == contact.print) {
            return no_seats();
        }

        self.changing = true;
        self.vault.remove_visitor(number);
        let origin = Origin::Visitor {
            number,
            is_waitlisted,
        };
        self.store_envelope((partner, false), origin, contact, None, Vec::new());
        if let Turn::Admitted { ends_ms, .. } = status.turn {
            self.notify_visitor(number, ends_ms);
        }
        no_seats()
    }
}
