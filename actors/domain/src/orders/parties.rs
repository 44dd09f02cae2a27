//! Finds an order's *party*: the order with the tickets, and those with the add-ons that were bought for them later.

pub(crate) mod links;

pub use links::AddOnLinks;
use links::Party;
use onsale_core::ids::OrderId;

use crate::sale::Sale;

impl Sale {
    /// Returns the other paid orders of an order's party, oldest first.
    pub fn party_orders(&self, order: OrderId) -> Vec<OrderId> {
        let all = self.party_of(order).into_iter().flat_map(|it| &it.orders);
        all.copied().filter(|it| *it != order).collect()
    }

    pub(crate) fn party_of(&self, order: OrderId) -> Option<&Party> {
        let links = self.extensions.add_ons.as_ref()?;
        links.parties.get(links.orders.get(&order)?)
    }
}
