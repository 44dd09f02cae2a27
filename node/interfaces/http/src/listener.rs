//! Builds the actix-web service for incoming connections, with their budget and optional TLS.

use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use actix_http::error::DispatchError;
use actix_http::{BoxedPayloadStream, Extensions, HttpService, KeepAlive, Protocol};
use actix_service::{IntoServiceFactory as _, ServiceFactory, ServiceFactoryExt as _, fn_service, map_config};
use actix_web::body::{BodySize, BoxBody, MessageBody};
use actix_web::dev::{AppConfig, Payload, Service as _, ServiceRequest, ServiceResponse};
use actix_web::web::{Bytes, Data};
use actix_web::{App, Error, HttpMessage as _};
use futures::TryFutureExt as _;
use futures::future::Either;
use onsale_cluster::components::InboundConnection;
use onsale_connections::{Activity, Budget, Call, Handling};
use onsale_tls::{Listener, Tls};
use tokio::net::TcpStream;

use crate::state::AppState;
use crate::{payments, routes};

/// How long a client may take to send its request headers, and to complete a disconnect.
const HEADER_TIMEOUT: Duration = Duration::from_secs(5);
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the service for one worker. Idle connections close when the future from `on_shutdown` resolves.
pub fn service<F, Fut>(
    app: Data<AppState>,
    budget: Budget,
    tls: Option<Arc<Tls>>,
    on_shutdown: F,
) -> impl ServiceFactory<TcpStream, Config = (), Response = (), Error = DispatchError, InitError = ()>
where
    F: Fn() -> Fut + 'static,
    Fut: Future<Output = ()> + 'static,
{
    let metrics = app.metrics.clone();
    let app = App::new().app_data(app).configure(routes::configure);
    let stream_budget = budget.clone();
    let app = app
        .wrap_fn(move |mut request, router| {
            let activity = request.conn_data::<Activity>().cloned().unwrap_or_default();
            let (call, budget) = (Handling::begin(&activity), stream_budget.clone());
            track_body(&mut request, &call);
            // Payment webhooks are frequent, so they bypass the router.
            let response = if payments::is_plain_webhook(&request) {
                Either::Left(Box::pin(payments::serve_webhook(request)))
            } else {
                Either::Right(router.call(request))
            };
            // A stream that begins among the last places may be closed again, so that probes always find room.
            response.map_ok(move |response| with_call(response, (!budget.is_crowded()).then(|| call.respond())))
        })
        .into_factory()
        .map_err(|error: Error| error.error_response());
    let http = HttpService::build()
        .graceful_shutdown_signal(on_shutdown)
        .keep_alive(KeepAlive::Timeout(crate::proxy::IDLE_TIMEOUT))
        .client_request_timeout(HEADER_TIMEOUT)
        .client_disconnect_timeout(DISCONNECT_TIMEOUT)
        .on_connect_ext(move |accepted: &InboundConnection, connection: &mut Extensions| {
            // The guard is dropped with the connection.
            connection.insert(metrics.observe_connect());
            connection.insert(accepted.certified.clone());
            connection.insert(accepted.activity.clone());
        })
        .finish(map_config(app, |()| AppConfig::default()));
    fn_service(move |stream| handshake(stream, budget.clone(), tls.clone())).and_then(http)
}

async fn handshake(
    stream: TcpStream,
    budget: Budget,
    tls: Option<Arc<Tls>>,
) -> Result<(InboundConnection, Protocol, Option<SocketAddr>), DispatchError> {
    let peer = stream.peer_addr().ok();
    let accepted = InboundConnection::admitted(budget.admit(stream).await);
    let accepted = match tls {
        Some(tls) => tls.accept(Listener::Http, accepted).await?,
        None => accepted,
    };
    Ok((accepted, Protocol::Http1, peer))
}

/// Leaves the connection idle while the call waits for the request's body, if it has one.
fn track_body(request: &mut ServiceRequest, call: &Handling) {
    let body = request.take_payload();
    if !matches!(body, Payload::None) {
        let body: BoxedPayloadStream = Box::pin(call.with_request(body));
        request.set_payload(Payload::from(body));
    }
}

/// Continues a call while its response streams.
fn with_call(response: ServiceResponse, call: Option<Call>) -> ServiceResponse {
    response.map_body(|_, body| match call {
        Some(call) if body.size() == BodySize::Stream => BoxBody::new(Streaming { body, call }),
        _ => body,
    })
}

struct Streaming {
    body: BoxBody,
    call: Call,
}

impl MessageBody for Streaming {
    type Error = <BoxBody as MessageBody>::Error;

    fn size(&self) -> BodySize {
        self.body.size()
    }

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Bytes, Self::Error>>> {
        let polled = Pin::new(&mut self.body).poll_next(cx);
        self.call.observe(polled)
    }
}
