//! The test fixture: a node whose Raft group is a single in-memory replica. It commits proposals in order, and a test
//! can pause it, lose proposals or change its leadership.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use onsale_actors::calls::{AnswerReceiver, Calls};
use onsale_actors::clock::Clock;
use onsale_actors::codec::answer::{Answer, FailureReason, decode};
use onsale_actors::codec::record;
use onsale_actors::faults::Faults;
use onsale_actors::metrics::SaleMetrics;
use onsale_actors::{Config, SaleHandle, SaleMachines, Sales};
use onsale_cluster::group::{BarrierFailure, Group, Leadership, ProposalOutcome, ProposeReply};
use onsale_cluster::machine::{Committed, Machine, Machines};
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::command::{Command, Request};
use onsale_log::v1::GroupSnapshot;
use onsale_map::level::Level;
use onsale_map::{GroupId, Term, level};
use prost::Message as _;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

/// The clock's initial time, in November 2026.
pub const NOW_MS: u64 = 1_795_000_000_000;

/// The time, and the later one that awaits confirmation.
pub struct ManualClock(pub AtomicU64, pub Mutex<Option<u64>>);

impl Clock for ManualClock {
    fn now_ms(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }

    fn unconfirmed_ms(&self) -> Option<u64> {
        *self.1.lock().expect("not poisoned")
    }
}

struct Proposal {
    term: Term,
    entry: Bytes,
    reply: ProposeReply,
}

pub struct MockGroup {
    id: GroupId,
    proposals: mpsc::Sender<Proposal>,
    term: AtomicU64,
    pub leads: AtomicBool,
    committing: watch::Sender<bool>,
    /// The simulated commit latency.
    pub commit_ms: AtomicU64,
    /// The number of upcoming proposals to drop with an `Unknown` result.
    pub lose_next: AtomicUsize,
    pub entries: AtomicU64,
    pub barriers: AtomicU64,
    /// The committed entries, for replay on another replica.
    log: Mutex<Vec<Committed>>,
    /// Set when the state machine fails an entry, which stops the replica.
    pub stopped: watch::Sender<bool>,
}

#[async_trait]
impl Group for MockGroup {
    fn id(&self) -> GroupId {
        self.id
    }

    fn propose(&self, term: Term, entry: Bytes, reply: ProposeReply) -> Result<(), ProposeReply> {
        let proposal = Proposal { term, entry, reply };
        self.proposals.try_send(proposal).map_err(|refused| refused.into_inner().reply)
    }

    async fn read_barrier(&self) -> Result<u64, BarrierFailure> {
        self.barriers.fetch_add(1, Ordering::SeqCst);
        if !self.leads.load(Ordering::SeqCst) {
            return Err(BarrierFailure::NotLeader { leader: None });
        }
        Ok(self.entries.load(Ordering::SeqCst))
    }

    fn leadership(&self) -> Leadership {
        let leads = self.leads.load(Ordering::SeqCst);
        Leadership { leader: leads.then_some(1), term: self.term.load(Ordering::SeqCst) }
    }
}

impl MockGroup {
    pub fn log(&self) -> MutexGuard<'_, Vec<Committed>> {
        self.log.lock().expect("unpoisoned")
    }
}

async fn commit(
    group: Arc<MockGroup>,
    machine: Arc<dyn Machine>,
    mut queue: mpsc::Receiver<Proposal>,
    mut committing: watch::Receiver<bool>,
) {
    while let Some(Proposal { term, entry, reply }) = queue.recv().await {
        if committing.wait_for(|on| *on).await.is_err() {
            return;
        }
        match group.commit_ms.load(Ordering::SeqCst) {
            0 => {}
            ms => tokio::time::sleep(Duration::from_millis(ms)).await,
        }
        if group.lose_next.load(Ordering::SeqCst) > 0 {
            group.lose_next.fetch_sub(1, Ordering::SeqCst);
            reply(ProposalOutcome::Unknown);
            continue;
        }
        if term != group.term.load(Ordering::SeqCst) || !group.leads.load(Ordering::SeqCst) {
            reply(ProposalOutcome::NotLeader { leader: None });
            continue;
        }
        let index = group.entries.fetch_add(1, Ordering::SeqCst) + 1;
        let committed = Committed { group: group.id, term, index, payload: entry };
        group.log().push(committed.clone());
        if machine.deliver(committed).await.is_err() {
            group.leads.store(false, Ordering::SeqCst);
            group.stopped.send_replace(true);
        }
        reply(ProposalOutcome::Committed { index });
    }
}

/// A node that leads one group and has a manual clock.
pub struct TestNode {
    pub sales: Arc<Sales>,
    pub group: Arc<MockGroup>,
    pub machine: Arc<dyn Machine>,
    pub clock: Arc<ManualClock>,
    registry: prometheus::Registry,
    next_id: AtomicU64,
}

impl TestNode {
    pub async fn start(config: Config, faults: Faults) -> TestNode {
        TestNode::start_in(1, config, faults).await
    }

    /// Starts a node whose group is at a log level, for tests of old logs and of upgrades.
    pub async fn at_level(level: Level, config: Config) -> TestNode {
        TestNode::launch(1, level, config, Faults::default()).await
    }

    pub async fn start_in(group: GroupId, config: Config, faults: Faults) -> TestNode {
        TestNode::launch(group, level::HIGHEST, config, faults).await
    }

    async fn launch(group: GroupId, level: Level, config: Config, faults: Faults) -> TestNode {
        let clock = Arc::new(ManualClock(AtomicU64::new(NOW_MS), Mutex::default()));
        let registry = prometheus::Registry::new();
        let metrics = SaleMetrics::new(&registry).expect("registers");
        let sales = Sales::start(config, clock.clone(), metrics, faults, 77).await.expect("starts");
        TestNode::lead_group(group, level, sales, clock, registry).await
    }

    /// Starts another group on the same node.
    pub async fn add_group(&self) -> TestNode {
        let (sales, clock) = (self.sales.clone(), self.clock.clone());
        TestNode::lead_group(self.group.id + 1, level::HIGHEST, sales, clock, self.registry.clone()).await
    }

    async fn lead_group(
        id: GroupId,
        level: Level,
        sales: Arc<Sales>,
        clock: Arc<ManualClock>,
        registry: prometheus::Registry,
    ) -> TestNode {
        let (proposals, queue) = mpsc::channel(64);
        let (committing, enabled) = watch::channel(true);
        let group = Arc::new(MockGroup {
            id,
            proposals,
            term: AtomicU64::new(1),
            leads: AtomicBool::new(true),
            committing,
            commit_ms: AtomicU64::new(0),
            lose_next: AtomicUsize::new(0),
            entries: AtomicU64::new(0),
            barriers: AtomicU64::new(0),
            log: Mutex::default(),
            stopped: watch::Sender::new(false),
        });
        let machine = SaleMachines(Arc::clone(&sales)).machine(id, group.clone());
        // A snapshot sets the level without an entry, so the log has only what the test proposes.
        let empty = GroupSnapshot { log_level: level::to_proto(level), ..GroupSnapshot::default() };
        machine.restore(empty.encode_to_vec().into()).await.expect("restores");
        machine.lead(Some(1)).await;
        tokio::spawn(commit(group.clone(), machine.clone(), queue, enabled));
        TestNode { sales, group, machine, clock, registry, next_id: AtomicU64::new(1) }
    }

    pub async fn snapshot(&self) -> Bytes {
        let encode = self.machine.snapshot().await.unwrap().await.unwrap();
        encode()
    }

    pub async fn digest(&self) -> u64 {
        self.machine.digest().await.unwrap().await.unwrap()
    }

    /// Returns the value of an unlabelled metric, or a histogram's sample count.
    pub fn metric(&self, name: &str) -> f64 {
        let families = self.registry.gather();
        let family = families.iter().find(|family| family.name() == name);
        let metric = &family.expect("is registered").get_metric()[0];
        let observed = metric.get_histogram().get_sample_count() as f64;
        // A metric has only one of these types, and the others read as 0.
        metric.get_gauge().get_value() + metric.get_counter().get_value() + observed
    }

    /// Resumes or pauses commits.
    pub fn set_committing(&self, on: bool) {
        self.group.committing.send_replace(on);
    }

    pub async fn set_leader_term(&self, term: Option<Term>) {
        self.group.leads.store(term.is_some(), Ordering::SeqCst);
        if let Some(term) = term {
            self.group.term.store(term, Ordering::SeqCst);
        }
        self.machine.lead(term).await;
    }

    /// Creates and opens a sale with `rows` rows of ten seats.
    pub async fn open_sale(&self, id: u64, rows: usize, rules: &SaleRules) -> SaleHandle {
        let sale = self.announce_sale(id, rows, rules).await;
        assert_done(&self.execute(&sale, Command::OpenSale).await);
        sale
    }

    /// Creates a sale without opening it.
    pub async fn announce_sale(&self, id: u64, rows: usize, rules: &SaleRules) -> SaleHandle {
        let layout = Bytes::from_static(b"layout");
        let id = SaleId(id);
        self.sales.create(self.group.as_ref(), id, layout, &venue(rows), rules, 42).await.expect("creates");
        self.sales.get(id).unwrap()
    }

    /// Sells a priced ticket, which creates a ledger posting.
    pub async fn sell_at_a_price(&self, sale: &SaleHandle, hold: u128) {
        let prices = onsale_core::orders::PriceList {
            list: onsale_core::price::List::plain(&[1_000; 4]),
            source: String::new(),
        };
        for command in [Command::SetPrices(prices.into()), hold_one(hold), confirm(hold)] {
            assert_done(&self.execute(sale, command).await);
        }
    }

    /// Returns a new UUIDv7 key: the time in the top 48 bits, then the version, and a counter.
    pub fn key(&self) -> IdempotencyKey {
        let number = self.next_id.fetch_add(1, Ordering::SeqCst);
        IdempotencyKey(u128::from(self.clock.now_ms()) << 80 | 7 << 76 | u128::from(number))
    }

    /// Submits a command with a new key, and waits for its answer.
    pub async fn execute(&self, sale: &SaleHandle, command: Command<'_>) -> Answer {
        self.execute_with_key(sale, self.key(), command).await
    }

    pub async fn execute_with_key(&self, sale: &SaleHandle, key: IdempotencyKey, command: Command<'_>) -> Answer {
        let mut records = Vec::new();
        put_record(key, command, &mut records);
        let mut answers = self.submit(sale, records, Duration::from_secs(5));
        answers.next().await.1
    }

    pub fn submit_one(&self, sale: &SaleHandle, command: Command<'_>) -> AnswerStream {
        let mut record = Vec::new();
        put_record(self.key(), command, &mut record);
        self.submit(sale, record, Duration::from_secs(5))
    }

    /// Submits records with call IDs that count from 0.
    pub fn submit(&self, sale: &SaleHandle, records: Vec<u8>, timeout: Duration) -> AnswerStream {
        let count = record::Records::new(&records).count() as u32;
        let (collector, collected) = AnswerStream::new();
        let calls = Calls {
            records: records.into(),
            call_ids: (0..count).collect(),
            deadline: Instant::now() + timeout,
            answers: collector,
            trace: None,
        };
        assert!(sale.submit(calls).is_ok(), "queue full");
        collected
    }
}

#[track_caller]
pub fn assert_done(answer: &Answer) {
    let is_done = matches!(answer, Answer::Done { .. });
    assert!(is_done, "{answer:?}");
}

pub fn rejection(answer: &Answer) -> Option<Rejection> {
    match answer {
        Answer::Rejected { rejection, .. } => Some(*rejection),
        _ => None,
    }
}

pub fn failure(answer: &Answer) -> Option<FailureReason> {
    match answer {
        Answer::Failed { reason, .. } => Some(*reason),
        _ => None,
    }
}

pub fn put_record(key: IdempotencyKey, command: Command<'_>, records: &mut Vec<u8>) {
    let request = Request { partner: PartnerId(1), channel: ChannelId(1), key, hash: 0, command };
    record::encode(&request, records).expect("encodes");
}

pub struct Collector(Mutex<mpsc::UnboundedSender<(u32, Answer)>>);

impl AnswerReceiver for Collector {
    fn answer(&self, packed: Bytes, count: u32) {
        let answers: Vec<_> = decode(&packed).map(|(call_id, answer, _)| (call_id, answer)).collect();
        assert_eq!(answers.len(), count as usize);
        let sender = self.0.lock().expect("unpoisoned");
        for answer in answers {
            // The test may have dropped the receiver.
            let _ = sender.send(answer);
        }
    }
}

/// Receives answers with their call IDs, in order of arrival.
pub struct AnswerStream(mpsc::UnboundedReceiver<(u32, Answer)>);

impl AnswerStream {
    pub fn new() -> (Arc<Collector>, AnswerStream) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (Arc::new(Collector(Mutex::new(sender))), AnswerStream(receiver))
    }

    pub async fn next(&mut self) -> (u32, Answer) {
        let result = tokio::time::timeout(Duration::from_secs(20), self.0.recv()).await;
        result.expect("no timeout").expect("the sale answers")
    }

    pub fn try_next(&mut self) -> Option<(u32, Answer)> {
        self.0.try_recv().ok()
    }
}

pub fn venue(rows: usize) -> Venue {
    let rows = (0..rows as i32)
        .map(|row| RowPlan {
            seats: (0..10)
                .map(|seat| SeatPlan {
                    x: seat * 10,
                    y: row * 10,
                    category: 0,
                    attributes: Attributes::default(),
                    aisle_after: seat == 9,
                })
                .collect(),
        })
        .collect();
    Venue { sections: vec![SectionPlan::Seated { focal_x: 45, focal_y: 0, rows }] }
}

const ONE_BEST: [HoldLine; 1] = [best_available(1)];

pub const fn best_available(quantity: u16) -> HoldLine {
    HoldLine::BestAvailable {
        quantity,
        category: CategoryChoice::Any,
        section_count: 0,
        accessible: false,
        split: false,
    }
}

pub fn hold_one(hold: u128) -> Command<'static> {
    hold_lines(hold, &ONE_BEST)
}

pub fn hold_lines(hold: u128, lines: &[HoldLine]) -> Command<'_> {
    Command::PlaceHold(PlaceHold {
        token: None,
        options: None,
        hold: HoldId(hold),
        buyer: BuyerId(hold),
        ttl_ms: 0,
        lines,
        seats: &[],
        sections: &[],
    })
}

pub fn confirm(hold: u128) -> Command<'static> {
    let payment = PaymentReference::new(b"paid").expect("short");
    Command::ConfirmHold { hold: HoldId(hold), order: OrderId(hold), payment }
}
