//! A test node that serves the partner API on loopback, with a real client connected to it.
//!
//! Raft is replaced by a fake group with one replica. Entries commit in memory and in order, and a test can pause them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use async_trait::async_trait;
use bytes::Bytes;
use futures::StreamExt as _;
use onsale_actors::calls::{AnswerReceiver, Calls};
use onsale_actors::clock::Clock;
use onsale_actors::codec::answer::{Answer, decode};
use onsale_actors::faults::Faults;
use onsale_actors::metrics::SaleMetrics;
use onsale_actors::{SaleHandle, SaleMachines, Sales};
use onsale_auth::pass::{PassKey, PassKeys, Trust};
use onsale_auth::{Authenticator, KeyRecord, Keys, PartnerRecord, key};
use onsale_cluster::components::{InboundConnection, WallClock};
use onsale_cluster::group::{BarrierFailure, Group, Leadership, ProposalOutcome, ProposeReply};
use onsale_cluster::machine::{Committed, Machine, Machines};
use onsale_core::ids::{ChannelId, PartnerId, SaleId};
use onsale_core::rules::SaleRules;
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::command::Command;
use onsale_engine::gateway::{self, Directory, Gateway, GatewayMetrics, PeerChannel, Route};
use onsale_engine::privacy::{MasterKeyFile, PrivacyConfig};
use onsale_engine::routing::{EventEntry, LeaderLocation, Router};
use onsale_engine::trace::{self, Sink, TraceMetrics, TracePart, Tracer};
use onsale_engine::wait_times::WaitTimes;
use onsale_grpc::{Partners, RpcMetrics};
use onsale_map::level::Level;
use onsale_map::{GroupId, NodeId, Term, level};
use onsale_proto::channel::v1 as pb;
use prost::Message as _;
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::TcpListenerStream;
use tonic::Request;
use tonic::transport::{Channel, Endpoint};

/// 2026-11-21, in Unix milliseconds.
pub const NOW_MS: u64 = 1_795_000_000_000;
pub const EVENT: u64 = 4711;

struct FixedClock;

impl Clock for FixedClock {
    fn now_ms(&self) -> u64 {
        NOW_MS
    }
}

impl WallClock for FixedClock {
    fn now_ms(&self) -> u64 {
        NOW_MS
    }
}

type Proposal = (Term, Bytes, ProposeReply);

/// A fake Raft group with one replica, whose failures a test can switch on.
pub struct FakeGroup {
    proposals: mpsc::Sender<Proposal>,
    is_leader: AtomicBool,
    disk_full: AtomicBool,
    /// Simulates a partition: the replica believes that it is the leader, but cannot prove it.
    is_partitioned: AtomicBool,
    committing: watch::Sender<bool>,
    entries: AtomicU64,
}

#[async_trait]
impl Group for FakeGroup {
    fn id(&self) -> GroupId {
        1
    }

    fn propose(&self, term: Term, entry: Bytes, reply: ProposeReply) -> Result<(), ProposeReply> {
        self.proposals.try_send((term, entry, reply)).map_err(|error| error.into_inner().2)
    }

    async fn read_barrier(&self) -> Result<u64, BarrierFailure> {
        if self.is_partitioned.load(Ordering::SeqCst) {
            Err(BarrierFailure::Unproved)
        } else if self.is_leader.load(Ordering::SeqCst) {
            Ok(self.entries.load(Ordering::SeqCst))
        } else {
            Err(BarrierFailure::NotLeader { leader: None })
        }
    }

    fn leadership(&self) -> Leadership {
        let leads = self.is_leader.load(Ordering::SeqCst);
        Leadership { leader: leads.then_some(1), term: 1 }
    }
}

/// Commits and applies each proposal in order, unless the test has paused commits or injected a failure.
async fn run_log(
    group: Arc<FakeGroup>,
    machine: Arc<dyn Machine>,
    mut queue: mpsc::Receiver<Proposal>,
    mut committing: watch::Receiver<bool>,
) {
    while let Some((term, payload, reply)) = queue.recv().await {
        if committing.wait_for(|on| *on).await.is_err() {
            return;
        }
        if !group.is_leader.load(Ordering::SeqCst) {
            reply(ProposalOutcome::NotLeader { leader: None });
            continue;
        }
        if group.disk_full.load(Ordering::SeqCst) {
            reply(ProposalOutcome::DiskFull);
            continue;
        }
        let index = group.entries.fetch_add(1, Ordering::SeqCst) + 1;
        let entry = Committed { group: 1, term, index, payload };
        machine.deliver(entry).await.unwrap();
        reply(ProposalOutcome::Committed { index });
    }
}

/// Stands in for the cluster map.
struct FakeRouter {
    sales: Arc<Sales>,
    group: Arc<FakeGroup>,
    ready: AtomicBool,
    caught_up: AtomicBool,
    master: OnceLock<Arc<MasterKeyFile>>,
}

impl Directory for FakeRouter {
    fn route(&self, sale: SaleId, calls: Calls) -> Route {
        match self.sales.get(sale) {
            None => Route::UnknownSale(calls),
            Some(_) if !self.group.is_leader.load(Ordering::SeqCst) => Route::NoLeader(calls),
            Some(handle) => match handle.submit(calls) {
                Ok(()) => Route::Taken,
                Err(calls) => Route::Full(calls),
            },
        }
    }

    fn peer(&self, _: NodeId) -> Option<PeerChannel> {
        None
    }
}

impl Router for FakeRouter {
    fn event(&self, sale: SaleId) -> Option<EventEntry> {
        self.sales.get(sale).map(|_| EventEntry {
            sale,
            kind: Default::default(),
            name: "Opening night".into(),
            venue: "The Bowl".into(),
            organiser: "us".into(),
            starts_at_ms: 0,
            details: Default::default(),
            series_id: None,
            test_mode: false,
            listing: None,
        })
    }

    fn events_after(&self, after: SaleId, count: usize) -> Vec<EventEntry> {
        let mut sales: Vec<_> = self.sales.all().iter().map(SaleHandle::id).collect();
        sales.sort();
        sales.into_iter().filter(|sale| *sale > after).take(count).filter_map(|sale| self.event(sale)).collect()
    }

    fn replica(&self, sale: SaleId) -> Option<SaleHandle> {
        self.sales.get(sale)
    }

    fn has_caught_up(&self, _: &SaleHandle) -> bool {
        self.caught_up.load(Ordering::SeqCst)
    }

    /// Returns which node leads the sale.
    fn leader_location(&self, _: SaleId) -> LeaderLocation {
        if self.group.is_leader.load(Ordering::SeqCst) { LeaderLocation::Here } else { LeaderLocation::Nobody }
    }

    fn is_ready(&self) -> bool {
        self.ready.load(Ordering::SeqCst)
    }

    fn log_level(&self) -> Level {
        level::HIGHEST
    }

    fn master_file(&self) -> Arc<MasterKeyFile> {
        self.master.get().cloned().unwrap_or_default()
    }
}

#[derive(Default)]
struct KeyTable {
    keys: Mutex<BTreeMap<String, KeyRecord>>,
    version: watch::Sender<u64>,
}

impl Keys for KeyTable {
    fn are_known(&self) -> bool {
        true
    }

    fn find(&self, key_id: &str) -> Option<KeyRecord> {
        self.keys.lock().unwrap().get(key_id).cloned()
    }

    fn version(&self) -> u64 {
        *self.version.borrow()
    }

    fn versions(&self) -> Option<watch::Receiver<u64>> {
        Some(self.version.subscribe())
    }
}

/// The partners' trusted signing keys, by event and partner. The node has no keys of its own to sign passes with.
#[derive(Default)]
struct TrustedKeys(Mutex<BTreeMap<(u64, u32), Trust>>);

impl PassKeys for TrustedKeys {
    fn latest_ms(&self) -> u64 {
        NOW_MS
    }

    fn pass_keys(&self) -> Vec<PassKey> {
        Vec::new()
    }

    fn trust(&self, event: SaleId, partner: PartnerId) -> Option<Trust> {
        let trusts = self.0.lock().unwrap();
        trusts.get(&(event.0, partner.0)).copied()
    }
}

/// Collects the trace parts that a node exports.
#[derive(Default)]
pub struct TraceSink(Mutex<Vec<TracePart>>);

impl Sink for TraceSink {
    fn export(&self, part: TracePart, metrics: &TraceMetrics) {
        metrics.observe_exported(part.spans.len());
        self.0.lock().unwrap().push(part);
    }
}

impl TraceSink {
    /// Waits for at least `count` parts. A node exports its part when the last task of the call finishes, which is
    /// shortly after the response.
    pub async fn parts(&self, count: usize) -> Vec<TracePart> {
        let poll = async {
            loop {
                let parts = self.0.lock().unwrap().clone();
                if parts.len() >= count {
                    return parts;
                }
                tokio::time::sleep(std::time::Duration::from_millis(5)).await;
            }
        };
        let timeout = std::time::Duration::from_secs(10);
        tokio::time::timeout(timeout, poll).await.unwrap()
    }

    pub fn count(&self) -> usize {
        self.0.lock().unwrap().len()
    }
}

/// A running node with two partners.
pub struct TestNode {
    pub channel: Channel,
    pub endpoint: Endpoint,
    sales: Arc<Sales>,
    group: Arc<FakeGroup>,
    machine: Arc<dyn Machine>,
    router: Arc<FakeRouter>,
    keys: Arc<KeyTable>,
    trusts: Arc<TrustedKeys>,
    api_keys: [String; 2],
    next_key: AtomicU64,
    pub gateway: Gateway,
    pub tracer: Tracer,
    pub traces: Arc<TraceSink>,
    registry: prometheus::Registry,
    shutdown: watch::Sender<bool>,
    server: tokio::task::JoinHandle<Result<(), onsale_grpc::ServeFailure>>,
}

impl TestNode {
    /// Starts a node with `EVENT` on sale. Section 0 has `rows` rows of ten seats, and section 1 has `standing` places.
    pub async fn open(rows: usize, standing: u32) -> TestNode {
        TestNode::open_with(Default::default(), Default::default(), rows, standing).await
    }

    pub async fn open_with(
        config: onsale_grpc::Config,
        actors_config: onsale_actors::Config,
        rows: usize,
        standing: u32,
    ) -> TestNode {
        let metrics = SaleMetrics::new(&prometheus::Registry::new()).unwrap();
        let faults = Faults::default();
        let (clock, proposer_id) = (Arc::new(FixedClock), 77);
        let sales = Sales::start(actors_config, clock, metrics, faults, proposer_id);
        let sales = sales.await.unwrap();
        // Start the fake log, with this node leading group 1 in term 1.
        let (proposals, queue) = mpsc::channel(64);
        let (committing, enabled) = watch::channel(true);
        let group = Arc::new(FakeGroup {
            proposals,
            is_leader: AtomicBool::new(true),
            disk_full: AtomicBool::new(false),
            is_partitioned: AtomicBool::new(false),
            committing,
            entries: AtomicU64::new(0),
        });
        let machine = SaleMachines(sales.clone()).machine(1, group.clone());
        // A snapshot sets the level without an entry, so the log has only what the test proposes.
        let empty = onsale_log::v1::GroupSnapshot { log_level: level::to_proto(level::HIGHEST), ..Default::default() };
        machine.restore(empty.encode_to_vec().into()).await.unwrap();
        machine.lead(Some(1)).await;
        tokio::spawn(run_log(group.clone(), machine.clone(), queue, enabled));
        let router = Arc::new(FakeRouter {
            sales: sales.clone(),
            group: group.clone(),
            ready: AtomicBool::new(false),
            caught_up: AtomicBool::new(true),
            master: OnceLock::new(),
        });
        // Give each of the two partners an API key and its own channel.
        let keys = Arc::new(KeyTable::default());
        let api_keys = [1, 2].map(|partner: u8| {
            let new_key = key::make([partner; 36]);
            let owner = PartnerRecord {
                id: PartnerId(partner.into()),
                channel: ChannelId(partner.into()),
                name: format!("partner {partner}"),
            };
            let record = KeyRecord::of_partner(owner, new_key.salt, new_key.hash);
            keys.keys.lock().unwrap().insert(new_key.key_id, record);
            new_key.text
        });
        let trusts = Arc::new(TrustedKeys::default());
        // Serve the real partner API on top of the fakes.
        let registry = prometheus::Registry::new();
        let metrics = GatewayMetrics::new(&registry).unwrap();
        let gateway = Gateway::new(gateway::Config::default(), router.clone(), metrics);
        let settings = trace::Settings::default();
        let tracer = Tracer::new(1, Arc::new(FixedClock), 7, &settings, &registry).unwrap();
        let traces = Arc::new(TraceSink::default());
        tracer.send_to(Arc::clone(&traces) as _);
        let (shutdown, shutdown_rx) = watch::channel(false);
        let partners = Partners::new(
            config,
            Authenticator::new(keys.clone()),
            trusts.clone(),
            gateway.clone(),
            router.clone(),
            Arc::new(FixedClock),
            shutdown_rx,
            RpcMetrics::new(&registry).unwrap(),
            tracer.clone(),
            Arc::new(WaitTimes::new(&registry).unwrap()),
        );
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let incoming = TcpListenerStream::new(listener).map(|io| io.map(InboundConnection::plain));
        let server = tokio::spawn(onsale_grpc::serve(partners, incoming));
        let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
        let node = TestNode {
            channel: endpoint.connect().await.unwrap(),
            endpoint,
            sales,
            group,
            machine,
            router,
            keys,
            trusts,
            api_keys,
            next_key: AtomicU64::new(1),
            gateway,
            tracer,
            traces,
            registry,
            shutdown,
            server,
        };
        node.create(EVENT, rows, standing).await;
        node.apply(Command::OpenSale).await;
        node
    }

    /// Lets the node store personal data, with a master key in `directory`. Returns its router, for searches.
    pub fn add_master_key(&self, directory: &std::path::Path) -> Arc<dyn Router> {
        let (data_dir, master_key) = (directory.join("data"), directory.join("master.key"));
        std::fs::create_dir(&data_dir).unwrap();
        std::fs::write(&master_key, "ab".repeat(32)).unwrap();
        let file = MasterKeyFile::new(&PrivacyConfig { master_key, ..Default::default() }, &data_dir, false);
        self.router.master.get_or_init(|| Arc::new(file.unwrap()));
        self.router.ready.store(true, Ordering::SeqCst);
        self.router.clone()
    }

    /// Connects with a small stream window, so that unread responses soon back up on the node. The large connection
    /// window lets the client tolerate many small frames.
    pub async fn connect_slowly(&self) -> Channel {
        let endpoint = self.endpoint.clone().initial_stream_window_size(65_535);
        let endpoint = endpoint.initial_connection_window_size(64 << 20);
        endpoint.connect().await.unwrap()
    }

    pub async fn connect(&self) -> Channel {
        self.endpoint.connect().await.unwrap()
    }

    /// Creates another event, which is not on sale yet.
    pub async fn add_event(&self, event: u64) {
        self.create(event, 4, 5).await;
    }

    async fn create(&self, event: u64, rows: usize, standing: u32) {
        let (venue, rules) = (venue(rows, standing), SaleRules::default());
        let layout = pb::SeatMap {
            name: "The Bowl".into(),
            sections: (0..).zip(&venue.sections).map(map_section).collect(),
            ..pb::SeatMap::default()
        };
        let layout = zstd::encode_all(&layout.encode_to_vec()[..], 1).unwrap();
        let created = self.sales.create(self.group.as_ref(), SaleId(event), layout.into(), &venue, &rules, 42);
        created.await.unwrap();
    }

    /// Applies an organiser's command to `EVENT` through the gateway.
    pub async fn apply(&self, command: Command<'_>) {
        self.apply_to(EVENT, command).await;
    }

    pub async fn apply_to(&self, event: u64, command: Command<'_>) {
        apply(&self.gateway, event, self.key_array(), command).await;
    }

    /// Makes an event accept the tokens that a partner signs with this key.
    pub fn trust(&self, event: u64, partner: u32, trust: Trust) {
        let mut trusts = self.trusts.0.lock().unwrap();
        trusts.insert((event, partner), trust);
    }

    /// Returns the number of log entries.
    pub fn entries(&self) -> u64 {
        self.group.entries.load(Ordering::SeqCst)
    }

    /// Returns a new idempotency key: a UUIDv7 with the fixed clock's time.
    fn key_array(&self) -> [u8; 16] {
        let number = self.next_key.fetch_add(1, Ordering::SeqCst);
        (u128::from(NOW_MS) << 80 | 7 << 76 | 2 << 62 | u128::from(number)).to_be_bytes()
    }

    pub fn key(&self) -> Bytes {
        Bytes::copy_from_slice(&self.key_array())
    }

    /// Wraps a message in a request with the first partner's API key.
    pub fn auth<T>(&self, message: T) -> Request<T> {
        self.auth_as(0, message)
    }

    /// Like `auth`, for the partner with this index: 0 or 1.
    pub fn auth_as<T>(&self, partner: usize, message: T) -> Request<T> {
        let mut request = Request::new(message);
        let bearer = format!("Bearer {}", self.api_keys[partner]);
        request.metadata_mut().insert("authorization", bearer.parse().expect("ASCII"));
        request
    }

    pub fn set_committing(&self, on: bool) {
        self.group.committing.send_replace(on);
    }

    pub fn set_disk_full(&self, full: bool) {
        self.group.disk_full.store(full, Ordering::SeqCst);
    }

    /// Returns the node's metrics in Prometheus's text format.
    pub fn scrape(&self) -> String {
        let encoder = prometheus::TextEncoder::new();
        encoder.encode_to_string(&self.registry.gather()).unwrap()
    }

    pub async fn set_leader(&self, leads: bool) {
        self.group.is_leader.store(leads, Ordering::SeqCst);
        self.machine.lead(leads.then_some(1)).await;
    }

    /// Sets whether the replica has applied everything that its group has committed.
    pub fn set_caught_up(&self, caught_up: bool) {
        self.router.caught_up.store(caught_up, Ordering::SeqCst);
    }

    pub fn partition(&self) {
        self.group.is_partitioned.store(true, Ordering::SeqCst);
    }

    pub fn set_ready(&self) {
        self.router.ready.store(true, Ordering::SeqCst);
    }

    /// Revokes the first partner's API key.
    pub fn revoke(&self) {
        let first = key::parse(&self.api_keys[0]).unwrap().key_id;
        self.keys.keys.lock().unwrap().remove(first);
        self.keys.version.send_modify(|version| *version += 1);
    }

    pub async fn shut_down(self) {
        self.shutdown.send_replace(true);
        drop(self.channel);
        self.server.await.unwrap().unwrap();
    }

    pub fn begin_shutdown(&self) {
        self.shutdown.send_replace(true);
    }
}

/// Submits an organiser's command through a gateway, and asserts that it succeeds.
pub async fn apply(gateway: &Gateway, event: u64, key: [u8; 16], command: Command<'_>) {
    struct Reply(mpsc::Sender<Bytes>);
    impl AnswerReceiver for Reply {
        fn answer(&self, packed: Bytes, _: u32) {
            self.0.try_send(packed).unwrap();
        }
    }
    let request = onsale_domain::command::Request {
        // Partner 0 and channel 0 stand for the organiser.
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: onsale_core::ids::IdempotencyKey(u128::from_be_bytes(key)),
        hash: 0,
        command,
    };
    let mut record = Vec::new();
    onsale_actors::codec::record::encode(&request, &mut record).unwrap();
    let (sender, mut receiver) = mpsc::channel(1);
    let calls = Calls {
        records: record.into(),
        call_ids: [0].into_iter().collect(),
        deadline: tokio::time::Instant::now() + std::time::Duration::from_secs(5),
        answers: Arc::new(Reply(sender)),
        trace: None,
    };
    gateway.submit(SaleId(event), calls, None);
    let packed = receiver.recv().await.unwrap();
    let answer = decode(&packed).next().unwrap().1;
    assert!(matches!(answer, Answer::Done { .. }), "{answer:?}");
}

pub fn venue(rows: usize, standing: u32) -> Venue {
    let row = |row: i32| RowPlan {
        seats: (0..10)
            .map(|seat| SeatPlan {
                x: seat * 10,
                y: row * 10,
                category: 0,
                attributes: Attributes::default(),
                aisle_after: seat == 9,
            })
            .collect(),
    };
    Venue {
        sections: vec![
            SectionPlan::Seated { focal_x: 45, focal_y: 0, rows: (0..rows as i32).map(row).collect() },
            SectionPlan::General { capacity: standing, category: 0 },
        ],
    }
}

/// Builds a section of the seat map, labelling rows and seats with their numbers.
fn map_section((number, section): (u16, &SectionPlan)) -> pb::Section {
    let rows = match section {
        SectionPlan::Seated { rows, .. } => &rows[..],
        SectionPlan::General { .. } => &[],
    };
    let seat = |at: usize| pb::Seat { number: (at + 1).to_string(), ..pb::Seat::default() };
    let rows = (1..).zip(rows).map(|(label, row): (usize, _)| pb::Row {
        label: label.to_string(),
        seats: (0..row.seats.len()).map(seat).collect(),
    });
    pb::Section { name: format!("Section {number}"), rows: rows.collect(), ..pb::Section::default() }
}
