//! `DescribeVisitor`: a visitor of the waiting room gets a contact, which is notified when the visitor is admitted.

use std::sync::Arc;

use super::service::{Served, served};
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
    ) -> Served {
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
            Turn::Served | Turn::Expired | Turn::Left | Turn::Removed { .. } => return served(),
        };
        let number = status.number;
        let known = self.vault.visitor(number);
        if known.is_some_and(|known| known.envelope.print == contact.print) {
            return served();
        }

        self.changing = true;
        self.vault.remove_visitor(number);
        let origin = Origin::Visitor {
            number,
            is_waitlisted,
        };
        self.keep((partner, false), origin, contact, None, Vec::new());
        if let Turn::Admitted { ends_ms, .. } = status.turn {
            self.notify_visitor(number, ends_ms);
        }
        served()
    }
}
