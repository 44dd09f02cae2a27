//! `JoinGroup`: a paid order with tickets for groups joins one of its partner's groups, or founds it. The buyer who
//! completes the group makes the tickets of all good.

use super::service::{Served, served, short};
use crate::after_sale::{Group, GroupStage};
use crate::check_in::folded;
use crate::ids::{BuyerId, OrderId, PartnerId};
use crate::rejection::Rejection;
use crate::sale::{Sale, group_key};

impl Sale {
    pub(super) fn join_group(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        name: &String,
    ) -> Served {
        short([name])?;
        let number = self.orders.check_paid(order, partner)?.count();
        let own = self.gathering(order).ok_or(Rejection::NotForGroups)?;
        let buyer = |order: &OrderId| self.order(*order).map(|order| order.buyer);
        if folded(name).is_empty() || buyer(&order) == Some(BuyerId(0)) {
            return Err(Rejection::NotForGroups);
        }
        if folded(&own.group) == folded(name) {
            return served();
        }
        if !own.group.is_empty() {
            return Err(Rejection::InGroupAlready);
        }
        let terms = self.after_sale.policy_at(number).groups.as_ref();
        let founded = Group {
            until_ms: own.until_ms,
            buyers: terms.ok_or(Rejection::NotForGroups)?.buyers,
            ..Group::default()
        };
        let key = group_key(partner, name);
        let mut group = self.after_sale.groups.get(key).cloned().unwrap_or(founded);
        if group.stage != GroupStage::Waiting || group.until_ms.min(own.until_ms) <= self.now_ms {
            return Err(Rejection::GroupClosed);
        }
        group.orders.retain(|other| self.is_paid(*other));
        if group
            .orders
            .iter()
            .any(|other| buyer(other) == buyer(&order))
        {
            return Err(Rejection::InGroupAlready);
        }

        self.changing = true;
        group.orders.push(order);
        self.change_case(order, |case| {
            (case.gathering.iter_mut()).for_each(|own| own.group.clone_from(name));
        });
        if group.orders.len() >= group.buyers.into() {
            group.stage = GroupStage::Complete;
            for member in &group.orders {
                self.end_gathering(*member, GroupStage::Complete);
                self.note_change(*member);
            }
        }
        self.after_sale.groups.change(key, |known| *known = group);
        served()
    }
}
