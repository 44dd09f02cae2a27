//! Reads the details of an order, and lists the orders that were flagged for review.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::box_office::after_sale::{GetOrder, ListUnusualOrders};
use onsale_api::problem::Problem;
use onsale_api::responses::{Case, UnusualList, UnusualOrder};
use onsale_api::text::{id_text, time_text};
use onsale_auth::role::Right;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_delivery::order_details::WholeOrder;
use onsale_domain::orders::outbox::Anomaly;
use onsale_domain::orders::vault::DisclosureKind;
use onsale_money::payment_list::ROWS_MAX;

use crate::BoxOfficeAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::get_order);
    routes.add(BoxOfficeAdmin::list_unusual_orders);
}

impl BoxOfficeAdmin {
    pub(crate) async fn whole_order(&self, event_id: SaleId, order: OrderId) -> Answer<WholeOrder> {
        let stored = self.node.query(event_id, move |sale, _| WholeOrder::of(sale, order)).await?;
        Ok(stored.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?)
    }

    /// Returns an order with its tickets, refunds and exchanges. Masks personal data that the caller may not read.
    async fn get_order(&self, call: &Call, GetOrder { event_id, order_id: order }: GetOrder) -> Answer<Case> {
        let mut stored = self.whole_order(event_id, order).await?;
        let is_masked = !call.caller.role.may(Right::ReadPersonal);
        let decryptor = self.node.decryptor(event_id).masked_if(is_masked);
        let has_holders = stored.decrypt_holders(&decryptor).map_err(Problem::rejected)?;
        if (has_holders || stored.notes.iter().any(Option::is_some)) && !decryptor.is_masked() {
            self.node.audit_read(event_id, DisclosureKind::Order).await?;
        }
        let map = self.node.seat_names(&self.node.replica(event_id)?).await?;
        let reversals = stored.reversals(&map, &decryptor).map_err(Problem::rejected)?;
        Ok(Case { reversals: Some(reversals), ..stored.details(event_id, &map, None) })
    }

    /// Lists the unusual orders that staff have not reviewed yet.
    async fn list_unusual_orders(
        &self,
        _: &Call,
        ListUnusualOrders { event_id }: ListUnusualOrders,
    ) -> Answer<UnusualList> {
        let report = self.node.query(event_id, |sale, now_ms| {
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
                let (order_id, at) = (id_text(unusual.order.0), time_text(unusual.at_ms));
                Some(UnusualOrder { number: number + 1, order_id, at, reason: reason.into(), detail })
            });
            UnusualList { waiting: sale.after_sale_counts(now_ms).unusual, orders: rows.collect() }
        });
        report.await
    }
}
