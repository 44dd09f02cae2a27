//! A layer that adds error details to the errors that tonic raises before a service runs: an undecodable or oversized
//! message, or an unknown method. All other errors already have details and, like successes, pass unchanged.
//!
//! The listener's timeout is outside all layers, so it does not pass through here. Its caller has given up by then, and
//! a service that received the call responds earlier.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tonic::Status;
use tonic::codegen::http;
use tower::{Layer, Service};

use crate::status;

#[derive(Clone, Copy)]
pub(crate) struct ErrorDetailsLayer {
    /// The maximum size of a message.
    pub bytes_max: usize,
}

impl<S> Layer<S> for ErrorDetailsLayer {
    type Service = WithDetails<S>;

    fn layer(&self, inner: S) -> WithDetails<S> {
        WithDetails { inner, layer: *self }
    }
}

#[derive(Clone)]
pub struct WithDetails<S> {
    inner: S,
    layer: ErrorDetailsLayer,
}

impl<S, Q, B> Service<Q> for WithDetails<S>
where
    S: Service<Q, Response = http::Response<B>>,
    S::Future: Unpin,
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = ResponseFuture<S::Future>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: Q) -> Self::Future {
        ResponseFuture { inner: self.inner.call(request), layer: self.layer }
    }
}

pub struct ResponseFuture<F> {
    inner: F,
    layer: ErrorDetailsLayer,
}

impl<F, B, E> Future for ResponseFuture<F>
where
    F: Future<Output = Result<http::Response<B>, E>> + Unpin,
{
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let mut response = ready!(Pin::new(&mut self.inner).poll(cx));
        // A successful response has its status in the trailers, not in these headers.
        if let Ok(response) = &mut response
            && let Some(error) = Status::from_header_map(response.headers())
            && let Some(detailed) = status::from_transport_error(&error, self.layer.bytes_max)
        {
            // This fails only on text that is invalid in a header, and the text is our own.
            let _ = detailed.add_header(response.headers_mut());
        }
        Poll::Ready(response)
    }
}
