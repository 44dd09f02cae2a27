//! `RemoveVisitor`: removes a visitor from the waiting room, with a reason code that the visitor is shown.

use onsale_core::ids::{PartnerId, VisitorId};
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn remove_visitor(
        &mut self,
        visitor: VisitorId,
        partner: Option<PartnerId>,
        reason: u32,
    ) -> Result<Done, Rejection> {
        self.update_room(|room, now_ms| room.remove(visitor, partner, reason, now_ms))
    }
}
