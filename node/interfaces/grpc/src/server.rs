//! The listeners: which services stand where, and with which limits.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use cluster::DateLayer;
use cluster::components::Accepted;
use futures::Stream;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use hyper::body::Incoming;
use onsale_engine::routing::Router;
use onsale_engine::wait_times::WaitTimes;
use proto::channel::v1::admission_service_server::AdmissionServiceServer;
use proto::channel::v1::after_sale_service_server::AfterSaleServiceServer;
use proto::channel::v1::catalogue_service_server::CatalogueServiceServer;
use proto::channel::v1::payments_service_server::PaymentsServiceServer;
use proto::channel::v1::prices_service_server::PricesServiceServer;
use proto::channel::v1::sales_service_server::{SalesService as _, SalesServiceServer};
use proto::channel::v1::season_service_server::SeasonServiceServer;
use proto::channel::v1::seats_service_server::SeatsServiceServer;
use proto::channel::v1::session_service_server::SessionServiceServer;
use proto::channel::v1::tickets_service_server::TicketsServiceServer;
use tonic::body::Body;
use tonic::service::{Routes, RoutesBuilder};
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;
use tower::{Service as _, ServiceBuilder};

use crate::after_sale::AfterSale;
use crate::catalogue::Catalogue;
use crate::guard::Guard;
use crate::meter::Meter;
use crate::metrics::Method;
use crate::payments::Payments;
use crate::prices::Prices;
use crate::reasons::Reasons;
use crate::sales::Sales;
use crate::season::Seasons;
use crate::seats::Seats;
use crate::session::Sessions;
use crate::slow_calls::SlowCalls;
use crate::tickets::Tickets;
use crate::vault::VaultReads;
use crate::waiting_room::{Admission, Rooms};
use crate::{Entrance, Partners, direct, listener};

/// The largest message for health and reflection, which anybody may call.
const KEYLESS_BYTES_MAX: usize = 4 << 10;
const READINESS_EVERY: Duration = Duration::from_millis(100);

#[derive(Debug, thiserror::Error)]
pub enum ServeFailure {
    #[error("the reflection service cannot read the descriptors: {0}")]
    Reflection(#[from] tonic_reflection::server::Error),
}

/// Serves partners on the connections of `incoming` until the node goes down (the `going_down` of
/// `partners`): then no connection is taken, streams end, calls under way are answered, and what
/// is left after `Config::drain` is let go.
pub async fn serve(
    partners: Partners,
    incoming: impl Stream<Item = std::io::Result<Accepted>> + Send,
) -> Result<(), ServeFailure> {
    boxed(partners, Box::pin(incoming)).await
}

type Connections<'a> = BoxStream<'a, std::io::Result<Accepted>>;

/// Has the services compiled here, once and fully optimised, instead of in each crate that awaits them.
#[inline(never)]
fn boxed(partners: Partners, incoming: Connections<'_>) -> BoxFuture<'_, Result<(), ServeFailure>> {
    Box::pin(run(partners, incoming))
}

async fn run(partners: Partners, incoming: Connections<'_>) -> Result<(), ServeFailure> {
    let config = partners.config.clone();
    let router = partners.router.clone();
    let (health, health_service) = tonic_health::server::health_reporter();
    // Before the first connection is taken: no service is ever unknown.
    tell_health(&health, ServingStatus::NotServing).await;
    let mut services = RoutesBuilder::default();
    services.add_service(health_service.max_decoding_message_size(KEYLESS_BYTES_MAX));
    services.add_service(
        descriptors()
            .build_v1()?
            .max_decoding_message_size(KEYLESS_BYTES_MAX),
    );
    // Older clients, Python's among them, know no other.
    services.add_service(
        descriptors()
            .build_v1alpha()?
            .max_decoding_message_size(KEYLESS_BYTES_MAX),
    );
    let entrance = Entrance::Partners(partners.clone());
    let admission = Admission::new(Rooms::new(entrance.clone(), partners.waits.clone()));
    let bytes_max = config.message_bytes_max;
    services
        .add_service(
            CatalogueServiceServer::new(Catalogue::new(entrance.clone()))
                .max_decoding_message_size(bytes_max),
        )
        .add_service(
            SeatsServiceServer::new(Seats(entrance.clone())).max_decoding_message_size(bytes_max),
        )
        .add_service(
            PricesServiceServer::new(Prices(entrance.clone())).max_decoding_message_size(bytes_max),
        )
        .add_service(
            TicketsServiceServer::new(Tickets::new(entrance.clone()))
                .max_decoding_message_size(bytes_max),
        )
        .add_service(
            AfterSaleServiceServer::new(AfterSale::new(entrance.clone()))
                .max_decoding_message_size(bytes_max),
        )
        .add_service(
            PaymentsServiceServer::new(Payments::new(entrance.clone()))
                .max_decoding_message_size(bytes_max),
        )
        .add_service(
            SeasonServiceServer::new(Seasons::new(entrance.clone()))
                .max_decoding_message_size(bytes_max),
        )
        .add_service(
            AdmissionServiceServer::new(admission.clone()).max_decoding_message_size(bytes_max),
        )
        .add_service(
            SessionServiceServer::new(Sessions {
                partners: partners.clone(),
                admission,
            })
            .max_decoding_message_size(bytes_max),
        );
    let sales = Arc::new(Sales::new(entrance));
    let mut others = services.routes().prepare();
    // Holds and confirmations are most calls, and go past the router.
    let routes = tower::service_fn(move |request: hyper::Request<Incoming>| {
        if request
            .uri()
            .path()
            .starts_with("/onsale.channel.v1.SalesService/")
        {
            sell(Arc::clone(&sales), request, bytes_max)
        } else {
            Box::pin(others.call(request))
        }
    });
    let service = ServiceBuilder::new()
        .layer(Meter::new(
            partners.metrics.clone(),
            partners.tracer.clone(),
            partners.door.clone(),
            SlowCalls::new(config.slow_call),
        ))
        .layer(DateLayer::new(partners.wall.clone()))
        .layer(Guard {
            door: partners.door.clone(),
            shedder: partners.shedder(),
        })
        .layer(Reasons { bytes_max })
        .service(routes);
    let drained = async {
        listener::down(&partners).await;
        tokio::time::sleep(config.drain).await;
    };
    tokio::select! {
        () = listener::serve(&partners, service, incoming) => Ok(()),
        () = drained => Ok(()),
        never = follow_readiness(health, router, partners.going_down.clone()) => match never {},
    }
}

type Responding = BoxFuture<'static, Result<hyper::Response<Body>, Infallible>>;

/// Serves a call of `SalesService`, directly if it is a hold or a confirmation.
fn sell(sales: Arc<Sales>, request: hyper::Request<Incoming>, bytes_max: usize) -> Responding {
    match Method::of(request.uri().path()) {
        Method::PLACE_HOLD => Box::pin(async move {
            match direct::read(request, bytes_max).await {
                Ok(request) => Ok(direct::respond(sales.place_hold(request).await)),
                Err(request) => sell_with_tonic(sales, request, bytes_max).await,
            }
        }),
        Method::CONFIRM_HOLD => Box::pin(async move {
            match direct::read(request, bytes_max).await {
                Ok(request) => Ok(direct::respond(sales.confirm_hold(request).await)),
                Err(request) => sell_with_tonic(sales, request, bytes_max).await,
            }
        }),
        _ => sell_with_tonic(sales, request.map(Body::new), bytes_max),
    }
}

fn sell_with_tonic(
    sales: Arc<Sales>,
    request: hyper::Request<Body>,
    bytes_max: usize,
) -> Responding {
    SalesServiceServer::from_arc(sales)
        .max_decoding_message_size(bytes_max)
        .call(request)
}

/// What reflection lists; messages of other packages may be looked up, their services not.
const SERVICES: [&str; 13] = [
    "onsale.channel.v1.AdmissionService",
    "onsale.channel.v1.AfterSaleService",
    "onsale.channel.v1.CatalogueService",
    "onsale.channel.v1.PaymentsService",
    "onsale.channel.v1.PricesService",
    "onsale.channel.v1.SeatsService",
    "onsale.channel.v1.SalesService",
    "onsale.channel.v1.SeasonService",
    "onsale.channel.v1.SessionService",
    "onsale.channel.v1.TicketsService",
    "grpc.health.v1.Health",
    "grpc.reflection.v1.ServerReflection",
    "grpc.reflection.v1alpha.ServerReflection",
];

fn descriptors() -> tonic_reflection::server::Builder<'static> {
    let all = tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(proto::DESCRIPTORS);
    SERVICES
        .into_iter()
        .fold(all, |all, service| all.with_service_name(service))
}

/// The reads that other nodes pass on, for the peer listener. Whoever reaches that listener is
/// trusted to name the partner it reads for.
pub fn for_peers(router: Arc<dyn Router>, waits: Arc<WaitTimes>) -> Routes {
    let vaults = VaultReads(Arc::clone(&router));
    let entrance = Entrance::Peers(router);
    let mut services = RoutesBuilder::default();
    services
        .add_service(proto::cluster::v1::vault_service_server::VaultServiceServer::new(vaults))
        .add_service(CatalogueServiceServer::new(Catalogue::new(
            entrance.clone(),
        )))
        .add_service(SeatsServiceServer::new(Seats(entrance.clone())))
        .add_service(PricesServiceServer::new(Prices(entrance.clone())))
        .add_service(TicketsServiceServer::new(Tickets::new(entrance.clone())))
        .add_service(AfterSaleServiceServer::new(AfterSale::new(
            entrance.clone(),
        )))
        .add_service(PaymentsServiceServer::new(Payments::new(entrance.clone())))
        .add_service(SalesServiceServer::new(Sales::new(entrance.clone())))
        .add_service(SeasonServiceServer::new(Seasons::new(entrance.clone())))
        .add_service(AdmissionServiceServer::new(Admission::new(Rooms::new(
            entrance, waits,
        ))));
    services.routes()
}

/// Serving while the node is ready and not going down.
async fn follow_readiness(
    health: HealthReporter,
    router: Arc<dyn Router>,
    going_down: tokio::sync::watch::Receiver<bool>,
) -> Infallible {
    let mut told = ServingStatus::NotServing;
    let mut look = tokio::time::interval(READINESS_EVERY);
    look.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        look.tick().await;
        let status = match router.is_ready() && !*going_down.borrow() {
            true => ServingStatus::Serving,
            false => ServingStatus::NotServing,
        };
        if told != status {
            tell_health(&health, status).await;
            told = status;
        }
    }
}

async fn tell_health(health: &HealthReporter, status: ServingStatus) {
    for service in std::iter::once("").chain(SERVICES) {
        health.set_service_status(service, status).await;
    }
}
