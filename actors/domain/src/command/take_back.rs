//! `TakeBack`: the organiser's goodwill. Tickets go back for all that they cost, whatever the policy says, used ones too.

use super::service::Served;
use crate::change::Change;
use crate::ids::OrderId;
use crate::sale::{Rest, Sale};

impl Sale {
    pub(super) fn take_back_tickets(
        &mut self,
        order: OrderId,
        places: &[u16],
        changes: &mut Vec<Change>,
    ) -> Served {
        self.check_unleased(order)?;
        let leaving = self.check_leaving(order, places, Rest::AsItIs)?;
        Ok(self.refund(leaving, changes))
    }
}
