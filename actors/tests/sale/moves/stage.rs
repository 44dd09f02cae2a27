//! Two groups and a cluster map in memory, with a buyer who takes a seat whenever the move takes a step.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use actors::codec::answer::Answer;
use actors::faults::Faults;
use actors::moves::{ClusterAccess, Mover};
use actors::{Config, SaleHandle};
use async_trait::async_trait;
use bytes::Bytes;
use cluster::level;
use cluster::map::{Map, Placement, SaleEntry, SaleState, Stay};
use cluster::node::MapFailure;
use cluster::types::GroupId;
use domain::ids::{IdempotencyKey, SaleId};
use domain::rules::SaleRules;
use proto::cluster::v1::TakeStepResponse;
use proto::log::v1::MoveStep;
use proto::log::v1::map_change::Change;
use tokio::time::sleep;

use crate::solo::{Solo, hold_one};

pub const SALE: SaleId = SaleId(7);
/// On a command under this key the sale freezes.
pub const PILL: IdempotencyKey = IdempotencyKey((crate::solo::NOW_MS as u128) << 80 | 0xbad << 40);

/// The lengths of the logs of groups 1 and 2, and the number of maps.
pub type Cut = [usize; 3];

/// Is called with each step of a move before it is taken, and says whether it gets through.
pub type Hook = Box<dyn FnMut(&MoveStep) -> bool + Send>;

pub struct Stage {
    pub groups: [Solo; 2],
    pub maps: Mutex<Vec<Arc<Map>>>,
    /// Every hold that was acknowledged, with its key and its answer.
    pub held: Mutex<Vec<(u128, IdempotencyKey, Answer)>>,
    /// Where the logs stood at some moments, each with the number of acknowledged holds.
    pub moments: Mutex<Vec<(Cut, usize)>>,
    pub hook: Mutex<Hook>,
    pub is_buying: AtomicBool,
    next_hold: AtomicU64,
}

impl Stage {
    /// Both groups are on one node, or each on its own.
    async fn empty(is_one_node: bool, map: Arc<Map>) -> Arc<Stage> {
        let faults = Faults {
            panic_in_change: Some(PILL),
            ..Faults::default()
        };
        let first = Solo::start(config(), faults).await;
        let second = if is_one_node {
            first.beside().await
        } else {
            Solo::start_in(2, config(), faults).await
        };
        Arc::new(Stage {
            groups: [first, second],
            maps: Mutex::new(vec![map]),
            held: Mutex::default(),
            moments: Mutex::default(),
            hook: Mutex::new(Box::new(|_| true)),
            is_buying: AtomicBool::new(false),
            next_hold: AtomicU64::new(1),
        })
    }

    /// The sale is open in group 1, and has a hold.
    pub async fn selling(is_one_node: bool) -> Arc<Stage> {
        Stage::selling_by(is_one_node, &SaleRules::default()).await
    }

    pub async fn selling_by(is_one_node: bool, rules: &SaleRules) -> Arc<Stage> {
        let stage = Stage::empty(is_one_node, Arc::new(first_map())).await;
        stage
            .groups
            .iter()
            .for_each(|it| it.sales.follow_level(level::HIGHEST));
        sleep(Duration::from_secs(1)).await;
        stage.groups[0].open_sale(SALE.0, 10, rules).await;
        assert!(stage.buy().await);
        stage.is_buying.store(true, Ordering::SeqCst);
        stage
    }

    /// Starts nodes on the logs as far as they are cut. Nothing looks after moves yet.
    pub async fn restarted(&self, is_one_node: bool, [first, second, maps]: Cut) -> Arc<Stage> {
        let map = self.maps.lock().unwrap()[maps - 1].clone();
        let stage = Stage::empty(is_one_node, map).await;
        for ((old, new), len) in self.groups.iter().zip(&stage.groups).zip([first, second]) {
            let entries = old.group.log()[..len].to_vec();
            new.group.entries.store(len as u64, Ordering::SeqCst);
            for entry in entries {
                new.machine.deliver(entry).await.expect("is applied");
            }
        }
        stage.next_hold.store(1_000, Ordering::SeqCst);
        stage
    }

    /// Has both groups take the snapshots of another stage's, and compares their digests.
    pub async fn install(&self, other: &Stage) {
        for (from, to) in other.groups.iter().zip(&self.groups) {
            let encode = from.machine.snapshot().await.unwrap().await.unwrap();
            let snapshot: Bytes = encode();
            to.machine.restore(snapshot).await.expect("is restored");
            let entries = from.group.entries.load(Ordering::SeqCst);
            to.group.entries.store(entries, Ordering::SeqCst);
            let digest = async |solo: &Solo| solo.machine.digest().await.unwrap().await.unwrap();
            assert_eq!(digest(from).await, digest(to).await);
        }
        *self.maps.lock().unwrap() = vec![other.map()];
    }

    /// Returns the mover of each group's node.
    pub fn movers(self: &Arc<Self>) -> [Arc<Mover>; 2] {
        let start = |solo: &Solo| Mover::start(solo.sales.clone(), self.clone());
        let [first, second] = &self.groups;
        let mover = start(first);
        if Arc::ptr_eq(&first.sales, &second.sales) {
            return [mover.clone(), mover];
        }
        [mover, start(second)]
    }

    pub fn stay(&self) -> Stay {
        self.map().stay(SALE.0).expect("is in the map")
    }

    /// Returns the sale as a gateway finds it.
    pub fn placed(&self) -> Option<SaleHandle> {
        let group = self.stay().group;
        let sale = self.groups[group as usize - 1].sales.get(SALE);
        sale.filter(|sale| sale.group() == group)
    }

    /// Returns whether a new hold was acknowledged.
    pub async fn buy(&self) -> bool {
        let Some(sale) = self.placed() else {
            return false;
        };
        let hold = u128::from(self.next_hold.fetch_add(1, Ordering::SeqCst));
        let key = IdempotencyKey(u128::from(crate::solo::NOW_MS) << 80 | hold << 32);
        let answer = self.groups[0]
            .ask_with_key(&sale, key, hold_one(hold))
            .await;
        let is_done = matches!(answer, Answer::Done { .. });
        if is_done {
            self.held.lock().unwrap().push((hold, key, answer));
        }
        self.note_moment();
        is_done
    }

    pub fn cut(&self) -> Cut {
        let [first, second] = self.groups.each_ref().map(|it| it.group.log().len());
        [first, second, self.maps.lock().unwrap().len()]
    }

    fn note_moment(&self) {
        let moment = (self.cut(), self.held.lock().unwrap().len());
        self.moments.lock().unwrap().push(moment);
    }

    /// Waits until no move is left and one group has the sale, which sells.
    pub async fn settled(&self) -> SaleHandle {
        for _ in 0..600 {
            let stay = self.stay();
            let other = 3 - stay.group;
            let has_left = !self.groups[other as usize - 1]
                .sales
                .has_copy(other, SALE)
                .await;
            if let Some(sale) = self.placed().filter(|_| has_left && stay.moving.is_none()) {
                return sale;
            }
            sleep(Duration::from_millis(100)).await;
        }
        panic!("does not settle: {:?}", self.stay());
    }

    /// Checks that a retry of each hold gets its first answer, later in the sale's log.
    pub async fn must_have(&self, held: &[(u128, IdempotencyKey, Answer)]) {
        let sale = self.placed().expect("is somewhere");
        for (hold, key, first) in held {
            let again = self.groups[0]
                .ask_with_key(&sale, *key, hold_one(*hold))
                .await;
            let (
                Answer::Done { done, log_index },
                Answer::Done {
                    done: told,
                    log_index: before,
                },
            ) = (&again, first)
            else {
                panic!("hold {hold}: {again:?}");
            };
            assert!(
                done == told && log_index > before,
                "{first:?}, then {again:?}"
            );
        }
    }
}

#[async_trait]
impl ClusterAccess for Stage {
    fn map(&self) -> Arc<Map> {
        self.maps.lock().unwrap().last().expect("has one").clone()
    }

    async fn change_map(&self, change: Change) -> Result<Arc<Map>, MapFailure> {
        self.note_moment();
        let mut map = Map::clone(&self.map());
        map.apply(&change).map_err(MapFailure::Rejected)?;
        assert_eq!(Map::decode(map.encode()).expect("is read"), map);
        if !matches!(change, Change::ExtendTrail(_)) {
            self.maps.lock().unwrap().push(Arc::new(map));
        }
        self.note_moment();
        Ok(self.map())
    }

    async fn take_step(
        &self,
        group: GroupId,
        sale: SaleId,
        step: MoveStep,
    ) -> Option<TakeStepResponse> {
        if self.is_buying.load(Ordering::SeqCst) {
            self.buy().await;
        }
        if !(self.hook.lock().unwrap())(&step) {
            return None;
        }
        let told = self.groups[group as usize - 1]
            .sales
            .take_step(group, sale, step)
            .await;
        self.note_moment();
        told
    }

    fn entry_bytes_max(&self) -> usize {
        2_048
    }
}

fn config() -> Config {
    Config {
        move_keep_ms: 200,
        ..Config::default()
    }
}

fn first_map() -> Map {
    let mut map = Map::default();
    let raise = Change::RaiseLevel(level::write(level::HIGHEST).expect("is written"));
    map.apply(&raise).expect("is raised");
    let placement = Placement {
        replicas: vec![1],
        epoch: 1,
    };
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
    };
    map.sales.insert(SALE.0, entry);
    map
}
