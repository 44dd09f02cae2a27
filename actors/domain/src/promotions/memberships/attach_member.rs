//! `AttachMember`: makes a hold a member's, before it is placed or changed. The node has checked that the cards are valid.

use onsale_core::ids::{HoldId, PartnerId};
use onsale_core::rejection::Rejection;

use super::Member;
use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn attach_member(&mut self, partner: PartnerId, hold: HoldId, member: Option<&Member>) -> CommandResult {
        self.orders.prices().ok_or(Rejection::NoPrices)?;
        if self.seating.hold(hold).is_some() {
            let _own = self.seating.check_hold(hold, partner)?;
        }
        self.put_member_claim(hold, member)?;
        success()
    }
}
