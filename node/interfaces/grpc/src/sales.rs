//! `SalesService`: holds and orders as unary calls.

mod hold;
pub(crate) mod search;

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_actors::codec::answer::AnswerDetail;
use onsale_actors::codec::record;
use onsale_actors::sale::ReadFailure;
use onsale_api::prices::price_message;
use onsale_auth::bugs::{Bug, planted};
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_domain::sale::HoldLookup;
use onsale_engine::input::{self, CallerIdentity, EncryptedCommand, ToRecord, Violations};
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_engine::seat_names::SeatNames;
use onsale_engine::trace::CallSpan;
use onsale_proto::channel::v1::{
    CancelOrderRequest, CancelOrderResponse, ChangeHoldRequest, ChangeHoldResponse, ConfirmHoldRequest,
    ConfirmHoldResponse, ExtendHoldRequest, ExtendHoldResponse, FindOrdersRequest, FindOrdersResponse, GetHoldRequest,
    GetHoldResponse, GetOrderRequest, GetOrderResponse, HoldAddOnsRequest, HoldAddOnsResponse, NamedSeats,
    PlaceHoldRequest, PlaceHoldResponse, Price, ReleaseHoldRequest, ReleaseHoldResponse, ReleaseSeatsRequest,
    ReleaseSeatsResponse, WatchOrdersRequest,
};
use tokio::time::Instant;
use tonic::{Request, Status};

use crate::call::{Call, RequestHead};
use crate::orders::{self, order_message};
use crate::reads::{self, Consistency, Location};
use crate::references::Referenced;
use crate::{CallCategory, Partners, Port, output, peer, references, seat_labels, status, unary};

/// A partner's request that the sale has executed successfully.
pub(crate) struct Executed<M> {
    pub message: M,
    pub log_index: u64,
    pub done: Done,
    pub detail: Option<AnswerDetail>,
    /// The caller, for follow-up reads.
    pub reader: ReaderIdentity,
    pub deadline: Instant,
}

#[derive(Clone)]
pub struct Sales {
    port: Port,
    names: SeatNames,
}

impl Sales {
    pub(crate) fn new(port: Port) -> Sales {
        Sales { port, names: SeatNames::default() }
    }

    /// Returns the seats' labels, if they are requested.
    async fn seat_names(
        &self,
        is_requested: bool,
        replica: &SaleHandle,
        seats: &SeatRuns,
        deadline: Instant,
    ) -> Result<Vec<NamedSeats>, Status> {
        if !is_requested {
            return Ok(Vec::new());
        }
        self.names_in(&reads::layout(replica, deadline).await?, seats)
    }

    fn names_in(&self, layout: &bytes::Bytes, seats: &SeatRuns) -> Result<Vec<NamedSeats>, Status> {
        self.names.of_shared(layout, seats).map_err(status::unreadable_seat_map)
    }

    /// Returns the price of a hold that was just placed. The hold stays valid even if its price cannot be read.
    async fn price(
        &self,
        reader: ReaderIdentity,
        event_id: SaleId,
        hold_id: &bytes::Bytes,
        places: SeatRuns,
        deadline: Instant,
    ) -> Option<Price> {
        let id = HoldId(parse_id("hold_id", hold_id).ok()?);
        match reads::find_replica(&self.port, reader, event_id, Consistency::Leader, deadline).await {
            Ok(Location::Local(replica)) => {
                let priced = replica.read(move |sale| sale.reported_price(id, reader.partner, &places));
                let priced = reads::await_local(deadline, priced).await.ok()??;
                Some(price_message(&priced, reader.channel))
            }
            Ok(Location::Remote(channel)) => {
                let request = GetHoldRequest { event_id: event_id.0, hold_id: hold_id.clone(), name_seats: false };
                let response = peer::forward(channel, request, reader, deadline).await.ok()?;
                // If the hold's seats have changed since, its price no longer belongs to this response.
                response.price.filter(|_| response.seats == output::runs(&places))
            }
            Err(_) => None,
        }
    }

    /// Admits a request, converts it to a command record, and submits that to the sale's leader.
    pub(crate) async fn execute<M: ToRecord + Sync>(&self, request: Request<M>) -> Result<Executed<M>, Status> {
        let submission = self.prepare(&request, request.get_ref())?;
        let (message, reader, deadline) = (request.into_inner(), submission.reader, submission.deadline);
        let (log_index, done, detail) = submission.submit().await?;
        Ok(Executed { message, log_index, done, detail, reader, deadline })
    }

    /// Like `execute`, for a request that may have a reference instead of an idempotency key.
    pub(crate) async fn execute_referenced<M: Referenced + ToRecord + Sync>(
        &self,
        mut request: Request<M>,
    ) -> Result<Executed<M>, Status> {
        references::accept(&self.port, &mut request).await?;
        self.execute(request).await
    }

    fn prepare(&self, request: &dyn RequestHead, message: &dyn ToRecord) -> Result<Submission<'_>, Status> {
        let partners = self.port.partners()?;
        let caller = partners.admit(request)?;
        let deadline = partners.deadline(request)?;
        let mut record = Vec::with_capacity(128);
        let keys = partners.pass_keys.as_ref();
        input::encode(message, CallerIdentity::of(&caller), keys, &mut record).map_err(status::invalid_input)?;
        if let Some(reference) = request.extensions().get::<references::Reference>() {
            record = reference.attach(&record).map_err(status::bad_request)?;
        }
        // During an upgrade, refuse commands that need a newer version ("level") of the log than the cluster has.
        let min_level = record::split(&record).map_or(0, |(header, _)| header.level());
        if min_level > partners.router.log_level() {
            return Err(status::upgrade_unfinished(min_level));
        }
        let record = input::with_voucher_keys(message, &record).unwrap_or(record);
        let sale = message.event_id();
        partners.check_visible(&caller, sale)?;
        let (reader, span) = (ReaderIdentity::of(&caller), crate::call_span(request));
        Ok(Submission { partners, sale, record, reader, deadline, span })
    }
}

/// Executes a command that this node has built on behalf of a call.
pub(crate) fn execute_command(
    port: &Port,
    call: &Call,
    command: EncryptedCommand,
) -> BoxFuture<'static, Result<Executed<EncryptedCommand>, Status>> {
    let (sales, request) = (Sales::new(port.clone()), call.new_request(command));
    Box::pin(async move { sales.execute(request).await })
}

/// An admitted command, ready for the sale's leader.
struct Submission<'a> {
    partners: &'a Partners,
    sale: SaleId,
    record: Vec<u8>,
    reader: ReaderIdentity,
    deadline: Instant,
    span: Option<Arc<CallSpan>>,
}

impl Submission<'_> {
    /// Returns the command's log index and result.
    async fn submit(self) -> Result<(u64, Done, Option<AnswerDetail>), Status> {
        let Submission { partners, sale, record, deadline, span, .. } = self;
        let (answer, detail) = unary::submit_detailed(&partners.gateway, sale, record, deadline, span).await;
        let (log_index, done) = status::into_result(answer, partners.clock.now_ms())?;
        Ok((log_index, done, detail))
    }
}

/// Returns the ID that the caller chose, which defaults to the idempotency key.
pub(crate) fn id_or_key(id: bytes::Bytes, key: bytes::Bytes) -> bytes::Bytes {
    if id.is_empty() { key } else { id }
}

impl Sales {
    pub async fn watch_orders(&self, request: Request<WatchOrdersRequest>) -> Result<orders::Orders, Status> {
        orders::watch(&self.port, request).await
    }

    pub async fn place_hold(&self, mut request: Request<PlaceHoldRequest>) -> Result<PlaceHoldResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let labels = seat_labels::accept(&self.port, &mut request).await?;
        let Executed { message, log_index, mut done, reader, deadline, .. } =
            self.execute(request).await.map_err(|error| seat_labels::explain(labels.as_deref(), error))?;
        let asks_for_price = asks_for_price(&message);
        let hold_id = id_or_key(message.hold_id, message.idempotency_key);
        let hold_id = references::placed_id(hold_id, &mut done);
        let price = if asks_for_price {
            let places = done.seats.clone();
            // Boxed, so that holds without a price do not carry its large future.
            Box::pin(self.price(reader, SaleId(message.event_id), &hold_id, places, deadline)).await
        } else {
            None
        };
        Ok(PlaceHoldResponse {
            hold_id,
            deadline_ms: done.deadline_ms,
            seats: output::runs(&done.seats),
            revision: done.revision.0,
            log_index,
            price,
            labels: seat_labels::of(labels.as_deref(), &done.seats),
        })
    }

    pub async fn find_orders(&self, request: Request<FindOrdersRequest>) -> Result<FindOrdersResponse, Status> {
        search::run(&self.port, &request).await
    }

    pub async fn change_hold(&self, mut request: Request<ChangeHoldRequest>) -> Result<ChangeHoldResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let labels = seat_labels::accept(&self.port, &mut request).await?;
        let result = self.execute(request).await.map_err(|error| seat_labels::explain(labels.as_deref(), error))?;
        Ok(ChangeHoldResponse {
            labels: seat_labels::of(labels.as_deref(), &result.done.seats),
            deadline_ms: result.done.deadline_ms,
            seats: output::runs(&result.done.seats),
            revision: result.done.revision.0,
            log_index: result.log_index,
        })
    }

    pub async fn hold_add_ons(&self, mut request: Request<HoldAddOnsRequest>) -> Result<HoldAddOnsResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let labels = seat_labels::accept(&self.port, &mut request).await?;
        let mut result = self.execute(request).await.map_err(|error| seat_labels::explain(labels.as_deref(), error))?;
        let hold_id = id_or_key(result.message.hold_id, result.message.idempotency_key);
        Ok(HoldAddOnsResponse {
            hold_id: references::placed_id(hold_id, &mut result.done),
            seats: output::runs(&result.done.seats),
            revision: result.done.revision.0,
            log_index: result.log_index,
        })
    }

    pub async fn extend_hold(&self, request: Request<ExtendHoldRequest>) -> Result<ExtendHoldResponse, Status> {
        let result = self.execute_referenced(request).await?;
        Ok(ExtendHoldResponse {
            deadline_ms: result.done.deadline_ms,
            revision: result.done.revision.0,
            log_index: result.log_index,
        })
    }

    pub async fn release_hold(&self, request: Request<ReleaseHoldRequest>) -> Result<ReleaseHoldResponse, Status> {
        let result = self.execute_referenced(request).await?;
        Ok(ReleaseHoldResponse {
            seats: output::runs(&result.done.seats),
            revision: result.done.revision.0,
            log_index: result.log_index,
        })
    }

    pub async fn release_seats(
        &self,
        mut request: Request<ReleaseSeatsRequest>,
    ) -> Result<ReleaseSeatsResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let labels = seat_labels::accept(&self.port, &mut request).await?;
        let result = self.execute(request).await.map_err(|error| seat_labels::explain(labels.as_deref(), error))?;
        Ok(ReleaseSeatsResponse {
            seats: output::runs(&result.done.seats),
            revision: result.done.revision.0,
            log_index: result.log_index,
        })
    }

    pub async fn confirm_hold(&self, request: Request<ConfirmHoldRequest>) -> Result<ConfirmHoldResponse, Status> {
        let result = self.execute_referenced(request).await?;
        Ok(ConfirmHoldResponse {
            order_id: id_or_key(result.message.order_id, result.message.idempotency_key),
            seats: output::runs(&result.done.seats),
            revision: result.done.revision.0,
            log_index: result.log_index,
        })
    }

    pub async fn cancel_order(&self, request: Request<CancelOrderRequest>) -> Result<CancelOrderResponse, Status> {
        let result = self.execute_referenced(request).await?;
        Ok(CancelOrderResponse {
            seats: output::runs(&result.done.seats),
            revision: result.done.revision.0,
            log_index: result.log_index,
        })
    }

    pub async fn get_hold(&self, request: Request<GetHoldRequest>) -> Result<GetHoldResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let message = request.into_inner();
        let id = HoldId(parse_id("hold_id", &message.hold_id)?);
        let name_seats = message.name_seats;
        let sale = SaleId(message.event_id);
        let replica = match reads::find_replica(&self.port, reader, sale, Consistency::Leader, deadline).await? {
            Location::Local(replica) => replica,
            Location::Remote(channel) => return peer::forward(channel, message, reader, deadline).await,
        };
        let read = replica.read_now(move |sale, now_ms| {
            let hold = sale.look_up_hold(id);
            let details = match &hold {
                HoldLookup::Held(hold) => Some(hold::Unlabelled::read(sale, hold, now_ms)),
                HoldLookup::Ordered(_) | HoldLookup::Gone(_) => None,
            };
            (hold, details)
        });
        let is_caller = |partner: PartnerId| partner == reader.partner;
        let layout = async { if name_seats { replica.layout().await.map(Some) } else { Ok(None) } };
        // Both reads are queued together, so the actor wakes up once.
        let read = futures::future::try_join(read, layout);
        let (found, layout) = reads::await_local(deadline, linearizable(&replica, read)).await?;
        match found {
            (HoldLookup::Held(hold), Some(details)) if is_caller(hold.partner) => {
                let Some(layout) = layout else {
                    return Ok(details.response);
                };
                let seats = self.names_in(&layout, &hold.seats)?;
                let places = self.names_in(&layout, &details.end_seats)?;
                Ok(details.with_labels(seats, &places))
            }
            (HoldLookup::Ordered(order), _) if is_caller(order.partner) => Err(status::already_ordered(order.id)),
            (HoldLookup::Held(_) | HoldLookup::Ordered(_), _) => Err(status::refused(Rejection::HoldOfAnotherPartner)),
            (HoldLookup::Gone(reason), _) => Err(status::refused(reason)),
        }
    }

    pub async fn get_order(&self, request: Request<GetOrderRequest>) -> Result<GetOrderResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let message = request.into_inner();
        let id = OrderId(parse_id("order_id", &message.order_id)?);
        let name_seats = message.name_seats;
        let sale = SaleId(message.event_id);
        let replica = match reads::find_replica(&self.port, reader, sale, Consistency::Leader, deadline).await? {
            Location::Local(replica) => replica,
            Location::Remote(channel) => return peer::forward(channel, message, reader, deadline).await,
        };
        let read = replica.read(move |sale| (sale.order(id), orders::extras(sale, id)));
        let (order, extras) = reads::await_local(deadline, linearizable(&replica, read)).await?;
        let order = order.ok_or_else(|| status::refused(Rejection::UnknownOrder))?;
        if order.partner != reader.partner {
            return Err(status::refused(Rejection::OrderOfAnotherPartner));
        }
        let names = self.seat_names(name_seats, &replica, &order.seats, deadline).await?;
        Ok(order_message(order, names, extras))
    }
}

/// Proves leadership before a read. A leader that is partitioned without knowing it could otherwise miss changes that
/// its successor has acknowledged.
pub(crate) async fn linearizable<T>(
    replica: &SaleHandle,
    read: impl Future<Output = Result<T, ReadFailure>>,
) -> Result<T, ReadFailure> {
    // `planted` enables a deliberate bug for mutation tests.
    if !planted(Bug::OrderUnproved) {
        replica.read_barrier().await?;
    }
    read.await
}

pub(crate) fn parse_id(field: &str, bytes: &[u8]) -> Result<u128, Status> {
    let mut violations = Violations::default();
    let id = violations.uuid(field, bytes);
    violations.finish(id).map_err(status::bad_request)
}

/// Returns whether the caller wants to know what a hold costs.
fn asks_for_price(request: &PlaceHoldRequest) -> bool {
    let PlaceHoldRequest { lines, codes, member, total_max, tell_price, .. } = request;
    let names_types = lines.iter().any(|line| !line.tickets.is_empty());
    *tell_price || names_types || !codes.is_empty() || !member.is_empty() || total_max.is_some()
}
