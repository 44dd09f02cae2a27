//! Refunds the money that matches no order of its event, once staff have had time to settle it in another way.

use std::sync::Arc;
use std::time::Duration;

use onsale_core::ids::OrderId;
use onsale_core::payment_reference::PaymentReference;
use onsale_domain::Sale;
use onsale_map::Map;
use tokio::time::{sleep, timeout};
use tracing::Instrument as _;

use crate::MoneyAdmin;

const POLL_INTERVAL: Duration = Duration::from_secs(15);
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// The most refunds that one event starts in a round.
const REFUNDS_MAX: usize = 200;

impl MoneyAdmin {
    /// Each node looks after the events that it leads.
    pub(super) async fn refund_unmatched_when_due(self: Arc<Self>, delay: Duration) {
        while !*self.node.parts.leaving.borrow() {
            sleep(delay.clamp(Duration::from_secs(1), POLL_INTERVAL)).await;
            if !self.may_move_money() || self.node.map().comparisons.is_empty() {
                continue;
            }
            for sale in self.node.router().sales.all() {
                let (event_id, map, delay_ms) = (sale.id(), self.node.map(), delay.as_millis() as u64);
                if sale.is_archived_and_settled() || self.node.leading_replica(event_id).is_err() {
                    continue;
                }
                let read =
                    self.node.read(&sale, move |sale, now_ms| overdue(sale, &map, now_ms.saturating_sub(delay_ms)));
                let charges = timeout(READ_TIMEOUT, read).await.ok().and_then(Result::ok);
                for (order, charge) in charges.unwrap_or_default() {
                    let span = tracing::info_span!(
                        target: "onsale::task",
                        "refund_unmatched",
                        onsale.event_id = event_id.0.cast_signed()
                    );
                    // The next round repeats what fails.
                    if let Ok(key) = self.node.fresh_key()
                        && Box::pin(self.refund_charge(event_id, key, order.0, charge.clone()))
                            .instrument(span)
                            .await
                            .is_ok()
                    {
                        tracing::info!(event = event_id.0, ?charge, "refunding a payment that matches no order");
                    }
                }
            }
        }
    }
}

/// Returns the unmatched charges of payments that began before `before_ms`. Those that are older than their account's
/// first comparison stay, because staff may have given tickets for them. Bank transfers have no such account.
fn overdue(sale: &Sale, map: &Map, before_ms: u64) -> Vec<(OrderId, PaymentReference)> {
    let charges = sale.unmatched_payments().flat_map(|payment| payment.charges.iter().map(move |it| (payment, it)));
    let overdue = charges.filter(|(payment, charge)| {
        let account = map.comparisons.get(payment.provider_of(charge).as_str());
        charge.unmatched() > 0
            && account.is_some_and(|it| (it.created_at_ms..=before_ms).contains(&payment.asked_at_ms))
    });
    overdue.map(|(payment, charge)| (payment.order, charge.reference.clone())).take(REFUNDS_MAX).collect()
}
