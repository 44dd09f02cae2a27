//! `HoldAddOns`: a partner holds add-ons for the tickets of one of its orders. The hold is then paid like any other.
//!
//! It takes no admission, so it needs no waiting-room pass. `add_ons.rs` has the rules.

use super::service::SeatsResult;
use super::{HoldLine, PlaceHold, Request};
use crate::change::Change;
use crate::ids::{BuyerId, HoldId, OrderId};
use crate::price::PurchaseOptions;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn hold_add_ons(
        &mut self,
        request: &Request<'_>,
        (order, hold, buyer): (OrderId, HoldId, BuyerId),
        lines: &[HoldLine],
        options: &PurchaseOptions,
        changes: &mut Vec<Change>,
    ) -> SeatsResult {
        self.orders.check_paid(order, request.partner)?;
        let is_add_on =
            |line: &HoldLine| matches!(line, HoldLine::General { section, .. } if self.seating.is_add_on(*section));
        if !lines.iter().all(is_add_on) {
            return Err(Rejection::NoSuchSeats);
        }
        let cmd =
            PlaceHold { hold, buyer, ttl_ms: 0, lines, seats: &[], sections: &[], token: None, options: Some(options) };
        self.hold_in_party(order, hold, |sale| Ok(sale.place_hold(request, &cmd, changes)?.seats))
    }
}
