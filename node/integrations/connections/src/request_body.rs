//! Leaves a connection idle while its call waits for the request's body, so that it can be closed to make room.

use std::pin::Pin;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll};

use futures::Stream;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use onsale_units::lock;

use crate::activity::{Activity, Call};

/// A call from its request's head until its response begins. It keeps the connection in use, except while its handler
/// waits for the request's body.
pub struct Handling(Arc<Mutex<Call>>);

/// A request's body, as a `Body` or a `Stream`. Each part that arrives counts as a use of the connection.
pub struct RequestBody<B = Incoming> {
    body: B,
    /// Empty once the response has begun.
    call: Weak<Mutex<Call>>,
    is_waiting: bool,
}

impl Handling {
    pub fn begin(activity: &Activity) -> Handling {
        Handling(Arc::new(Mutex::new(activity.begin_call())))
    }

    pub fn with_request<B>(&self, body: B) -> RequestBody<B> {
        RequestBody { body, call: Arc::downgrade(&self.0), is_waiting: false }
    }

    /// Continues the call for its response, whatever has become of the request's body.
    pub fn respond(self) -> Call {
        lock(&self.0).activity.begin_call()
    }
}

impl<B> RequestBody<B> {
    /// Wraps a body that may pause for any time, and leaves its connection in use meanwhile.
    pub fn untracked(body: B) -> RequestBody<B> {
        RequestBody { body, call: Weak::new(), is_waiting: false }
    }

    fn set_waiting(&mut self, is_waiting: bool) {
        if std::mem::replace(&mut self.is_waiting, is_waiting) != is_waiting
            && let Some(call) = self.call.upgrade()
        {
            lock(&call).set_counted(!is_waiting);
        }
    }
}

impl<B> Drop for RequestBody<B> {
    fn drop(&mut self) {
        self.set_waiting(false);
    }
}

impl<B: Body + Unpin> Body for RequestBody<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
        // After the last byte, the client owes nothing, even if the end has yet to be reported.
        let is_waiting = polled.is_pending() && !self.body.is_end_stream();
        self.set_waiting(is_waiting);
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl<B: Stream + Unpin> Stream for RequestBody<B> {
    type Item = B::Item;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<B::Item>> {
        let polled = Pin::new(&mut self.body).poll_next(cx);
        self.set_waiting(polled.is_pending());
        polled
    }
}
