//! Refunds and cancels an order's tickets for staff, and keeps its after-sale records.

use onsale_admin::logging::STAFF_ACTIONS_TARGET;
use onsale_admin::refusals::conflict;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::money::after_sale::{
    GrantGoodwill, QuoteRefund, RecordReceipt, RefundOrder, ReviewUnusualOrders, VoidOrder,
};
use onsale_api::problem::Problem;
use onsale_api::requests::{self, Goodwill, Receipt, TakeBack, VoidTickets};
use onsale_api::responses::{Applied, Worth};
use onsale_api::text::id_text;
use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::command::Service;
use onsale_units::message;

use crate::MoneyAdmin;
use crate::refunds::notes;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::quote_refund);
    routes.add(MoneyAdmin::refund_order);
    routes.add(MoneyAdmin::grant_goodwill);
    routes.add(MoneyAdmin::void_order);
    routes.add(MoneyAdmin::record_receipt);
    routes.add(MoneyAdmin::review_unusual_orders);
}

impl MoneyAdmin {
    async fn quote_refund(
        &self,
        _: &Call,
        QuoteRefund { event_id, order_id: order, query }: QuoteRefund,
    ) -> Answer<Worth> {
        let places = requests::ticket_indexes("place", query.place.as_slice())?;
        let quote = self.node.query(event_id, move |sale, _| sale.quote_take_back(order, &places));
        let quote = quote.await?.map_err(Problem::rejected)?;
        Ok(Worth { refund: quote.refund, related_refund: quote.related_refund })
    }

    async fn refund_order(
        &self,
        call: &Call,
        RefundOrder { event_id, order_id: order, body: TakeBack { places, reason } }: RefundOrder,
    ) -> Answer<Applied> {
        let path = order_path(event_id, order, "refund");
        let places = check_cancellation(call, &path, &places, &reason, "ticket refund requested")?;
        let refund = self.node.run_service(event_id, call.key, Service::TakeBack { order, places });
        notes::refund_with_note(&self.node, event_id, order, call.key, &reason, refund).await
    }

    /// Refunds an amount and leaves the tickets valid.
    async fn grant_goodwill(
        &self,
        call: &Call,
        GrantGoodwill { event_id, order_id: order, body: Goodwill { amount, reason, repeat } }: GrantGoodwill,
    ) -> Answer<Applied> {
        requests::require_text("reason", &reason)?;
        requests::require_text("amount", &amount)?;
        let (operator, path) = (&call.caller.key_id, order_path(event_id, order, "goodwill"));
        tracing::info!(target: STAFF_ACTIONS_TARGET, operator, path, amount, repeat, "goodwill refund requested");
        let refund = async {
            let refuses_repeat = !repeat && Feature::RepeatedGoodwill.is_active_at(self.node.map().log_level());
            let command = move |amount| Service::RefundAmount { order, amount, refuses_repeat };
            match self.run_with_typed_amount(event_id, call.key, &amount, "left to refund", command).await {
                Err(Refusal::Problem(problem)) if problem.reason == "REFERENCE_IN_USE" => {
                    Err(conflict(message!("refund.repeated")))
                }
                answer => answer,
            }
        };
        notes::refund_with_note(&self.node, event_id, order, call.key, &reason, refund).await
    }

    async fn void_order(
        &self,
        call: &Call,
        VoidOrder { event_id, order_id: order, body: VoidTickets { places, reason, single_date } }: VoidOrder,
    ) -> Answer<Applied> {
        let path = order_path(event_id, order, "void");
        let places = check_cancellation(call, &path, &places, &reason, "cancellation without refund requested")?;
        let void = Box::pin(self.void_tickets(event_id, order, call.key, places, single_date));
        notes::refund_with_note(&self.node, event_id, order, call.key, &reason, void).await
    }

    async fn record_receipt(
        &self,
        call: &Call,
        RecordReceipt { event_id, order_id: order, body: Receipt { destination, text } }: RecordReceipt,
    ) -> Answer<Applied> {
        requests::require_text("destination", &destination)?;
        requests::require_text("text", &text)?;
        self.node.run_service(event_id, call.key, Service::RecordReceipt { order, destination, text }).await
    }

    async fn review_unusual_orders(
        &self,
        call: &Call,
        ReviewUnusualOrders { event_id, body }: ReviewUnusualOrders,
    ) -> Answer<Applied> {
        self.node.run_service(event_id, call.key, Service::ReviewUnusual { up_to: body.through }).await
    }
}

/// Validates and logs a request to cancel tickets, and returns their indexes. The reason may hold personal data, which
/// cannot be erased from the operator log, so it is not logged.
fn check_cancellation(
    call: &Call,
    path: &str,
    places: &[u16],
    reason: &str,
    log_message: &str,
) -> Result<Vec<u16>, Problem> {
    requests::require_text("reason", reason)?;
    let indexes = requests::ticket_indexes("places", places)?;
    tracing::info!(target: STAFF_ACTIONS_TARGET, operator = call.caller.key_id, path, ?places, "{log_message}");
    Ok(indexes)
}

/// Returns the path of a request about an order, for the operator log.
pub(crate) fn order_path(event_id: SaleId, order: OrderId, action: &str) -> String {
    format!("/v1/events/{event_id}/orders/{}/{action}", id_text(order.0))
}
