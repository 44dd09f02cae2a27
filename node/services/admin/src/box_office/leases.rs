//! Leases: blocks of seats that are assigned to a box office, which can then sell them offline.

use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::Problem;
use onsale_api::requests::TakeLease;
use onsale_api::responses::{Lease, LeaseList, Leased};
use onsale_api::text::id_text;
use onsale_api::timestamp;
use onsale_domain::Sale;
use onsale_domain::after_sale::{Creditor, EventStatus, LeaseStage};
use onsale_domain::command::Service;
use onsale_domain::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId};

use crate::{Admin, retry_with_same_key};

impl Admin {
    /// Leases seats and returns their tickets and barcodes. The idempotency key becomes the lease's ID.
    pub async fn take_lease(&self, event_id: u64, key: IdempotencyKey, request: TakeLease) -> Answer<Leased> {
        let venue = self.venue(&self.leading_replica(event_id)?, key).await?;
        let partner = self.map().partners.get(&request.partner_id).cloned();
        let partner = partner.ok_or_else(|| Problem::bad_request("partner_id: there is no such partner"))?;
        let (order, until_ms) = (OrderId(key.0), request.until_ms(self.confirmed_ms())?);
        let lease = Service::LeaseSeats { order, seats: request.runs(&venue.map)?, until_ms };
        let seller = (PartnerId(partner.id), ChannelId(partner.channel));
        let result = self.command_as(seller, event_id, key, lease.into()).await;
        result.map_err(|refusal| match refusal {
            Refusal::Problem(problem) => crate::seats::with_seat_name(problem, &venue.map).into(),
            redirect => redirect,
        })?;
        // The seats are now leased, so after a failure the caller must retry with the same key.
        let stored = self.whole_order(event_id, order).await;
        let stored = stored.map_err(retry_with_same_key(key))?;
        let ends = self.query(event_id, move |sale, _| {
            let until_ms = sale.lease(order).map_or(until_ms, |lease| lease.until_ms);
            (until_ms, sale.sale_ends_ms(order, until_ms))
        });
        let (until_ms, sale_ends_ms) = ends.await.map_err(retry_with_same_key(key))?;
        let details = stored.details(event_id, &venue.map, Some(&venue.key));
        Ok(Leased {
            event_id,
            event: self.performance(event_id)?.label(),
            lease_id: details.order_id,
            made_at_ms: self.now_ms(),
            until_ms,
            sale_ends_ms,
            currency: details.currency,
            tax_is_added: stored.priced.is_some_and(|priced| !priced.price_list.list.taxes.included),
            tickets: details.tickets,
        })
    }

    /// Records a lease's offline sales or ends it, and returns its new state.
    pub async fn change_lease(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        order: OrderId,
        change: Service,
    ) -> Answer<LeaseList> {
        self.leading_replica(event_id)?;
        self.run_service(event_id, key, change).await?;
        let list = move |sale: &Sale, now_ms| LeaseList { leases: vec![row(sale, order, now_ms)] };
        self.query(event_id, list).await
    }

    /// Lists the event's leases. A box office sees only those of its partner.
    pub async fn leases(&self, caller: &Operator, event_id: u64) -> Answer<LeaseList> {
        let own = self.order_scope(caller).map(|scope| scope.partner);
        let report = self.query(event_id, move |sale, now_ms| {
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
        until: timestamp::format(lease.until_ms as i64),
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
