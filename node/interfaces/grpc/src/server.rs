//! Assembles the services, layers and message limits of the partner port and the peer port.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures::Stream;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use onsale_cluster::DateLayer;
use onsale_cluster::components::InboundConnection;
use onsale_engine::routing::Router;
use onsale_engine::wait_times::WaitTimes;
use onsale_log::peer::v1::vault_service_server::VaultServiceServer;
use onsale_proto::channel::v1::multiplex_service_server::MultiplexServiceServer;
use onsale_proto::channel::v1::session_service_server::SessionServiceServer;
use tonic::body::Body;
use tonic::service::{Routes, RoutesBuilder};
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;
use tower::ServiceBuilder;
use tower::util::BoxCloneSyncService;

use crate::codec::DEFAULT_BYTES_MAX;
use crate::connect::Connect;
use crate::guard::Guard;
use crate::lazy::Lazy;
use crate::meter::Meter;
use crate::multiplex::Multiplex;
use crate::routes::Services;
use crate::session::Sessions;
use crate::slow_calls::SlowCalls;
use crate::timed_body::TimedBody;
use crate::vault::VaultReads;
use crate::waiting_room::{Admission, Rooms};
use crate::{Partners, Port, error_details, json, listener};

/// The largest message for health and reflection, which need no API key.
const KEYLESS_BYTES_MAX: usize = 4 << 10;
const READINESS_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, thiserror::Error)]
pub enum ServeFailure {
    #[error("the reflection service cannot read the descriptors: {0}")]
    Reflection(#[from] tonic_reflection::server::Error),
}

/// Serves partners on `incoming` until the node shuts down. It then stops accepting connections, ends streams and
/// finishes calls in progress. Anything that is left after `Config::drain` is dropped.
pub async fn serve(
    partners: Partners,
    incoming: impl Stream<Item = std::io::Result<InboundConnection>> + Send,
) -> Result<(), ServeFailure> {
    boxed(partners, Box::pin(incoming)).await
}

type Connections<'a> = BoxStream<'a, std::io::Result<InboundConnection>>;

/// Boxes the server, so that it is compiled here, once and fully optimised, instead of in each crate that awaits it.
#[inline(never)]
fn boxed(partners: Partners, incoming: Connections<'_>) -> BoxFuture<'_, Result<(), ServeFailure>> {
    Box::pin(run(partners, incoming))
}

async fn run(partners: Partners, incoming: Connections<'_>) -> Result<(), ServeFailure> {
    let config = partners.config.clone();
    let router = partners.router.clone();
    let (health, health_service) = tonic_health::server::health_reporter();
    // This precedes the first connection, so that health checks never report a service as unknown.
    set_health(&health, ServingStatus::NotServing).await;
    // `others` collects the services that keep tonic's generated servers.
    let mut others = RoutesBuilder::default();
    others.add_service(health_service.max_decoding_message_size(KEYLESS_BYTES_MAX));
    others.add_service(Lazy::new(|| {
        let reflection = descriptors().build_v1()?;
        Ok(reflection.max_decoding_message_size(KEYLESS_BYTES_MAX))
    }));
    // Older clients, including Python's, support only v1alpha.
    others.add_service(Lazy::new(|| {
        let reflection = descriptors().build_v1alpha()?;
        Ok(reflection.max_decoding_message_size(KEYLESS_BYTES_MAX))
    }));
    let port = Port::Partners(partners.clone());
    let admission = Admission::new(Rooms::new(port.clone(), partners.waits.clone()));
    let bytes_max = config.message_bytes_max;
    let services = Services::new(port, admission.clone(), bytes_max);
    let sessions = SessionServiceServer::new(Sessions { partners: partners.clone(), admission });
    let others = others.routes().add_service(sessions.max_decoding_message_size(bytes_max));
    // Connect and multiplexed calls pass through the same layers as plain gRPC calls.
    let connect_routes = tower::service_fn({
        let (services, mut others) = (Arc::clone(&services), others.clone().prepare());
        move |request: hyper::Request<Body>| services.serve_partner(request, &mut others)
    });
    let layers = ServiceBuilder::new()
        .layer(Meter {
            metrics: partners.metrics.clone(),
            tracer: partners.tracer.clone(),
            auth: partners.auth.clone(),
            slow_calls: Arc::new(SlowCalls::new(config.slow_call)),
        })
        .layer(DateLayer::new(partners.clock.clone()))
        .layer(Guard { auth: partners.auth.clone(), shedder: partners.shedder(), router: Arc::clone(&partners.router) })
        .map_response(move |response: hyper::Response<Body>| error_details::add(response, bytes_max));
    let connect = Connect {
        services: BoxCloneSyncService::new(layers.service(connect_routes)),
        bytes_max,
        keyless_bytes_max: KEYLESS_BYTES_MAX,
        seat_maps: Default::default(),
    };
    let multiplex =
        MultiplexServiceServer::new(Multiplex { partners: partners.clone(), services: connect.services.clone() })
            .max_decoding_message_size(bytes_max + onsale_proto::multiplex::MESSAGE_BYTES);
    let mut others = others.add_service(multiplex).prepare();
    let routes =
        tower::service_fn(move |request: hyper::Request<TimedBody>| services.serve_partner(request, &mut others));
    let service = layers.service(routes);
    let drained = async {
        listener::shutdown(&partners).await;
        tokio::time::sleep(config.drain).await;
    };
    tokio::select! {
        () = listener::serve(&partners, service, connect, incoming) => Ok(()),
        () = drained => Ok(()),
        never = follow_readiness(health, router, partners.shutdown.clone()) => match never {},
    }
}

fn partner_service_names() -> BTreeSet<&'static str> {
    onsale_proto::PARTNER_METHODS.iter().filter_map(|method| method.path.split('/').nth(1)).collect()
}

fn service_names() -> BTreeSet<&'static str> {
    let standard =
        ["grpc.health.v1.Health", "grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection"];
    partner_service_names().into_iter().chain(standard).collect()
}

fn descriptors() -> tonic_reflection::server::Builder<'static> {
    let mut builder = tonic_reflection::server::Builder::configure();
    // Each version of reflection lists the other, so it must be able to describe it.
    let reflection =
        [tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET, tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET];
    for set in json::DESCRIPTOR_SETS.into_iter().chain(reflection) {
        builder = builder.register_encoded_file_descriptor_set(set);
    }
    let names = service_names();
    names.into_iter().fold(builder, |builder, service| builder.with_service_name(service))
}

/// Returns the services that answer reads forwarded by other nodes. Any caller that can reach the peer port is trusted
/// to name the partner for which it reads. This also makes the node answer the query behind `FindOrders`.
pub fn for_peers(router: Arc<dyn Router>, waits: Arc<WaitTimes>) -> Routes {
    crate::sales::search::register(router.as_ref());
    let vaults = VaultReads(Arc::clone(&router));
    let port = Port::Peers(router);
    let services = Services::new(port.clone(), Admission::new(Rooms::new(port, waits)), DEFAULT_BYTES_MAX);
    let service = tower::service_fn(move |request: hyper::Request<_>| services.serve_peer(request.map(Body::new)));
    let mut routes = Routes::new(VaultServiceServer::new(vaults)).into_axum_router();
    for name in partner_service_names() {
        routes = routes.route_service(&format!("/{name}/{{*method}}"), service.clone());
    }
    routes.into()
}

/// Reports `Serving` while the node is ready and not shutting down.
async fn follow_readiness(
    health: HealthReporter,
    router: Arc<dyn Router>,
    shutdown: tokio::sync::watch::Receiver<bool>,
) -> Infallible {
    let mut last_status = ServingStatus::NotServing;
    let mut interval = tokio::time::interval(READINESS_INTERVAL);
    interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        interval.tick().await;
        let status =
            if router.is_ready() && !*shutdown.borrow() { ServingStatus::Serving } else { ServingStatus::NotServing };
        if last_status != status {
            set_health(&health, status).await;
            last_status = status;
        }
    }
}

async fn set_health(health: &HealthReporter, status: ServingStatus) {
    for service in std::iter::once("").chain(service_names()) {
        health.set_service_status(service, status).await;
    }
}
