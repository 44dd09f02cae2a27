//! Leaves a connection idle while its call waits for the request's body, so that it can be closed to make room.

use std::pin::Pin;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll};

use bytes::Bytes;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use onsale_connections::Call;
use onsale_units::lock;

/// Each part that arrives counts as a use of the connection.
pub struct RequestBody {
    body: Incoming,
    call: Weak<Mutex<Call>>,
    is_waiting: bool,
}

impl RequestBody {
    pub(super) fn new(body: Incoming, call: &Arc<Mutex<Call>>) -> RequestBody {
        RequestBody { body, call: Arc::downgrade(call), is_waiting: false }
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
    type Error = hyper::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<hyper::Result<Frame<Bytes>>>> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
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
