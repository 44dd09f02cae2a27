//! `HoldAddOns`: a partner holds add-ons for the tickets of one of its orders. The hold is then paid like any other.
//!
//! It holds no admission ticket, so it needs no waiting-room pass. `holds/add_ons.rs` has the rules.

use onsale_core::change::Change;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::price::PurchaseOptions;
use onsale_core::rejection::Rejection;

use crate::command::service::CommandResult;
use crate::command::{CommandKind, Request};
use crate::holds::add_ons::PARTY_MAX;
use crate::orders::parties::Party;
use crate::sale::Sale;

pub(crate) struct AddOnHold<'a> {
    pub hold: HoldId,
    pub buyer: BuyerId,
    pub lines: &'a [HoldLine],
    pub options: &'a PurchaseOptions,
}

impl Sale {
    pub(crate) fn hold_add_ons(
        &mut self,
        request: &Request<'_>,
        order: OrderId,
        AddOnHold { hold, buyer, lines, options }: AddOnHold<'_>,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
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

    /// Returns each add-on's section, and how many more the tickets of an order allow, whether or not any are left.
    /// Holds are not counted.
    pub fn add_ons_allowed(&self, order: OrderId) -> Vec<(u16, u32)> {
        if self.inventory().additions.is_empty()
            || self.level < CommandKind::HoldAddOns.about().level
            || self.check_takes_add_ons(order).is_err()
        {
            return Vec::new();
        }
        let alone = [order];
        let orders = self.ticket_book().party_of(order).map_or(&alone[..], |it| &it.orders);
        self.ticket_book().spare_add_ons(orders, &[])
    }

    fn check_takes_add_ons(&self, order: OrderId) -> Result<(), Rejection> {
        let record = self.orders.get(order).ok_or(Rejection::UnknownOrder)?;
        self.orders.check_paid(order, record.partner)?;
        self.check_not_awaiting_group(order)?;
        self.check_unused(order, &[])
    }

    /// Runs `place`, which places the new `hold`, with that hold in the party of `order`.
    pub(crate) fn hold_in_party(
        &mut self,
        order: OrderId,
        hold: HoldId,
        place: impl FnOnce(&mut Sale) -> CommandResult,
    ) -> CommandResult {
        self.check_takes_add_ons(order)?;
        self.seats().check_new_hold_id(hold)?;
        let size = |it: &Party| it.orders.len().saturating_add(it.holds.len());
        if self.ticket_book().party_of(order).map_or(0, size) >= PARTY_MAX {
            return Err(Rejection::TooMuchToKeep { max: PARTY_MAX as u32 });
        }
        // If `place` fails, `settle_add_ons` removes the link before the command ends.
        self.checks_passed = true;
        let links = self.add_on_links();
        let key = links.link_order(order, order);
        links.link_hold(hold, key);
        place(self)
    }
}
