//! Starts a node's cluster layer, and shuts it down gracefully.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Mutex};

use futures::future::BoxFuture;
use onsale_log::peer::v1::peer_service_server::PeerServiceServer;
use onsale_map::ROOT_GROUP;
use openraft::AsyncRuntime;
use prometheus::Registry;
use tokio::sync::watch;
use tonic::service::Routes;
use tonic::transport::Server;

use super::cross_check::CrossCheck;
use super::{Cluster, Machines, Node, gossip};
use crate::components::Components;
use crate::config::Config;
use crate::data_dir::{DataDirError, Inspection};
use crate::log::{Log, LogMetrics};
use crate::metrics::ClusterMetrics;
use crate::mutex::lock;
use crate::network::date::DateLayer;
use crate::network::dialer::{Dialer, MESSAGE_BYTES_MAX};
use crate::network::fence::Fence;
use crate::network::guard::GuardLayer;
use crate::network::introduction::IdentityInterceptor;
use crate::network::peers::Peers;
use crate::network::secret::{BadSecret, PeerSecret};
use crate::network::server::PeerServer;
use crate::replica::{self, ReplicaContext, ReplicaStartFailure};
use crate::root::change::MapChanger;
use crate::root::machine::{RootMachine, SharedMap};
use crate::shared_level::SharedLevel;
use crate::snapshot::SnapshotStore;

#[derive(Debug, thiserror::Error)]
pub enum StartFailure {
    #[error("invalid configuration: {0}")]
    Config(&'static str),
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    #[error("cannot open the log: {0}")]
    Log(#[from] crate::log::OpenError),
    #[error("cannot open the snapshots: {0}")]
    Snapshots(io::Error),
    #[error("cannot listen on node.peer_address {address}")]
    Listen { address: String, source: io::Error },
    #[error(transparent)]
    Secret(#[from] BadSecret),
    #[error("cannot register metrics: {0}")]
    Metrics(#[from] prometheus::Error),
    #[error(transparent)]
    Replica(#[from] ReplicaStartFailure),
    #[error(
        "the root group's replica on this node differed from the others and was stopped: join a new \
         node in its place, then drain and remove this one"
    )]
    RootStopped,
    #[error("{}", super::expulsion::EXPELLED_MESSAGE)]
    Expelled,
    #[error(
        "this data directory was restored from a backup, and node {0} of the backed-up cluster still runs. Stop \
         the old cluster first. For a test copy, restore with --no-fence"
    )]
    PredecessorRuns(onsale_map::NodeId),
    #[error("cannot create the cluster: {0}")]
    Bootstrap(String),
}

/// The future of a start. It is boxed, or every crate that awaits it would compile all of Raft again.
pub type ClusterStart<'a> = BoxFuture<'a, Result<Cluster, StartFailure>>;

/// `Cluster::start`, or `Cluster::start_seeded`.
pub type StartCluster = fn(Config, Components, Arc<dyn Machines>, Routes, &Registry) -> ClusterStart<'_>;

impl Cluster {
    /// Starts on tokio's runtime. `services` are served on the peer listener, and require the shared secret.
    pub fn start(
        config: Config,
        components: Components,
        machines: Arc<dyn Machines>,
        services: Routes,
        registry: &Registry,
    ) -> ClusterStart<'_> {
        Self::start_on::<openraft::impls::TokioRuntime>(config, components, machines, services, registry)
    }

    /// Starts on the runtime of the simulation, whose randomness comes from a seed.
    #[cfg(feature = "seeded")]
    pub fn start_seeded(
        config: Config,
        components: Components,
        machines: Arc<dyn Machines>,
        services: Routes,
        registry: &Registry,
    ) -> ClusterStart<'_> {
        let start = Self::start_on::<crate::seeded::SeededRuntime>;
        start(config, components, machines, services, registry)
    }

    /// Starts on any runtime of openraft's. Private, because each crate that called it would compile all of consensus.
    fn start_on<R: AsyncRuntime>(
        config: Config,
        components: Components,
        machines: Arc<dyn Machines>,
        services: Routes,
        registry: &Registry,
    ) -> ClusterStart<'_> {
        Box::pin(async move {
            let scope = components.clone();
            let starting = start_inner::<R>(config, components, machines, services, registry);
            let inner = scope.enter(starting).await?;
            Ok(Cluster { inner })
        })
    }

    /// Transfers all leaderships, and then stops. Pending proposals get an unknown outcome.
    pub async fn shutdown(&self) {
        let inner = &self.inner;
        if inner.stop.send_replace(true) {
            return;
        }
        inner.components.enter(inner.clone().stop()).await;
    }
}

async fn start_inner<R: AsyncRuntime>(
    config: Config,
    components: Components,
    machines: Arc<dyn Machines>,
    services: Routes,
    registry: &Registry,
) -> Result<Arc<Node>, StartFailure> {
    if config.node_id == 0 {
        return Err(StartFailure::Config("node.id must not be 0"));
    }
    if config.secret.is_empty() {
        return Err(StartFailure::Config("cluster.secret must be set"));
    }
    let level = SharedLevel::default();
    let isolation = config.migrates.then(|| level.clone());
    let secret = PeerSecret::new(&config.secret)?.with_isolation(isolation);
    let metrics = ClusterMetrics::new(registry)?;
    // Open the storage, and refuse to start if the root replica has diverged or the cluster has expelled this node.
    let inspection = Inspection::read(&components, config.node_id).await?;
    let log = Log::open(
        components.log_disk.clone(),
        config.log.clone(),
        components.halt.clone(),
        components.workers.clone(),
        LogMetrics::new(registry)?,
    )
    .await?;
    let snapshots = SnapshotStore::open(&components, level.clone()).await;
    let snapshots = snapshots.map_err(StartFailure::Snapshots)?;
    let stopped_replicas = snapshots.stopped().await.map_err(StartFailure::Snapshots)?;
    if stopped_replicas.contains(&ROOT_GROUP) {
        return Err(StartFailure::RootStopped);
    }
    let fence = Fence::open(&snapshots).await;
    let fence = fence.map_err(StartFailure::Snapshots)?;
    let has_groups = !log.groups().is_empty();
    let dir = inspection.claim(&components, has_groups).await?;
    if fence.is_expelled(dir.id) {
        return Err(StartFailure::Expelled);
    }
    let standby_progress = super::standby::StandbyProgress::open(&snapshots, metrics.clone()).await;
    let lease =
        super::lease::Lease::open(&config, &snapshots, metrics.clone()).await.map_err(StartFailure::Snapshots)?;
    if dir.starts == 1 && !dir.is_legacy {
        let node = config.node_id;
        tracing::info!(node, "the data directory was empty: this node starts without events or orders");
    }
    let restored = snapshots.read_metadata(crate::restore::MetadataFile::Restored).await;
    let is_restored = !restored.map_err(StartFailure::Snapshots)?.is_empty();
    let erasures = super::erasures::Erasures::open(snapshots.clone()).await.map_err(StartFailure::Snapshots)?;
    // Assemble the node.
    let gossip = gossip::Gossip::new(metrics.clone());
    let digest_check = Arc::new(CrossCheck::new(metrics.clone(), stopped_replicas));
    let timeout = config.request_timeout();
    let dialer = Dialer::new(components.net.clone(), timeout);
    let identity = IdentityInterceptor::new(secret.clone(), &dir);
    let peers = Arc::new(Peers::new(dialer, identity, timeout, components.seed));
    let shared_map = SharedMap::new(level);
    // The seed differs with each start, so a previous process's proposals are not mistaken for this one's.
    let changer = MapChanger::new(shared_map.clone(), components.wall.clone(), components.seed);
    // A node without root log entries is new: it has acknowledged nothing and is unknown to the peers, so they need not
    // verify its data directory.
    let is_verified = Arc::new(AtomicBool::new(!log.has_entries(ROOT_GROUP)));
    let context = Arc::new(ReplicaContext {
        config: config.clone(),
        components: components.clone(),
        dir,
        is_verified: is_verified.clone(),
        permit: lease.permit.clone(),
        log: log.clone(),
        snapshots: snapshots.clone(),
        peers: peers.clone(),
        metrics,
        started: AtomicU64::new(0),
    });
    let start_sale_replica: super::StartSaleReplica = {
        let context = context.clone();
        Box::new(move |group| {
            let (context, machines) = (context.clone(), machines.clone());
            Box::pin(async move {
                let make = |handle| machines.machine(group, handle);
                replica::start::<R>(&context, group, make).await
            })
        })
    };
    let (stop, stopped) = watch::channel(false);
    let node = Arc::new(Node {
        uploads: super::uploads::UploadState::start(&components, registry, &shared_map.file_reader)?,
        migration: super::migration::Progress::new(config.migrates),
        config,
        dir,
        is_restored,
        components,
        log,
        snapshots,
        purge_delays: Default::default(),
        usage: Default::default(),
        problems: Default::default(),
        replicas: Arc::default(),
        peers,
        shared_map,
        map_changer: Arc::new(changer),
        gossip,
        digest_check,
        erasures,
        misaddressed: Arc::default(),
        callers: Arc::default(),
        fence: Arc::new(fence),
        lease,
        has_on_sale: AtomicBool::new(false),
        standby_progress,
        takeover_step_lock: tokio::sync::Mutex::default(),
        coordinator_lock: tokio::sync::Mutex::default(),
        is_verified,
        has_lost_dir: AtomicBool::new(false),
        is_removed: AtomicBool::new(false),
        inviter: AtomicU64::new(0),
        replacing: Mutex::default(),
        start_sale_replica,
        stop,
        tasks: Mutex::default(),
    });

    // After a restore, no node of the original cluster may still be running.
    node.check_predecessors().await?;
    let root_machine = RootMachine::new(node.shared_map.clone());
    let root = replica::start::<R>(&context, ROOT_GROUP, |_| Arc::new(root_machine)).await?;
    node.map_changer.set_root(root.handle());
    node.replicas.insert(ROOT_GROUP, root);
    // Start the existing replicas before peers can call them.
    node.start_missing().await;
    node.verify_with_peers().await?;
    node.serve(services, secret, stopped).await?;
    // A sole founder has no peers to wait for, so it creates the cluster at once.
    if node.config.founders.len() == 1 && node.config.founders[0].id == node.config.node_id {
        let alone = BTreeMap::from([(node.config.node_id, dir.id.incarnation)]);
        node.bootstrap(&alone).await.map_err(|failure| StartFailure::Bootstrap(failure.to_string()))?;
    }
    node.spawn_loops();
    Ok(node)
}

impl Node {
    async fn serve(
        self: &Arc<Self>,
        services: Routes,
        secret: PeerSecret,
        mut stopped: watch::Receiver<bool>,
    ) -> Result<(), StartFailure> {
        let address = self.config.listen_address.clone();
        let listening = self.components.net.listen(&address).await;
        let incoming = listening.map_err(|source| StartFailure::Listen { address, source })?;
        let server = PeerServer {
            replicas: self.replicas.clone(),
            components: self.components.clone(),
            snapshots: self.snapshots.clone(),
            log: self.log.clone(),
            map_changer: self.map_changer.clone(),
            digest_check: self.digest_check.clone(),
            fence: self.fence.clone(),
            peers: self.peers.clone(),
            node: Arc::downgrade(self),
        };
        let service = PeerServiceServer::new(server)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX);
        let timeout = self.config.request_timeout();
        let router = Server::builder()
            .layer(GuardLayer {
                secret,
                dir: self.dir,
                misaddressed: self.misaddressed.clone(),
                callers: self.callers.clone(),
                fence: self.fence.clone(),
                map: self.shared_map.clone(),
            })
            .layer(DateLayer::new(self.components.wall.clone()))
            .http2_keepalive_interval(Some(timeout))
            .http2_keepalive_timeout(Some(timeout))
            // Each frame costs the leader a system call, and an entry spans many frames of the default 16 KiB.
            .max_frame_size(256 << 10)
            .initial_stream_window_size(4 << 20)
            .initial_connection_window_size(16 << 20)
            .add_routes(services)
            .add_service(super::uploads::server::UploadServer::service(self))
            .add_service(service);
        let serving = async move {
            tokio::select! {
                // A graceful shutdown would hang, because the peers' streams never end by themselves.
                _ = stopped.wait_for(|stopped| *stopped) => {}
                ended = router.serve_with_incoming(incoming) => {
                    if let Err(error) = ended {
                        tracing::error!(%error, "the peer listener stopped");
                    }
                }
            }
        };
        self.spawn(serving);
        Ok(())
    }

    fn spawn_loops(self: &Arc<Self>) {
        self.spawn(self.clone().handshake_loop());
        self.spawn(self.clone().address_loop());
        self.spawn(self.clone().reconcile_loop());
        self.spawn(self.clone().members_loop());
        self.spawn(self.clone().controller_loop());
        self.spawn(self.clone().gossip_loop());
        self.spawn(self.clone().silence_loop());
        self.spawn(self.clone().expulsion_loop());
        self.spawn(self.clone().level_loop());
        self.spawn(self.clone().maintenance_loop());
        self.spawn(self.clone().scrub_loop());
        self.spawn(self.clone().upload_loop());
        if self.config.awaits_witness {
            self.spawn(self.clone().permit_loop());
            self.spawn(self.clone().witness_loop());
        }
    }

    async fn stop(self: Arc<Self>) {
        self.transfer_all().await;
        let tasks = std::mem::take(&mut *lock(&self.tasks));
        for task in &tasks {
            task.abort();
        }
        for (group, replica) in self.replicas.all() {
            replica.shutdown().await;
            self.replicas.remove(group);
        }
        self.peers.close();
        self.log.close().await;
    }
}
