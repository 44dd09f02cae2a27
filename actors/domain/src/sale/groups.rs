//! Group buying: which orders wait for a group, how a group stands, and letting go of those whose time has run out.
//!
//! Such an order is paid like any other, so its seats are safe. Its tickets open no gate until its group is complete.

use super::Rest;
use crate::after_sale::{Gathering, Group, GroupStage, key_of};
use crate::change::Change;
use crate::check_in::folded;
use crate::ids::{OrderId, PartnerId};
use crate::price::Price;
use crate::rejection::Rejection;
use crate::sale::Sale;

/// A group as a partner sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupNow {
    /// A group whose time has run out is let go, though its refunds may still be due.
    pub stage: GroupStage,
    pub until_ms: u64,
    pub buyers_needed: u16,
    /// While it waits, only those that are still paid.
    pub orders: Vec<OrderId>,
}

/// Returns the key of a partner's group, however its name is typed.
pub(crate) fn group_key(partner: PartnerId, name: &str) -> u128 {
    key_of([&partner.0.to_le_bytes()[..], folded(name).as_bytes()].concat())
}

impl Sale {
    pub fn group(&self, partner: PartnerId, name: &str, now_ms: u64) -> Option<GroupNow> {
        let Group {
            until_ms,
            buyers,
            mut orders,
            mut stage,
        } = self
            .after_sale
            .groups
            .get(group_key(partner, name))?
            .clone();
        if stage == GroupStage::Waiting && until_ms <= now_ms.max(self.now_ms) {
            stage = GroupStage::LetGo;
        }
        orders.retain(|order| stage != GroupStage::Waiting || self.is_paid(*order));
        Some(GroupNow {
            stage,
            until_ms,
            buyers_needed: buyers,
            orders,
        })
    }

    pub fn gathering(&self, order: OrderId) -> Option<&Gathering> {
        self.case(order)?.gathering.as_deref()
    }

    /// Refuses an order that waits for its group.
    pub(crate) fn check_gathered(&self, order: OrderId) -> Result<(), Rejection> {
        match self.gathering(order).map(|gathering| gathering.stage) {
            Some(GroupStage::Waiting) => Err(Rejection::GroupOpen),
            _ => Ok(()),
        }
    }

    /// Returns whether an order at this price would have to find a group.
    pub(crate) fn is_for_groups(&self, price: &Price) -> bool {
        let known = self
            .orders
            .prices()
            .and_then(|prices| prices.list(price.version));
        let Some((groups, known)) = self.policy().groups.as_ref().zip(known) else {
            return false;
        };
        let mut kinds =
            (price.tickets.iter()).filter_map(|paid| known.list.types.get(usize::from(paid.kind)));
        kinds.any(|kind| {
            groups
                .types
                .iter()
                .any(|id| id.eq_ignore_ascii_case(&kind.id))
        })
    }

    /// Has a new order wait, if it has a ticket for groups.
    #[inline]
    pub(crate) fn await_group(&mut self, order: OrderId) {
        let Some(within_ms) = self.policy().groups.as_ref().map(|groups| groups.within_ms) else {
            return;
        };
        if !(self.price_of_order(order)).is_some_and(|priced| self.is_for_groups(&priced.price)) {
            return;
        }
        let last_ms = self
            .after_sale
            .gatherings
            .last()
            .map_or(0, |(until_ms, _)| *until_ms);
        let until_ms = self.now_ms.saturating_add(within_ms).max(last_ms);
        self.after_sale.gatherings.push((until_ms, order));
        let gathering = Gathering {
            until_ms,
            group: String::new(),
            stage: GroupStage::Waiting,
        };
        self.change_case(order, |case| case.gathering = Some(Box::new(gathering)));
    }

    /// Returns the order whose deadline comes next, if that is at or before a time.
    pub(crate) fn gathering_due(&self, now_ms: u64) -> Option<OrderId> {
        let (until_ms, order) = self
            .after_sale
            .gatherings
            .get(self.desk().gathered as usize)?;
        (*until_ms <= now_ms).then_some(*order)
    }

    /// Refunds the orders whose time has run out, with their groups, until about `most` were looked at.
    pub(crate) fn let_groups_go(&mut self, most: u32, changes: &mut Vec<Change>) {
        let mut work = 0_u32;
        while let Some(order) = self.gathering_due(self.now_ms).filter(|_| work < most) {
            self.after_sale.desk.gathered = self.desk().gathered.saturating_add(1);
            let mut orders = vec![order];
            let waiting = (self.gathering(order)).filter(|one| one.stage == GroupStage::Waiting);
            let named = waiting
                .filter(|one| !one.group.is_empty())
                .zip(self.orders.bill(order));
            if let Some(key) = named.map(|(one, bill)| group_key(bill.partner, &one.group)) {
                // An order that is older than its group goes by the founder's deadline.
                let now_ms = self.now_ms;
                self.after_sale.groups.change(key, |group| {
                    if group.until_ms > now_ms {
                        orders.clear();
                    } else if group.stage == GroupStage::Waiting {
                        group.stage = GroupStage::LetGo;
                        orders.extend(&group.orders);
                    }
                });
            }
            work = work.saturating_add(orders.len().max(1) as u32);
            for order in orders {
                if self.end_gathering(order, GroupStage::LetGo)
                    && let Ok(leaving) = self.check_leaving(order, &[], Rest::AsItIs)
                {
                    self.refund(leaving, changes);
                }
            }
        }
    }

    /// Ends an order's wait. Returns whether it was waiting.
    pub(crate) fn end_gathering(&mut self, order: OrderId, stage: GroupStage) -> bool {
        let is_waiting = self.check_gathered(order).is_err();
        if is_waiting {
            self.change_case(order, |case| {
                case.gathering.iter_mut().for_each(|one| one.stage = stage);
            });
        }
        is_waiting
    }
}
