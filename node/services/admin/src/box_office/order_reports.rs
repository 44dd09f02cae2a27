//! Reports on single orders, and lists the unusual ones.

use domain::after_sale::Anomaly;
use domain::ids::OrderId;
use domain::rejection::Rejection;
use domain::vault::Reading;
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::Problem;
use onsale_api::text::id_text;
use onsale_api::timestamp;
use onsale_auth::role::Right;
use serde_json::{Value, json};

use crate::Admin;
use crate::money::payment_list::ROWS_MAX;
use crate::order_details::WholeOrder;

impl Admin {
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
