//! `HoldForOrder`: works like `HoldAtCounter`, for a cart whose add-ons may rely on the tickets of any partner's order.

use onsale_core::change::Change;
use onsale_core::ids::{HoldId, OrderId};

use crate::command::Request;
use crate::command::service::CommandResult;
use crate::holds::cart::CounterCart;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn hold_for_order(
        &mut self,
        request: &Request<'_>,
        order: OrderId,
        hold: HoldId,
        cart: &CounterCart,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        // A cart that replaces a live hold keeps that hold's ID, and so stays with the order that it had.
        self.hold_in_party(order, hold, |sale| sale.hold_at_counter(request, hold, cart, changes))
    }
}
