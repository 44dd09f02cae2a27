//! Leaves a connection idle while its call waits for the request's body, so that it can be closed to make room.

use std::cell::RefCell;
use std::pin::Pin;
use std::rc::{Rc, Weak};
use std::task::{Context, Poll};

use actix_http::BoxedPayloadStream;
use actix_web::HttpMessage as _;
use actix_web::dev::{Payload, ServiceRequest};
use actix_web::error::PayloadError;
use actix_web::web::Bytes;
use futures::Stream;
use onsale_connections::Call;

/// Each part that arrives counts as a use of the connection.
pub(super) struct RequestBody {
    body: Payload,
    call: Weak<RefCell<Call>>,
    is_waiting: bool,
}

impl RequestBody {
    /// Wraps the request's body, if it has one.
    pub(super) fn install(request: &mut ServiceRequest, call: &Rc<RefCell<Call>>) {
        let body = request.take_payload();
        if !matches!(body, Payload::None) {
            let body: BoxedPayloadStream = Box::pin(RequestBody { body, call: Rc::downgrade(call), is_waiting: false });
            request.set_payload(Payload::from(body));
        }
    }

    fn set_waiting(&mut self, is_waiting: bool) {
        if std::mem::replace(&mut self.is_waiting, is_waiting) != is_waiting
            && let Some(call) = self.call.upgrade()
        {
            // A call is idle while its response is ready, which is the opposite of its request.
            let _ = call.borrow_mut().observe(if is_waiting { Poll::Ready(()) } else { Poll::Pending });
        }
    }
}

impl Drop for RequestBody {
    fn drop(&mut self) {
        self.set_waiting(false);
    }
}

impl Stream for RequestBody {
    type Item = Result<Bytes, PayloadError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let polled = Pin::new(&mut self.body).poll_next(cx);
        self.set_waiting(polled.is_pending());
        polled
    }
}
