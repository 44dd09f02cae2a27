//! The records of an exchange for another event. `between_events` describes its steps.
//!
//! `places` are tickets' indexes in their order, and a *tender* names the clerk and the payment method.

use std::sync::Arc;

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::stored;

use crate::orders::till::Tender;
use crate::orders::vault::Envelope;

/// An exchange with its personal data. Before log level 4, the new event keeps it until the old one has decided.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rebooking {
    pub old_event: SaleId,
    pub trade_in: TradeIn,
    /// The buyer's contact details, encrypted for the new event.
    pub contact: Option<Arc<Envelope>>,
    /// The type and the holder of each old ticket. Holders are encrypted for the new event.
    pub holders: Vec<(String, Option<Arc<Envelope>>)>,
}

/// The old event's side of the exchange. Amounts are in minor units.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TradeIn {
    pub order: OrderId,
    pub places: Vec<u16>,
    pub new_event: SaleId,
    pub new_order: OrderId,
    pub total: i64,
    pub credit: i64,
    pub refund: i64,
    /// A manager waives the policy's deadline and fee.
    pub is_overridden: bool,
    pub note: Option<Arc<Envelope>>,
    pub tender: Tender,
}

/// The old event's decision, which only a loss of data can change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RebookDecision {
    pub event: SaleId,
    pub order: OrderId,
    /// The index of the reversal that took the old tickets back, or `None` if the exchange was refused.
    pub reversal: Option<u32>,
}

stored!(Rebooking: old_event trade_in contact holders);
stored!(TradeIn: order places new_event new_order total credit refund is_overridden note tender);
stored!(RebookDecision: event order reversal);
