//! `SeasonService`: season tickets, each of which is one order that spans several events.
//!
//! A purchase or a cancellation is a *round* of a two-phase commit. This service only starts the round and polls for
//! its outcome. The first event's leader completes it (`onsale_actors::relay`), even if the call is abandoned.

mod contact;
pub(crate) mod events;
mod holds;
mod payment;
pub(crate) mod view;

use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::try_join_all;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::packages::seasons::queries::GetRenewal;
use onsale_engine::input::{Checkout, Violations};
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::{FailureReason, SeasonState};
use tokio::time::{Instant, sleep};
use tonic::{Request, Status};

use crate::call::{Call, RequestHead};
use crate::reads::{self, Consistency, Location};
use crate::sales::{Executed, Sales, id_or_key, parse_id};
use crate::{CallCategory, Port, output, peer, references, status};

/// The pause between polls of a round. It doubles each time.
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(80);
const LABELS_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub struct Seasons {
    port: Port,
    sales: Sales,
}

impl Seasons {
    pub(crate) fn new(port: Port) -> Seasons {
        Seasons { sales: Sales::new(port.clone()), port }
    }

    /// Checks that the caller may sell all these events, before any of them is changed. Returns the call's deadline.
    fn admit(&self, request: &dyn RequestHead, first: SaleId, others: &[u64]) -> Result<Instant, Status> {
        let partners = self.port.partners()?;
        let scope = partners.caller(request)?.organiser_scope();
        let mut violations = Violations::default();
        let events = violations.events(first, others);
        for event in violations.finish(events).map_err(status::bad_request)? {
            let entry = partners.router.event(event);
            if !entry.is_some_and(|entry| scope.can_access(&entry.organiser)) {
                return Err(view::with_event_id(event, status::unknown_event()));
            }
        }
        partners.deadline(request)
    }

    /// Reads the season ticket from the first event's leader, after a proof of leadership.
    async fn read(
        &self,
        event_id: SaleId,
        order_id: &Bytes,
        reader: ReaderIdentity,
        deadline: Instant,
    ) -> Result<pb::GetSeasonResponse, Status> {
        let order = OrderId(parse_id("order_id", order_id)?);
        match reads::find_replica(&self.port, reader, event_id, Consistency::Leader, deadline).await? {
            Location::Remote(channel) => {
                let message =
                    pb::GetSeasonRequest { event_id: event_id.0, order_id: order_id.clone(), with_orders: false };
                peer::forward(channel, message, reader, deadline).await
            }
            Location::Local(replica) => {
                reads::prove_leadership(&replica, deadline).await?;
                let read = replica.read(move |sale| sale.season_of(order, reader.partner).cloned());
                reads::await_local(deadline, read).await?.map(view::season).map_err(status::refused)
            }
        }
    }

    /// Waits until the round is settled in all events, and returns its outcome. If the deadline passes first, a refusal
    /// is still final, but anything else is an unknown outcome.
    ///
    /// `verdict` maps the season ticket's state to the outcome, or to `None` while it is undecided.
    async fn await_outcome<M>(
        &self,
        start: &Executed<M>,
        first: SaleId,
        order_id: &Bytes,
        verdict: fn(&pb::GetSeasonResponse) -> Option<Result<(), Status>>,
    ) -> Result<(), Status> {
        let (mut pause, mut fallback) = (PAUSE_MIN, status::unknown_outcome());
        loop {
            if let Ok(season) = self.read(first, order_id, start.reader, start.deadline).await {
                match verdict(&season) {
                    Some(result) if season.settled => return result,
                    Some(Err(error)) => fallback = error,
                    Some(Ok(())) | None => fallback = status::unknown_outcome(),
                }
            }
            if Instant::now() + pause >= start.deadline {
                return Err(fallback);
            }
            sleep(pause).await;
            pause = PAUSE_MAX.min(2 * pause);
        }
    }
}

impl Seasons {
    pub async fn confirm_season(
        &self,
        mut request: Request<pb::ConfirmSeasonRequest>,
    ) -> Result<pb::ConfirmSeasonResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let first = SaleId(request.get_ref().event_id);
        self.admit(&request, first, &request.get_ref().other_event_ids)?;
        let message = request.get_ref();
        let call = Call::new(&request);
        let events = events::list(first, &message.other_event_ids);
        // The check is skipped if an event does not answer in time.
        let check = tokio::time::timeout(LABELS_TIMEOUT, self.check_same_labels(&call, &events, &message.hold_id));
        check.await.unwrap_or(Ok(()))?;
        let checkout = Checkout::read(message, "", message.contact.as_ref(), &message.holders);
        if let Some(checkout) = checkout.map_err(status::bad_request)? {
            let call = Call::new(&request).checking(message.contact.as_ref(), "");
            self.store_checkout(&call, first, &message.other_event_ids, &checkout).await?;
        }
        let start = self.sales.execute(request).await.map_err(|error| view::with_event_id(first, error))?;
        let message = &start.message;
        let order_id = id_or_key(message.order_id.clone(), message.idempotency_key.clone());
        self.await_outcome(&start, first, &order_id, |season| match season.state() {
            SeasonState::Unspecified | SeasonState::Confirming => None,
            SeasonState::Refused => Some(Err(view::refusal_status(season))),
            SeasonState::Sold | SeasonState::Cancelling | SeasonState::Cancelled => Some(Ok(())),
        })
        .await?;
        Ok(pb::ConfirmSeasonResponse { order_id, seats: output::runs(&start.done.seats) })
    }

    pub async fn cancel_season(
        &self,
        mut request: Request<pb::CancelSeasonRequest>,
    ) -> Result<pb::CancelSeasonResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let first = SaleId(request.get_ref().event_id);
        let start = self.sales.execute(request).await.map_err(|error| view::with_event_id(first, error))?;
        let order_id = &start.message.order_id;
        self.await_outcome(&start, first, order_id, |season| match season.state() {
            SeasonState::Cancelled => Some(Ok(())),
            SeasonState::Sold => Some(Err(view::refusal_status(season))),
            _ => None,
        })
        .await?;
        Ok(pb::CancelSeasonResponse {})
    }

    pub async fn get_renewal(&self, request: Request<pb::GetRenewalRequest>) -> Result<pb::GetRenewalResponse, Status> {
        let (partners, message) = (self.port.partners()?, request.get_ref());
        let event = SaleId(message.event_id);
        let caller = partners.admit(&request)?;
        partners.check_visible(&caller, event)?;
        let code = parse_id("renewal_code", &message.renewal_code)?;
        let deadline = partners.deadline(&request)?;
        let read = onsale_engine::exchanges::read(&*partners.router, event, GetRenewal { code });
        let (offer, until_ms) = (tokio::time::timeout_at(deadline, read).await)
            .unwrap_or(Err(FailureReason::DeadlinePassed))
            .map_err(|reason| status::failed(reason, 0))?
            .map_err(status::refused)?;
        let places = offer.places.into_iter().map(|(place, ticket_type)| pb::RenewalPlace {
            section: place.section.into(),
            seat: place.seat,
            ticket_type,
        });
        Ok(pb::GetRenewalResponse { places: places.collect(), until_ms })
    }

    pub async fn get_season(&self, request: Request<pb::GetSeasonRequest>) -> Result<pb::GetSeasonResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let (call, message) = (Call::new(&request), request.into_inner());
        let mut season = self.read(SaleId(message.event_id), &message.order_id, reader, deadline).await?;
        // Each event has its order only once the purchase has settled successfully.
        if message.with_orders && season.settled && season.state() != SeasonState::Refused {
            let orders = season.parts.iter_mut().map(async |part| {
                let request = call.new_request(pb::GetOrderRequest {
                    event_id: part.event_id,
                    order_id: message.order_id.clone(),
                    name_seats: true,
                });
                let order = self.sales.get_order(request).boxed().await;
                part.order = Some(order.map_err(|error| view::with_event_id(SaleId(part.event_id), error))?);
                Ok::<(), Status>(())
            });
            let orders = try_join_all(orders.collect::<Vec<_>>());
            tokio::time::timeout_at(deadline, orders).await.map_err(|_| status::deadline_passed())??;
        }
        Ok(season)
    }
}
