//! Limits how long a call waits for its request's message.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};
use onsale_connections::RequestBody;
use tokio::time::{Sleep, sleep};
use tonic::Status;

use crate::status;

/// How long a call waits for its only message. Connect has a shorter limit of its own.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(60);

pub struct TimedBody {
    body: RequestBody,
    limit: Option<Duration>,
    /// Starts at the first wait, which most calls never have.
    expiry: Option<Pin<Box<Sleep>>>,
}

impl TimedBody {
    pub(crate) fn message(body: RequestBody) -> TimedBody {
        TimedBody { body, limit: Some(MESSAGE_TIMEOUT), expiry: None }
    }

    /// A stream of messages may pause for any time.
    pub(crate) fn stream(body: RequestBody) -> TimedBody {
        TimedBody { body, limit: None, expiry: None }
    }

    fn has_expired(&mut self, cx: &mut Context<'_>) -> bool {
        let Some(limit) = self.limit else {
            return false;
        };
        self.expiry.get_or_insert_with(|| Box::pin(sleep(limit))).as_mut().poll(cx).is_ready()
    }
}

impl Body for TimedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let polled = Pin::new(&mut self.body).poll_frame(cx).map_err(|error| Status::from_error(Box::new(error)));
        if polled.is_pending() && self.has_expired(cx) {
            return Poll::Ready(Some(Err(status::deadline_passed())));
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
