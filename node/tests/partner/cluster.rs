//! Checks that any node answers any call. A real cluster runs in this process; each node has its log on disk, and
//! listens for peers and partners on loopback.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use onsale_actors::clock::DisciplinedClock;
use onsale_actors::faults::Faults;
use onsale_actors::metrics::SaleMetrics;
use onsale_actors::{SaleMachines, Sales};
use onsale_auth::{Authenticator, key};
use onsale_cluster::components::{InboundConnection, WallClock as _};
use onsale_cluster::production::{SystemWallClock, production};
use onsale_cluster::{Cluster, Config, Founder};
use onsale_core::ids::SaleId;
use onsale_core::rules::SaleRules;
use onsale_engine::gateway::{self, Forwarding, Gateway, GatewayMetrics};
use onsale_engine::organisers::ActorServer;
use onsale_engine::routing::ClusterRouter;
use onsale_engine::trace::{self, Tracer};
use onsale_engine::wait_times::WaitTimes;
use onsale_grpc::{Partners, RpcMetrics};
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::*;
use tokio::sync::watch;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request, Streaming};

use super::fixture::{TraceSink, venue};
use super::selling::best;

pub const EVENT: u64 = 4711;
const TIMEOUT: Duration = Duration::from_secs(30);

pub struct Node {
    cluster: Cluster,
    pub router: Arc<ClusterRouter>,
    pub sales: Arc<Sales>,
    gateway: Gateway,
    pub channel: Channel,
    pub traces: Arc<TraceSink>,
    shutdown: watch::Sender<bool>,
    _dir: tempfile::TempDir,
}

impl Node {
    async fn start(id: u64, founders: &[Founder], replicas: usize) -> Node {
        let dir = tempfile::tempdir().unwrap();
        let components = production(dir.path()).unwrap();
        let registry = prometheus::Registry::new();
        let clock = Arc::new(DisciplinedClock::new(SystemWallClock.now_ms()));
        clock.steer_towards(SystemWallClock.now_ms());
        let sales = Sales::start(
            onsale_actors::Config::default(),
            clock,
            SaleMetrics::new(&registry).unwrap(),
            Faults::default(),
            components.seed,
        )
        .await
        .unwrap();
        let router = Arc::new(ClusterRouter::new(sales.clone()));
        onsale_engine::register_queries(&router);
        let config = Config {
            node_id: id,
            founders: founders.to_vec(),
            listen_address: founders[id as usize - 1].peer_address.clone(),
            secret: "the nodes of this test".into(),
            sale_groups: 1,
            replicas,
            heartbeat_ms: 100,
            ..Config::default()
        };
        let gateway_config = gateway::Config::default();
        let settings = trace::Settings::default();
        let tracer = Tracer::new(id, Arc::new(SystemWallClock), id, &settings, &registry);
        let tracer = tracer.unwrap();
        let traces = Arc::new(TraceSink::default());
        tracer.send_to(Arc::clone(&traces) as _);
        let forwarding = Forwarding::service(router.clone(), &gateway_config, tracer.clone());
        let waits = Arc::new(WaitTimes::new(&registry).unwrap());
        let reads = onsale_grpc::for_peers(router.clone(), Arc::clone(&waits));
        let services = reads.add_service(forwarding).add_service(ActorServer::service(Arc::clone(&router)));
        sales.set_cluster_level(onsale_map::level::HIGHEST);
        let machines = Arc::new(SaleMachines(sales.clone()));
        let cluster = Cluster::start(config, components, machines, services, &registry).await.unwrap();
        router.set_cluster(cluster.clone());
        let metrics = GatewayMetrics::new(&registry).unwrap();
        let gateway = Gateway::new(gateway_config, router.clone(), metrics);
        let (shutdown, shutdown_rx) = watch::channel(false);
        let partners = Partners::new(
            onsale_grpc::Config::default(),
            Authenticator::new(router.clone()),
            Arc::clone(&router) as _,
            gateway.clone(),
            Arc::clone(&router) as _,
            Arc::new(SystemWallClock),
            shutdown_rx,
            RpcMetrics::new(&registry).unwrap(),
            tracer,
            waits,
        );
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let incoming = TcpListenerStream::new(listener).map(|io| io.map(InboundConnection::plain));
        tokio::spawn(onsale_grpc::serve(partners, incoming));
        let channel = Endpoint::from_shared(format!("http://{address}")).unwrap();
        Node { cluster, router, sales, gateway, channel: channel.connect_lazy(), traces, shutdown, _dir: dir }
    }

    async fn change_map(&self, change: Change) {
        wait_for("the map is changed", async || self.cluster.change_map(change.clone()).await.ok()).await;
    }
}

/// Polls until `ready` returns a value. Panics after `TIMEOUT`.
async fn wait_for<T>(condition: &str, mut ready: impl AsyncFnMut() -> Option<T>) -> T {
    let poll = async {
        loop {
            if let Some(value) = ready().await {
                return value;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, poll).await.unwrap_or_else(|_| panic!("timed out waiting for: {condition}"))
}

pub struct TestCluster {
    pub nodes: Vec<Node>,
    bearer: String,
    next_key: AtomicU64,
}

impl TestCluster {
    /// Starts a cluster with one event that is open for sale.
    pub async fn open(nodes: u64, replicas: usize) -> TestCluster {
        let cluster = TestCluster::start(nodes, replicas).await;
        let open = onsale_domain::command::Command::OpenSale;
        super::fixture::apply(&cluster.nodes[0].gateway, EVENT, cluster.key_array(), open).await;
        cluster
    }

    /// Starts a cluster with one event whose sale has not opened yet.
    async fn start(nodes: u64, replicas: usize) -> TestCluster {
        // Founders must be known before any of them starts.
        let founders: Vec<_> = (1..=nodes)
            .map(|id| {
                let [port, ..] = onsale_tools::local::ports::reserve(|_| false).expect("a port is free");
                Founder { id, peer_address: format!("127.0.0.1:{port}"), ..Founder::default() }
            })
            .collect();
        let mut started = Vec::new();
        for id in 1..=nodes {
            started.push(Node::start(id, &founders, replicas).await);
        }
        let api_key = key::make([7; 36]);
        let cluster =
            TestCluster { nodes: started, bearer: format!("Bearer {}", api_key.text), next_key: AtomicU64::new(1) };
        cluster.create_partner_and_event(api_key).await;
        cluster
    }

    async fn create_partner_and_event(&self, api_key: key::NewKey) {
        let first = &self.nodes[0];
        wait_for("nodes are ready", async || self.nodes.iter().all(|node| node.cluster.ready()).then_some(())).await;
        let group = *first.cluster.map().groups.keys().next().unwrap();
        first
            .change_map(Change::PutPartner(log::PutPartner { partner_id: 1, name: "web shop".into(), channel: 1 }))
            .await;
        first
            .change_map(Change::PutKey(log::PutKey {
                key_id: api_key.key_id,
                partner_id: 1,
                salt: api_key.salt.into(),
                hash: api_key.hash.into(),
                operator: false,
                access: None,
            }))
            .await;
        first
            .change_map(Change::ReserveSale(log::ReserveSale {
                sale_id: EVENT,
                group_id: group,
                name: "Opening night".into(),
                ..log::ReserveSale::default()
            }))
            .await;
        wait_for("the sale is created", async || {
            let leader = first.cluster.leader(group)?;
            let node = &self.nodes[leader as usize - 1];
            let group = node.cluster.group(group)?;
            let layout = Bytes::from(zstd::encode_all(&b""[..], 1).unwrap());
            let venue = venue(20, 5);
            let rules = SaleRules::default();
            let created = node.sales.create(group.as_ref(), SaleId(EVENT), layout, &venue, &rules, 1);
            created.await.ok()
        })
        .await;
        first
            .change_map(Change::SetSaleState(log::SetSaleState {
                sale_id: EVENT,
                state: log::SaleState::Opened.into(),
            }))
            .await;
        wait_for("all nodes know the event", async || {
            let knows = |node: &Node| {
                let map = node.cluster.map();
                let sale = map.sales.get(&EVENT);
                map.keys.len() == 1 && sale.is_some_and(|it| it.state == onsale_map::SaleState::Opened)
            };
            self.nodes.iter().all(knows).then_some(())
        })
        .await;
    }

    /// Returns a new idempotency key, which is a UUIDv7: the time, version 7, variant 2 and a counter.
    fn key_array(&self) -> [u8; 16] {
        let number = self.next_key.fetch_add(1, Ordering::SeqCst);
        let now_ms = u128::from(SystemWallClock.now_ms());
        (now_ms << 80 | 7 << 76 | 2 << 62 | u128::from(number)).to_be_bytes()
    }

    /// Wraps a message in a request with the partner's API key.
    pub fn auth<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        let bearer = self.bearer.parse().expect("ASCII");
        request.metadata_mut().insert("authorization", bearer);
        request
    }

    pub fn hold_request(&self) -> PlaceHoldRequest {
        PlaceHoldRequest {
            event_id: EVENT,
            idempotency_key: Bytes::copy_from_slice(&self.key_array()),
            buyer: Bytes::from_static(b"buyer"),
            lines: best(1),
            ..Default::default()
        }
    }

    pub async fn shut_down(self) {
        for node in &self.nodes {
            node.shutdown.send_replace(true);
        }
        let shutdowns = self.nodes.iter().map(|node| node.cluster.shutdown());
        futures::future::join_all(shutdowns).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_node_forwards_writes_and_reads_to_the_owner() {
    // Three nodes but one replica, so two nodes must forward every call.
    let cluster = TestCluster::open(3, 1).await;
    let replicas = cluster.nodes.iter().filter(|node| node.sales.get(SaleId(EVENT)).is_some());
    assert_eq!(replicas.count(), 1);
    let mut holds = Vec::new();
    for node in &cluster.nodes {
        let mut sales = SalesServiceClient::new(node.channel.clone());
        let placed = sales.place_hold(cluster.auth(cluster.hold_request())).await.unwrap();
        holds.push(placed.into_inner());
    }
    for (node, held) in cluster.nodes.iter().zip(holds.iter().rev()) {
        let request = GetHoldRequest { event_id: EVENT, hold_id: held.hold_id.clone(), name_seats: false };
        let mut sales = SalesServiceClient::new(node.channel.clone());
        let response = sales.get_hold(cluster.auth(request)).await;
        let hold = response.unwrap().into_inner();
        assert_eq!(hold.seats, held.seats);

        let request = GetEventRequest { event_id: EVENT };
        let mut catalogue = CatalogueServiceClient::new(node.channel.clone());
        let response = catalogue.get_event(cluster.auth(request)).await;
        let event = response.unwrap().into_inner();
        assert_eq!(event.event.unwrap().seats.unwrap().held, 3);

        let mut seats = SeatsServiceClient::new(node.channel.clone());
        let request = GetSeatsRequest { event_id: EVENT, linearizable: true };
        let response = seats.get_seats(cluster.auth(request)).await;
        let snapshot = response.unwrap().into_inner();
        let request = WatchSeatsRequest { event_id: EVENT, from_revision: 0 };
        let response = seats.watch_seats(cluster.auth(request)).await;
        let mut changes = response.unwrap().into_inner();
        let mut change_count = 0;
        loop {
            let next = changes.message().await.unwrap().unwrap();
            change_count += next.changes.len();
            if next.revision >= snapshot.revision {
                break;
            }
        }
        assert_eq!(change_count, 3);
    }
    cluster.shut_down().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn streams_survive_an_election_and_end_on_a_stale_node() {
    async fn final_code<T>(mut stream: Streaming<T>) -> Code {
        let code = wait_for("the stream ends", async || stream.message().await.err());
        code.await.code()
    }

    let cluster = TestCluster::start(3, 3).await;
    let group = cluster.nodes[0].cluster.map().sales[&EVENT].group;
    let leader = wait_for("a leader", async || cluster.nodes[0].cluster.leader(group)).await;
    // The streams run on `node`, a follower.
    let leader_index = leader as usize - 1;
    let [leader, other, node] = [0, 1, 2].map(|step| &cluster.nodes[(leader_index + step) % 3]);
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut seats = SeatsServiceClient::new(node.channel.clone());
    let mut room = AdmissionServiceClient::new(node.channel.clone());
    let open_room = super::waiting_room::open_room(SystemWallClock.now_ms());
    super::fixture::apply(&node.gateway, EVENT, cluster.key_array(), open_room).await;
    let visitor = Bytes::from_static(&[7; 16]);
    let join = JoinRequest { event_id: EVENT, visitor: visitor.clone(), ..Default::default() };
    room.join(cluster.auth(join)).await.unwrap();

    let orders = |heartbeats| cluster.auth(WatchOrdersRequest { event_id: EVENT, position: String::new(), heartbeats });
    let changes = || cluster.auth(WatchSeatsRequest { event_id: EVENT, from_revision: 0 });
    let place = || cluster.auth(WatchPlaceRequest { event_id: EVENT, visitor: visitor.clone() });
    let mut plain = sales.watch_orders(orders(false)).await.unwrap().into_inner();
    let mut heartbeats = sales.watch_orders(orders(true)).await.unwrap().into_inner();
    assert!(heartbeats.message().await.unwrap().unwrap().caught_up);
    let seat_stream = seats.watch_seats(changes()).await.unwrap().into_inner();
    let place_stream = room.watch_place(place()).await.unwrap().into_inner();

    // The other two nodes elect a new leader, and the streams continue.
    leader.cluster.shutdown().await;
    assert!(heartbeats.message().await.unwrap().unwrap().caught_up);

    // Without a quorum, the last node cannot know that it is current. It ends its streams and refuses new ones.
    other.cluster.shutdown().await;
    let codes = [
        final_code(heartbeats).await,
        final_code(seat_stream).await,
        final_code(place_stream).await,
        plain.message().await.expect_err("no heartbeats").code(),
        sales.watch_orders(orders(false)).await.unwrap_err().code(),
        seats.watch_seats(changes()).await.unwrap_err().code(),
        room.watch_place(place()).await.unwrap_err().code(),
    ];
    assert_eq!(codes, [Code::Unavailable; 7]);
    cluster.shut_down().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_succeed_during_leader_transfers() {
    let cluster = TestCluster::open(3, 3).await;
    let group = cluster.nodes[0].cluster.map().sales[&EVENT].group;
    let buy = async |node: &Node| {
        let mut sales = SalesServiceClient::new(node.channel.clone());
        for _ in 0..30 {
            sales.place_hold(cluster.auth(cluster.hold_request())).await.unwrap();
        }
    };
    let transfer = async {
        for _ in 0..2 {
            // A transfer is refused while another change is in progress.
            wait_for("a leader hands over", async || {
                let leader = cluster.nodes[0].cluster.leader(group)?;
                let node = &cluster.nodes[leader as usize - 1];
                let next = leader % 3 + 1;
                node.cluster.transfer_leader(group, next).await.ok()
            })
            .await;
        }
    };
    tokio::join!(buy(&cluster.nodes[0]), buy(&cluster.nodes[1]), buy(&cluster.nodes[2]), transfer);
    cluster.shut_down().await;
}

/// A season ticket's coordinator sends commands to its other events. An event that is still being created must yield no
/// result (`Nothing`). Only one that the root group's cluster map lacks is reported as deleted (`Gone`).
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_event_of_a_season_is_gone_only_if_the_root_group_says_so() {
    use onsale_actors::relay::SaleClient as _;
    use onsale_domain::packages::seasons::StepReply;
    use onsale_engine::season::{OtherEvents, SaleAccess};

    let cluster = TestCluster::open(2, 1).await;
    let (unfinished, deleted) = (EVENT + 1, EVENT + 2);
    let first = &cluster.nodes[0];
    let reserve = log::ReserveSale {
        sale_id: unfinished,
        group_id: *first.cluster.map().groups.keys().next().unwrap(),
        name: "Second night".into(),
        ..log::ReserveSale::default()
    };
    first.change_map(Change::ReserveSale(reserve)).await;
    let command = onsale_domain::command::Service::FinishSeason { order: onsale_core::ids::OrderId(1), round: 0 };
    for node in &cluster.nodes {
        let access = Arc::new(SaleAccess { gateway: node.gateway.clone(), cluster: node.cluster.clone() });
        let events = OtherEvents::through(&access);
        assert_eq!(events.ask(SaleId(unfinished), &command).await, StepReply::Nothing);
        wait_for("the event is gone", async || {
            let reply = events.ask(SaleId(deleted), &command).await;
            (reply == StepReply::Gone).then_some(())
        })
        .await;
    }
    cluster.shut_down().await;
}
