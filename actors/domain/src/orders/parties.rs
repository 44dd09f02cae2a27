//! Finds an order's *party*: the order with the tickets, and those with the add-ons that were bought for them later.

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::ids::{HoldId, OrderId};
use onsale_core::stored;

use crate::sale::Sale;
use crate::sale::parts::TicketBook;

impl Sale {
    /// Returns the other paid orders of an order's party, oldest first.
    pub fn party_orders(&self, order: OrderId) -> Vec<OrderId> {
        self.ticket_book()
            .party_of(order)
            .into_iter()
            .flat_map(|it| &it.orders)
            .copied()
            .filter(|it| *it != order)
            .collect()
    }
}

impl<'a> TicketBook<'a> {
    pub(crate) fn party_of(self, order: OrderId) -> Option<&'a Party> {
        self.add_ons?.party_of(order)
    }
}

/// The paid orders and live holds whose add-ons and tickets are counted together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Party {
    /// Oldest first.
    pub(crate) orders: Vec<OrderId>,
    pub(crate) holds: Vec<HoldId>,
}

/// All parties, and the party of each order and hold. A party's key is the order with which it began.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddOnLinks {
    pub(crate) parties: BTreeMap<OrderId, Party>,
    pub(crate) orders: BTreeMap<OrderId, OrderId>,
    pub(crate) holds: BTreeMap<HoldId, OrderId>,
    /// The parties that have changed, and may have add-ons without a ticket.
    pub(crate) unsettled: BTreeSet<OrderId>,
}

stored!(Party: orders holds);
stored!(AddOnLinks: parties orders holds unsettled);

impl AddOnLinks {
    pub(crate) fn party_of(&self, order: OrderId) -> Option<&Party> {
        self.parties.get(self.orders.get(&order)?)
    }

    pub(crate) fn party_of_hold(&self, hold: HoldId) -> Option<&Party> {
        self.parties.get(self.holds.get(&hold)?)
    }

    /// Adds an order to a party, unless it is in one. Returns the key of its party.
    pub(crate) fn link_order(&mut self, order: OrderId, key: OrderId) -> OrderId {
        let key = *self.orders.entry(order).or_insert_with(|| {
            self.parties.entry(key).or_default().orders.push(order);
            key
        });
        self.unsettled.insert(key);
        key
    }

    pub(crate) fn link_hold(&mut self, hold: HoldId, key: OrderId) {
        self.unlink_hold(hold);
        self.holds.insert(hold, key);
        self.parties.entry(key).or_default().holds.push(hold);
    }

    pub(crate) fn unlink_hold(&mut self, hold: HoldId) {
        if let Some(key) = self.holds.remove(&hold) {
            self.parties.entry(key).or_default().holds.retain(|it| *it != hold);
            self.unsettled.insert(key);
        }
    }

    /// Replaces a settled party with its `live` members. A single order needs no party.
    pub(crate) fn settle(&mut self, key: OrderId, live: Party) {
        let old = self.parties.remove(&key).unwrap_or_default();
        for order in &old.orders {
            self.orders.remove(order);
        }
        for hold in &old.holds {
            self.holds.remove(hold);
        }
        self.unsettled.remove(&key);
        if live.orders.len() > 1 || !live.holds.is_empty() {
            self.orders.extend(live.orders.iter().map(|order| (*order, key)));
            self.holds.extend(live.holds.iter().map(|hold| (*hold, key)));
            self.parties.insert(key, live);
        }
    }
}
