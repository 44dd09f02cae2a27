//! Reads and changes a season ticket across its events. It has one order, called a *part*, in each event, and different
//! nodes may lead them.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_api::call::{Answer, Refusal};
use onsale_api::privacy::Person;
use onsale_api::problem::Problem;
use onsale_core::ids::{IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::box_office::{QuoteRefund, RefundTerms};
use onsale_domain::command::Service;
use onsale_domain::event::queries::EventQuery;
use onsale_domain::exchanges::CounterQuote;
use onsale_domain::orders::vault::Envelope;
use onsale_domain::packages::seasons::queries::{EventPart, GetPart};

use crate::LocalNode;
use crate::commands::NO_CHANNEL;

/// The tickets that a refund takes back in one event.
pub struct PartRefund {
    pub event_id: SaleId,
    pub places: Vec<u16>,
    pub quote: CounterQuote,
}

impl LocalNode {
    /// Runs a query on an event's leader, without redirecting the request.
    pub async fn try_event_query<Q: EventQuery>(
        &self,
        event_id: SaleId,
        query: Q,
    ) -> Answer<Result<Q::Output, Rejection>> {
        let read = onsale_engine::exchanges::read(&**self.router(), event_id, query);
        Ok(read.await.map_err(|reason| Problem::failed(reason, 0))?)
    }

    pub async fn event_query<Q: EventQuery>(&self, event_id: SaleId, query: Q) -> Answer<Q::Output> {
        Ok(self.try_event_query(event_id, query).await?.map_err(Problem::rejected)?)
    }

    /// Works like `encrypt_person` for an event that another node may lead. The event checks the master key itself.
    pub fn encrypt_for_part<'a>(
        &'a self,
        event_id: SaleId,
        partner: PartnerId,
        person: &'a Person,
    ) -> BoxFuture<'a, Answer<Arc<Envelope>>> {
        Box::pin(async move {
            let router = Arc::clone(self.router());
            let envelope = onsale_engine::privacy_search::encrypt_person(router as _, event_id, partner, person);
            Ok(envelope.await.map_err(Problem::rejected)?)
        })
    }

    /// Returns the parts of a season ticket in its organiser's events. Any other order has none.
    pub fn season_parts(&self, event_id: SaleId, order: OrderId) -> BoxFuture<'_, Answer<Vec<(SaleId, EventPart)>>> {
        Box::pin(async move {
            let read = self.query(event_id, move |sale, _| {
                (sale.season_events(order), sale.season(order).map(|it| it.terms.clone()))
            });
            let (mut events, terms) = read.await?;
            let Some(terms) = terms.filter(|_| !events.is_empty()) else {
                return Ok(Vec::new());
            };
            let (own, id) = (self.event_entry(event_id)?, order.0);
            if self.event_entry(terms.first).is_ok() {
                let first = self.event_query(terms.first, GetPart { id }).await?;
                events.extend(first.season.into_iter().flat_map(|it| it.others));
            }
            events.insert(event_id);
            let mut parts = Vec::new();
            for other in events {
                if self.event_entry(other).is_ok_and(|it| it.organiser == own.organiser) {
                    let part = self.event_query(other, GetPart { id }).await?;
                    if part.season.as_ref().is_some_and(|it| it.terms == terms) {
                        parts.push((other, part));
                    }
                }
            }
            Ok(parts)
        })
    }

    /// Quotes a refund in a season ticket's other events. Only a void includes those that have started.
    pub fn quote_other_parts<'a>(
        &'a self,
        own_id: SaleId,
        order: OrderId,
        places: &'a [u16],
        terms: RefundTerms,
    ) -> BoxFuture<'a, Answer<Vec<PartRefund>>> {
        Box::pin(async move {
            let mut refunds = Vec::new();
            for (event_id, _) in self.season_parts(own_id, order).await? {
                let has_started = (1..=self.now_ms() as i64).contains(&self.event_entry(event_id)?.starts_at_ms);
                if event_id == own_id || has_started && terms != RefundTerms::Void {
                    continue;
                }
                let query = QuoteRefund { order, places: places.to_vec(), terms };
                match self.try_event_query(event_id, query).await? {
                    Ok((places, quote)) => refunds.push(PartRefund { event_id, places, quote }),
                    Err(Rejection::OrderCancelled | Rejection::UnknownOrder) => {}
                    Err(reason) => return Err(Problem::rejected(reason).with("event_id", event_id).into()),
                }
            }
            Ok(refunds)
        })
    }

    /// Names the holder in a season ticket's other events, except where the ticket is gone or has another holder.
    pub fn name_other_parts<'a>(
        &'a self,
        own_id: SaleId,
        key: IdempotencyKey,
        order: OrderId,
        place: u16,
        holder: &'a Person,
    ) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            for (event_id, part) in self.season_parts(own_id, order).await? {
                let Some(season) = part.season.filter(|_| event_id != own_id) else {
                    continue;
                };
                let partner = season.terms.partner;
                let describe = Service::DescribeTicket {
                    order,
                    place,
                    holder: Some(self.encrypt_for_part(event_id, partner, holder).await?),
                    medium: None,
                    by_staff: true,
                };
                match self.command_as((partner, NO_CHANNEL), event_id, key, describe.into()).await {
                    Err(Refusal::Problem(problem)) if matches!(problem.status, 404 | 409 | 410) => {}
                    result => drop(result?),
                }
            }
            Ok(())
        })
    }
}
