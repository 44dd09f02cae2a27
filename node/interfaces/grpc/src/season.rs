//! `SeasonService`: one order over several events.
//!
//! A purchase or a cancellation is only begun here, and then watched: the first event's leader carries it out
//! (`actors::broker`), whatever becomes of this call. Holds and payments are in `season/`.

mod contact;
pub(crate) mod events;
mod holds;
mod payment;
mod view;

use std::time::Duration;

use bytes::Bytes;
use domain::ids::{OrderId, SaleId};
use futures::future::try_join_all;
use onsale_engine::input::{Checkout, Violations};
use onsale_engine::routing::peer::Reader;
use onsale_engine::routing::peer::passed_on;
use proto::channel::v1 as pb;
use proto::channel::v1::sales_service_server::SalesService as _;
use proto::channel::v1::season_service_client::SeasonServiceClient;
use proto::channel::v1::season_service_server::SeasonService;
use proto::channel::v1::{FailureReason, SeasonState};
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status};

use crate::call::Call;
use crate::reads::{self, Consistency, Location};
use crate::sales::{Decided, Sales, chosen, read_id};
use crate::{Entrance, Lane, deadline, output, status};

/// The pause between two looks at a round. It doubles each time.
const PAUSE_LEAST: Duration = Duration::from_millis(10);
const PAUSE_MOST: Duration = Duration::from_millis(80);

type Answer<T> = Result<Response<T>, Status>;

#[derive(Clone)]
pub struct Seasons {
    entrance: Entrance,
    sales: Sales,
}

impl Seasons {
    pub(crate) fn new(entrance: Entrance) -> Seasons {
        Seasons {
            sales: Sales::new(entrance.clone()),
            entrance,
        }
    }

    /// Checks that the caller may sell all these events, before any is asked. Returns the call's deadline.
    fn admit<T>(
        &self,
        request: &Request<T>,
        first: u64,
        others: &[u64],
    ) -> Result<Instant, Status> {
        let Entrance::Partners(partners) = &self.entrance else {
            return Err(Status::unimplemented(
                "this method is not available on the peer port",
            ));
        };
        let bound = partners.caller(request)?.bound();
        let mut check = Violations::default();
        let events = check.events(first, others);
        for event in check.none(events).map_err(status::bad_request)? {
            let known = partners.router.event(event);
            if !known.is_some_and(|known| bound.knows(&known.organiser)) {
                let unknown = status::failed(FailureReason::UnknownEvent, 0);
                return Err(view::at_event(event.0, unknown));
            }
        }
        let needed = domain::command::CommandKind::BuySeason.about().level;
        if needed > partners.router.log_level() {
            return Err(status::upgrade_unfinished(needed));
        }
        deadline::of_call(request.metadata(), partners.config.timeout)
    }

    /// Reads the first event's record at its leader, behind a proof of leadership.
    async fn look(
        &self,
        (event_id, order_id): (u64, &Bytes),
        reader: Reader,
        until: Instant,
    ) -> Result<pb::GetSeasonResponse, Status> {
        let order = OrderId(read_id("order_id", order_id)?);
        let found = reads::find(
            &self.entrance,
            reader,
            SaleId(event_id),
            Consistency::Leaders,
            until,
        );
        match found.await? {
            Location::There(channel) => {
                let message = pb::GetSeasonRequest {
                    event_id,
                    order_id: order_id.clone(),
                    with_orders: false,
                };
                let request = passed_on(message, reader, Some(until));
                let mut client = SeasonServiceClient::new(channel);
                let told = reads::told_in_time(until, client.get_season(request)).await?;
                Ok(told.into_inner())
            }
            Location::Here(replica) => {
                reads::in_time(until, replica.prove()).await?;
                let read = replica.read(move |sale| sale.season_of(order, reader.partner).cloned());
                match reads::in_time(until, read).await? {
                    Ok(season) => Ok(view::season(season)),
                    Err(why) => Err(status::rejected(why, 0)),
                }
            }
        }
    }

    /// Waits until the round that was begun is settled everywhere, and returns how it ended. At the deadline a refusal is
    /// certain even so; anything else is unknown.
    async fn outcome<M>(
        &self,
        begun: &Decided<M>,
        season: (u64, &Bytes),
        verdict: fn(&pb::GetSeasonResponse) -> Option<Result<(), Status>>,
    ) -> Result<(), Status> {
        let (mut pause, mut otherwise) = (PAUSE_LEAST, status::unknown());
        loop {
            if let Ok(seen) = self.look(season, begun.reader, begun.until).await {
                match verdict(&seen) {
                    Some(ended) if seen.settled => return ended,
                    Some(Err(refused)) => otherwise = refused,
                    Some(Ok(())) | None => otherwise = status::unknown(),
                }
            }
            if Instant::now() + pause >= begun.until {
                return Err(otherwise);
            }
            sleep(pause).await;
            pause = PAUSE_MOST.min(2 * pause);
        }
    }
}

#[tonic::async_trait]
impl SeasonService for Seasons {
    async fn hold_season(
        &self,
        request: Request<pb::HoldSeasonRequest>,
    ) -> Answer<pb::HoldSeasonResponse> {
        self.hold(request).await.map(Response::new)
    }

    async fn release_season(
        &self,
        request: Request<pb::ReleaseSeasonRequest>,
    ) -> Answer<pb::ReleaseSeasonResponse> {
        self.release(request).await?;
        Ok(Response::new(pb::ReleaseSeasonResponse {}))
    }

    async fn confirm_season(
        &self,
        request: Request<pb::ConfirmSeasonRequest>,
    ) -> Answer<pb::ConfirmSeasonResponse> {
        let first = request.get_ref().event_id;
        self.admit(&request, first, &request.get_ref().other_event_ids)?;
        let asked = request.get_ref();
        let checkout = Checkout::read(asked, "", asked.contact.as_ref(), &asked.holders);
        if let Some(checkout) = checkout.map_err(status::bad_request)? {
            self.store_checkout(
                &Call::of(&request),
                (first, &asked.other_event_ids),
                &checkout,
            )
            .await?;
        }
        let begun = self.sales.decide_for(request).await;
        let begun = begun.map_err(|refused| view::at_event(first, refused))?;
        let asked = &begun.asked;
        let order_id = chosen(asked.order_id.clone(), asked.idempotency_key.clone());
        self.outcome(&begun, (first, &order_id), |seen| match seen.state() {
            SeasonState::Unspecified | SeasonState::Confirming => None,
            SeasonState::Refused => Some(Err(view::refused(seen))),
            SeasonState::Sold | SeasonState::Cancelling | SeasonState::Cancelled => Some(Ok(())),
        })
        .await?;
        Ok(Response::new(pb::ConfirmSeasonResponse {
            order_id,
            seats: output::runs(&begun.done.seats),
        }))
    }

    async fn start_season_payment(
        &self,
        request: Request<pb::StartSeasonPaymentRequest>,
    ) -> Answer<pb::StartSeasonPaymentResponse> {
        let payment = Some(self.start_payment(request).await?);
        Ok(Response::new(pb::StartSeasonPaymentResponse { payment }))
    }

    async fn cancel_season(
        &self,
        request: Request<pb::CancelSeasonRequest>,
    ) -> Answer<pb::CancelSeasonResponse> {
        let first = request.get_ref().event_id;
        let begun = self.sales.decide_for(request).await;
        let begun = begun.map_err(|refused| view::at_event(first, refused))?;
        let season = (first, &begun.asked.order_id);
        self.outcome(&begun, season, |seen| match seen.state() {
            SeasonState::Cancelled => Some(Ok(())),
            SeasonState::Sold => Some(Err(view::refused(seen))),
            _ => None,
        })
        .await?;
        Ok(Response::new(pb::CancelSeasonResponse {}))
    }

    async fn get_season(
        &self,
        request: Request<pb::GetSeasonRequest>,
    ) -> Answer<pb::GetSeasonResponse> {
        let (reader, until) = reads::read(&self.entrance, Lane::Selling, &request)?;
        let (call, asked) = (Call::of(&request), request.into_inner());
        let season = (asked.event_id, &asked.order_id);
        let mut seen = self.look(season, reader, until).await?;
        if asked.with_orders && seen.settled && seen.state() != SeasonState::Refused {
            let orders = seen.parts.iter_mut().map(async |part| {
                let ask = call.with(pb::GetOrderRequest {
                    event_id: part.event_id,
                    order_id: asked.order_id.clone(),
                    name_seats: true,
                });
                let order = self.sales.get_order(ask).await;
                let order = order.map_err(|refused| view::at_event(part.event_id, refused))?;
                part.order = Some(order.into_inner());
                Ok::<(), Status>(())
            });
            let orders = try_join_all(orders.collect::<Vec<_>>());
            let late = |_| status::failed(FailureReason::DeadlinePassed, 0);
            let in_time = tokio::time::timeout_at(until, orders).await;
            in_time.map_err(late)??;
        }
        Ok(Response::new(seen))
    }
}
