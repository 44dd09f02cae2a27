//! A fixture for moves: two groups and a cluster map in memory, and a buyer who places a hold at every step of a move.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use onsale_actors::codec::answer::Answer;
use onsale_actors::faults::Faults;
use onsale_actors::moves::{ClusterAccess, Mover};
use onsale_actors::{Config, SaleHandle};
use onsale_cluster::node::MapFailure;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rules::SaleRules;
use onsale_log::peer::v1::TakeStepResponse;
use onsale_log::v1::MoveStep;
use onsale_log::v1::map_change::Change;
use onsale_map::{Assignment, GroupId, Map, Placement, SaleEntry, SaleState, level};
use tokio::time::sleep;

use crate::solo::{TestNode, hold_one};

pub const SALE: SaleId = SaleId(7);
/// A command with this key panics, which freezes the sale. As in any UUIDv7, the top 48 bits are a timestamp.
pub const POISON: IdempotencyKey = IdempotencyKey((crate::solo::NOW_MS as u128) << 80 | 0xbad << 40);

/// The log lengths of groups 1 and 2, and the number of versions of the cluster map.
pub type LogLengths = [usize; 3];

/// Called before each step of a move. If it returns `false`, the step is dropped.
pub type Hook = Box<dyn FnMut(&MoveStep) -> bool + Send>;

pub struct MoveFixture {
    pub groups: [TestNode; 2],
    /// Every version of the cluster map, oldest first.
    pub maps: Mutex<Vec<Arc<Map>>>,
    /// Every hold that was acknowledged, with its key and its answer.
    pub held: Mutex<Vec<(u128, IdempotencyKey, Answer)>>,
    /// The states in which a crash could occur, each with the number of holds acknowledged by then.
    pub crash_points: Mutex<Vec<(LogLengths, usize)>>,
    pub hook: Mutex<Hook>,
    pub is_buying: AtomicBool,
    next_hold: AtomicU64,
}

impl MoveFixture {
    /// Both groups are on one node, or each on its own.
    async fn empty(is_one_node: bool, map: Arc<Map>) -> Arc<MoveFixture> {
        let faults = Faults { panic_in_change: Some(POISON), ..Faults::default() };
        let first = TestNode::start(config(), faults).await;
        let second = if is_one_node { first.add_group().await } else { TestNode::start_in(2, config(), faults).await };
        Arc::new(MoveFixture {
            groups: [first, second],
            maps: Mutex::new(vec![map]),
            held: Mutex::default(),
            crash_points: Mutex::default(),
            hook: Mutex::new(Box::new(|_| true)),
            is_buying: AtomicBool::new(false),
            next_hold: AtomicU64::new(1),
        })
    }

    /// The sale is open in group 1, and has a hold.
    pub async fn selling(is_one_node: bool) -> Arc<MoveFixture> {
        MoveFixture::selling_with(is_one_node, &SaleRules::default()).await
    }

    pub async fn selling_with(is_one_node: bool, rules: &SaleRules) -> Arc<MoveFixture> {
        let fixture = MoveFixture::empty(is_one_node, Arc::new(first_map())).await;
        fixture.groups[0].open_sale(SALE.0, 10, rules).await;
        assert!(fixture.buy().await);
        fixture.is_buying.store(true, Ordering::SeqCst);
        fixture
    }

    /// Starts new nodes from the truncated logs, without movers.
    pub async fn restarted(&self, is_one_node: bool, [first, second, maps]: LogLengths) -> Arc<MoveFixture> {
        let map = self.maps.lock().unwrap()[maps - 1].clone();
        let fixture = MoveFixture::empty(is_one_node, map).await;
        for ((old, new), len) in self.groups.iter().zip(&fixture.groups).zip([first, second]) {
            let entries = old.group.log()[..len].to_vec();
            new.group.entries.store(len as u64, Ordering::SeqCst);
            for entry in entries {
                new.machine.deliver(entry).await.unwrap();
            }
        }
        // Avoid the hold IDs that the logs already contain.
        fixture.next_hold.store(1_000, Ordering::SeqCst);
        fixture
    }

    /// Restores both groups from another fixture's snapshots, and checks their digests.
    pub async fn install(&self, other: &MoveFixture) {
        for (from, to) in other.groups.iter().zip(&self.groups) {
            to.machine.restore(from.snapshot().await).await.unwrap();
            let entries = from.group.entries.load(Ordering::SeqCst);
            to.group.entries.store(entries, Ordering::SeqCst);
            assert_eq!(from.digest().await, to.digest().await);
        }
        *self.maps.lock().unwrap() = vec![other.map()];
    }

    /// Returns the mover of each group's node.
    pub fn movers(self: &Arc<Self>) -> [Arc<Mover>; 2] {
        let start = |node: &TestNode| Mover::start(node.sales.clone(), self.clone());
        let [first, second] = &self.groups;
        let mover = start(first);
        if Arc::ptr_eq(&first.sales, &second.sales) {
            return [mover.clone(), mover];
        }
        [mover, start(second)]
    }

    pub fn assignment(&self) -> Assignment {
        self.map().assignment(SALE.0).expect("is in the map")
    }

    /// Returns the sale as a gateway finds it.
    pub fn routed_sale(&self) -> Option<SaleHandle> {
        let group = self.assignment().group;
        let sale = self.groups[group as usize - 1].sales.get(SALE);
        sale.filter(|sale| sale.group() == group)
    }

    /// Returns whether a new hold was acknowledged.
    pub async fn buy(&self) -> bool {
        let Some(sale) = self.routed_sale() else {
            return false;
        };
        let hold = u128::from(self.next_hold.fetch_add(1, Ordering::SeqCst));
        let key = IdempotencyKey(u128::from(crate::solo::NOW_MS) << 80 | hold << 32);
        let answer = self.groups[0].execute_with_key(&sale, key, hold_one(hold)).await;
        let is_done = matches!(answer, Answer::Done { .. });
        if is_done {
            self.held.lock().unwrap().push((hold, key, answer));
        }
        self.record_crash_point();
        is_done
    }

    pub fn log_lengths(&self) -> LogLengths {
        let [first, second] = self.groups.each_ref().map(|it| it.group.log().len());
        [first, second, self.maps.lock().unwrap().len()]
    }

    fn record_crash_point(&self) {
        let point = (self.log_lengths(), self.held.lock().unwrap().len());
        self.crash_points.lock().unwrap().push(point);
    }

    /// Waits until the move has ended and exactly one group has the sale.
    pub async fn wait_for_move(&self) -> SaleHandle {
        for _ in 0..600 {
            let assignment = self.assignment();
            // The groups are numbered 1 and 2.
            let other = 3 - assignment.group;
            let sales = &self.groups[other as usize - 1].sales;
            let has_left = !sales.has_copy(other, SALE).await;
            let has_ended = has_left && assignment.moving.is_none();
            if let Some(sale) = self.routed_sale().filter(|_| has_ended) {
                return sale;
            }
            sleep(Duration::from_millis(100)).await;
        }
        panic!("does not settle: {:?}", self.assignment());
    }

    /// Checks that a retry of each hold gets its original answer, at a higher log index.
    pub async fn assert_holds(&self, held: &[(u128, IdempotencyKey, Answer)]) {
        let sale = self.routed_sale().unwrap();
        for (hold, key, first) in held {
            let retry = self.groups[0].execute_with_key(&sale, *key, hold_one(*hold)).await;
            let (Answer::Done { done, log_index }, Answer::Done { done: original, log_index: before }) =
                (&retry, first)
            else {
                panic!("hold {hold}: {retry:?}");
            };
            assert!(done == original && log_index > before, "{first:?}, then {retry:?}");
        }
    }
}

#[async_trait]
impl ClusterAccess for MoveFixture {
    fn map(&self) -> Arc<Map> {
        self.maps.lock().unwrap().last().unwrap().clone()
    }

    async fn change_map(&self, change: Change) -> Result<Arc<Map>, MapFailure> {
        self.record_crash_point();
        let mut map = Map::clone(&self.map());
        map.apply(&change).map_err(MapFailure::Rejected)?;
        assert_eq!(Map::decode(map.encode()).unwrap(), map);
        // `ExtendTrail` changes only the audit log, so it needs no new version.
        if !matches!(change, Change::ExtendTrail(_)) {
            self.maps.lock().unwrap().push(Arc::new(map));
        }
        self.record_crash_point();
        Ok(self.map())
    }

    async fn take_step(&self, group: GroupId, sale: SaleId, step: MoveStep) -> Option<TakeStepResponse> {
        if self.is_buying.load(Ordering::SeqCst) {
            self.buy().await;
        }
        if !(self.hook.lock().unwrap())(&step) {
            return None;
        }
        let sales = &self.groups[group as usize - 1].sales;
        let response = sales.take_step(group, sale, step).await;
        self.record_crash_point();
        response
    }

    fn entry_bytes_max(&self) -> usize {
        2_048
    }
}

fn config() -> Config {
    Config { move_keep_ms: 200, ..Config::default() }
}

fn first_map() -> Map {
    let mut map = Map::default();
    let raise = Change::RaiseLevel(level::to_proto(level::HIGHEST).unwrap());
    map.apply(&raise).unwrap();
    let placement = Placement { replicas: vec![1], epoch: 1 };
    map.groups.extend([(1, placement.clone()), (2, placement)]);
    let entry = SaleEntry {
        sale_id: SALE.0,
        group: 1,
        name: "Aida".into(),
        venue: String::new(),
        organiser: String::new(),
        starts_at_ms: 0,
        details: Default::default(),
        test_mode: false,
        state: SaleState::Opened,
        kind: Default::default(),
    };
    map.sales.insert(SALE.0, entry);
    map
}
