//! Cancels tickets without a refund, in every event of a season ticket.

use onsale_admin::commands::step;
use onsale_api::call::{Answer, Refusal};
use onsale_api::responses::Applied;
use onsale_core::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_domain::command::Service;

use crate::MoneyAdmin;

impl MoneyAdmin {
    /// The named event goes last, so that the request can be repeated if another event fails.
    pub(super) async fn void_tickets(
        &self,
        event_id: SaleId,
        order: OrderId,
        key: IdempotencyKey,
        places: Vec<u16>,
        is_single_event: bool,
    ) -> Answer<Applied> {
        let wanted = places.clone();
        let are_valid = self.node.query(event_id, move |sale, _| {
            let tickets = sale.tickets(order);
            tickets.is_ok_and(|all| wanted.iter().all(|place| all.iter().any(|it| it.number.place == *place)))
        });
        if !is_single_event && are_valid.await? {
            for (other, _) in self.node.season_parts(event_id, order).await? {
                if other != event_id && !self.try_void(other, key, order, places.clone()).await? {
                    // Some of the tickets are gone in that event, so try each one.
                    for place in &places {
                        let own_key = IdempotencyKey(step(key, 2).0 ^ u128::from(*place));
                        self.try_void(other, own_key, order, vec![*place]).await?;
                    }
                }
            }
        }
        self.node.run_service(event_id, key, Service::VoidTickets { order, places }).await
    }

    /// Returns `false` if any of the tickets is already gone.
    async fn try_void(&self, event_id: SaleId, key: IdempotencyKey, order: OrderId, places: Vec<u16>) -> Answer<bool> {
        const GONE: [&str; 3] = ["TICKET_RETURNED", "ORDER_CANCELLED", "UNKNOWN_ORDER"];
        match self.node.run_service(event_id, key, Service::VoidTickets { order, places }).await {
            Ok(_) => Ok(true),
            Err(Refusal::Problem(problem)) if GONE.contains(&problem.reason.as_str()) => Ok(false),
            Err(Refusal::Problem(problem)) => Err(problem.with("event_id", event_id).into()),
            Err(refusal) => Err(refusal),
        }
    }
}
