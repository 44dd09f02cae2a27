//! A layer that authenticates each call and checks the rpc's policy before any of the message is read.
//!
//! An unauthenticated or shed call therefore cannot make the node wait or buffer. Services find the [`Caller`] in the
//! request's extensions.

use std::future::{Ready, ready};
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::future::Either;
use onsale_auth::{Authenticator, Caller, Refused, Verified};
use onsale_cluster::components::ClientIdentity;
use onsale_engine::routing::Router;
use onsale_engine::shedding::Shedder;
use tonic::Status;
use tonic::codegen::http;
use tower::{Layer, Service};

use crate::metrics::Method;
use crate::policy::{Policy, Scope};
use crate::{deadline, status};

/// Identifies a caller by key or token, or else by the certificate of the connection.
pub(crate) fn identify<B>(auth: &Authenticator, request: &http::Request<B>) -> Result<Caller, Refused> {
    let header = request.headers().get(http::header::AUTHORIZATION);
    match (header, request.extensions().get()) {
        (None, Some(ClientIdentity::Key(key_id))) => auth.certified_partner(key_id),
        _ => auth.partner(header.and_then(|value| value.to_str().ok())),
    }
}

/// Refuses a call while the cluster may lack a part of its history. Even a read could then mislead a partner.
pub(crate) fn check_recovered(router: &dyn Router) -> Result<(), Status> {
    if router.cluster().is_some_and(|it| it.is_recovering()) { Err(status::recovering()) } else { Ok(()) }
}

fn admit<B>(
    guard: &Guard,
    last_verified: &mut Option<Verified>,
    request: &http::Request<B>,
    policy: Policy,
) -> Result<Caller, Status> {
    let Guard { auth, shedder, router } = guard;
    if let Some(notice) = router.cluster().and_then(|it| it.migration_notice()) {
        return Err(status::migrating(&notice));
    }
    if let Some(stop) = router.cluster().and_then(|it| it.sales_stop()) {
        return Err(status::stopped(stop));
    }
    check_recovered(&**router)?;
    let caller = match request.headers().get(http::header::AUTHORIZATION) {
        Some(header) => auth.partner_cached(header.as_bytes(), last_verified),
        None => identify(auth, request),
    };
    let caller = caller.map_err(status::unauthenticated)?;
    if !caller.role.may(policy.right) {
        let (right, role) = (policy.right, caller.role);
        return Err(status::forbidden(&format!(
            "this call requires the permission {right}, which the role {role} does not have"
        )));
    }
    if policy.scope == Scope::Cluster && caller.organiser.is_some() {
        return Err(status::forbidden("this method covers all organisers, but the API key is limited to one"));
    }
    shedder.admit_call(policy.class, || deadline::header_timeout(request.headers())).map_err(status::shed)?;
    Ok(caller)
}

#[derive(Clone)]
pub(crate) struct Guard {
    pub auth: Authenticator,
    pub shedder: Arc<Shedder>,
    pub router: Arc<dyn Router>,
}

impl<S> Layer<S> for Guard {
    type Service = Guarded<S>;

    fn layer(&self, inner: S) -> Guarded<S> {
        Guarded { inner, guard: self.clone(), last_verified: None }
    }
}

#[derive(Clone)]
pub struct Guarded<S> {
    inner: S,
    guard: Guard,
    /// Caches the last verified credential per connection, since each connection has its own clone of the service.
    last_verified: Option<Verified>,
}

impl<S, Q, B> Service<http::Request<Q>> for Guarded<S>
where
    S: Service<http::Request<Q>, Response = http::Response<B>>,
    B: Default,
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = Either<S::Future, Ready<Result<S::Response, S::Error>>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, mut request: http::Request<Q>) -> Self::Future {
        if let Some(policy) = Method::from_path(request.uri().path()).policy() {
            match admit(&self.guard, &mut self.last_verified, &request, policy) {
                Ok(caller) => request.extensions_mut().insert(caller),
                Err(error) => return Either::Right(ready(Ok(error.into_http()))),
            };
        }
        Either::Left(self.inner.call(request))
    }
}
