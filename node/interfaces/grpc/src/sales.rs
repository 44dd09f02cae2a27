//! `SalesService`: holds and orders as unary calls.

mod hold;

use actors::SaleHandle;
use actors::codec::answer::AnswerDetail;
use actors::codec::record;
use actors::sale::ReadFailure;
use domain::ids::{HoldId, OrderId, PartnerId, SaleId};
use domain::outcome::{Done, SeatRuns};
use domain::rejection::Rejection;
use domain::sale::HoldNow;
use onsale_api::prices::price_message;
use onsale_auth::bugs::{Bug, planted};
use onsale_engine::input::{self, Stamp, ToRecord, Violations};
use onsale_engine::routing::peer::Reader;
use onsale_engine::routing::peer::passed_on;
use onsale_engine::seat_names::SeatNames;
use proto::channel::v1::sales_service_client::SalesServiceClient;
use proto::channel::v1::sales_service_server::SalesService;
use proto::channel::v1::{
    CancelOrderRequest, CancelOrderResponse, ChangeHoldRequest, ChangeHoldResponse,
    ConfirmHoldRequest, ConfirmHoldResponse, ExtendHoldRequest, ExtendHoldResponse, GetHoldRequest,
    GetHoldResponse, GetOrderRequest, GetOrderResponse, NamedSeats, PlaceHoldRequest,
    PlaceHoldResponse, Price, ProbeSalesRequest, ProbeSalesResponse, ReleaseHoldRequest,
    ReleaseHoldResponse, ReleaseSeatsRequest, ReleaseSeatsResponse, WatchOrdersRequest,
};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use crate::orders::{self, order_message};
use crate::reads::{self, Consistency, Location};
use crate::{Entrance, Lane, deadline, output, status, unary};

/// What the owner of a sale has done for a partner.
pub(crate) struct Decided<M> {
    pub asked: M,
    pub log_index: u64,
    pub done: Done,
    pub told: Option<AnswerDetail>,
    /// Who asked, and until when.
    pub reader: Reader,
    pub until: Instant,
}

#[derive(Clone)]
pub struct Sales {
    entrance: Entrance,
    names: SeatNames,
}

impl Sales {
    pub(crate) fn new(entrance: Entrance) -> Sales {
        Sales {
            entrance,
            names: SeatNames::default(),
        }
    }

    /// The seats by name, if they are asked for.
    async fn named(
        &self,
        asked: bool,
        replica: &SaleHandle,
        seats: &SeatRuns,
        until: Instant,
    ) -> Result<Vec<NamedSeats>, Status> {
        if !asked {
            return Ok(Vec::new());
        }
        let layout = reads::in_time(until, replica.layout()).await?;
        let names = self.names.of(&layout, seats);
        names.map_err(|fault| {
            status::internal(&format!("cannot read the event's seat map: {fault}"))
        })
    }

    /// What a hold that was just placed costs. It is held all the same where that cannot be told.
    async fn price(
        &self,
        reader: Reader,
        event_id: u64,
        hold_id: &bytes::Bytes,
        places: SeatRuns,
        until: Instant,
    ) -> Option<Price> {
        let sale = SaleId(event_id);
        let id = HoldId(read_id("hold_id", hold_id).ok()?);
        match reads::find(&self.entrance, reader, sale, Consistency::Leaders, until).await {
            Ok(Location::Here(replica)) => {
                let priced = replica.read(move |sale| sale.price_told(id, reader.partner, &places));
                let priced = reads::in_time(until, priced).await.ok()??;
                Some(price_message(&priced, reader.channel))
            }
            Ok(Location::There(channel)) => {
                let ask = GetHoldRequest {
                    event_id,
                    hold_id: hold_id.clone(),
                    name_seats: false,
                };
                let request = passed_on(ask, reader, Some(until));
                let mut client = SalesServiceClient::new(channel);
                let told = reads::told_in_time(until, client.get_hold(request)).await;
                let told = told.ok()?.into_inner();
                told.price.filter(|_| told.seats == output::runs(&places))
            }
            Err(_) => None,
        }
    }

    pub(crate) async fn decide<M: ToRecord>(
        &self,
        request: Request<M>,
    ) -> Result<(M, u64, Done), Status> {
        let decided = self.decide_for(request).await?;
        Ok((decided.asked, decided.log_index, decided.done))
    }

    /// Authenticates, converts, asks the sale's owner.
    pub(crate) async fn decide_for<M: ToRecord>(
        &self,
        request: Request<M>,
    ) -> Result<Decided<M>, Status> {
        let Entrance::Partners(partners) = &self.entrance else {
            return Err(Status::unimplemented(
                "this method is not available on the peer port",
            ));
        };
        let caller = partners.admitted(&request)?;
        let deadline = deadline::of_call(request.metadata(), partners.config.timeout)?;
        let traced = crate::traced(&request);
        let message = request.into_inner();
        let mut record = Vec::with_capacity(128);
        let keys = partners.pass_keys.as_ref();
        input::take(&message, Stamp::of(&caller), keys, &mut record).map_err(status::not_taken)?;
        let needed = record::split(&record).map_or(0, |(header, _)| header.level());
        let level = partners.router.log_level();
        if needed > level {
            return Err(status::upgrade_unfinished(needed));
        }
        let record = input::with_voucher_keys(&message, &record, level).unwrap_or(record);
        let sale = SaleId(message.event_id());
        partners.must_know(&caller, sale)?;
        let asked = unary::ask_told(&partners.gateway, sale, record, deadline, traced);
        let (answer, told) = asked.await;
        let (log_index, done) = status::of_answer(answer, partners.wall.now_ms())?;
        Ok(Decided {
            asked: message,
            log_index,
            done,
            told,
            reader: Reader::of(&caller),
            until: deadline,
        })
    }
}

/// The id that was chosen, or the key that stood in for it.
pub(crate) fn chosen(id: bytes::Bytes, key: bytes::Bytes) -> bytes::Bytes {
    if id.is_empty() { key } else { id }
}

#[tonic::async_trait]
impl SalesService for Sales {
    type WatchOrdersStream = orders::Orders;

    async fn watch_orders(
        &self,
        request: Request<WatchOrdersRequest>,
    ) -> Result<Response<Self::WatchOrdersStream>, Status> {
        orders::watch(&self.entrance, request)
            .await
            .map(Response::new)
    }

    async fn place_hold(
        &self,
        request: Request<PlaceHoldRequest>,
    ) -> Result<Response<PlaceHoldResponse>, Status> {
        let Decided {
            asked,
            log_index,
            done,
            reader,
            until,
            ..
        } = self.decide_for(request).await?;
        let asks_for_price = asks_for_price(&asked);
        let hold_id = chosen(asked.hold_id, asked.idempotency_key);
        let price = match asks_for_price {
            true => {
                let places = done.seats.clone();
                // Boxed, so that holds without a price do not carry its large future.
                Box::pin(self.price(reader, asked.event_id, &hold_id, places, until)).await
            }
            false => None,
        };
        Ok(Response::new(PlaceHoldResponse {
            hold_id,
            deadline_ms: done.deadline_ms,
            seats: output::runs(&done.seats),
            revision: done.revision.0,
            log_index,
            price,
        }))
    }

    async fn probe_sales(
        &self,
        request: Request<ProbeSalesRequest>,
    ) -> Result<Response<ProbeSalesResponse>, Status> {
        let key = read_id("idempotency_key", &request.get_ref().idempotency_key)?;
        crate::probe::run(&self.entrance, &request, key).await?;
        Ok(Response::new(ProbeSalesResponse {}))
    }

    async fn change_hold(
        &self,
        request: Request<ChangeHoldRequest>,
    ) -> Result<Response<ChangeHoldResponse>, Status> {
        let (_, log_index, done) = self.decide(request).await?;
        Ok(Response::new(ChangeHoldResponse {
            deadline_ms: done.deadline_ms,
            seats: output::runs(&done.seats),
            revision: done.revision.0,
            log_index,
        }))
    }

    async fn extend_hold(
        &self,
        request: Request<ExtendHoldRequest>,
    ) -> Result<Response<ExtendHoldResponse>, Status> {
        let (_, log_index, done) = self.decide(request).await?;
        Ok(Response::new(ExtendHoldResponse {
            deadline_ms: done.deadline_ms,
            revision: done.revision.0,
            log_index,
        }))
    }

    async fn release_hold(
        &self,
        request: Request<ReleaseHoldRequest>,
    ) -> Result<Response<ReleaseHoldResponse>, Status> {
        let (_, log_index, done) = self.decide(request).await?;
        Ok(Response::new(ReleaseHoldResponse {
            seats: output::runs(&done.seats),
            revision: done.revision.0,
            log_index,
        }))
    }

    async fn release_seats(
        &self,
        request: Request<ReleaseSeatsRequest>,
    ) -> Result<Response<ReleaseSeatsResponse>, Status> {
        let (_, log_index, done) = self.decide(request).await?;
        Ok(Response::new(ReleaseSeatsResponse {
            seats: output::runs(&done.seats),
            revision: done.revision.0,
            log_index,
        }))
    }

    async fn confirm_hold(
        &self,
        request: Request<ConfirmHoldRequest>,
    ) -> Result<Response<ConfirmHoldResponse>, Status> {
        let (asked, log_index, done) = self.decide(request).await?;
        Ok(Response::new(ConfirmHoldResponse {
            order_id: chosen(asked.order_id, asked.idempotency_key),
            seats: output::runs(&done.seats),
            revision: done.revision.0,
            log_index,
        }))
    }

    async fn cancel_order(
        &self,
        request: Request<CancelOrderRequest>,
    ) -> Result<Response<CancelOrderResponse>, Status> {
        let (_, log_index, done) = self.decide(request).await?;
        Ok(Response::new(CancelOrderResponse {
            seats: output::runs(&done.seats),
            revision: done.revision.0,
            log_index,
        }))
    }

    async fn get_hold(
        &self,
        request: Request<GetHoldRequest>,
    ) -> Result<Response<GetHoldResponse>, Status> {
        let (reader, until) = reads::read(&self.entrance, Lane::Selling, &request)?;
        let message = request.into_inner();
        let id = HoldId(read_id("hold_id", &message.hold_id)?);
        let name_seats = message.name_seats;
        let sale = SaleId(message.event_id);
        let replica =
            match reads::find(&self.entrance, reader, sale, Consistency::Leaders, until).await? {
                Location::Here(replica) => replica,
                Location::There(channel) => {
                    let request = passed_on(message, reader, Some(until));
                    let mut client = SalesServiceClient::new(channel);
                    return reads::told_in_time(until, client.get_hold(request)).await;
                }
            };
        let read = replica.read_now(move |sale, now_ms| {
            let hold = sale.hold_now(id);
            let details = match &hold {
                HoldNow::Held(hold) => Some(hold::Unnamed::read(sale, hold, now_ms)),
                HoldNow::Ordered(_) | HoldNow::Gone(_) => None,
            };
            (hold, details)
        });
        let ours = |partner: PartnerId| partner == reader.partner;
        match reads::in_time(until, proved(&replica, read)).await? {
            (HoldNow::Held(hold), Some(details)) if ours(hold.partner) => {
                let seats = self.named(name_seats, &replica, &hold.seats, until).await?;
                let places = self
                    .named(name_seats, &replica, &details.places, until)
                    .await?;
                Ok(Response::new(details.named(seats, &places)))
            }
            (HoldNow::Ordered(order), _) if ours(order.partner) => Err(status::ordered(order.id)),
            (HoldNow::Held(_) | HoldNow::Ordered(_), _) => {
                Err(status::rejected(Rejection::HoldOfAnotherPartner, 0))
            }
            (HoldNow::Gone(why), _) => Err(status::rejected(why, 0)),
        }
    }

    async fn get_order(
        &self,
        request: Request<GetOrderRequest>,
    ) -> Result<Response<GetOrderResponse>, Status> {
        let (reader, until) = reads::read(&self.entrance, Lane::Selling, &request)?;
        let message = request.into_inner();
        let id = OrderId(read_id("order_id", &message.order_id)?);
        let name_seats = message.name_seats;
        let sale = SaleId(message.event_id);
        let replica =
            match reads::find(&self.entrance, reader, sale, Consistency::Leaders, until).await? {
                Location::Here(replica) => replica,
                Location::There(channel) => {
                    let request = passed_on(message, reader, Some(until));
                    let mut client = SalesServiceClient::new(channel);
                    return reads::told_in_time(until, client.get_order(request)).await;
                }
            };
        let read = replica.read(move |sale| (sale.order(id), orders::particulars(sale, id)));
        let (order, particulars) = reads::in_time(until, proved(&replica, read)).await?;
        let order = order.ok_or_else(|| status::rejected(Rejection::UnknownOrder, 0))?;
        if order.partner != reader.partner {
            return Err(status::rejected(Rejection::OrderOfAnotherPartner, 0));
        }
        let names = self
            .named(name_seats, &replica, &order.seats, until)
            .await?;
        Ok(Response::new(order_message(order, names, particulars)))
    }
}

/// A read behind a proof of leadership: a leader that was cut off and does not know it yet would
/// deny what others have acknowledged since.
pub(crate) async fn proved<T>(
    replica: &SaleHandle,
    read: impl Future<Output = Result<T, ReadFailure>>,
) -> Result<T, ReadFailure> {
    if !planted(Bug::OrderUnproved) {
        replica.prove().await?;
    }
    read.await
}

pub(crate) fn read_id(field: &str, bytes: &[u8]) -> Result<u128, Status> {
    let mut violations = Violations::default();
    let id = violations.uuid(field, bytes);
    violations.none(id).map_err(status::bad_request)
}

/// Returns whether the caller wants to know what a hold costs.
fn asks_for_price(request: &PlaceHoldRequest) -> bool {
    let PlaceHoldRequest {
        lines,
        codes,
        member,
        total_max,
        tell_price,
        ..
    } = request;
    let names_types = lines.iter().any(|line| !line.tickets.is_empty());
    *tell_price || names_types || !codes.is_empty() || !member.is_empty() || total_max.is_some()
}
