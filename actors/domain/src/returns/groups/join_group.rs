//! `JoinGroup`: adds a paid group-buying order to one of its partner's groups, creating the group if needed. All
//! members' tickets become valid when the group has enough buyers.
//!
//! Group names are compared ignoring case and punctuation.

use onsale_core::check_in::normalize_name;
use onsale_core::features::Feature;
use onsale_core::ids::{BuyerId, OrderId, PartnerId};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_texts, success};
use crate::orders::outbox::OutboxTopic;
use crate::orders::{Group, GroupStage};
use crate::returns::groups::group_key;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn join_group(&mut self, partner: PartnerId, order: OrderId, name: &String) -> CommandResult {
        check_texts([name])?;
        let number = self.orders.check_paid(order, partner)?.index();
        let membership = self.group_membership(order).ok_or(Rejection::NotForGroups)?;
        let buyer = |order: &OrderId| self.order(*order).map(|order| order.buyer);
        // Members must be distinct buyers, so an anonymous one (ID 0) cannot join.
        if normalize_name(name).is_empty() || buyer(&order) == Some(BuyerId(0)) {
            return Err(Rejection::NotForGroups);
        }
        if normalize_name(&membership.group) == normalize_name(name) {
            return success();
        }
        if !membership.group.is_empty() {
            return Err(Rejection::InGroupAlready);
        }
        let terms = self.after_sale.policy_at(number).groups.as_ref();
        let empty = Group {
            until_ms: membership.until_ms,
            buyers: terms.ok_or(Rejection::NotForGroups)?.buyers,
            ..Group::default()
        };
        let key = group_key(partner, name);
        let mut group = self.after_sale.groups.get(key).cloned().unwrap_or(empty);
        if group.stage != GroupStage::Waiting || group.until_ms.min(membership.until_ms) <= self.now_ms {
            return Err(Rejection::GroupClosed);
        }
        group.orders.retain(|other| self.is_paid(*other));
        if group.orders.iter().any(|it| buyer(it) == buyer(&order)) {
            return Err(Rejection::InGroupAlready);
        }

        self.checks_passed = true;
        group.orders.push(order);
        self.change_after_sale_record(order, |record| {
            record.group_membership.iter_mut().for_each(|it| it.group.clone_from(name));
        });
        if group.orders.len() >= group.buyers.into() {
            group.stage = GroupStage::Complete;
            for member in &group.orders {
                self.edit_orders().end_group_wait(*member, GroupStage::Complete);
                self.mark_order_changed(*member);
                if self.has(Feature::ChangedTickets) {
                    self.notify(*member, OutboxTopic::GroupComplete);
                }
            }
        }
        self.after_sale.groups.update(key, |it| *it = group);
        success()
    }
}
