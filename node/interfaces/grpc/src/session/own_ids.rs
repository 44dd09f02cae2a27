//! Lets a session's nested calls have a partner's reference instead of an idempotency key (see `references`).

use std::task::{Context, Poll, ready};

use futures::StreamExt as _;
use futures::future::BoxFuture;
use onsale_engine::input::Refused;
use onsale_proto::channel::v1::SessionRequest;
use onsale_proto::channel::v1::session_call::Call;
use tonic::Status;

use super::Session;
use crate::references::{self, KeyScope, Reference};

/// A message that waits while the session's `KeyScope` is read.
pub(super) type Parked = BoxFuture<'static, (SessionRequest, Result<KeyScope, Status>)>;

impl Session {
    /// Reads the next message. If it has a reference, `scope` is set by the time it is returned.
    pub(super) fn poll_request(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<SessionRequest, Status>>> {
        loop {
            if let Some(parked) = &mut self.parked {
                let (request, scope) = ready!(parked.as_mut().poll(cx));
                (self.parked, self.scope) = (None, Some(scope));
                return Poll::Ready(Some(Ok(request)));
            }
            match ready!(self.requests.poll_next_unpin(cx)) {
                Some(Ok(request))
                    if !matches!(self.scope, Some(Ok(_)))
                        && request.calls.iter().flat_map(|it| &it.call).any(has_reference) =>
                {
                    let (partners, partner, deadline) = (self.partners.clone(), self.identity.partner, self.deadline());
                    self.parked = Some(Box::pin(async move {
                        let scope = KeyScope::read(&partners, partner, deadline).await;
                        (request, scope)
                    }));
                }
                other => return Poll::Ready(other),
            }
        }
    }

    pub(super) fn take_reference(&self, call: &mut Option<Call>) -> Result<Option<Reference>, Status> {
        match (&self.scope, call) {
            (Some(Ok(scope)), Some(call)) => take(scope, call).map_err(crate::status::bad_request),
            (Some(Err(error)), Some(call)) if has_reference(call) => Err(error.clone()),
            _ => Ok(None),
        }
    }
}

macro_rules! referenced_calls {
    ($( $variant:ident )+) => {
        fn has_reference(call: &Call) -> bool {
            match call {
                $( Call::$variant(request) => !request.reference.is_empty(), )+
                Call::Join(_) | Call::Leave(_) | Call::Status(_) => false,
            }
        }

        fn take(scope: &KeyScope, call: &mut Call) -> Result<Option<Reference>, Refused> {
            match call {
                $( Call::$variant(request) => references::take(scope, request), )+
                _ => Ok(None),
            }
        }
    };
}

referenced_calls!(PlaceHold ExtendHold ReleaseHold ConfirmHold CancelOrder StartPayment);

/// Returns the ID of the hold or order that a call creates.
pub(super) fn created_id(call: &Call) -> Option<bytes::Bytes> {
    let (id, key) = match call {
        Call::PlaceHold(request) => (&request.hold_id, &request.idempotency_key),
        Call::ConfirmHold(request) => (&request.order_id, &request.idempotency_key),
        _ => return None,
    };
    Some(crate::sales::id_or_key(id.clone(), key.clone()))
}
