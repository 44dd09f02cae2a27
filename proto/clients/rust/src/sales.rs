//! The calls of a sale, which are batched, and short ways to write their usual requests.

use std::time::Duration;

use bytes::Bytes;
use onsale_proto::Rpc;
use prost::Message as _;

use crate::api::hold_line::Line;
use crate::api::*;
use crate::client::{Client, unreadable};
use crate::error::Error;
use crate::packed::Batchable;
use crate::retry::{Reply, Request};

impl Client {
    /// Reserves seats. It takes a [`Hold`], or a [`PlaceHoldRequest`] for all options.
    pub async fn hold(&self, hold: impl Into<PlaceHoldRequest>) -> Result<Held, Error> {
        let mut request = Batched::<PlaceHoldRequest>(hold.into());
        let convert = |done: SessionDone| PlaceHoldResponse {
            hold_id: done.id,
            deadline_ms: done.deadline_ms,
            seats: done.seats,
            revision: done.revision,
            log_index: done.log_index,
            price: done.price.map(|it| Price { total: it.total, ..Price::default() }),
            labels: done.labels,
        };
        // A session ignores `tell_price`.
        let placed = if request.0.tell_price {
            Box::pin(self.call(request.0.clone())).await?
        } else {
            self.batch(&mut request, convert).await?
        };
        let Batched(request) = request;
        Ok(Held {
            event_id: request.event_id,
            hold_id: first_set([placed.hold_id, request.hold_id, request.idempotency_key]),
            reference: request.reference,
            deadline_ms: placed.deadline_ms,
            seats: placed.seats,
            labels: placed.labels,
            total: placed.price.map(|it| it.total),
            revision: placed.revision,
            log_index: placed.log_index,
        })
    }

    /// Turns a hold into a paid order. It takes a [`Confirm`] or a [`ConfirmHoldRequest`].
    pub async fn confirm(&self, confirm: impl Into<ConfirmHoldRequest>) -> Result<ConfirmHoldResponse, Error> {
        let mut request = Batched::<ConfirmHoldRequest>(confirm.into());
        let convert = |done: SessionDone| ConfirmHoldResponse {
            order_id: done.id,
            seats: done.seats,
            revision: done.revision,
            log_index: done.log_index,
        };
        let mut order = self.batch(&mut request, convert).await?;
        order.order_id = first_set([order.order_id, request.0.order_id, request.0.idempotency_key]);
        Ok(order)
    }

    /// Extends a hold's deadline.
    pub async fn extend(&self, request: ExtendHoldRequest) -> Result<ExtendHoldResponse, Error> {
        let convert = |done: SessionDone| ExtendHoldResponse {
            deadline_ms: done.deadline_ms,
            revision: done.revision,
            log_index: done.log_index,
        };
        self.batch(&mut Batched(request), convert).await
    }

    /// Releases all seats of a hold.
    pub async fn release(&self, request: ReleaseHoldRequest) -> Result<ReleaseHoldResponse, Error> {
        let convert = |done: SessionDone| ReleaseHoldResponse {
            seats: done.seats,
            revision: done.revision,
            log_index: done.log_index,
        };
        self.batch(&mut Batched(request), convert).await
    }

    /// Cancels an order with a full refund.
    pub async fn cancel(&self, request: CancelOrderRequest) -> Result<CancelOrderResponse, Error> {
        let convert = |done: SessionDone| CancelOrderResponse {
            seats: done.seats,
            revision: done.revision,
            log_index: done.log_index,
        };
        self.batch(&mut Batched(request), convert).await
    }

    async fn batch<R: Rpc + Batchable>(
        &self,
        request: &mut Batched<R>,
        convert: impl FnOnce(SessionDone) -> R::Response,
    ) -> Result<R::Response, Error> {
        match self.retrier.run(R::METHOD, request, self.timeout).await? {
            Reply::Batched(done) => Ok(convert(done)),
            Reply::Unary(response) => {
                R::Response::decode(response).map_err(|error| unreadable(R::METHOD, request, error))
            }
            Reply::Stream(..) => unreachable!("no batched rpc streams"),
        }
    }
}

/// An ID is derived by the node, chosen by the caller, or equal to the key.
fn first_set(ids: [Bytes; 3]) -> Bytes {
    ids.into_iter().find(|id| !id.is_empty()).unwrap_or_default()
}

/// On the wire, an empty reference means none, so the call would succeed without being safe to repeat. Nodes refuse a
/// blank one.
fn required(reference: String) -> String {
    if reference.is_empty() { " ".into() } else { reference }
}

struct Batched<R>(R);

impl<R: Rpc + Batchable> Request for Batched<R> {
    fn encoded(&self) -> Bytes {
        self.0.encode_to_vec().into()
    }

    fn key(&mut self) -> Option<&mut Bytes> {
        self.0.idempotency_key_mut()
    }

    fn batchable(&self) -> Option<&dyn Batchable> {
        Some(&self.0)
    }
}

/// A hold that has been placed.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Held {
    pub event_id: u64,
    pub hold_id: Bytes,
    /// The request's reference, or empty.
    pub reference: String,
    /// When the hold expires, in Unix milliseconds on the cluster's clock.
    pub deadline_ms: u64,
    pub seats: Vec<SeatRun>,
    /// The seats' labels, if the request has labels or `name_seats`.
    pub labels: Vec<String>,
    /// The price in minor units, if the request has ticket types, codes, `member`, `total_max` or `tell_price`. It can
    /// be missing after a retry. `GetHold` always has the full price.
    pub total: Option<i64>,
    pub revision: u64,
    pub log_index: u64,
}

/// Builds a [`PlaceHoldRequest`] with one line.
#[derive(Clone, Debug)]
#[must_use]
#[non_exhaustive]
pub struct Hold(PlaceHoldRequest);

impl Hold {
    /// Asks for the best adjacent seats.
    pub fn best(event_id: u64, quantity: u32) -> Hold {
        let best = BestAvailable { quantity, ..BestAvailable::default() };
        Hold::new(event_id, Line::BestAvailable(best))
    }

    /// Asks for seats by label, such as `Stalls/B/1`.
    pub fn seats(event_id: u64, labels: impl IntoIterator<Item = impl Into<String>>) -> Hold {
        let (seats, labels) = (Vec::new(), labels.into_iter().map(Into::into).collect());
        Hold::new(event_id, Line::Seats(ChosenSeats { seats, labels }))
    }

    /// Asks for standing places in the section with this index.
    pub fn general_admission(event_id: u64, section: u32, quantity: u32) -> Hold {
        let places = GeneralAdmission { section, quantity };
        Hold::new(event_id, Line::GeneralAdmission(places))
    }

    fn new(event_id: u64, line: Line) -> Hold {
        let (line, tickets) = (Some(line), Vec::new());
        Hold(PlaceHoldRequest { event_id, lines: vec![HoldLine { line, tickets }], ..PlaceHoldRequest::default() })
    }

    /// Sets your own ID for the sale, which makes it safe to repeat after a crash. An empty one makes the call fail.
    pub fn reference(mut self, reference: impl Into<String>) -> Hold {
        self.0.reference = required(reference.into());
        self
    }

    /// Sets the idempotency key, in place of a reference. See [`Client::new_key`].
    pub fn key(mut self, key: impl Into<Bytes>) -> Hold {
        self.0.idempotency_key = key.into();
        self
    }

    /// Sets your ID for the buyer, which purchase limits use. Never use a name or an address.
    pub fn buyer(mut self, buyer: impl AsRef<[u8]>) -> Hold {
        self.0.buyer = Bytes::copy_from_slice(buyer.as_ref());
        self
    }

    /// Gives the next `count` seats this ticket type.
    pub fn tickets(mut self, ticket_type: impl Into<String>, count: u32) -> Hold {
        let ticket_type = ticket_type.into();
        self.0.lines[0].tickets.push(TicketCount { ticket_type, count, amount: None });
        self
    }

    /// Refuses a price above this many minor units.
    pub fn total_max(mut self, total: i64) -> Hold {
        self.0.total_max = Some(total);
        self
    }

    /// Sets the hold's lifetime, in whole seconds.
    pub fn ttl(mut self, ttl: Duration) -> Hold {
        self.0.ttl_s = ttl.as_secs().clamp(1, u32::MAX.into()) as u32;
        self
    }
}

impl From<Hold> for PlaceHoldRequest {
    fn from(hold: Hold) -> PlaceHoldRequest {
        hold.0
    }
}

/// Builds a [`ConfirmHoldRequest`].
#[derive(Clone, Debug)]
#[must_use]
#[non_exhaustive]
pub struct Confirm(ConfirmHoldRequest);

impl Confirm {
    /// Takes over the hold's reference, so that repeating the whole sale returns the same order.
    pub fn new(hold: &Held, payment_reference: impl Into<String>) -> Confirm {
        Confirm(ConfirmHoldRequest {
            event_id: hold.event_id,
            hold_id: hold.hold_id.clone(),
            payment_reference: payment_reference.into(),
            reference: hold.reference.clone(),
            ..ConfirmHoldRequest::default()
        })
    }

    /// Sets your own ID for the order.
    pub fn reference(mut self, reference: impl Into<String>) -> Confirm {
        self.0.reference = required(reference.into());
        self
    }

    /// Sets the idempotency key, in place of a reference. It must differ from the hold's.
    pub fn key(mut self, key: impl Into<Bytes>) -> Confirm {
        self.0.idempotency_key = key.into();
        self.0.reference.clear();
        self
    }
}

impl From<Confirm> for ConfirmHoldRequest {
    fn from(confirm: Confirm) -> ConfirmHoldRequest {
        confirm.0
    }
}
