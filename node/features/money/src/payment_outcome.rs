//! Finds what to show a buyer who returns from a provider in another browser than the one in which they began.
//!
//! The provider and the payer's app know the return link, so the result has no personal data and opens no order.

use std::time::Duration;

use futures::future::BoxFuture;
use onsale_admin::routes::Routes;
use onsale_api::call::Answer;
use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::orders::{ChargeDisposition, Payment, Stage};
use onsale_engine::query::{Query, Share};
use onsale_engine::routing::Router as _;
use onsale_engine::shops::{OWN_SHOP, is_own_shop};
use onsale_payments::PaymentId;
use serde::{Deserialize, Serialize};

use crate::MoneyAdmin;

const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add_query(MoneyAdmin::read_progress);
}

#[derive(Serialize, Deserialize)]
struct ReadProgress {
    order: u128,
}

impl Query for ReadProgress {
    const NAME: &'static str = "money.read_payment_progress";
    type Part = Option<Progress>;
}

/// How far a payment has come. An end is reliable even if the replica lags, because a payment never reopens.
#[derive(Serialize, Deserialize)]
pub(crate) struct Progress {
    outcome: Outcome,
    partner_id: u32,
    pub is_awaited: bool,
    pub amount: i64,
    pub currency: String,
    pub started_s: u64,
}

impl Progress {
    fn of(payment: &Payment) -> Progress {
        Progress {
            outcome: outcome(payment),
            partner_id: payment.partner.0,
            is_awaited: payment.stage == Stage::Awaiting,
            amount: payment.money.amount,
            currency: payment.money.currency().to_owned(),
            started_s: payment.asked_at_ms / 1_000,
        }
    }
}

pub struct PaymentReturn {
    pub outcome: Outcome,
    /// The event's title, or empty.
    pub event: String,
    pub organiser: String,
    /// The origin of the shop, unless a partner's own site has sold the order.
    pub shop_url: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
    /// The payment cannot be read at the moment.
    Unknown,
}

impl MoneyAdmin {
    /// Reads a payment from any replica. This node's own will do even while it is catching up.
    pub(crate) async fn payment_progress(&self, id: PaymentId) -> Option<Progress> {
        let event = SaleId(id.event);
        if self.node.router().sales.get(event).is_some() {
            return self.local_payment(id).await.as_ref().map(Progress::of);
        }
        self.node.queries().within(QUERY_TIMEOUT).ask_one(ReadProgress { order: id.order }, event).await.ok()?
    }

    async fn read_progress(&self, query: &ReadProgress, share: &Share) -> Answer<Option<Progress>> {
        let (order, Some(replica)) = (OrderId(query.order), share.events.first()) else { return Ok(None) };
        self.node.read(replica, move |sale, _| sale.payment(order).map(Progress::of)).await
    }

    pub fn payment_return(&self, id: PaymentId) -> BoxFuture<'_, PaymentReturn> {
        Box::pin(async move {
            let payment = self.payment_progress(id).await;
            let organiser = self.node.map().sales.get(&id.event).map(|it| it.organiser.clone()).unwrap_or_default();
            let partner = PartnerId(payment.as_ref().map_or(u32::from(OWN_SHOP.0), |it| it.partner_id));
            let own = self.node.shop_links.get().filter(|_| is_own_shop(Some(&self.node.parts.cluster), partner));
            let announced = self.node.router().shops().map(|it| it.of(partner, &organiser));
            let running = announced.iter().flatten().filter(|(_, is_running)| *is_running);
            // Prefer a public URL, and then this node's own shop.
            let mut shops = Vec::from_iter(own.map(|shop| (&shop.url, shop.is_public)));
            shops.extend(running.map(|(shop, _)| (&shop.url, shop.is_public_url)));
            let shop_url = shops.into_iter().min_by_key(|(_, is_public)| !is_public).map(|(url, _)| url.clone());
            PaymentReturn {
                outcome: payment.map_or(Outcome::Unknown, |it| it.outcome),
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
