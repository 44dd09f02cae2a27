//! The ways to a sale's office, and its reports about single orders and unusual ones.

use std::sync::Arc;

use actors::SaleHandle;
use domain::Sale;
use domain::after_sale::Anomaly;
use domain::command::Service;
use domain::ids::{IdempotencyKey, OrderId};
use domain::rejection::Rejection;
use domain::vault::Reading;
use futures::future::BoxFuture;
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::id_text;
use onsale_api::{responses, timestamp};
use onsale_auth::role::Right;
use proto::channel::v1::SeatMap;
use serde_json::{Value, json};

use crate::Admin;
use crate::order_details::WholeOrder;
use crate::payment_list::ROWS_MAX;

/// Returns the key of one step of a call that sends several commands.
pub fn step(key: IdempotencyKey, step: u8) -> IdempotencyKey {
    IdempotencyKey(key.0 ^ u128::from(step) << 56 ^ 0x005e_71ce_0ff1_ce00)
}

impl Admin {
    pub fn serve(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        service: Service,
    ) -> BoxFuture<'_, Answer<responses::Applied>> {
        Box::pin(self.command(event_id, key, service.into()))
    }

    /// Returns this node's replica once it is known to have everything that was acknowledged.
    pub async fn proved(&self, event_id: u64) -> Answer<SaleHandle> {
        let replica = self.leading_replica(event_id)?;
        replica
            .prove()
            .await
            .map_err(|failure| self.read_failed(failure))?;
        Ok(replica)
    }

    pub async fn look<T: Send + 'static>(
        &self,
        replica: &SaleHandle,
        look: impl FnOnce(&Sale, u64) -> T + Send + 'static,
    ) -> Answer<T> {
        crate::erased::read_now(replica, look)
            .await
            .map_err(|failure| self.read_failed(failure))
    }

    /// Reads the sale at its leader.
    pub async fn report<T: Send + 'static>(
        &self,
        event_id: u64,
        look: impl FnOnce(&Sale, u64) -> T + Send + 'static,
    ) -> Answer<T> {
        self.look(&self.proved(event_id).await?, look).await
    }

    pub async fn seat_names(&self, replica: &SaleHandle) -> Answer<Arc<SeatMap>> {
        let layout = replica
            .layout()
            .await
            .map_err(|failure| self.read_failed(failure))?;
        let map = self.names.map(&layout);
        Ok(map.map_err(|fault| Problem::new(Reason::Internal, fault.to_string()))?)
    }

    pub async fn whole_order(&self, event_id: u64, order: OrderId) -> Answer<WholeOrder> {
        let whole = self
            .report(event_id, move |sale, _| WholeOrder::of(sale, order))
            .await?;
        Ok(whole.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?)
    }

    pub async fn case(&self, by: &Operator, event_id: u64, order: OrderId) -> Answer<Value> {
        let mut whole = self.whole_order(event_id, order).await?;
        let sight = self
            .sight(event_id)
            .masked_if(!by.role.may(Right::ReadPersonal));
        let has_holders = whole.open_holders(&sight).map_err(Problem::rejected)?;
        if (has_holders || whole.notes.iter().any(Option::is_some)) && !sight.is_masked() {
            self.note_reading(event_id, Reading::Order).await?;
        }
        let map = self.seat_names(&self.replica(event_id)?).await?;
        let mut case = whole.json(event_id, &map, None);
        case["reversals"] = whole.reversals(&map, &sight).map_err(Problem::rejected)?;
        Ok(case)
    }

    pub async fn unusual(&self, event_id: u64) -> Answer<Value> {
        let report = self.report(event_id, |sale, now_ms| {
            let rows = (sale.desk().reviewed..).take(ROWS_MAX).map_while(|number| {
                let unusual = sale.unusual(number)?;
                let (reason, detail) = match unusual.why {
                    Anomaly::PaidSlowly { after_ms } => ("paid_slowly", format!("paid after {} s", after_ms / 1_000)),
                    Anomaly::ManyTries { tries } => ("many_tries", format!("the buyer began {tries} payments in a row")),
                    Anomaly::SharedAddress { orders } => ("shared_address", format!("{orders} orders go to its address")),
                };
                let (order, at) = (id_text(unusual.order.0), timestamp::show(unusual.at_ms as i64));
                Some(json!({ "number": number + 1, "order_id": order, "at": at, "reason": reason, "detail": detail }))
            });
            json!({ "waiting": sale.office_counts(now_ms).unusual, "orders": rows.collect::<Value>() })
        });
        report.await
    }
}
