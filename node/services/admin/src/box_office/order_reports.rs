//! Reads the details of an order, and lists the orders that were flagged for review.

use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::Problem;
use onsale_api::responses::{Case, UnusualList, UnusualOrder};
use onsale_api::text::id_text;
use onsale_api::timestamp;
use onsale_auth::role::Right;
use onsale_domain::after_sale::Anomaly;
use onsale_domain::ids::OrderId;
use onsale_domain::rejection::Rejection;
use onsale_domain::vault::DisclosureKind;

use crate::Admin;
use crate::money::payment_list::ROWS_MAX;
use crate::order_details::WholeOrder;

impl Admin {
    pub(crate) async fn whole_order(&self, event_id: u64, order: OrderId) -> Answer<WholeOrder> {
        let stored = self.query(event_id, move |sale, _| WholeOrder::of(sale, order)).await?;
        Ok(stored.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?)
    }

    /// Returns an order with its tickets, refunds and exchanges. Masks personal data that the caller may not read.
    pub async fn read_order_details(&self, caller: &Operator, event_id: u64, order: OrderId) -> Answer<Case> {
        let mut stored = self.whole_order(event_id, order).await?;
        let is_masked = !caller.role.may(Right::ReadPersonal);
        let decryptor = self.decryptor(event_id).masked_if(is_masked);
        let has_holders = stored.decrypt_holders(&decryptor).map_err(Problem::rejected)?;
        if (has_holders || stored.notes.iter().any(Option::is_some)) && !decryptor.is_masked() {
            self.audit_read(event_id, DisclosureKind::Order).await?;
        }
        let map = self.seat_names(&self.replica(event_id)?).await?;
        let reversals = stored.reversals(&map, &decryptor).map_err(Problem::rejected)?;
        Ok(Case { reversals: Some(reversals), ..stored.details(event_id, &map, None) })
    }

    /// Lists the unusual orders that staff have not reviewed yet.
    pub async fn unusual(&self, event_id: u64) -> Answer<UnusualList> {
        let report = self.query(event_id, |sale, now_ms| {
            let rows = (sale.after_sale_header().reviewed..).take(ROWS_MAX).map_while(|number| {
                let unusual = sale.flagged_order(number)?;
                let (reason, detail) = match unusual.why {
                    Anomaly::PaidSlowly { after_ms } => ("paid_slowly", format!("paid after {} s", after_ms / 1_000)),
                    Anomaly::ManyTries { tries } => {
                        ("many_tries", format!("the buyer began {tries} payments in a row"))
                    }
                    Anomaly::SharedAddress { orders } => {
                        ("shared_address", format!("{orders} orders go to its address"))
                    }
                };
                let (order, at) = (id_text(unusual.order.0), timestamp::format(unusual.at_ms as i64));
                Some(UnusualOrder { number: number + 1, order_id: order, at, reason: reason.into(), detail })
            });
            UnusualList { waiting: sale.after_sale_counts(now_ms).unusual, orders: rows.collect() }
        });
        report.await
    }
}
