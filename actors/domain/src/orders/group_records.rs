//! The records of group buying: orders that wait for other buyers, and the groups that they form.

use onsale_core::ids::OrderId;
use onsale_core::price::Price;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::sale::Sale;
use crate::sale::parts::{OrderBook, OrderTerms};

/// An order's state in group buying.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMembership {
    /// The order is cancelled at this time, unless it has joined a group.
    pub until_ms: u64,
    /// The name of the order's group, or empty if it has not joined one.
    pub group: String,
    pub stage: GroupStage,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum GroupStage {
    #[default]
    Waiting,
    Complete,
    /// The deadline passed, and the money was refunded.
    LetGo,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// The deadline of the order that founded it.
    pub until_ms: u64,
    pub buyers: u16,
    pub orders: Vec<OrderId>,
    pub stage: GroupStage,
}

stored!(GroupMembership: until_ms group stage);
stored!(GroupStage: 1 Waiting, 2 Complete, 3 LetGo);
stored!(Group: until_ms buyers orders stage);

impl Sale {
    pub fn group_membership(&self, order: OrderId) -> Option<&GroupMembership> {
        self.order_book().group_membership(order)
    }

    pub(crate) fn check_not_awaiting_group(&self, order: OrderId) -> Result<(), Rejection> {
        self.order_book().check_not_awaiting_group(order)
    }
}

impl<'a> OrderBook<'a> {
    /// Returns `None` unless the order has a group ticket.
    pub(crate) fn group_membership(self, order: OrderId) -> Option<&'a GroupMembership> {
        self.after_sale_record(order)?.group_membership.as_deref()
    }

    pub(crate) fn check_not_awaiting_group(self, order: OrderId) -> Result<(), Rejection> {
        match self.group_membership(order).map(|it| it.stage) {
            Some(GroupStage::Waiting) => Err(Rejection::GroupOpen),
            _ => Ok(()),
        }
    }
}

impl OrderTerms<'_> {
    pub(crate) fn needs_group(self, price: &Price) -> bool {
        let Some((groups, list)) = self.calendar.policy.groups.as_ref().zip(self.book.orders.list_of(price)) else {
            return false;
        };
        let mut kinds = price.tickets.iter().filter_map(|paid| list.types.get(usize::from(paid.kind)));
        kinds.any(|kind| groups.types.iter().any(|id| id.eq_ignore_ascii_case(&kind.id)))
    }
}
