//! Derives a run's plan from its seed: the cluster's size and settings, the workloads, and the enabled faults.
//! Everything is drawn before the run starts, so that the plan can be printed first.

use std::fmt;
use std::time::Duration;

use onsale_actors::faults::Faults as LogicFaults;
use onsale_auth::risk::RiskLimits;
use onsale_cluster::Founder;
use onsale_cluster::disk::memory::Faults;
use onsale_engine::providers::Providers;
use onsale_map::{GroupId, NodeId};
use onsale_server::services::Settings;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::components::{PARTNER_PORT, PEER_PORT};
use super::computer::host_name;
use super::coverage::Activity;
use super::fault::{DATA_DIR_FAULTS, Kind, LOGIC_FAULTS, MAIN_KIND_COUNT, POISON_KEY, skip_key};
use super::setup::room;
use super::sites::{EAST, WEST};
use super::{inventory, provider};
use crate::product::fixture;

/// Raft's timers, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct RaftTimers {
    pub heartbeat: u64,
    pub election_min: u64,
    pub election_max: u64,
}

#[derive(Clone, Debug)]
pub struct Plan {
    pub seed: u64,
    /// The size of the fully grown cluster. Node IDs start at 1.
    pub nodes: u64,
    /// How long node 1 sells alone before the others join. `None` means that all nodes are founders.
    pub solo_time: Option<Duration>,
    /// The number of replicas in the fully grown cluster.
    pub replicas: usize,
    /// Whether the nodes are configured for three replicas, and an operator raises the number once they have joined.
    pub raises_replicas: bool,
    pub sale_groups: u32,
    pub sales: u64,
    /// The venue's rows of ten seats, and its standing places.
    pub rows: usize,
    pub standing: u32,
    /// The number of concurrent buyers.
    pub buyers: usize,
    /// The share of calls that use session streams instead of unary RPCs.
    pub sessions_percent: u32,
    /// A buyer's longest pause between two calls.
    pub pause_ms: u64,
    pub hold_ttl_s: u32,
    pub call_timeout: Duration,
    pub tick: Duration,
    /// The minimum and maximum message latency.
    pub latency: (Duration, Duration),
    /// Whether hosts run in random order within each tick.
    pub random_order: bool,
    pub timers: RaftTimers,
    pub keep_entries: u64,
    pub snapshot_after_bytes: u64,
    pub segment_bytes: u64,
    pub cache_bytes: usize,
    /// The behaviour of a healthy disk.
    pub disk: Faults,
    /// The enabled faults. Each occurs at least once if the run is long enough.
    pub faults: Vec<Kind>,
    pub fault_phase: Duration,
    /// How long the healed cluster is watched while it sells.
    pub healed_phase: Duration,
    /// The longest time from one fault to the next.
    pub fault_gap_ms: u64,
    /// Whether a fault may start before the previous one has ended.
    pub overlaps: bool,
    /// The number of clients that only read, to detect stale responses.
    pub watchers: usize,
    /// How long after its answer a call may be repeated.
    pub repeats_after_ms: u64,
    /// How many of the sales, starting with the first, have a waiting room. Most runs have none.
    pub rooms: u64,
    /// The number of concurrent waiting-room visitors, each of whom may bring a group.
    pub visitors: usize,
    /// Whether an operator changes the rooms during faults, and visitors use every kind of status call.
    pub operators: bool,
    /// Whether the key that signs passes is rotated. Requires `operators`.
    pub rotates_key: bool,
    /// Whether nodes have low thresholds for bot detection, and bots test them. Requires `operators`.
    pub detects_bots: bool,
    /// Whether the venue is so small that waiting parties get skipped. Requires `rooms`.
    pub scarce: bool,
    /// Sales without a waiting room have a price list, and some buyers pay at a provider.
    pub has_prices: bool,
    /// The number of concurrent buyers who pay at the provider.
    pub payers: usize,
    /// Whether the only workload is a race for one coupon through all nodes.
    pub is_coupon_race: bool,
    /// Whether nodes are in three zones, and lose their replicas after being unresponsive for a second.
    pub repairs: bool,
    /// Whether there is a `THEATRE` event, which exercises scans, returns and exchanges. Requires payments.
    pub theatre: bool,
    /// Whether that event is cancelled during the fault phase.
    pub cancels_theatre: bool,
    /// Buyers also go to a sale of passes, trips and time slots.
    pub has_inventory: bool,
    /// Whether the workload of `crate::product` runs too.
    pub has_product: bool,
    /// Whether a forced takeover loses payments, which the nodes' own recovery must get back from the provider.
    pub recovers: bool,
}

/// The ID of the event whose tickets are scanned, returned and exchanged. Only `shop::patron` buys them, so it is not
/// among `sale_ids`.
pub(crate) const THEATRE: u64 = 4_800;

/// The cluster secret.
const SECRET: &str = "between simulated peers";
const FAULTS_MAX: usize = 7;
/// Each independently drawn fault is enabled in one of this many runs.
const RARE_FAULT_ODDS: u32 = 5;

// Each feature has its own random stream, so that adding a draw to one does not change the others.
const FAULTS_SEED: u64 = 0x6661_756c_7473_0000;
const LOGIC_SEED: u64 = 0x6c6f_6769_6300_0000;
const DATA_DIR_SEED: u64 = 0x666f_6c64_6572_7300;
const ROOMS_SEED: u64 = 0x726f_6f6d_7300_0000;
const OPERATORS_SEED: u64 = 0x6f70_6572_6174_0000;
const GROWTH_SEED: u64 = 0x6772_6f77_7468_0000;
const PRICES_SEED: u64 = 0x7072_6963_6564_0000;
const BOTS_SEED: u64 = 0x7761_7279_0000_0000;
/// Chosen so that no run in `corpus/` has a theatre.
const THEATRE_SEED: u64 = 0x706c_6179_000e_4000;
const EXTRAS_SEED: u64 = 0x6578_7472_6173_0000;

/// The thresholds for bot detection. They are low because runs are short.
pub(crate) const BOT_LIMITS: RiskLimits =
    RiskLimits { address_per_min: 0, device_per_min: 4, slow_beyond: 3, abandoned_least: 3, abandoned_per_100: 50 };
const DIGEST_ENTRIES: u64 = 16;
/// A run starts with one node if the top two bits of its seed times this are 01. That selects one seed in four, evenly,
/// and none of the regression seeds in `corpus/` or the tests.
const GROWTH_MULTIPLIER: u64 = 0x342f_22ba_e20c_ea4b;
/// The rows and standing places of a venue so small that waiting parties get skipped.
const SCARCE: (usize, u32) = (3, 8);
/// Extra standing places for the bots.
const BOTS_STANDING: u32 = 200;
/// Extra standing places for the buyers who pay at a provider, since each keeps some orders.
const PAYERS_STANDING: u32 = 100;

impl Plan {
    pub fn from_seed(seed: u64) -> Plan {
        let mut rng = StdRng::seed_from_u64(seed);
        let usual = [3, 3, 3, 4, 5][rng.random_range(0..5)];
        // Six or seven nodes, of which five vote in the root group, are slow to simulate. Only one run in eight has
        // that many.
        let nodes = match seed % 8 {
            5 => 6 + seed / 8 % 2,
            _ => usual,
        };
        let timers = [(40, 150, 250), (100, 400, 600), (250, 1_000, 1_500)];
        let (heartbeat, election_min, election_max) = timers[rng.random_range(0..3)];
        let latency_max = rng.random_range(1..=if heartbeat == 40 { 8 } else { 30 });
        let sync_ms = [0..1, 0..4, 2..20][rng.random_range(0..3)].clone();
        let mut rooms_rng = StdRng::seed_from_u64(seed ^ ROOMS_SEED);
        let has_rooms = rooms_rng.random_range(0..4) == 0;
        let visitors = rooms_rng.random_range(3..=10);
        let mut bots_rng = StdRng::seed_from_u64(seed ^ BOTS_SEED);
        let mut prices_rng = StdRng::seed_from_u64(seed ^ PRICES_SEED);
        let mut theatre_rng = StdRng::seed_from_u64(seed ^ THEATRE_SEED);
        let base = Plan {
            seed,
            nodes,
            solo_time: None,
            replicas: if nodes >= 5 && rng.random_bool(0.5) { 5 } else { 3 },
            raises_replicas: false,
            sale_groups: rng.random_range(1..=3),
            sales: rng.random_range(1..=3),
            rows: rng.random_range(3..=20),
            standing: rng.random_range(10..=100),
            buyers: rng.random_range(3..=16),
            sessions_percent: [0, 30, 100][rng.random_range(0..3)],
            pause_ms: rng.random_range(20..=400),
            hold_ttl_s: rng.random_range(2..=8),
            call_timeout: Duration::from_millis(rng.random_range(800..=5_000)),
            tick: Duration::from_millis(2),
            latency: (Duration::from_millis(rng.random_range(0..=1)), Duration::from_millis(latency_max)),
            random_order: rng.random_bool(0.5),
            timers: RaftTimers { heartbeat, election_min, election_max },
            keep_entries: rng.random_range(5..=200),
            snapshot_after_bytes: rng.random_range(4..=64) << 10,
            segment_bytes: rng.random_range(96..=512) << 10,
            cache_bytes: rng.random_range(16..=512) << 10,
            disk: Faults { sync_ms: Some(sync_ms), ..Faults::default() },
            faults: draw_faults(seed),
            fault_phase: Duration::from_secs(rng.random_range(15..=40)),
            fault_gap_ms: rng.random_range(1_000..=6_000),
            healed_phase: Duration::from_secs(4),
            overlaps: true,
            watchers: 0,
            repeats_after_ms: 0,
            rooms: 0,
            visitors,
            operators: StdRng::seed_from_u64(seed ^ OPERATORS_SEED).random_bool(0.7),
            rotates_key: bots_rng.random_bool(0.5),
            detects_bots: bots_rng.random_bool(0.5),
            scarce: bots_rng.random_bool(0.5),
            has_prices: prices_rng.random_range(0..3) == 0,
            payers: prices_rng.random_range(3..=10),
            is_coupon_race: false,
            repairs: false,
            theatre: theatre_rng.random_bool(0.5),
            cancels_theatre: theatre_rng.random_bool(0.5),
            has_inventory: false,
            has_product: false,
            recovers: false,
        };
        let rooms = if has_rooms { rooms_rng.random_range(1..=base.sales) } else { 0 };
        let base = Plan { rooms, ..base }.fit_venue();
        match seed.wrapping_mul(GROWTH_MULTIPLIER) >> 62 {
            1 => base.grown(),
            _ => base,
        }
    }

    /// Draws passes, trips and slots for one run in three, and takeovers for one in three of those with three founders.
    /// One run in four gets the product workload; the seed in `corpus/` that has these extras does not. A cluster that
    /// grows to five nodes raises its replicas.
    ///
    /// `from_seed` leaves all these out, so that regression seeds and the searches for deliberate bugs keep their
    /// runs.
    pub fn with_drawn_extras(mut self) -> Plan {
        let mut rng = StdRng::seed_from_u64(self.seed ^ EXTRAS_SEED);
        self.has_inventory = rng.random_range(0..3) == 0;
        if self.seed % 4 == 2 {
            self.has_product = true;
            self.sale_groups = self.sale_groups.max(2);
        }
        if self.solo_time.is_some() && self.nodes == 5 {
            self = self.with_raised_replicas();
        }
        if self.founders() == 3 {
            match rng.random_range(0..6) {
                0 => self.faults.push(Kind::PlannedTakeover),
                1 => self.faults.push(Kind::ForcedTakeover),
                _ => {}
            }
        }
        self
    }

    /// Limits a plan with takeovers to a first site of three nodes, and drops the faults that change a site's nodes.
    pub fn fitted_to_takeovers(mut self) -> Plan {
        if !self.has_second_site() {
            return self;
        }
        (self.faults).retain(|kind| !kind.removes_voter() && !kind.needs_maintenance());
        if self.faults.contains(&Kind::ForcedTakeover) {
            // A forced takeover loses a site and some acknowledged writes, which would fail the checks of these faults
            // and workloads.
            let incompatible = [Kind::PoisonPill, Kind::MoveSale, Kind::PlannedTakeover];
            self.faults.retain(|kind| !incompatible.contains(kind));
            (self.rooms, self.watchers, self.has_prices) = (0, 0, self.recovers);
        }
        Plan {
            nodes: 3,
            solo_time: None,
            replicas: 3,
            // Six replicas of every group are slow to simulate.
            sale_groups: self.sale_groups.min(2),
            buyers: self.buyers.min(6),
            fault_phase: self.fault_phase.min(Duration::from_secs(20)),
            ..self
        }
    }

    pub(crate) fn has_second_site(&self) -> bool {
        self.faults.iter().any(|kind| kind.is_takeover())
    }

    /// Changes the plan so that one node sells a lot before the others join, and nodes are drained and promoted.
    pub fn grown(self) -> Plan {
        if self.solo_time.is_some() {
            return self;
        }
        let mut rng = StdRng::seed_from_u64(self.seed ^ GROWTH_SEED);
        let mut faults = self.faults.clone();
        if !faults.contains(&Kind::DrainAndPromote) {
            faults.push(Kind::DrainAndPromote);
        }
        // Most runs keep the whole log, as long as it is short.
        let keeps_all = rng.random_range(0..4) > 0;
        Plan {
            nodes: [3, 4, 4, 4, 5][rng.random_range(0..5)],
            solo_time: Some(Duration::from_millis(rng.random_range(2_000..=12_000))),
            replicas: 3,
            // With one group nothing moves back to a node that was drained.
            sale_groups: rng.random_range(2..=3),
            sales: self.sales.max(2),
            rows: self.rows.max(10),
            standing: self.standing + rng.random_range(200..=1_000),
            buyers: self.buyers.max(8),
            pause_ms: self.pause_ms.min(100),
            watchers: rng.random_range(1..=2),
            keep_entries: if keeps_all { 2_000 } else { self.keep_entries },
            snapshot_after_bytes: if keeps_all { 256 << 20 } else { self.snapshot_after_bytes },
            fault_phase: self.fault_phase + Duration::from_secs(15),
            faults,
            ..self
        }
    }

    /// Changes the plan so that the cluster grows from one node to five, and then from three replicas to five.
    pub fn with_raised_replicas(self) -> Plan {
        Plan { nodes: 5, replicas: 5, raises_replicas: true, ..self.grown() }
    }

    /// Changes the plan to twelve founders, so that most nodes have no replica of a given sale.
    pub fn large(self) -> Plan {
        Plan {
            nodes: 12,
            solo_time: None,
            replicas: 3,
            sale_groups: 12,
            sales: 12,
            buyers: self.buyers.max(24),
            ..self
        }
    }

    /// Gives every sale a waiting room.
    pub fn with_rooms(self) -> Plan {
        Plan { rooms: self.sales, ..self }.fit_venue()
    }

    /// Gives every sale a price list, and removes the waiting rooms.
    pub fn with_prices(self) -> Plan {
        Plan { rooms: 0, scarce: false, has_prices: true, ..self }
    }

    /// Plans a run without faults, in which buyers on five nodes race for one coupon's budget.
    pub fn coupon_race(seed: u64) -> Plan {
        Plan {
            nodes: 5,
            solo_time: None,
            replicas: 5,
            sale_groups: 1,
            sales: 1,
            rows: 20,
            standing: 1_000,
            buyers: 0,
            pause_ms: 20,
            hold_ttl_s: 2,
            faults: Vec::new(),
            fault_phase: Duration::from_secs(15),
            payers: 40,
            is_coupon_race: true,
            theatre: false,
            ..Plan::from_seed(seed)
        }
        .with_prices()
    }

    /// Plans a short run of the product workload under crashes and partitions. Half of the seeds also move actors, and
    /// one in eight has a takeover.
    pub fn product(seed: u64) -> Plan {
        use Kind::*;
        let mut rng = StdRng::seed_from_u64(seed ^ FAULTS_SEED);
        let crashes = [KillNode, KillLeader, PowerCutOne, PowerCutAll];
        let partitions = [PartitionHalves, PartitionOneWay, LeaderInMinority, LinksHeld];
        let mut faults = Vec::from([crashes, partitions].map(|it| it[rng.random_range(0..it.len())]));
        faults.extend(seed.is_multiple_of(2).then_some(MoveSale));
        faults.extend((seed % 16 == 3).then_some(ForcedTakeover));
        faults.extend((seed % 16 == 6).then_some(PlannedTakeover));
        Plan {
            sale_groups: 3,
            sales: 1,
            buyers: 1,
            pause_ms: 1_200,
            hold_ttl_s: 1,
            tick: Duration::from_millis(10),
            timers: RaftTimers { heartbeat: 150, election_min: 500, election_max: 750 },
            latency: (Duration::ZERO, Duration::from_millis(10)),
            fault_phase: Duration::from_secs(6),
            healed_phase: Duration::ZERO,
            fault_gap_ms: 5_000,
            has_product: true,
            ..Plan::focused(seed, &faults)
        }
    }

    /// Plans a forced takeover that loses the end of the log while payments, refunds and disputes are in flight. The
    /// lost site then comes back. In every third seed, nodes also crash.
    pub fn loss(seed: u64) -> Plan {
        let mut faults = vec![Kind::ForcedTakeover];
        faults.extend((seed % 3 == 2).then_some(Kind::KillLeader));
        Plan {
            sales: 2,
            buyers: 2,
            payers: 10,
            pause_ms: 300,
            hold_ttl_s: 3,
            tick: Duration::from_millis(10),
            timers: RaftTimers { heartbeat: 150, election_min: 500, election_max: 750 },
            latency: (Duration::ZERO, Duration::from_millis(10)),
            fault_phase: Duration::from_secs(8),
            healed_phase: Duration::from_secs(2),
            fault_gap_ms: 5_000,
            theatre: false,
            recovers: true,
            ..Plan::focused(seed, &faults)
        }
        .with_prices()
    }

    /// Plans five nodes in three zones, with automatic repair during kills and partitions.
    pub fn repairs(seed: u64) -> Plan {
        use Kind::*;
        let faults = [KillNode, KillLeader, PowerCutOne, PartitionHalves, PartitionBridge, LeaderInMinority];
        Plan {
            nodes: 5,
            sale_groups: 3,
            timers: RaftTimers { heartbeat: 40, election_min: 150, election_max: 250 },
            latency: (Duration::ZERO, Duration::from_millis(8)),
            buyers: 4,
            fault_phase: Duration::from_secs(20),
            fault_gap_ms: 4_000,
            repairs: true,
            ..Plan::focused(seed, &faults)
        }
    }

    /// Plans repeated power cuts of all nodes under load, with slow syncs. Keep this plan: it showed that openraft's
    /// default configuration loses acknowledged writes.
    pub fn power_cuts(seed: u64) -> Plan {
        Plan {
            nodes: 3,
            solo_time: None,
            replicas: 3,
            sale_groups: 3,
            sales: 3,
            rows: 20,
            standing: 200,
            buyers: 24,
            pause_ms: 20,
            disk: Faults { sync_ms: Some(10..25), ..Faults::default() },
            faults: vec![Kind::PowerCutAll],
            fault_phase: Duration::from_secs(40),
            fault_gap_ms: 6_000,
            ..Plan::from_seed(seed)
        }
    }

    /// Plans three busy nodes with frequent snapshots, and only these faults in quick succession.
    pub(crate) fn focused(seed: u64, faults: &[Kind]) -> Plan {
        let base = Plan::from_seed(seed);
        // With odd seeds, the venue is sold out most of the time.
        let (rows, standing) = match seed % 2 {
            0 => (20, 200),
            _ => (3, 12),
        };
        Plan {
            nodes: 3,
            solo_time: None,
            replicas: 3,
            rows,
            standing,
            call_timeout: base.call_timeout.min(Duration::from_millis(1_500)),
            buyers: base.buyers.max(10),
            pause_ms: base.pause_ms.min(120),
            keep_entries: base.keep_entries.min(20),
            snapshot_after_bytes: base.snapshot_after_bytes.min(16 << 10),
            faults: faults.to_vec(),
            fault_phase: Duration::from_secs(30),
            fault_gap_ms: 2_000,
            rooms: 0,
            scarce: false,
            has_prices: false,
            ..base
        }
    }

    /// Disables the room operator, and the features that require one.
    pub fn without_operators(self) -> Plan {
        Plan { operators: false, ..self }
    }

    fn has_operators(&self) -> bool {
        self.operators && self.rooms > 0
    }

    /// Returns whether the signing key is rotated while passes are valid.
    pub fn rotates_key(&self) -> bool {
        self.has_operators() && self.rotates_key
    }

    pub fn detects_bots(&self) -> bool {
        self.has_operators() && self.detects_bots
    }

    /// Returns the activities that this plan is expected to exercise.
    pub(crate) fn activities(&self) -> Vec<Activity> {
        use Activity::*;
        let mut activities = Vec::new();
        if self.has_operators() {
            activities.extend([Pause, Resume, Close, Reopen, Move, Remove]);
            let mut rooms = self.room_ids();
            // A beacon is a public random value that is mixed into the room's shuffle.
            if rooms.any(|sale| room::draw(self, sale).waits_for_beacon) {
                activities.push(Beacon);
            }
        }
        if self.rotates_key() {
            activities.extend([RotateKey, SecondKey]);
        }
        if self.detects_bots() {
            activities.extend([SuspectDevice, SolveChallenge, SlowLane, SuspectHoarder]);
        }
        if self.is_scarce() {
            activities.extend([SkipParty, AdmitSkipped]);
        }
        if self.is_coupon_race {
            activities.extend([Discount, DiscountUsedUp]);
        } else if self.has_payments() {
            activities.extend(Activity::PAYMENTS);
        }
        if self.recovers {
            activities.extend(Activity::LOST_MONEY);
            activities.push(Activity::FindReturn);
        }
        if self.repairs {
            activities.extend([NodeAbsent, NodePresent]);
        }
        if self.has_inventory {
            activities.extend([SellPass, SellTrip, SellSlot, CloseSlot]);
        }
        if self.has_product {
            activities.extend(Activity::ACROSS_ACTORS);
            activities.push(Restore);
        }
        if self.has_theatre() {
            activities.extend(Activity::AFTER_SALE);
            activities.extend(self.cancels_theatre.then_some(Sweep));
        }
        activities
    }

    fn is_scarce(&self) -> bool {
        self.rooms > 0 && self.scarce && !self.detects_bots()
    }

    /// Shrinks the venue if the plan calls for scarce tickets.
    fn fit_venue(self) -> Plan {
        let (rows, standing) = if self.is_scarce() { SCARCE } else { (self.rows, self.standing) };
        Plan { rows, standing, ..self }
    }

    pub fn standing(&self) -> u32 {
        match (self.detects_bots(), self.has_payments()) {
            (true, _) => self.standing + BOTS_STANDING,
            (false, true) => self.standing + PAYERS_STANDING,
            (false, false) => self.standing,
        }
    }

    /// Returns the event IDs of the ordinary sales.
    pub(crate) fn sale_ids(&self) -> impl Iterator<Item = u64> {
        (1..=self.sales).map(|sale| 4_700 + sale)
    }

    /// Returns the group in which a sale is created.
    pub(crate) fn group_of(&self, sale: u64) -> GroupId {
        let mut sales = self.sale_ids().chain(fixture::events().map(|it| it.0));
        let number = sales.position(|id| id == sale).unwrap_or(0);
        1 + number as GroupId % self.sale_groups
    }

    /// Returns the IDs of the events with a waiting room.
    pub(crate) fn room_ids(&self) -> impl Iterator<Item = u64> {
        self.sale_ids().take(self.rooms as usize)
    }

    /// Returns the IDs of the events with a price list.
    pub(crate) fn priced_ids(&self) -> impl Iterator<Item = u64> {
        // The first `rooms` sales have waiting rooms. Either all of the remaining sales have prices, or none does.
        let priced = if self.has_prices { usize::MAX } else { 0 };
        self.sale_ids().skip(self.rooms as usize).take(priced)
    }

    pub(crate) fn has_payments(&self) -> bool {
        self.priced_ids().next().is_some()
    }

    pub(crate) fn has_theatre(&self) -> bool {
        self.theatre && self.has_payments()
    }

    /// Returns the ids of the events that ordinary buyers go to.
    pub(crate) fn shop_ids(&self) -> impl Iterator<Item = u64> {
        self.sale_ids().chain(self.has_inventory.then_some(inventory::SALE))
    }

    /// Returns the ids of all events, the theatre's too.
    pub(crate) fn all_ids(&self) -> impl Iterator<Item = u64> {
        self.shop_ids().chain(self.has_theatre().then_some(THEATRE))
    }

    /// Returns `all_ids`, followed by the events and the organiser of the product workload.
    pub(crate) fn actor_ids(&self) -> impl Iterator<Item = u64> {
        let product = fixture::actors().filter(|_| self.has_product);
        self.all_ids().chain(product.map(|it| it.0))
    }

    /// Returns the number of nodes that the cluster starts with.
    pub(crate) fn founders(&self) -> u64 {
        match self.solo_time {
            Some(_) => 1,
            None => self.nodes,
        }
    }

    pub(crate) fn settings(&self, id: NodeId) -> Settings {
        let founders = (1..=self.founders()).map(|id| Founder {
            id,
            peer_address: peer_address(id),
            partner_address: partner_address(id),
            http_address: String::new(),
        });
        let is_founder = id <= self.founders();
        let site = if is_founder { WEST } else { EAST };
        let RaftTimers { heartbeat, election_min, election_max } = self.timers;
        Settings {
            cluster: onsale_cluster::Config {
                node_id: id,
                // A founder gets the whole list. A node that joins later gets an empty one.
                founders: founders.take_while(|_| is_founder).collect(),
                listen_address: peer_address(id),
                secret: SECRET.into(),
                sale_groups: self.sale_groups,
                replicas: if self.raises_replicas { 3 } else { self.replicas },
                zone: if self.repairs { (id % 3).to_string() } else { String::new() },
                site: if self.has_second_site() { site.name.into() } else { String::new() },
                repair_after_ms: if self.repairs { 1_000 } else { 0 },
                heartbeat_ms: heartbeat,
                election_min_ms: election_min,
                election_max_ms: election_max,
                // A hung disk must be detected within a short run.
                sync_max_ms: election_max,
                keep_entries: self.keep_entries,
                snapshot_after_bytes: self.snapshot_after_bytes,
                entry_bytes_max: 32 << 10,
                digest_entries: self.digest_entries(),
                is_always_busy: self.seed % 3 == 2,
                awaits_witness: self.has_second_site(),
                lease_ms: election_max * 2,
                log: onsale_cluster::log::Config {
                    segment_bytes: self.segment_bytes,
                    cache_bytes: self.cache_bytes,
                    ..onsale_cluster::log::Config::default()
                },
                ..onsale_cluster::Config::default()
            },
            partners: onsale_grpc::Config {
                risk: if self.detects_bots() { BOT_LIMITS } else { onsale_grpc::Config::default().risk },
                providers: if self.has_payments() {
                    Providers::from(&provider::config())
                } else {
                    Providers::default()
                },
                ..onsale_grpc::Config::default()
            },
            sales: onsale_actors::Config {
                // A sale should be able to move several times in a short run.
                move_keep_ms: 500,
                ..onsale_actors::Config::default()
            },
            partner_address: partner_address(id),
            // A command with the first key panics on every replica. Only this node skips one with the second.
            faults: LogicFaults {
                panic_in_change: Some(POISON_KEY),
                passed_over: Some(skip_key(id)),
                ..LogicFaults::default()
            },
            ..Settings::default()
        }
    }

    /// Makes replicas compare digests more often if a divergence must be detected within the run.
    fn digest_entries(&self) -> u64 {
        if self.faults.contains(&Kind::ReplicaDiffers) {
            DIGEST_ENTRIES
        } else {
            onsale_cluster::Config::default().digest_entries
        }
    }

    /// Returns the longest time that a healthy cluster may take to elect its leaders.
    pub(crate) fn election_limit(&self) -> Duration {
        Duration::from_millis(self.timers.election_max * 6) + Duration::from_secs(2)
    }
}

fn draw_faults(seed: u64) -> Vec<Kind> {
    let mut rng = StdRng::seed_from_u64(seed ^ FAULTS_SEED);
    let mut faults: Vec<Kind> = Vec::new();
    // One run in eight goes without any fault.
    if rng.random_range(0..8) == 0 {
        return faults;
    }
    let count = rng.random_range(1..=FAULTS_MAX);
    while faults.len() < count {
        let kind = Kind::ALL[rng.random_range(0..MAIN_KIND_COUNT)];
        // A run replaces at most one computer, since a cluster of three can lose only one.
        let has_replacement = faults.iter().any(|kind| kind.needs_replacement());
        if kind.is_selectable() && !faults.contains(&kind) && !(has_replacement && kind.needs_replacement()) {
            faults.push(kind);
        }
    }
    let mut logic_rng = StdRng::seed_from_u64(seed ^ LOGIC_SEED);
    for kind in LOGIC_FAULTS {
        let conflicts = kind.removes_voter() && faults.iter().any(|kind| kind.removes_voter());
        if logic_rng.random_range(0..RARE_FAULT_ODDS) == 0 && !conflicts {
            faults.push(kind);
        }
    }
    let mut dir_rng = StdRng::seed_from_u64(seed ^ DATA_DIR_SEED);
    if dir_rng.random_range(0..3) == 0 {
        faults.push(DATA_DIR_FAULTS[dir_rng.random_range(0..DATA_DIR_FAULTS.len())]);
    }
    if dir_rng.random_range(0..RARE_FAULT_ODDS) == 0 {
        faults.push(Kind::DrainAndPromote);
    }
    faults
}

pub(crate) fn peer_address(id: NodeId) -> String {
    format!("{}:{PEER_PORT}", host_name(id))
}

pub(crate) fn partner_address(id: NodeId) -> String {
    format!("{}:{PARTNER_PORT}", host_name(id))
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<_> = self.faults.iter().map(|kind| kind.name()).collect();
        write!(
            f,
            "seed {}: {} nodes{}, {} replicas{}, {} sale groups, {} sales of {} seats, {} buyers, \
             {} % of calls in sessions, {}{}{}{}{}election {}-{} ms, latency {}-{} ms, sync {:?} ms, \
             snapshot after {} KiB, {} s of faults: {}",
            self.seed,
            self.nodes,
            match self.solo_time {
                Some(solo_time) => format!(" after {} s with one", solo_time.as_secs()),
                None => String::new(),
            },
            self.replicas,
            if self.raises_replicas { " raised from 3" } else { "" },
            self.sale_groups,
            self.sales,
            self.rows * 10 + self.standing() as usize,
            self.buyers,
            self.sessions_percent,
            match self.rooms {
                0 => String::new(),
                rooms => format!(
                    "{rooms} waiting rooms{}{}{} for {} and company, ",
                    if self.operators { " with an operator" } else { "" },
                    if self.rotates_key() { ", two keys" } else { "" },
                    if self.detects_bots() { ", wary" } else { "" },
                    self.visitors
                ),
            },
            if self.has_payments() {
                format!("prices and {} who pay at a provider, ", self.payers)
            } else {
                String::new()
            },
            match (self.has_theatre(), self.cancels_theatre) {
                (true, true) => "a theatre that cancels, ",
                (true, false) => "a theatre, ",
                (false, _) => "",
            },
            if self.has_inventory { "passes, trips and slots, " } else { "" },
            if self.has_product { "a series and its organiser, " } else { "" },
            self.timers.election_min,
            self.timers.election_max,
            self.latency.0.as_millis(),
            self.latency.1.as_millis(),
            self.disk.sync_ms.clone().unwrap_or_default(),
            self.snapshot_after_bytes >> 10,
            self.fault_phase.as_secs(),
            if names.is_empty() { "none".to_owned() } else { names.join(", ") },
        )
    }
}
