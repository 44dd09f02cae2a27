//! Assembles the services, layers and message limits of the partner port and the peer port.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures::Stream;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use hyper::body::Incoming;
use onsale_cluster::DateLayer;
use onsale_cluster::components::InboundConnection;
use onsale_engine::routing::Router;
use onsale_engine::wait_times::WaitTimes;
use onsale_proto::channel::v1::account_service_server::AccountServiceServer;
use onsale_proto::channel::v1::admission_service_server::AdmissionServiceServer;
use onsale_proto::channel::v1::after_sale_service_server::AfterSaleServiceServer;
use onsale_proto::channel::v1::basket_service_server::BasketServiceServer;
use onsale_proto::channel::v1::catalogue_service_server::CatalogueServiceServer;
use onsale_proto::channel::v1::multiplex_service_server::MultiplexServiceServer;
use onsale_proto::channel::v1::payments_service_server::PaymentsServiceServer;
use onsale_proto::channel::v1::prices_service_server::PricesServiceServer;
use onsale_proto::channel::v1::sales_service_server::{SalesService as _, SalesServiceServer};
use onsale_proto::channel::v1::season_service_server::SeasonServiceServer;
use onsale_proto::channel::v1::seats_service_server::SeatsServiceServer;
use onsale_proto::channel::v1::session_service_server::SessionServiceServer;
use onsale_proto::channel::v1::tickets_service_server::TicketsServiceServer;
use onsale_proto::channel::v1::webhook_service_server::WebhookServiceServer;
use tonic::body::Body;
use tonic::service::{Routes, RoutesBuilder};
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;
use tower::util::BoxCloneSyncService;
use tower::{Service as _, ServiceBuilder};

use crate::account::Accounts;
use crate::after_sale::AfterSale;
use crate::basket::Baskets;
use crate::catalogue::Catalogue;
use crate::connect::Connect;
use crate::error_details::ErrorDetailsLayer;
use crate::guard::Guard;
use crate::lazy::Lazy;
use crate::meter::Meter;
use crate::metrics::Method;
use crate::multiplex::Multiplex;
use crate::payments::Payments;
use crate::prices::Prices;
use crate::sales::Sales;
use crate::season::Seasons;
use crate::seats::Seats;
use crate::session::Sessions;
use crate::slow_calls::SlowCalls;
use crate::tickets::Tickets;
use crate::vault::VaultReads;
use crate::waiting_room::{Admission, Rooms};
use crate::webhooks::Webhooks;
use crate::{Partners, Port, direct, json, listener};

/// The largest message for health and reflection, which need no API key.
const KEYLESS_BYTES_MAX: usize = 4 << 10;
const SALES_PATH: &str = "/onsale.channel.v1.SalesService/";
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
    let mut services = RoutesBuilder::default();
    services.add_service(health_service.max_decoding_message_size(KEYLESS_BYTES_MAX));
    services.add_service(Lazy::new(|| {
        let reflection = descriptors().build_v1()?;
        Ok(reflection.max_decoding_message_size(KEYLESS_BYTES_MAX))
    }));
    // Older clients, including Python's, support only v1alpha.
    services.add_service(Lazy::new(|| {
        let reflection = descriptors().build_v1alpha()?;
        Ok(reflection.max_decoding_message_size(KEYLESS_BYTES_MAX))
    }));
    let port = Port::Partners(partners.clone());
    let admission = Admission::new(Rooms::new(port.clone(), partners.waits.clone()));
    let bytes_max = config.message_bytes_max;
    let accounts = AccountServiceServer::new(Accounts(partners.clone()));
    let catalogue = CatalogueServiceServer::new(Catalogue::new(port.clone()));
    let seats = SeatsServiceServer::new(Seats::new(port.clone()));
    let prices = PricesServiceServer::new(Prices(port.clone()));
    let tickets = TicketsServiceServer::new(Tickets::new(port.clone()));
    let after_sale = AfterSaleServiceServer::new(AfterSale::new(port.clone()));
    let payments = PaymentsServiceServer::new(Payments::new(port.clone()));
    let seasons = SeasonServiceServer::new(Seasons::new(port.clone()));
    let baskets = BasketServiceServer::new(Baskets::new(port.clone()));
    let webhooks = WebhookServiceServer::new(Webhooks(partners.clone()));
    let waiting_room = AdmissionServiceServer::new(admission.clone());
    let sessions = SessionServiceServer::new(Sessions { partners: partners.clone(), admission });
    services
        .add_service(accounts.max_decoding_message_size(bytes_max))
        .add_service(catalogue.max_decoding_message_size(bytes_max))
        .add_service(seats.max_decoding_message_size(bytes_max))
        .add_service(prices.max_decoding_message_size(bytes_max))
        .add_service(tickets.max_decoding_message_size(bytes_max))
        .add_service(after_sale.max_decoding_message_size(bytes_max))
        .add_service(payments.max_decoding_message_size(bytes_max))
        .add_service(seasons.max_decoding_message_size(bytes_max))
        .add_service(baskets.max_decoding_message_size(bytes_max))
        .add_service(webhooks.max_decoding_message_size(bytes_max))
        .add_service(waiting_room.max_decoding_message_size(bytes_max))
        .add_service(sessions.max_decoding_message_size(bytes_max));
    let sales = Arc::new(Sales::new(port));
    let others = services.routes();
    let mut connect_routes = others.clone().prepare();
    let connect_sales = Arc::clone(&sales);
    let connect_routes = tower::service_fn(move |request: hyper::Request<Body>| {
        if request.uri().path().starts_with(SALES_PATH) {
            serve_with_tonic(Arc::clone(&connect_sales), request, bytes_max)
        } else {
            Box::pin(connect_routes.call(request))
        }
    });
    let layers = ServiceBuilder::new()
        .layer(Meter::new(
            partners.metrics.clone(),
            partners.tracer.clone(),
            partners.auth.clone(),
            SlowCalls::new(config.slow_call),
        ))
        .layer(DateLayer::new(partners.clock.clone()))
        .layer(Guard { auth: partners.auth.clone(), shedder: partners.shedder(), router: Arc::clone(&partners.router) })
        .layer(ErrorDetailsLayer { bytes_max });
    let connect = Connect {
        services: BoxCloneSyncService::new(layers.service(connect_routes)),
        bytes_max,
        keyless_bytes_max: KEYLESS_BYTES_MAX,
    };
    let multiplex =
        MultiplexServiceServer::new(Multiplex { partners: partners.clone(), services: connect.services.clone() })
            .max_decoding_message_size(bytes_max + onsale_proto::multiplex::MESSAGE_BYTES);
    let mut others = others.add_service(multiplex).prepare();
    // Holds and confirmations are the most frequent calls, so they bypass the router.
    let routes = tower::service_fn(move |request: hyper::Request<Incoming>| {
        let path = request.uri().path();
        if path.starts_with(SALES_PATH) {
            serve_sales(Arc::clone(&sales), request, bytes_max)
        } else {
            Box::pin(others.call(request))
        }
    });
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

type ResponseFuture = BoxFuture<'static, Result<hyper::Response<Body>, Infallible>>;

/// Serves a call of `SalesService`, directly if it is a hold or a confirmation.
fn serve_sales(sales: Arc<Sales>, request: hyper::Request<Incoming>, bytes_max: usize) -> ResponseFuture {
    match Method::from_path(request.uri().path()) {
        Method::PLACE_HOLD => Box::pin(async move {
            match direct::read(request, bytes_max).await {
                Ok(request) => Ok(direct::respond(sales.place_hold(request).await)),
                Err(request) => serve_with_tonic(sales, request, bytes_max).await,
            }
        }),
        Method::CONFIRM_HOLD => Box::pin(async move {
            match direct::read(request, bytes_max).await {
                Ok(request) => Ok(direct::respond(sales.confirm_hold(request).await)),
                Err(request) => serve_with_tonic(sales, request, bytes_max).await,
            }
        }),
        _ => serve_with_tonic(sales, request.map(Body::new), bytes_max),
    }
}

fn serve_with_tonic(sales: Arc<Sales>, request: hyper::Request<Body>, bytes_max: usize) -> ResponseFuture {
    SalesServiceServer::from_arc(sales).max_decoding_message_size(bytes_max).call(request)
}

/// Returns the services that reflection lists. Messages of other packages can be looked up, but their services are hidden.
fn service_names() -> BTreeSet<&'static str> {
    let methods = onsale_proto::ALL_PARTNER_METHODS.iter();
    let partners = methods.filter_map(|method| method.path.split('/').nth(1));
    let standard =
        ["grpc.health.v1.Health", "grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection"];
    partners.chain(standard).collect()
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
/// to name the partner for which it reads.
pub fn for_peers(router: Arc<dyn Router>, waits: Arc<WaitTimes>) -> Routes {
    let vaults = VaultReads(Arc::clone(&router));
    let port = Port::Peers(router);
    let mut services = RoutesBuilder::default();
    services
        .add_service(onsale_proto::cluster::v1::vault_service_server::VaultServiceServer::new(vaults))
        .add_service(CatalogueServiceServer::new(Catalogue::new(port.clone())))
        .add_service(SeatsServiceServer::new(Seats::new(port.clone())))
        .add_service(PricesServiceServer::new(Prices(port.clone())))
        .add_service(TicketsServiceServer::new(Tickets::new(port.clone())))
        .add_service(AfterSaleServiceServer::new(AfterSale::new(port.clone())))
        .add_service(PaymentsServiceServer::new(Payments::new(port.clone())))
        .add_service(SalesServiceServer::new(Sales::new(port.clone())))
        .add_service(SeasonServiceServer::new(Seasons::new(port.clone())))
        .add_service(BasketServiceServer::new(Baskets::new(port.clone())))
        .add_service(AdmissionServiceServer::new(Admission::new(Rooms::new(port, waits))));
    services.routes()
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
