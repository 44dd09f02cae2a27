//! Leaves a connection idle while its call waits for the request's body, so that it can be closed to make room.

use std::pin::Pin;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use onsale_connections::Call;
use onsale_units::lock;
use tokio::time::{Sleep, sleep};
use tonic::Status;

use crate::status;

/// How long a call waits for its only message. Connect has a shorter limit of its own.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(60);

/// Each part that arrives counts as a use of the connection.
pub struct RequestBody {
    body: Incoming,
    /// Empty for a stream of messages, and once the response has begun.
    call: Weak<Mutex<Call>>,
    is_waiting: bool,
    /// Starts at the first wait, which most calls never have.
    expiry: Option<Pin<Box<Sleep>>>,
}

impl RequestBody {
    pub(crate) fn message(body: Incoming, call: &Arc<Mutex<Call>>) -> RequestBody {
        RequestBody { body, call: Arc::downgrade(call), is_waiting: false, expiry: None }
    }

    /// A stream may pause for any time, and keeps its connection in use.
    pub(crate) fn stream(body: Incoming) -> RequestBody {
        RequestBody { body, call: Weak::new(), is_waiting: false, expiry: None }
    }

    fn has_expired(&mut self, cx: &mut Context<'_>) -> bool {
        self.call.strong_count() > 0
            && self.expiry.get_or_insert_with(|| Box::pin(sleep(MESSAGE_TIMEOUT))).as_mut().poll(cx).is_ready()
    }

    fn set_waiting(&mut self, is_waiting: bool) {
        if std::mem::replace(&mut self.is_waiting, is_waiting) != is_waiting
            && let Some(call) = self.call.upgrade()
        {
            // A call is idle while its response is ready, which is the opposite of its request.
            let _ = lock(&call).observe(if is_waiting { Poll::Ready(()) } else { Poll::Pending });
        }
    }
}

impl Drop for RequestBody {
    fn drop(&mut self) {
        self.set_waiting(false);
    }
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let mut polled = Pin::new(&mut self.body).poll_frame(cx).map_err(|error| Status::from_error(Box::new(error)));
        if polled.is_pending() && self.has_expired(cx) {
            polled = Poll::Ready(Some(Err(status::deadline_passed())));
        }
        self.set_waiting(polled.is_pending());
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
