//! Group buying: tracks orders that need enough other buyers to join them, and refunds groups that miss their deadline.
//!
//! Such an order is paid like any other, so its seats are safe. Its tickets are not valid for entry until the group is
//! complete.

mod join_group;

use onsale_core::change::Change;
use onsale_core::check_in::normalize_name;
use onsale_core::digest::hash_key;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::rejection::Rejection;

use crate::orders::{Group, GroupStage};
use crate::sale::Sale;
use crate::sale::parts::{OrderEditor, OrderTerms};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BuyingGroupView {
    /// `LetGo` (dissolved) as soon as the deadline has passed, even if the refunds have not been made yet.
    pub stage: GroupStage,
    pub until_ms: u64,
    pub buyers_needed: u16,
    /// While the group is waiting, cancelled orders are omitted.
    pub orders: Vec<OrderId>,
}

/// Returns the key of a partner's group, however its name is typed.
pub(crate) fn group_key(partner: PartnerId, name: &str) -> u128 {
    let (partner, name) = (partner.0.to_le_bytes(), normalize_name(name));
    hash_key([&partner[..], name.as_bytes()].concat())
}

impl Sale {
    pub fn group(&self, partner: PartnerId, name: &str, now_ms: u64) -> Option<BuyingGroupView> {
        let group = self.after_sale.groups.get(group_key(partner, name))?;
        let Group { until_ms, buyers, mut orders, mut stage } = group.clone();
        if stage == GroupStage::Waiting && until_ms <= now_ms.max(self.now_ms) {
            stage = GroupStage::LetGo;
        }
        orders.retain(|order| stage != GroupStage::Waiting || self.is_paid(*order));
        Some(BuyingGroupView { stage, until_ms, buyers_needed: buyers, orders })
    }

    pub(crate) fn due_group_order(&self, now_ms: u64) -> Option<OrderId> {
        // Deadlines stay in the queue, and `processed_group_deadlines` counts those that have been processed.
        let processed = self.after_sale_header().processed_group_deadlines as usize;
        let (until_ms, order) = self.after_sale.group_deadlines.get(processed)?;
        (*until_ms <= now_ms).then_some(*order)
    }

    /// Refunds the orders whose deadline has passed, along with their groups. Stops after about `max_orders`.
    pub(crate) fn expire_groups(&mut self, max_orders: u32, changes: &mut Vec<Change>) {
        let mut handled = 0_u32;
        while let Some(order) = self.due_group_order(self.now_ms).filter(|_| handled < max_orders) {
            let processed = &mut self.after_sale.header.processed_group_deadlines;
            *processed = processed.saturating_add(1);
            let mut to_refund = vec![order];
            let waiting = self.group_membership(order).filter(|it| it.stage == GroupStage::Waiting);
            let named = waiting.filter(|it| !it.group.is_empty()).zip(self.orders.get(order));
            if let Some(key) = named.map(|(it, record)| group_key(record.partner, &it.group)) {
                // The order has joined a group, whose deadline replaces its own. If that is still ahead, refund nobody
                // yet. Otherwise dissolve the group, and refund all its members.
                let now_ms = self.now_ms;
                self.after_sale.groups.update(key, |group| {
                    if group.until_ms > now_ms {
                        to_refund.clear();
                    } else if group.stage == GroupStage::Waiting {
                        group.stage = GroupStage::LetGo;
                        to_refund.extend(&group.orders);
                    }
                });
            }
            // A deadline that refunds nobody still counts as 1, so that the loop stays bounded.
            handled = handled.saturating_add(to_refund.len().max(1) as u32);
            for order in to_refund {
                if self.edit_orders().end_group_wait(order, GroupStage::LetGo)
                    && let Ok(plan) = self.check_full_removal(order)
                {
                    self.refund(plan, changes);
                }
            }
        }
    }
}

impl OrderEditor<'_> {
    /// Ends an order's wait. Returns whether it was waiting.
    pub(crate) fn end_group_wait(&mut self, order: OrderId, stage: GroupStage) -> bool {
        let is_waiting = self.order_book().check_not_awaiting_group(order).is_err();
        if is_waiting {
            self.change_after_sale_record(order, |record| {
                record.group_membership.iter_mut().for_each(|it| it.stage = stage);
            });
        }
        is_waiting
    }
}

impl OrderTerms<'_> {
    pub(crate) fn check_needs_no_group(self, hold: HoldId) -> Result<(), Rejection> {
        let needs_group = self.book.pricing().price_of_hold(hold).is_some_and(|it| self.needs_group(&it.price));
        if needs_group { Err(Rejection::GroupOpen) } else { Ok(()) }
    }
}
