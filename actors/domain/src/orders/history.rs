//! Summarises an order's history: its number, why it ended, and the orders that it was exchanged for.
//!
//! A *reversal* records one refund, exchange or chargeback.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;

use crate::orders::GroupStage;
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;
use crate::sale::parts::{OrderBook, OrderEditor, OrderTerms};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrderHistory {
    /// Counted from 1.
    pub number: u32,
    /// `None` while the order has tickets, or if it ended at a log level that did not record the cause.
    pub ending: Option<OrderEnding>,
    /// The new orders of its exchanges.
    pub successors: Vec<OrderId>,
}

/// The way in which an order lost its last ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderEnding {
    Refunded,
    Exchanged,
    Resold,
    EventCancelled,
    GroupFailed,
    Voided,
    ChargedBack,
}

impl Sale {
    pub fn order_history(&self, order: OrderId) -> Option<OrderHistory> {
        let mut successors = Vec::new();
        if let Some(record) = self.after_sale_record(order) {
            successors.extend(record.exchanges.iter().map(|(_, new)| *new));
            if successors.is_empty() {
                // Log level 2 recorded only the exchanges that a provider's payment funded.
                successors.clone_from(&record.funded_orders);
            }
        }
        Some(OrderHistory {
            number: self.orders.number_of(order)?.saturating_add(1),
            ending: self.order_terms().order_ending(order),
            successors,
        })
    }

    pub fn is_undone_order(&self, order: OrderId) -> bool {
        self.order_book().is_undone_order(order)
    }
}

impl OrderTerms<'_> {
    fn order_ending(self, order: OrderId) -> Option<OrderEnding> {
        if self.book.is_paid(order) {
            return None;
        }
        if self.book.is_undone_order(order) {
            return Some(OrderEnding::Voided);
        }
        // An ended order without an after-sale record was simply cancelled, which counts as a refund.
        let Some(record) = self.book.after_sale_record(order) else {
            return Some(OrderEnding::Refunded);
        };
        let mut reversals = self.book.reversals(order).iter().enumerate();
        let (index, last) = reversals.rfind(|(_, reversal)| reversal.tickets > 0)?;
        // The last tickets may have been exchanged within this event, or rebooked for another one.
        let (last_exchange, mut rebookings) = (record.exchanges.last(), record.rebooked.iter());
        let is_exchange = last_exchange.is_some_and(|(reversal, _)| *reversal as usize >= index)
            || rebookings.any(|it| it.reversal == Some(index as u32));
        // `Imposed` means that the buyer did not ask for the refund. `LetGo` is a buying group that was dissolved.
        let group = record.group_membership.as_ref().map(|membership| membership.stage);
        Some(match last.reason {
            _ if is_exchange => OrderEnding::Exchanged,
            _ if last.resale_profit.is_some() => OrderEnding::Resold,
            ReversalReason::Dispute => OrderEnding::ChargedBack,
            ReversalReason::Voided | ReversalReason::Unsold => OrderEnding::Voided,
            ReversalReason::Imposed if group == Some(GroupStage::LetGo) => OrderEnding::GroupFailed,
            ReversalReason::Imposed if self.calendar.header.is_event_cancelled() => OrderEnding::EventCancelled,
            ReversalReason::Imposed
            | ReversalReason::Requested
            | ReversalReason::Withdrawn
            | ReversalReason::Goodwill => OrderEnding::Refunded,
        })
    }
}

impl OrderEditor<'_> {
    /// Links an order to the new order of an exchange. Call it just after the old tickets were taken back.
    pub(crate) fn record_exchange(&mut self, old: OrderId, new: OrderId) {
        if Feature::OrderHistory.is_active_at(self.level) {
            let reversal = self.order_book().reversals(old).len().saturating_sub(1) as u32;
            self.change_after_sale_record(old, |record| record.exchanges.push((reversal, new)));
        }
    }
}

impl OrderBook<'_> {
    /// Returns whether an order ended because its import was undone. Every other ending records a reversal.
    pub(crate) fn is_undone_order(self, order: OrderId) -> bool {
        self.is_imported(order)
            && !self.is_paid(order)
            && self.recorded_money(order).is_some_and(|it| it.reversals.is_empty())
    }
}
