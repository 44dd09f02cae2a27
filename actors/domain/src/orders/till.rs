//! The record of money that changed hands at a counter: who took or paid out how much, and by which method.
//!
//! Each order keeps its own entries. The cash sessions that they name span events, so the organiser stores those.

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::sale::Sale;
use crate::sale::after_sale::Lease;
use crate::sale::parts::OrderBook;

/// The default partner for clerks who are not assigned to one.
pub const HOUSE_BOX_OFFICE: PartnerId = PartnerId(60_001);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Method {
    #[default]
    Cash,
    Card,
    Transfer,
    Other,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Sale,
    Void,
    Refund,
    Exchange,
    /// A buyer collected a refund that was owed.
    Payout,
}

/// The clerk, cash session and payment method of a counter transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tender {
    /// The clerk's key ID.
    pub clerk: String,
    /// The partner whose money the clerk handles.
    pub seller: PartnerId,
    /// The cash session, or 0 if the clerk has none.
    pub session: u128,
    pub method: Method,
    /// The cash that the buyer handed over, or 0 if it was not stated.
    pub tendered: i64,
    /// A refund stays owed until the buyer collects it.
    pub defers_refund: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TillEntry {
    pub at_ms: u64,
    pub order: OrderId,
    pub purpose: Purpose,
    /// In minor units: positive if taken, negative if paid out, and 0 for a free sale.
    pub amount: i64,
    pub tender: Tender,
}

stored!(Method: 1 Cash, 2 Card, 3 Transfer, 4 Other);
stored!(Purpose: 1 Sale, 2 Void, 3 Refund, 4 Exchange, 5 Payout);
stored!(Tender: clerk seller session method tendered defers_refund);
stored!(TillEntry: at_ms order purpose amount tender);

/// Returns the counter that holds a partner's money. An organiser and its own clerks share that of partner 0.
pub fn counter_of(partner: PartnerId) -> PartnerId {
    if partner == HOUSE_BOX_OFFICE { PartnerId(0) } else { partner }
}

impl Sale {
    pub fn lease(&self, order: OrderId) -> Result<&Lease, Rejection> {
        self.after_sale_record(order).and_then(|record| record.lease.as_ref()).ok_or(Rejection::UnknownOrder)
    }

    pub fn till_entries(&self, order: OrderId) -> std::slice::Iter<'_, TillEntry> {
        self.order_book().till_entries(order)
    }
}

impl<'a> OrderBook<'a> {
    /// Returns an order's till entries, oldest first.
    pub(crate) fn till_entries(self, order: OrderId) -> std::slice::Iter<'a, TillEntry> {
        self.after_sale_record(order).map(|record| record.till.iter()).unwrap_or_default()
    }
}
