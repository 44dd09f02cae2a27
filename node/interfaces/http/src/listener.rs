//! actix-web on connections that may speak TLS.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use actix_http::error::DispatchError;
use actix_http::{Extensions, HttpService, KeepAlive, Protocol};
use actix_service::{
    IntoServiceFactory as _, ServiceFactory, ServiceFactoryExt as _, fn_service, map_config,
};
use actix_web::dev::{AppConfig, Service as _};
use actix_web::web::Data;
use actix_web::{App, Error};
use cluster::components::Accepted;
use futures::future::Either;
use tls::{Listener, Tls};
use tokio::net::TcpStream;

use crate::state::AppState;
use crate::{payments, routes};

/// The head of a request must be there by then, and a connection that is let go must be gone.
const HEAD_LIMIT: Duration = Duration::from_secs(5);
const HANG_UP_LIMIT: Duration = Duration::from_secs(1);

/// What answers the connections of one worker. `stops` resolves when the server stops: connections at rest end then.
pub fn service<Stops, Stopped>(
    app: Data<AppState>,
    tls: Option<Arc<Tls>>,
    stops: Stops,
) -> impl ServiceFactory<TcpStream, Config = (), Response = (), Error = DispatchError, InitError = ()>
where
    Stops: Fn() -> Stopped + 'static,
    Stopped: Future<Output = ()> + 'static,
{
    let metrics = app.metrics.clone();
    let app = App::new().app_data(app).configure(routes::configure);
    let app = app
        .wrap_fn(|request, router| {
            if payments::is_plain_webhook(&request) {
                Either::Left(Box::pin(payments::serve_webhook(request)))
            } else {
                Either::Right(router.call(request))
            }
        })
        .into_factory()
        .map_err(|error: Error| error.error_response());
    let served = HttpService::build()
        .graceful_shutdown_signal(stops)
        .keep_alive(KeepAlive::Timeout(crate::proxy::IDLE_TIMEOUT))
        .client_request_timeout(HEAD_LIMIT)
        .client_disconnect_timeout(HANG_UP_LIMIT)
        .on_connect_ext(move |accepted: &Accepted, connection: &mut Extensions| {
            // Dropped with it.
            connection.insert(metrics.observe_connect());
            connection.insert(accepted.certified.clone());
        })
        .finish(map_config(app, |()| AppConfig::default()));
    fn_service(move |stream| greet(stream, tls.clone())).and_then(served)
}

async fn greet(
    stream: TcpStream,
    tls: Option<Arc<Tls>>,
) -> Result<(Accepted, Protocol, Option<SocketAddr>), DispatchError> {
    let from = stream.peer_addr().ok();
    let accepted = Accepted::plain(stream);
    let accepted = match tls {
        Some(tls) => tls.greet(Listener::Http, accepted).await?,
        None => accepted,
    };
    Ok((accepted, Protocol::Http1, from))
}
