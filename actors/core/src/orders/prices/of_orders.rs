//! The prices of orders, in an array indexed by order number. Each order's record has that number, so no hash index is
//! needed.

use std::sync::Arc;

use crate::collections::Slab;
use crate::ids::OrderId;
use crate::price::Price;
use crate::seating::SoldNumber;

/// An order without a price has a vacant slot, or none if no later order has a price.
#[derive(Clone, Debug, Default)]
pub(super) struct OrderPrices(Slab<Arc<Price>>);

impl OrderPrices {
    pub(super) fn is_empty(&self) -> bool {
        self.0.len() == 0
    }

    #[inline]
    pub(super) fn get(&self, sold: SoldNumber) -> Option<&Arc<Price>> {
        let (_, price) = self.0.get(sold.index() as usize)?.as_ref()?;
        Some(price)
    }

    pub(super) fn get_mut(&mut self, sold: SoldNumber) -> Option<&mut Arc<Price>> {
        let (_, price) = self.0.get_mut(sold.index() as usize)?.as_mut()?;
        Some(price)
    }

    #[inline]
    pub(super) fn insert(&mut self, sold: SoldNumber, order: OrderId, price: Arc<Price>) {
        let at = sold.index() as usize;
        while self.0.len() < at {
            self.0.push(None);
        }
        match self.0.get_mut(at) {
            Some(slot) => *slot = Some((order.0, price)),
            None => self.0.push(Some((order.0, price))),
        }
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (OrderId, &Arc<Price>)> {
        let prices = self.0.iter().flatten();
        prices.map(|(id, price)| (OrderId(*id), price))
    }
}
