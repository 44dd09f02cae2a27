//! Starts a node's *engine*: the clock, sale actors, cluster, gateway and partner API, all on injected components.
//! `startup` adds signal handling, the index and the HTTP API. The simulation runs many engines on one thread.

use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::Context as _;
use futures::{StreamExt as _, stream};
use onsale_actors::faults::Faults;
use onsale_actors::metrics::SaleMetrics;
use onsale_actors::moves::Mover;
use onsale_actors::{SaleMachines, Sales};
use onsale_auth::Authenticator;
use onsale_auth::issuer::Issuers;
use onsale_auth::risk::RiskScorer;
use onsale_cluster::components::{Components, InboundConnection};
use onsale_cluster::machine::Machines;
use onsale_cluster::{Cluster, SalesStop};
use onsale_connections::Budget;
use onsale_engine::clock::NodeClock;
use onsale_engine::clock_sync;
use onsale_engine::gateway::{self, Forwarding, Gateway, GatewayMetrics};
use onsale_engine::moves::{MoveStepClient, MoveStepServer};
use onsale_engine::organisers::ActorServer;
use onsale_engine::providers::ProviderClient;
use onsale_engine::routing::ClusterRouter;
use onsale_engine::season::{OtherEvents, SaleAccess};
use onsale_engine::shedding::Shedder;
use onsale_engine::trace::{self, Tracer};
use onsale_engine::wait_times::WaitTimes;
use onsale_grpc::{Partners, RpcMetrics};
use onsale_log::peer::v1::move_service_server::MoveServiceServer;
use onsale_log::peer::v1::notice_service_server::NoticeServiceServer;
use onsale_tls::{Listener, Tls};
use prometheus::Registry;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;

use crate::budgets::{self, Budgets};
use crate::task::spawn;

#[derive(Clone, Debug, Default)]
pub struct Settings {
    pub cluster: onsale_cluster::Config,
    pub sales: onsale_actors::Config,
    pub gateway: gateway::Config,
    pub partners: onsale_grpc::Config,
    pub tracing: trace::Settings,
    /// Injected faults, for tests and the simulation. The configuration file cannot set them.
    pub faults: Faults,
    /// The `host:port` of the partner API.
    pub partner_address: String,
    /// Limits the connections of partners and peers. A simulated network has no files to run out of.
    pub budgets: Option<Budgets>,
    pub tls: Option<Arc<Tls>>,
    /// The trusted OpenID Connect providers.
    pub issuers: Arc<Issuers>,
    /// The master key, which encrypts personal data.
    pub master: Arc<onsale_engine::privacy::MasterKeyFile>,
    /// The archive for finished sales. Without one, they stay in memory.
    pub archive: Option<Arc<dyn onsale_actors::archive::Archive>>,
}

/// A running engine. To stop it, first set `close_streams`, and then call `Cluster::shutdown` to stop the replicas.
pub struct Engine {
    pub sales: Arc<Sales>,
    /// Routes each event to the node that leads it.
    pub router: Arc<ClusterRouter>,
    pub cluster: Cluster,
    pub gateway: Gateway,
    /// Drives the moves of sales between groups, until it is dropped.
    pub mover: Arc<Mover>,
    /// Authenticates API keys and tokens.
    pub authenticator: Authenticator,
    pub tracer: Tracer,
    /// The caller must report the outcomes of holds to it.
    pub risk: Arc<dyn RiskScorer>,
    /// The wait estimates given to visitors. The caller must run the task that measures their accuracy.
    pub waits: Arc<WaitTimes>,
    /// Load shedding, which is off until the caller starts it.
    pub shedder: Arc<Shedder>,
    pub partners: JoinHandle<Result<(), onsale_grpc::ServeFailure>>,
    /// Set this to `true` to close the partners' streams.
    pub close_streams: watch::Sender<bool>,
    /// Gives the partners' listener a connection from this process, which needs no TLS.
    pub in_process: mpsc::Sender<InboundConnection>,
}

impl Engine {
    pub async fn start(settings: Settings, components: &Components, registry: &Registry) -> anyhow::Result<Engine> {
        let machines = |sales| Arc::new(SaleMachines(sales)) as _;
        Self::start_with(Cluster::start, settings, components, registry, machines).await
    }

    /// Works like [`Engine::start`], but the caller supplies how the cluster starts and how its state machines are
    /// built.
    pub async fn start_with(
        start: onsale_cluster::StartCluster,
        settings: Settings,
        components: &Components,
        registry: &Registry,
        machines: impl FnOnce(Arc<Sales>) -> Arc<dyn Machines>,
    ) -> anyhow::Result<Engine> {
        let Settings {
            cluster: cluster_config,
            sales: sales_config,
            gateway: gateway_config,
            partners: grpc_config,
            tracing,
            faults,
            partner_address,
            budgets,
            tls,
            issuers,
            master,
            archive,
        } = settings;
        let archive_after = Duration::from_millis(sales_config.archive_after_ms);
        // All components use the node's clock instead of the raw wall clock.
        let clock = Arc::new(NodeClock::new(Arc::clone(&components.wall)));
        let components = &Components { wall: Arc::clone(&clock) as _, ..components.clone() };
        // Start the sale actors, and give them their background threads, the archive and the payment providers.
        let sales =
            Sales::start(sales_config, Arc::clone(&clock) as _, SaleMetrics::new(registry)?, faults, components.seed)
                .await
                .context("cannot start the sale actors")?;
        sales.serve_from(onsale_map::level::SERVED);
        sales.set_background_threads(Arc::clone(&components.workers));
        if let Some(archive) = &archive {
            sales.set_archive(Arc::clone(archive));
        }
        grpc_config.providers.open()?;
        let provider_client = Arc::new(ProviderClient::new(grpc_config.providers.clone(), Arc::clone(&components.net)));
        sales.set_payment_providers(provider_client);
        // The router finds each event's leader, and holds the master key that encrypts personal data.
        let router = Arc::new(ClusterRouter::new(Arc::clone(&sales)).with_master_key(master));
        onsale_engine::register_queries(&router);
        grpc_config.providers.follow(&router);
        let node_id = cluster_config.node_id;
        let wall = Arc::clone(&components.wall);
        let tracer = Tracer::new(node_id, wall, components.seed, &tracing, registry)?;
        let waits = Arc::new(WaitTimes::new(registry)?);
        // Build the gRPC services that peers call, and start the cluster with the sales as its state machines.
        let routes = onsale_grpc::for_peers(Arc::clone(&router) as _, Arc::clone(&waits));
        let routes = routes.add_service(MoveServiceServer::new(MoveStepServer(Arc::clone(&sales))));
        let routes = routes.add_service(ActorServer::service(Arc::clone(&router)));
        let routes = routes.add_service(NoticeServiceServer::new(grpc_config.notifier.clone()));
        let peers =
            Forwarding::add_to(routes, Forwarding::service(Arc::clone(&router) as _, &gateway_config, tracer.clone()));
        let cluster = start(
            cluster_config,
            peer_components(components, budgets.as_ref().map(|it| &it.peers), tls.as_ref()),
            machines(Arc::clone(&sales)),
            peers,
            registry,
        )
        .await?;
        router.set_cluster(cluster.clone());
        spawn(follow_sales_stop(Arc::downgrade(&sales), cluster.watch_sales_stop()));
        onsale_engine::sellers::enforce(&router);
        router.set_clock(Arc::clone(&clock));
        // Start the background tasks that need the cluster.
        clock_sync::start(clock, Arc::downgrade(&sales), cluster.clone(), registry).await?;
        spawn(follow_level(Arc::downgrade(&sales), cluster.clone()));
        onsale_engine::providers::watch::spawn(
            grpc_config.providers.clone(),
            Arc::downgrade(&sales),
            cluster.clone(),
            registry,
        )?;
        if archive.is_some() {
            let sales = Arc::downgrade(&sales);
            spawn(onsale_engine::archive::run(sales, cluster.clone(), archive_after));
        }
        let metrics = GatewayMetrics::new(registry)?;
        let gateway = Gateway::new(gateway_config, Arc::clone(&router) as _, metrics);
        // Let a sale send commands to the other events of a season ticket.
        let sale_access = Arc::new(SaleAccess { gateway: gateway.clone(), cluster: cluster.clone() });
        sales.set_events_client(Arc::new(OtherEvents::through(&sale_access)));
        spawn(onsale_engine::resolver::run(
            Arc::downgrade(&sales),
            cluster.clone(),
            OtherEvents::through(&sale_access),
            onsale_engine::resolver::Metrics::new(registry)?,
        ));
        let transport = MoveStepClient { sales: Arc::clone(&sales), cluster: cluster.clone() };
        let mover = Mover::start(Arc::clone(&sales), Arc::new(transport));
        // Serve the partner API, over the network and over in-process connections. It accepts API keys, and tokens from
        // the OIDC issuers.
        let authenticator = Authenticator::new(Arc::clone(&router) as _).with_issuers(issuers);
        let (close_streams, shutdown) = watch::channel(false);
        let incoming = budgets::limit(&components.net, budgets.as_ref().map(|it| &it.partners))
            .listen(&partner_address)
            .await
            .with_context(|| format!("cannot listen on node.partner_address {partner_address}"))?;
        let incoming = match &tls {
            Some(tls) => tls.accept_all(Listener::Partners, incoming),
            None => incoming,
        };
        let (in_process, mut local) = mpsc::channel(1);
        let local = stream::poll_fn(move |context| local.poll_recv(context));
        let incoming = stream::select(incoming, local.map(Ok)).boxed();
        let partners = Partners::new(
            grpc_config,
            authenticator.clone(),
            Arc::clone(&router) as _,
            gateway.clone(),
            Arc::clone(&router) as _,
            Arc::clone(&components.wall),
            shutdown,
            RpcMetrics::new(registry)?,
            tracer.clone(),
            Arc::clone(&waits),
        );
        sales.set_pass_updater(partners.pass_updater());
        Ok(Engine {
            sales,
            router,
            cluster,
            gateway,
            mover,
            authenticator,
            tracer,
            risk: partners.risk(),
            shedder: partners.shedder(),
            waits,
            partners: tokio::spawn(async move {
                // Season tickets can reach other events only while this is alive, so keep it as long as the API runs.
                let _sale_access = sale_access;
                onsale_grpc::serve(partners, incoming).await
            }),
            close_streams,
            in_process,
        })
    }
}

/// Returns the components for peer traffic, whose network uses TLS if that is configured.
fn peer_components(components: &Components, budget: Option<&Budget>, tls: Option<&Arc<Tls>>) -> Components {
    let net = budgets::limit(&components.net, budget);
    Components {
        net: match tls {
            Some(tls) => tls.wrap_peer_net(net),
            None => net,
        },
        ..components.clone()
    }
}

/// Stops the sales' timers and leader tasks while the node must not sell, so that it sends no money and no message.
async fn follow_sales_stop(sales: Weak<Sales>, mut stops: watch::Receiver<Option<SalesStop>>) {
    while let Some(sales) = sales.upgrade() {
        let is_stopped = stops.borrow_and_update().is_some();
        sales.set_stopped(is_stopped).await;
        drop(sales);
        if stops.changed().await.is_err() {
            return;
        }
    }
}

/// Passes the cluster's log level (the version of the replicated log's rules) to the sales, until they are dropped.
async fn follow_level(sales: Weak<Sales>, cluster: Cluster) {
    let mut versions = cluster.map_version();
    while let Some(sales) = sales.upgrade() {
        sales.set_cluster_level(cluster.map().log_level());
        drop(sales);
        if versions.changed().await.is_err() {
            return;
        }
    }
}
