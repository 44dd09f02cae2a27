//! An *orphan* is a committed exchange whose old order is lost. Its new tickets are all that the buyer has, so they stay
//! valid until the buyer gets the purchase back in some other way:
//!
//! - If the old order comes back, its tickets are traded in again.
//! - If that fails, if only an earlier order of the purchase is there, or if the money is refunded, the exchange is
//!   reversed.
//!
//! The old event watches the old order. An event that lacks the order it watches has the one before it watched too, so
//! the request travels back as far as the loss reaches. Only the old event decides.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::orders::{Charge, ChargeDisposition};
use onsale_core::rejection::Rejection;

use super::{ExchangeWork, SUBJECT};
use crate::command::Message;
use crate::protocol::orphans::{Link, OrphanWatch, WatchId};
use crate::protocol::{Finding, Plan, Refusal, Status, TransactionId};
use crate::sale::Sale;
use crate::sale::parts::{Commitments, OrderBook};

enum Verdict {
    /// The order has passed its value on, so it does not duplicate the new tickets.
    PassedOn,
    Reverse,
}

impl ExchangeWork {
    /// Returns the order at a depth, and the one that it was exchanged for. The old order is at depth 0.
    pub(crate) fn step(&self, depth: u32) -> Option<[Link; 2]> {
        let [old, new] = self.exchange.links();
        let ancestors = self.inheritance.ancestors.iter().copied();
        let mut orders = [new, old].into_iter().chain(ancestors).skip(depth as usize);
        let next = orders.next()?;
        Some([orders.next()?, next])
    }
}

impl Sale {
    /// Starts a watch, and another on the order before if this one is missing.
    pub(crate) fn watch_orphan(&mut self, id: WatchId, plan: Arc<Plan>) {
        let (transaction, depth) = id;
        let step = |depth| plan.exchange()?.step(depth);
        let Some([own @ (event, order), _]) = step(depth) else {
            return;
        };
        let is_abandoned = self
            .protocol()
            .transactions()
            .any(|(_, it)| matches!(it.status, Status::Reversed { .. }) && it.plan.orders().contains(&own));
        let watch = OrphanWatch { plan: Arc::clone(&plan), is_abandoned };
        self.protocol_mut().orphans.insert(id, watch);
        let id @ (_, next_depth) = (transaction, depth.saturating_add(1));
        match step(next_depth).filter(|_| self.orders.get(order).is_none()) {
            Some([(peer, _), _]) if peer == event => self.watch_orphan(id, plan),
            Some([(peer, _), _]) => self.send(peer, Message::WatchOrphan { id, plan }),
            None => {}
        }
    }

    /// Asks the other events again for the watches that they may have lost.
    pub(crate) fn restate_orphans(&mut self) {
        for (id, watch) in self.protocol().orphans.clone() {
            self.watch_orphan(id, watch.plan);
        }
    }

    /// Redoes the trade-ins whose orders have come back. The resolver can hear of an exchange before it hears of the
    /// transaction that made its old order.
    pub(crate) fn retry_lost_trade_ins(&mut self, changes: &mut Vec<Change>) {
        let due = self.protocol().orphans.iter().filter(|((id, depth), watch)| {
            *depth == 0
                && watch.step(0).is_some_and(|[(_, order), _]| self.is_paid(order))
                && self.commitments().is_orphan(*id)
        });
        for (id, plan) in Vec::from_iter(due.map(|(id, it)| (*id, Arc::clone(&it.plan)))) {
            if let Some(work) = plan.exchange()
                && self.accept_trade_in(work, None, changes).is_ok()
            {
                // The new order may have been refunded meanwhile. Its event answers a claim with its balance.
                for loan in self.loans(work.exchange.trade_in.order).to_vec() {
                    self.send_claim(loan);
                }
                let (protocol, orders) = (self.protocol_mut(), plan.orders());
                protocol.orphans.remove(&id);
                protocol.discrepancies.retain(|it| it.orders != orders || !matches!(it.finding, Finding::Lost { .. }));
                self.report_discrepancy(SUBJECT, orders, Finding::Redone);
            }
        }
    }

    /// Ends the watches that a command has decided. During a reinstatement, that is left to the resolver.
    pub(crate) fn settle_orphans(&mut self, changes: &mut Vec<Change>) {
        if self.protocol().reinstated_at_ms.is_some() {
            return;
        }
        self.retry_lost_trade_ins(changes);
        let watches = self.protocol().orphans.iter();
        let decided = watches.filter_map(|(&id, watch)| {
            let (_, depth) = id;
            let [own @ (event, _), next] = watch.step(depth)?;
            Some((id, event, self.commitments().verdict(own, next, watch.is_abandoned)?))
        });
        for (watch @ (id, _), event, verdict) in Vec::from_iter(decided) {
            match verdict {
                Verdict::PassedOn => {}
                Verdict::Reverse if event == id.coordinator => self.reverse_orphan(id, changes),
                Verdict::Reverse => self.send(id.coordinator, Message::ReverseOrphan { id }),
            }
            self.protocol_mut().orphans.remove(&watch);
        }
    }

    /// Has the new event cancel its tickets, unless the trade-in has been redone meanwhile.
    pub(crate) fn reverse_orphan(&mut self, id: TransactionId, changes: &mut Vec<Change>) {
        let is_orphan = self.commitments().is_orphan(id);
        if let Some(watch) = self.protocol_mut().orphans.remove(&(id, 0))
            && is_orphan
        {
            let refusal = Refusal { event: id.coordinator, why: Rejection::UnknownOrder };
            let record = self.new_record(id.coordinator, watch.plan, Status::Reversed { refusal });
            self.recap(id, record, changes);
        }
    }
}

impl Commitments<'_> {
    /// Returns whether an exchange out of this event still stands without its trade-in.
    fn is_orphan(self, id: TransactionId) -> bool {
        let protocol = self.protocol;
        let watch = protocol.orphans.get(&(id, 0));
        let work = watch.and_then(|it| it.plan.exchange());
        work.is_some_and(|it| !self.book.has_traded_in(&it.exchange.trade_in))
            && protocol.transaction(id).is_none_or(|it| it.status == Status::Committed)
    }

    /// Judges the watched order `own`, which was exchanged for `next`. Returns `None` to keep watching.
    /// `is_abandoned` means that a transaction of the order was reversed.
    fn verdict(self, own: Link, next: Link, is_abandoned: bool) -> Option<Verdict> {
        let ((event, order), (next_event, next_order)) = (own, next);
        if self.book.orders.get(order).is_some() {
            let mut children = self.book.purchases.purchase(order).into_iter().flat_map(|it| &it.children);
            if children.any(|(child, _)| *child == next)
                || next_event == event && self.book.orders.get(next_order).is_some()
            {
                return Some(Verdict::PassedOn);
            }
        } else if !is_abandoned && !self.book.is_money_returned(order) {
            return None;
        }
        // An undecided transaction may yet place the order, or exchange it.
        let mut open = self.protocol.open.values();
        let is_undecided = open.any(|it| it.status == Status::Prepared && it.plan.orders().contains(&own));
        (!is_undecided).then_some(Verdict::Reverse)
    }
}

impl OrderBook<'_> {
    /// Returns whether money has arrived for a missing order, and all of it goes back to the buyer.
    fn is_money_returned(self, order: OrderId) -> bool {
        let goes_back = |it: &Charge| it.disposition != ChargeDisposition::Unmatched || it.is_lost();
        self.payment(order).is_some_and(|it| !it.charges.is_empty() && it.charges.iter().all(goes_back))
            && self.purchases.parked(order).is_none()
    }
}
