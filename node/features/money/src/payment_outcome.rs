//! Finds what to show a buyer who returns from a provider in another browser than the one in which they began.
//!
//! The provider and the payer's app know the return link, so the result has no personal data and opens no order.

use futures::future::BoxFuture;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_core::orders::{ChargeDisposition, Payment, Stage};
use onsale_engine::routing::Router as _;
use onsale_engine::shops::{OWN_SHOP, is_own_shop};
use onsale_payments::PaymentId;

use crate::MoneyAdmin;

pub struct PaymentReturn {
    pub outcome: Outcome,
    /// The event's title, or empty.
    pub event: String,
    pub organiser: String,
    /// The origin of the shop, unless a partner's own site has sold the order.
    pub shop_url: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Paid,
    Awaited,
    /// The buyer has left the provider's page without paying, and can still pay.
    Cancelled,
    /// The buyer has finished, and the money may take days.
    Processing,
    Unpaid,
    Refunded,
    /// The money does not match the order, and waits for staff.
    InReview,
    /// This node has no copy of the payment.
    Unknown,
}

impl MoneyAdmin {
    pub fn payment_return(&self, id: PaymentId) -> BoxFuture<'_, PaymentReturn> {
        Box::pin(async move {
            let payment = self.local_payment(id).await;
            let organiser = self.node.map().sales.get(&id.event).map(|it| it.organiser.clone()).unwrap_or_default();
            let partner = payment.as_ref().map_or(PartnerId(OWN_SHOP.0.into()), |it| it.partner);
            let own = self.node.shop_links.get().filter(|_| is_own_shop(Some(&self.node.parts.cluster), partner));
            let announced = self.node.router().shops().map(|it| it.of(partner, &organiser));
            let running = announced.iter().flatten().filter(|(_, is_running)| *is_running);
            // Prefer a public URL, and then this node's own shop.
            let mut shops = Vec::from_iter(own.map(|shop| (&shop.url, shop.is_public)));
            shops.extend(running.map(|(shop, _)| (&shop.url, shop.is_public_url)));
            let shop_url = shops.into_iter().min_by_key(|(_, is_public)| !is_public).map(|(url, _)| url.clone());
            PaymentReturn {
                outcome: payment.as_ref().map_or(Outcome::Unknown, outcome),
                event: self.node.performance(SaleId(id.event)).unwrap_or_default().title("").to_owned(),
                organiser,
                shop_url,
            }
        })
    }
}

fn outcome(payment: &Payment) -> Outcome {
    let keeps_money = |disposition| {
        let mut charges = payment.charges.iter().filter(|it| it.disposition == disposition);
        charges.any(|it| it.refunded().saturating_add(it.owed()) < it.money.amount)
    };
    match payment.stage {
        _ if keeps_money(ChargeDisposition::Pays) => Outcome::Paid,
        _ if keeps_money(ChargeDisposition::Unmatched) => Outcome::InReview,
        _ if !payment.charges.is_empty() => Outcome::Refunded,
        _ if payment.is_processing() || payment.is_pending() => Outcome::Processing,
        Stage::Over if !payment.is_open => Outcome::Unpaid,
        _ => Outcome::Awaited,
    }
}
