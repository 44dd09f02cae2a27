//! A *reference* is a partner's own name for a request, such as its order number, sent instead of an idempotency key.
//! This module derives a key from it before the handler runs. The reference moves into the request's extensions, so
//! every command of the call carries it to its sale.

mod key;

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_actors::codec::record;
use onsale_core::ids::{HoldId, PartnerId, SaleId};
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

/// The inputs from which a partner's keys are derived. The secret salt keeps a reference from revealing its key, which
/// becomes an order's ID and so determines part of its ticket numbers.
pub(crate) struct KeyScope {
    partner: PartnerId,
    salt: Bytes,
}

impl KeyScope {
    /// Reads the salt from the cluster map, and creates it on first use.
    pub async fn read(partners: &Partners, partner: PartnerId, deadline: Instant) -> Result<KeyScope, Status> {
        // This router works without a cluster.
        let Some(cluster) = partners.router.cluster() else {
            return Ok(KeyScope { partner, salt: Bytes::new() });
        };
        let mut salt = cluster.map().reference_salt.clone();
        if salt.is_empty() {
            let random: [u8; 16] = onsale_auth::secret::random().map_err(status::internal_error)?;
            let change = Box::pin(cluster.change_map(Change::SetReferenceSalt(random.to_vec().into())));
            let map = timeout_at(deadline, change).await.ok().and_then(Result::ok);
            salt = map.map(|it| it.reference_salt.clone()).filter(|it| !it.is_empty()).ok_or_else(status::no_leader)?;
        }
        Ok(KeyScope { partner, salt })
    }
}

/// The fields of a request that its reference affects.
pub(crate) struct Fields<'a> {
    event_id: SaleId,
    /// Set if the request places a hold.
    hold_id: Option<&'a mut Bytes>,
    key: &'a mut Bytes,
    text: &'a mut String,
}

/// A request that can have a reference.
pub(crate) trait Referenced: onsale_proto::Rpc + Send {
    fn fields(&mut self) -> Option<Fields<'_>>;
}

/// Implements `Referenced`. Each row is `MESSAGES => the part of the request that has the fields, its hold ID`.
macro_rules! referenced {
    ($request:ident, $part:ident: $( $( $message:ident )+ => $path:expr, $hold_id:expr; )+) => {$($(
        impl Referenced for pb::$message {
            fn fields(&mut self) -> Option<Fields<'_>> {
                let $request = self;
                let $part = $path;
                let (key, text) = (&mut $part.idempotency_key, &mut $part.reference);
                Some(Fields { event_id: SaleId($part.event_id), hold_id: $hold_id, key, text })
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
    if request.get_mut().fields().is_some_and(|fields| !fields.text.is_empty()) {
        let scope = scope_of(port, request)?.await?;
        if let Some(reference) = take(&scope, request.get_mut()).map_err(status::bad_request)? {
            request.extensions_mut().insert(reference);
        }
    }
    Ok(())
}

/// Boxed, so that calls without a reference do not carry this future.
fn scope_of<'a>(port: &'a Port, request: &dyn RequestHead) -> Result<BoxFuture<'a, Result<KeyScope, Status>>, Status> {
    let partners = port.partners()?;
    let partner = partners.caller(request)?.partner;
    let deadline = deadline::for_call(request.metadata(), port.timeout())?;
    Ok(Box::pin(KeyScope::read(partners, partner, deadline)))
}

/// Takes the reference out of a message, and sets the key that stands for it.
#[inline]
pub(crate) fn take<M: Referenced>(scope: &KeyScope, message: &mut M) -> Result<Option<Reference>, Refused> {
    let fields = message.fields().filter(|fields| !fields.text.is_empty());
    fields.map(|fields| replace(scope, M::METHOD, fields)).transpose()
}

fn replace(scope: &KeyScope, method: usize, fields: Fields<'_>) -> Result<Reference, Refused> {
    let Fields { event_id, hold_id, key, text } = fields;
    if !key.is_empty() {
        return Err(invalid("cannot be combined with idempotency_key: leave one of the two empty"));
    }
    let reference = Reference(validate(text)?.into());
    text.clear();
    *key = key::derive(&scope.salt, scope.partner, event_id, method, &reference.0);
    // Each attempt gets its own hold ID, which `placed_id` recovers on a retry. See `attempt`.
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
