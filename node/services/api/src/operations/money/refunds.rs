//! Voids and refunds at the counter.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::Sale;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Recording, needs, operations};
use crate::operations::money::till::PaymentMethod;
use crate::responses::Applied;

operations! {
    /// Previews a void or a refund at the counter.
    QuoteCounterRefund: POST "/v1/events/{event_id}/orders/{order_id}/counter-refund/quote" {
        policy: needs(SellAtCounter).recorded(Recording::Quiet),
        path: { event_id: SaleId, order_id: OrderId },
        body: CounterRefund,
        response: CounterQuote,
    }

    /// Voids a sale or refunds tickets, and records the payout at the caller's till.
    RefundAtCounter: POST "/v1/events/{event_id}/orders/{order_id}/counter-refund" {
        policy: needs(SellAtCounter),
        path: { event_id: SaleId, order_id: OrderId },
        body: CounterRefund,
        response: Applied,
    }
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CounterRefund {
    /// `policy` (the default) applies the order's refund terms. `void` undoes a whole sale at a counter within 30
    /// minutes. `full` overrides the policy, and requires `money:refund` and a reason.
    pub terms: RefundTerms,
    /// The positions of the tickets in the order, starting at 1. Empty means all tickets.
    pub places: Vec<u16>,
    /// Also refunds these tickets in the other events of their season ticket that have not started. A void always
    /// covers all events.
    pub whole_season: bool,
    /// The quote's `difference`. The request is refused if it has changed.
    pub difference: Option<i64>,
    /// How the counter pays the buyer. Without it, the refund stays owed until the buyer collects it.
    pub method: Option<PaymentMethod>,
    /// Stored encrypted, and shown only to staff.
    pub reason: String,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RefundTerms {
    Void,
    #[default]
    Policy,
    Full,
}

/// The money of a refund or an exchange, in minor units.
#[derive(Serialize, JsonSchema)]
pub struct CounterQuote {
    /// `due` less `refund`.
    pub difference: i64,
    /// What the buyer pays at the counter.
    pub due: i64,
    /// What the old tickets contribute to the new ones.
    pub credit: i64,
    pub refund: i64,
    /// The part of the refund that the counter pays. The rest goes to the payment provider or the voucher.
    pub at_counter: i64,
    /// What was paid for the old tickets and is neither credited nor refunded.
    pub kept: i64,
    /// How the buyer last paid for the order at a counter.
    pub method: Option<PaymentMethod>,
}

impl From<RefundTerms> for onsale_domain::box_office::RefundTerms {
    fn from(terms: RefundTerms) -> Self {
        match terms {
            RefundTerms::Void => Self::Void,
            RefundTerms::Policy => Self::Policy,
            RefundTerms::Full => Self::Full,
        }
    }
}

impl CounterQuote {
    pub fn new(sale: &Sale, order: OrderId, quote: onsale_domain::exchanges::CounterQuote) -> CounterQuote {
        CounterQuote {
            difference: quote.difference(),
            due: quote.due,
            credit: quote.credit,
            refund: quote.refund,
            at_counter: quote.at_counter,
            kept: quote.kept,
            method: sale.counter_method(order).map(Into::into),
        }
    }
}
