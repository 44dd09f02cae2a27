//! Leases: blocks of seats that are assigned to a box office, which can then sell them offline.

use onsale_admin::commands::retry_with_same_key;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::box_office::leases::{EndLease, ListLeases, ReportLease, TakeLease};
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::responses::{Lease, LeaseList, Leased};
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::money::Creditor;
use onsale_domain::sale::after_sale::{EventStatus, LeaseStage};

use crate::BoxOfficeAdmin;
use crate::counter::name_seat;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::take_lease);
    routes.add(BoxOfficeAdmin::list_leases);
    routes.add(BoxOfficeAdmin::report_lease);
    routes.add(BoxOfficeAdmin::end_lease);
}

impl BoxOfficeAdmin {
    async fn report_lease(
        &self,
        call: &Call,
        ReportLease { event_id, order_id: order, body }: ReportLease,
    ) -> Answer<LeaseList> {
        let sold = requests::ticket_indexes("sold", &body.sold)?;
        self.change_lease(event_id, call.key, order, Service::ReportLease { order, sold, is_last: body.is_last }).await
    }

    async fn end_lease(
        &self,
        call: &Call,
        EndLease { event_id, order_id: order, body }: EndLease,
    ) -> Answer<LeaseList> {
        let end = Service::EndLease { order, unreported: body.accept_unreported };
        self.change_lease(event_id, call.key, order, end).await
    }

    /// Leases seats and returns their tickets and barcodes. The idempotency key becomes the lease's ID.
    async fn take_lease(&self, call: &Call, TakeLease { event_id, body: request }: TakeLease) -> Answer<Leased> {
        let key = call.key;
        let venue = self.venue(&self.node.leading_replica(event_id)?, key).await?;
        let partner = self.node.map().partners.get(&request.partner_id).cloned();
        let partner = partner.ok_or_else(|| Problem::bad_request("partner_id: there is no such partner"))?;
        let (order, until_ms) = (OrderId(key.0), request.until_ms(self.node.confirmed_ms())?);
        let lease = Service::LeaseSeats { order, seats: request.runs(&venue.map)?, until_ms };
        let seller = (PartnerId(partner.id), ChannelId(partner.channel));
        let result = self.node.command_as(seller, event_id, key, lease.into()).await;
        result.map_err(|refusal| name_seat(refusal, &venue.map))?;
        // The seats are now leased, so after a failure the caller must retry with the same key.
        let stored = self.whole_order(event_id, order).await.map_err(retry_with_same_key(key))?;
        let ends = self.node.query(event_id, move |sale, _| {
            let until_ms = sale.lease(order).map_or(until_ms, |lease| lease.until_ms);
            (until_ms, sale.sale_ends_ms(order, until_ms))
        });
        let (until_ms, sale_ends_ms) = ends.await.map_err(retry_with_same_key(key))?;
        let details = stored.details(event_id, &venue.map, Some(&venue.key));
        Ok(Leased {
            event_id: event_id.0,
            event: self.node.performance(event_id)?.label(),
            lease_id: details.order_id,
            made_at_ms: self.node.now_ms(),
            until_ms,
            sale_ends_ms,
            currency: details.currency,
            tax_is_added: stored.priced.is_some_and(|priced| !priced.price_list.list.taxes.included),
            tickets: details.tickets,
        })
    }

    /// Records a lease's offline sales or ends it, and returns its new state.
    async fn change_lease(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        order: OrderId,
        change: Service,
    ) -> Answer<LeaseList> {
        self.node.leading_replica(event_id)?;
        self.node.run_service(event_id, key, change).await?;
        let list = move |sale: &Sale, now_ms| LeaseList { leases: vec![row(sale, order, now_ms)] };
        self.node.query(event_id, list).await
    }

    /// Lists the event's leases. A box office sees only those of its partner.
    async fn list_leases(&self, call: &Call, ListLeases { event_id }: ListLeases) -> Answer<LeaseList> {
        let own = self.node.order_scope(&call.caller).map(|scope| scope.partner);
        let report = self.node.query(event_id, move |sale, now_ms| {
            let order_ids = sale.after_sale_header().leases.iter();
            let rows = order_ids
                .filter(|id| own.is_none() || own == sale.order(**id).map(|order| order.partner))
                .filter_map(|order| row(sale, *order, now_ms));
            LeaseList { leases: rows.map(Some).collect() }
        });
        report.await
    }
}

/// Describes a lease, which the sale stores as an order for all of its seats.
fn row(sale: &Sale, order: OrderId, now_ms: u64) -> Option<Lease> {
    let lease = sale.lease(order).ok()?;
    Some(Lease {
        lease_id: id_text(order.0),
        partner_id: sale.order(order)?.partner.0,
        state: match lease.stage {
            LeaseStage::Open if now_ms < lease.until_ms => "selling",
            LeaseStage::Open => "overdue",
            LeaseStage::Reported => "reported",
            LeaseStage::Forced => "ended without report",
        }
        .into(),
        until: time_text(lease.until_ms),
        is_event_cancelled: sale.after_sale_header().status == EventStatus::Cancelled,
        currency: sale.price_list().map(|(_, prices)| prices.list.currency.clone()),
        refund_owed: sale.debt(Creditor::Buyer { order }),
        leased: sale.issued_ticket_count(order),
        reported_sold: lease.sold.len() as u32,
        unreported: sale.unreported(order).len() as u32,
        // Tickets are numbered from 1 in responses.
        lost: lease.lost.iter().map(|place| u32::from(*place) + 1).collect(),
    })
}
