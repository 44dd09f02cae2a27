//! Builds a service at its first call. Reflection is rarely used, and would parse all descriptors at each start.

use std::convert::Infallible;
use std::future::{Ready, ready};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};

use futures::future::Either;
use hyper::{Request, Response};
use tonic::Status;
use tonic::body::Body;
use tonic::server::NamedService;
use tonic_reflection::server::Error;
use tower::util::Oneshot;
use tower::{Service, ServiceExt as _};

#[derive(Clone)]
pub(crate) struct Lazy<S> {
    build: fn() -> Result<S, Error>,
    service: Arc<OnceLock<Result<S, Error>>>,
}

impl<S> Lazy<S> {
    pub(crate) fn new(build: fn() -> Result<S, Error>) -> Lazy<S> {
        Lazy { build, service: Arc::default() }
    }
}

impl<S: NamedService> NamedService for Lazy<S> {
    const NAME: &'static str = S::NAME;
}

impl<S> Service<Request<Body>> for Lazy<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Either<Oneshot<S, Request<Body>>, Ready<Result<Response<Body>, Infallible>>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        match self.service.get_or_init(self.build) {
            Ok(service) => Either::Left(service.clone().oneshot(request)),
            Err(error) => Either::Right(ready(Ok(Status::internal(error.to_string()).into_http()))),
        }
    }
}
