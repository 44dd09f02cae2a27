//! Sets the `date` response header from the injected clock. Hyper would use the system time, which would make
//! simulations nondeterministic.

use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, UNIX_EPOCH};

use tonic::codegen::http;
use tonic::codegen::http::header::{DATE, HeaderValue};
use tower::{Layer, Service};

use crate::components::WallClock;

#[derive(Clone)]
pub struct DateLayer {
    clock: Arc<dyn WallClock>,
}

impl DateLayer {
    pub fn new(clock: Arc<dyn WallClock>) -> Self {
        DateLayer { clock }
    }
}

impl<S> Layer<S> for DateLayer {
    type Service = DateService<S>;

    fn layer(&self, inner: S) -> DateService<S> {
        DateService { inner, clock: self.clock.clone(), cached: None }
    }
}

#[derive(Clone)]
pub struct DateService<S> {
    inner: S,
    clock: Arc<dyn WallClock>,
    /// The Unix second of the last call, and its header.
    cached: Option<(u64, HeaderValue)>,
}

impl<S, Q, B> Service<Q> for DateService<S>
where
    S: Service<Q, Response = http::Response<B>>,
    S::Future: Unpin,
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = DateFuture<S::Future>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: Q) -> Self::Future {
        let now_ms = self.clock.now_ms();
        let second = now_ms / 1000;
        if self.cached.as_ref().is_none_or(|(cached, _)| *cached != second) {
            self.cached = HeaderValue::try_from(http_date(now_ms)).ok().map(|date| (second, date));
        }
        DateFuture { inner: self.inner.call(request), date: self.cached.as_ref().map(|(_, date)| date.clone()) }
    }
}

pub struct DateFuture<F> {
    inner: F,
    date: Option<HeaderValue>,
}

impl<F, B, E> Future for DateFuture<F>
where
    F: Future<Output = Result<http::Response<B>, E>> + Unpin,
{
    type Output = F::Output;

    fn poll(mut self: std::pin::Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let mut result = ready!(std::pin::Pin::new(&mut self.inner).poll(cx));
        if let Ok(response) = &mut result
            && let Some(date) = self.date.take()
        {
            response.headers_mut().insert(DATE, date);
        }
        Poll::Ready(result)
    }
}

fn http_date(unix_ms: u64) -> String {
    let since = Duration::from_millis(unix_ms.min(MAX_DATE_MS));
    httpdate::fmt_http_date(UNIX_EPOCH + since)
}

/// The end of the year 9999, because the format has four digits for the year.
const MAX_DATE_MS: u64 = 253_402_300_799_999;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_use_the_http_format() {
        for (unix_ms, expected) in [
            (0, "Thu, 01 Jan 1970 00:00:00 GMT"),
            (784_111_777_000, "Sun, 06 Nov 1994 08:49:37 GMT"),
            (1_709_164_800_000, "Thu, 29 Feb 2024 00:00:00 GMT"),
            (1_735_689_599_999, "Tue, 31 Dec 2024 23:59:59 GMT"),
            (u64::MAX, "Fri, 31 Dec 9999 23:59:59 GMT"),
        ] {
            assert_eq!(http_date(unix_ms), expected);
        }
    }
}
