//! Exchanges at the counter.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Recording, needs, operations};
use crate::operations::money::refunds::CounterQuote;
use crate::operations::money::till::PaymentMethod;
use crate::requests::{CounterTrip, Span};

operations! {
    /// Previews an exchange at the counter.
    QuoteExchange: POST "/v1/events/{event_id}/orders/{order_id}/exchange/quote" {
        policy: needs(SellAtCounter).recorded(Recording::Quiet),
        path: { event_id: SaleId, order_id: OrderId },
        body: CounterExchange,
        response: CounterQuote,
    }

    /// Exchanges tickets for other seats or another date, and records the difference at the caller's till. The new
    /// order's ID is the idempotency key.
    ExchangeTickets: POST "/v1/events/{event_id}/orders/{order_id}/exchange" {
        policy: needs(SellAtCounter),
        path: { event_id: SaleId, order_id: OrderId },
        body: CounterExchange,
        response: Exchanged,
    }
}

/// Specify either `seats` or `other_event`.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CounterExchange {
    /// The positions of the old tickets in the order, starting at 1. Empty means all tickets.
    pub places: Vec<u16>,
    /// As many places in the same event, in the order of `places`. A standing place has the seat 0.
    pub seats: Vec<Span>,
    /// `seats` has only the first place of each pass or trip, and the others are added.
    pub first_places: bool,
    /// The trip of the new tickets, with `first_places`.
    pub trip: Option<CounterTrip>,
    pub other_event: Option<OtherEvent>,
    /// Waives the policy's deadline and fee. Requires `money:refund` and a reason.
    pub override_policy: bool,
    /// The quote's `difference`. The request is refused if it has changed.
    pub difference: Option<i64>,
    /// How the buyer pays or is paid. Without it, a payment counts as cash, and a refund stays owed.
    pub method: Option<PaymentMethod>,
    /// Stored encrypted, and shown only to staff.
    pub reason: String,
}

/// The caller's cart in another event of the same organiser.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OtherEvent {
    pub event_id: u64,
    pub hold_id: String,
    /// The cart's total in minor units.
    pub total: i64,
}

/// The new order.
#[derive(Serialize, JsonSchema)]
pub struct Exchanged {
    pub event_id: u64,
    pub order_id: String,
}
