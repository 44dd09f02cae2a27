//! The part of a node that sells: clock, sales, cluster, gateway and the partners' listener, all on
//! injected components. The binary puts signals, index and the HTTP API around it; the simulation
//! runs many of it in one thread.

use std::sync::{Arc, Weak};
use std::time::Duration;

use actors::faults::Faults;
use actors::metrics::SaleMetrics;
use actors::moves::Mover;
use actors::{SaleMachines, Sales};
use anyhow::Context as _;
use cluster::Cluster;
use cluster::components::{Accepted, Components};
use cluster::machine::Machines;
use futures::{StreamExt as _, stream};
use onsale_auth::Authenticator;
use onsale_auth::issuer::Issuers;
use onsale_auth::risk::RiskScorer;
use onsale_engine::clock::NodeClock;
use onsale_engine::clock_sync;
use onsale_engine::forward::Forward;
use onsale_engine::gateway::{self, Forwarding, Gateway, GatewayMetrics};
use onsale_engine::moves::{Peers, Steps};
use onsale_engine::providers::ProviderClient;
use onsale_engine::routing::ClusterRouter;
use onsale_engine::season::{OtherEvents, Reach};
use onsale_engine::shedding::Shedder;
use onsale_engine::trace::{self, Tracer};
use onsale_engine::wait_times::WaitTimes;
use onsale_grpc::{Partners, RpcMetrics};
use prometheus::Registry;
use proto::cluster::v1::move_service_server::MoveServiceServer;
use tls::{Listener, Tls};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;

/// The values an engine is started with.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    pub cluster: cluster::Config,
    pub sales: actors::Config,
    pub gateway: gateway::Config,
    pub partners: onsale_grpc::Config,
    pub tracing: trace::Settings,
    /// None but in tests and the simulation: no configuration reaches them.
    pub faults: Faults,
    /// `host:port` partners call.
    pub partner_address: String,
    pub tls: Option<Arc<Tls>>,
    /// Who vouches for people.
    pub issuers: Arc<Issuers>,
    pub master: Arc<onsale_engine::privacy::MasterFile>,
    /// Where finished sales rest; `None`: they stay in memory.
    pub shelf: Option<Arc<dyn actors::archive::Archive>>,
}

/// A running engine. It stops in two steps: `going_down` ends the partners' streams, and
/// `Cluster::shutdown` the replicas.
pub struct Engine {
    pub sales: Arc<Sales>,
    pub place: Arc<ClusterRouter>,
    pub cluster: Cluster,
    pub gateway: Gateway,
    /// Moves of sales are looked after for as long as it is kept.
    pub mover: Arc<Mover>,
    pub door: Authenticator,
    pub tracer: Tracer,
    /// To be told what becomes of holds.
    pub risk: Arc<dyn RiskScorer>,
    /// What visitors are told of their wait; somebody has to look whether it was true.
    pub waits: Arc<WaitTimes>,
    /// Sheds nothing until it is told to.
    pub shedder: Arc<Shedder>,
    /// Ends when the partners' listener does.
    pub partners: JoinHandle<Result<(), onsale_grpc::ServeFailure>>,
    /// True ends the partners' streams.
    pub going_down: watch::Sender<bool>,
    /// Gives the partners' listener a connection from this process, which needs no TLS.
    pub in_process: mpsc::Sender<Accepted>,
}

impl Engine {
    /// Starts on tokio's runtime.
    pub async fn start(
        settings: Settings,
        components: &Components,
        registry: &Registry,
    ) -> anyhow::Result<Engine> {
        let machines = |sales| Arc::new(SaleMachines(sales)) as _;
        Self::start_with(Cluster::start, settings, components, registry, machines).await
    }

    /// Starts the cluster by `start`, with the groups' machines as `machines` makes them.
    pub async fn start_with(
        start: cluster::StartCluster,
        settings: Settings,
        components: &Components,
        registry: &Registry,
        machines: impl FnOnce(Arc<Sales>) -> Arc<dyn Machines>,
    ) -> anyhow::Result<Engine> {
        let Settings {
            cluster: cluster_config,
            sales: sales_config,
            gateway: gateway_config,
            partners: bounds,
            tracing,
            faults,
            partner_address,
            tls,
            issuers,
            master,
            shelf,
        } = settings;
        let rest_after = Duration::from_millis(sales_config.rest_after_ms);
        let clock = Arc::new(NodeClock::new(Arc::clone(&components.wall)));
        let components = &Components {
            wall: Arc::clone(&clock) as _,
            ..components.clone()
        };
        let sales = Sales::start(
            sales_config,
            Arc::clone(&clock) as _,
            SaleMetrics::new(registry)?,
            faults,
            components.seed,
        )
        .await
        .context("cannot start the sale actors")?;
        sales.work_in(Arc::clone(&components.lanes));
        if let Some(shelf) = &shelf {
            sales.rest_on(Arc::clone(shelf));
        }
        bounds.providers.open()?;
        sales.pay_through(Arc::new(ProviderClient {
            providers: bounds.providers.clone(),
            forward: Forward::new(Arc::clone(&components.net)),
        }));
        let place = Arc::new(ClusterRouter::new(Arc::clone(&sales)).sealing_with(master));
        bounds.providers.follow(&place);
        let node_id = cluster_config.node_id;
        let wall = Arc::clone(&components.wall);
        let tracer = Tracer::new(node_id, wall, components.seed, &tracing, registry)?;
        let waits = Arc::new(WaitTimes::new(registry)?);
        let reads = onsale_grpc::for_peers(Arc::clone(&place) as _, Arc::clone(&waits));
        let reads = reads.add_service(MoveServiceServer::new(Steps(Arc::clone(&sales))));
        let peers = Forwarding::add_to(
            reads,
            Forwarding::service(Arc::clone(&place) as _, &gateway_config, tracer.clone()),
        );
        let cluster = start(
            cluster_config,
            between_nodes(components, tls.as_ref()),
            machines(Arc::clone(&sales)),
            peers,
            registry,
        )
        .await?;
        place.set_cluster(cluster.clone());
        place.set_clock(Arc::clone(&clock));
        clock_sync::start(clock, Arc::downgrade(&sales), cluster.clone(), registry).await?;
        tokio::spawn(follow_level(Arc::downgrade(&sales), cluster.clone()));
        onsale_engine::providers::watch::spawn(
            bounds.providers.clone(),
            Arc::downgrade(&sales),
            cluster.clone(),
            registry,
        )?;
        if shelf.is_some() {
            let sales = Arc::downgrade(&sales);
            tokio::spawn(onsale_engine::archive::go_rounds(
                sales,
                cluster.clone(),
                rest_after,
            ));
        }
        let metrics = GatewayMetrics::new(registry)?;
        let gateway = Gateway::new(gateway_config, Arc::clone(&place) as _, metrics);
        let reach = Arc::new(Reach {
            gateway: gateway.clone(),
            cluster: cluster.clone(),
        });
        sales.reach_through(Arc::new(OtherEvents::through(&reach)));
        let road = Peers {
            sales: Arc::clone(&sales),
            cluster: cluster.clone(),
        };
        let mover = Mover::start(Arc::clone(&sales), Arc::new(road));
        let door = Authenticator::new(Arc::clone(&place) as _).vouched_by(issuers);
        let (going_down, goes_down) = watch::channel(false);
        let incoming = components
            .net
            .listen(&partner_address)
            .await
            .with_context(|| format!("cannot listen on node.partner_address {partner_address}"))?;
        let incoming = match &tls {
            Some(tls) => tls.greet_all(Listener::Partners, incoming),
            None => incoming,
        };
        let (in_process, mut own) = mpsc::channel(1);
        let own = stream::poll_fn(move |context| own.poll_recv(context));
        let incoming = stream::select(incoming, own.map(Ok)).boxed();
        let partners = Partners::new(
            bounds,
            door.clone(),
            Arc::clone(&place) as _,
            gateway.clone(),
            Arc::clone(&place) as _,
            Arc::clone(&components.wall),
            goes_down,
            RpcMetrics::new(registry)?,
            tracer.clone(),
            Arc::clone(&waits),
        );
        Ok(Engine {
            sales,
            place,
            cluster,
            gateway,
            mover,
            door,
            tracer,
            risk: partners.risk(),
            shedder: partners.shedder(),
            waits,
            partners: tokio::spawn(async move {
                // The node takes season tickets to other events for as long as it serves partners.
                let _reach = reach;
                onsale_grpc::serve(partners, incoming).await
            }),
            going_down,
            in_process,
        })
    }
}

/// What the nodes reach each other by.
fn between_nodes(components: &Components, tls: Option<&Arc<Tls>>) -> Components {
    let net = Arc::clone(&components.net);
    Components {
        net: match tls {
            Some(tls) => tls.between_nodes(net),
            None => net,
        },
        ..components.clone()
    }
}

/// Tells the sales when the cluster's log level rises, for as long as there are any.
async fn follow_level(sales: Weak<Sales>, cluster: Cluster) {
    let mut versions = cluster.map_version();
    while let Some(sales) = sales.upgrade() {
        sales.follow_level(cluster.map().log_level());
        drop(sales);
        if versions.changed().await.is_err() {
            return;
        }
    }
}
