//! Replaces a partner's reference with an idempotency key, before the call's handler reads that key.
//!
//! The text goes into the request's extensions, so every command of the call carries it to its sale.

mod key;

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_actors::codec::record;
use onsale_core::ids::{HoldId, PartnerId};
use onsale_core::outcome::Done;
use onsale_domain::sale::references::attempt;
use onsale_engine::input::Refused;
use onsale_log::v1::map_change::Change;
use onsale_proto::channel::v1 as pb;
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Status};
use tonic_types::FieldViolation;

use crate::call::RequestHead;
use crate::{Partners, Port, deadline, status};

const BYTES_MAX: usize = 255;

#[derive(Clone)]
pub(crate) struct Reference(String);

/// What a partner's keys are derived with. A key becomes an order's ID, from which the letters of its ticket numbers
/// follow, so knowing a reference must not reveal it.
pub(crate) struct Scope {
    partner: PartnerId,
    salt: Bytes,
}

impl Scope {
    /// Gives the cluster its salt, if this is the first reference.
    pub async fn read(partners: &Partners, partner: PartnerId, deadline: Instant) -> Result<Scope, Status> {
        // This router works without a cluster.
        let Some(cluster) = partners.router.cluster() else {
            return Ok(Scope { partner, salt: Bytes::new() });
        };
        let mut salt = cluster.map().reference_salt.clone();
        if salt.is_empty() {
            let random: [u8; 16] = onsale_auth::secret::random().map_err(status::internal_error)?;
            let change = Box::pin(cluster.change_map(Change::SetReferenceSalt(random.to_vec().into())));
            let map = timeout_at(deadline, change).await.ok().and_then(Result::ok);
            salt = map.map(|it| it.reference_salt.clone()).filter(|it| !it.is_empty()).ok_or_else(status::no_leader)?;
        }
        Ok(Scope { partner, salt })
    }
}

/// The event, the ID of any hold that the request places, the idempotency key and the reference.
pub(crate) type Fields<'a> = (u64, Option<&'a mut Bytes>, &'a mut Bytes, &'a mut String);

/// A request that can have a reference.
pub(crate) trait Referenced: onsale_proto::Rpc + Send {
    fn fields(&mut self) -> Option<Fields<'_>>;
}

macro_rules! referenced {
    ($request:ident, $part:ident: $( $( $message:ident )+ => $path:expr, $hold_id:expr; )+) => {$($(
        impl Referenced for pb::$message {
            fn fields(&mut self) -> Option<Fields<'_>> {
                let $request = self;
                let $part = $path;
                Some(($part.event_id, $hold_id, &mut $part.idempotency_key, &mut $part.reference))
            }
        }
    )+)+};
}

referenced! { request, part:
    PlaceHoldRequest HoldAddOnsRequest => request, Some(&mut part.hold_id);
    ExtendHoldRequest ReleaseHoldRequest ReleaseSeatsRequest ChangeHoldRequest
    ConfirmHoldRequest CancelOrderRequest StartPaymentRequest SetAnswersRequest
    JoinGroupRequest ReturnTicketsRequest GiveTicketRequest OfferGiftRequest AcceptGiftRequest
    RecallGiftRequest GiveBackGiftRequest OfferTicketRequest DescribeTicketRequest DescribeOrderRequest
    ReissueTicketRequest ReleaseSeasonRequest ConfirmSeasonRequest CancelSeasonRequest => request, None;
    BuyTicketsRequest HoldSeasonRequest => request.hold.as_mut()?, Some(&mut part.hold_id);
    MakeDealRequest ExchangeDateRequest => request.order.as_mut()?, None;
    StartSeasonPaymentRequest => request.payment.as_mut()?, None;
    StartBasketPaymentRequest => request.parts.first_mut()?.payment.as_mut()?, None;
}

/// Prepares a unary call. It does nothing to one without a reference.
pub(crate) async fn accept<M: Referenced>(port: &Port, request: &mut Request<M>) -> Result<(), Status> {
    if request.get_mut().fields().is_some_and(|(.., text)| !text.is_empty()) {
        let scope = scope_of(port, request)?.await?;
        if let Some(reference) = take(&scope, request.get_mut()).map_err(status::bad_request)? {
            request.extensions_mut().insert(reference);
        }
    }
    Ok(())
}

/// Boxed, so that calls without a reference do not carry this future.
fn scope_of<'a>(port: &'a Port, request: &dyn RequestHead) -> Result<BoxFuture<'a, Result<Scope, Status>>, Status> {
    let partners = port.partners()?;
    let partner = partners.caller(request)?.partner;
    let deadline = deadline::for_call(request.metadata(), port.timeout())?;
    Ok(Box::pin(Scope::read(partners, partner, deadline)))
}

/// Takes the reference out of a message, and sets the key that stands for it.
#[inline]
pub(crate) fn take<M: Referenced>(scope: &Scope, message: &mut M) -> Result<Option<Reference>, Refused> {
    let fields = message.fields().filter(|(.., text)| !text.is_empty());
    fields.map(|fields| replace(scope, M::METHOD, fields)).transpose()
}

fn replace(scope: &Scope, method: usize, fields: Fields<'_>) -> Result<Reference, Refused> {
    let (event_id, hold_id, key, text) = fields;
    if !key.is_empty() {
        return Err(invalid("cannot be combined with idempotency_key: leave one of the two empty"));
    }
    let reference = Reference(validate(text)?.into());
    text.clear();
    *key = key::derive(&scope.salt, scope.partner, event_id, method, &reference.0);
    if let Some(hold_id) = hold_id.filter(|it| it.is_empty()) {
        let random: [u8; attempt::LEN] =
            onsale_auth::secret::random().map_err(|error| invalid(&format!("cannot be given a hold ID: {error}")))?;
        *hold_id = [&key[..16 - attempt::LEN], &random[..]].concat().into();
    }
    Ok(reference)
}

/// Returns the ID of the hold that answered a request for `proposed`. Call it before reading the seats of `done`.
pub(crate) fn placed_id(proposed: Bytes, done: &mut Done) -> Bytes {
    let id = HoldId(<[u8; 16]>::try_from(&proposed[..]).map_or(0, u128::from_be_bytes));
    let placed = attempt::resolve(id, done);
    if placed == id { proposed } else { crate::output::id(placed.0) }
}

/// Returns a reference without the whitespace around it.
pub(crate) fn validate(text: &str) -> Result<&str, Refused> {
    let text = text.trim();
    if text.is_empty() || text.len() > BYTES_MAX || text.contains(char::is_control) {
        return Err(invalid("must be 1 to 255 bytes, without control characters"));
    }
    Ok(text)
}

fn invalid(reason: &str) -> Refused {
    vec![FieldViolation::new("reference", reason)]
}

impl Reference {
    pub fn attach(&self, record: &[u8]) -> Result<Vec<u8>, Refused> {
        record::with_reference(record, &self.0).ok_or_else(|| invalid("makes the request too long"))
    }
}
