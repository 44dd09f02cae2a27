//! What one seed does: the cluster's size and settings, the load, and a subset of all faults.
//! Everything is drawn before the run begins, so that it can be printed first.

use std::fmt;
use std::time::Duration;

use actors::faults::Faults as LogicFaults;
use cluster::Founder;
use cluster::disk::memory::Faults;
use cluster::types::{GroupId, NodeId};
use onsale::services::Settings;
use onsale_auth::risk::RiskLimits;
use onsale_engine::providers::Providers;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::components::{PARTNER_PORT, PEER_PORT};
use super::computer::name;
use super::deed::Deed;
use super::fault::{DRAWN, DRAWN_APART, FOLDERS, Kind, PILL, odd_key};
use super::setup::room;
use super::sites::{EAST, WEST};
use super::{inventory, provider};

/// Raft's times, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct Times {
    pub heartbeat: u64,
    pub election_min: u64,
    pub election_max: u64,
}

#[derive(Clone, Debug)]
pub struct Plan {
    pub seed: u64,
    /// As many as there are when all faults may strike: 1 to this.
    pub nodes: u64,
    /// The cluster begins with node 1, sells for so long, and is grown while it sells. `None`: all
    /// nodes are founders.
    pub alone: Option<Duration>,
    pub replicas: usize,
    pub sale_groups: u32,
    pub sales: u64,
    pub rows: usize,
    pub standing: u32,
    /// Buyers at work at once.
    pub workers: usize,
    /// Of a hundred calls, so many over session streams, the others one by one.
    pub sessions_percent: u32,
    /// The longest a buyer rests between two calls.
    pub rest_ms: u64,
    pub hold_ttl_s: u32,
    pub call_timeout: Duration,
    pub tick: Duration,
    pub latency: (Duration, Duration),
    pub random_order: bool,
    pub times: Times,
    pub keep_entries: u64,
    pub snapshot_after_bytes: u64,
    pub segment_bytes: u64,
    pub cache_bytes: usize,
    /// What the disks are like without any fault.
    pub disk: Faults,
    /// Enabled, each of which strikes at least once when the run is long enough.
    pub faults: Vec<Kind>,
    /// How long faults strike.
    pub safety: Duration,
    /// From one fault to the next, at most.
    pub between_ms: u64,
    /// Whether a fault may strike before the one before it has ended.
    pub overlaps: bool,
    /// Who only looks, all the time, at what anybody was told.
    pub watchers: usize,
    /// How long after its answer a call may be repeated.
    pub repeats_after_ms: u64,
    /// So many sales, the first ones, have a waiting room: none in most runs.
    pub rooms: u64,
    /// Who come to waiting rooms at once, each with some company.
    pub visitors: usize,
    /// Somebody runs the rooms while faults strike, and visitors look at them in every way there is.
    pub operators: bool,
    /// With operators: passes are signed by another key from some time on.
    pub rotates_key: bool,
    /// With operators: nodes suspect devices and hoarders early, and somebody tries them.
    pub wary: bool,
    /// With rooms: there is so little that parties find too little left.
    pub scarce: bool,
    /// Sales without a waiting room have a price list, and some buyers pay at a provider.
    pub has_prices: bool,
    /// Who pay there, all at once.
    pub payers: usize,
    /// Nobody does anything but spend one coupon, through all nodes at once.
    pub is_rush: bool,
    /// Nodes stand in three zones, and one that is silent for a second loses its replicas.
    pub repairs: bool,
    /// With payments: there is one more sale, whose tickets are scanned, returned and exchanged.
    pub theatre: bool,
    /// With the theatre: its event is cancelled while faults strike.
    pub cancels_theatre: bool,
    /// Buyers also go to a sale of passes, trips and time slots.
    pub has_inventory: bool,
}

/// The theatre's event id. It is not among `sale_ids`: only its patrons go there.
pub const THEATRE: u64 = 4_800;

/// Set for all nodes of all runs.
const SECRET: &str = "between simulated peers";
const FAULTS_MAX: usize = 7;
/// Each kind that is drawn apart is in one run of so many.
const ONE_IN_APART: u32 = 5;
/// Faults are drawn apart from sizes: a new kind changes no other draw.
const FAULTS_SEED: u64 = 0x6661_756c_7473_0000;
/// And faults of the sales' logic apart from others.
const LOGIC_SEED: u64 = 0x6c6f_6769_6300_0000;
/// And what befalls folders.
const FOLDERS_SEED: u64 = 0x666f_6c64_6572_7300;
/// So are waiting rooms.
const ROOMS_SEED: u64 = 0x726f_6f6d_7300_0000;
/// And whether they have operators.
const OPERATORS_SEED: u64 = 0x6f70_6572_6174_0000;
/// So is how a cluster grows that begins with one node.
const GROWTH_SEED: u64 = 0x6772_6f77_7468_0000;
/// And whether tickets have prices.
const PRICES_SEED: u64 = 0x7072_6963_6564_0000;
/// And what is asked of those who come.
const WARY_SEED: u64 = 0x7761_7279_0000_0000;
/// The theatre is drawn apart too. This value leaves the runs of `corpus/` without one.
const THEATRE_SEED: u64 = 0x706c_6179_000e_4000;
/// The stream of `with_drawn_extras`.
const EXTRAS_SEED: u64 = 0x6578_7472_6173_0000;

/// When a wary node asks for more: soon, because a run is short.
pub const WARY: RiskLimits = RiskLimits {
    address_per_min: 0,
    device_per_min: 4,
    slow_beyond: 3,
    abandoned_least: 3,
    abandoned_per_100: 50,
};
const DIGEST_ENTRIES: u64 = 16;
/// A seed times this has its two highest bits at 01 when its run begins with one node: one in four,
/// evenly, and none of those that `corpus/` and the tests name for what they once showed.
const GROWN: u64 = 0x342f_22ba_e20c_ea4b;
/// Rows and places of a house before which parties are passed over.
const SCARCE: (usize, u32) = (3, 8);
/// Places that are free for those who try it.
const WARY_STANDING: u32 = 200;
/// As above, for those who pay at a provider and keep some orders each.
const PAYERS_STANDING: u32 = 100;

impl Plan {
    pub fn draw(seed: u64) -> Plan {
        let mut rng = StdRng::seed_from_u64(seed);
        let usual = [3, 3, 3, 4, 5][rng.random_range(0..5)];
        // Seven nodes of which five vote in the root group are slow to simulate: one run in eight.
        let nodes = match seed % 8 {
            5 => 6 + seed / 8 % 2,
            _ => usual,
        };
        let times = [(40, 150, 250), (100, 400, 600), (250, 1_000, 1_500)];
        let (heartbeat, election_min, election_max) = times[rng.random_range(0..3)];
        let latency_max = rng.random_range(1..=if heartbeat == 40 { 8 } else { 30 });
        let sync_ms = [0..1, 0..4, 2..20][rng.random_range(0..3)].clone();
        let mut rooms_rng = StdRng::seed_from_u64(seed ^ ROOMS_SEED);
        let has_rooms = rooms_rng.random_range(0..4) == 0;
        let visitors = rooms_rng.random_range(3..=10);
        let mut wary_rng = StdRng::seed_from_u64(seed ^ WARY_SEED);
        let mut prices_rng = StdRng::seed_from_u64(seed ^ PRICES_SEED);
        let mut theatre_rng = StdRng::seed_from_u64(seed ^ THEATRE_SEED);
        let drawn = Plan {
            seed,
            nodes,
            alone: None,
            replicas: if nodes >= 5 && rng.random_bool(0.5) {
                5
            } else {
                3
            },
            sale_groups: rng.random_range(1..=3),
            sales: rng.random_range(1..=3),
            rows: rng.random_range(3..=20),
            standing: rng.random_range(10..=100),
            workers: rng.random_range(3..=16),
            sessions_percent: [0, 30, 100][rng.random_range(0..3)],
            rest_ms: rng.random_range(20..=400),
            hold_ttl_s: rng.random_range(2..=8),
            call_timeout: Duration::from_millis(rng.random_range(800..=5_000)),
            tick: Duration::from_millis(2),
            latency: (
                Duration::from_millis(rng.random_range(0..=1)),
                Duration::from_millis(latency_max),
            ),
            random_order: rng.random_bool(0.5),
            times: Times {
                heartbeat,
                election_min,
                election_max,
            },
            keep_entries: rng.random_range(5..=200),
            snapshot_after_bytes: rng.random_range(4..=64) << 10,
            segment_bytes: rng.random_range(96..=512) << 10,
            cache_bytes: rng.random_range(16..=512) << 10,
            disk: Faults {
                sync_ms: Some(sync_ms),
                ..Faults::default()
            },
            faults: draw_faults(seed),
            safety: Duration::from_secs(rng.random_range(15..=40)),
            between_ms: rng.random_range(1_000..=6_000),
            overlaps: true,
            watchers: 0,
            repeats_after_ms: 0,
            rooms: 0,
            visitors,
            operators: StdRng::seed_from_u64(seed ^ OPERATORS_SEED).random_bool(0.7),
            rotates_key: wary_rng.random_bool(0.5),
            wary: wary_rng.random_bool(0.5),
            scarce: wary_rng.random_bool(0.5),
            has_prices: prices_rng.random_range(0..3) == 0,
            payers: prices_rng.random_range(3..=10),
            is_rush: false,
            repairs: false,
            theatre: theatre_rng.random_bool(0.5),
            cancels_theatre: theatre_rng.random_bool(0.5),
            has_inventory: false,
        };
        let rooms = match has_rooms {
            true => rooms_rng.random_range(1..=drawn.sales),
            false => 0,
        };
        let drawn = Plan { rooms, ..drawn }.in_its_house();
        match seed.wrapping_mul(GROWN) >> 62 {
            1 => drawn.grown(),
            _ => drawn,
        }
    }

    /// Draws passes, trips and slots for one run in three, and takeovers for one in three of those with three founders.
    /// `draw` leaves both out, so that regression seeds and the searches for deliberate bugs keep their runs.
    pub fn with_drawn_extras(mut self) -> Plan {
        let mut rng = StdRng::seed_from_u64(self.seed ^ EXTRAS_SEED);
        self.has_inventory = rng.random_range(0..3) == 0;
        if self.founders() == 3 {
            match rng.random_range(0..6) {
                0 => self.faults.push(Kind::PlannedTakeover),
                1 => self.faults.push(Kind::ForcedTakeover),
                _ => {}
            }
        }
        self
    }

    /// Gives a plan with takeovers its first site, and drops the faults that change the nodes of a site.
    pub fn fitted_to_takeovers(mut self) -> Plan {
        if !self.has_second_site() {
            return self;
        }
        (self.faults).retain(|kind| !kind.takes_a_voter() && !kind.needs_service());
        if self.faults.contains(&Kind::ForcedTakeover) {
            // The checks of all these assume that nothing acknowledged is ever lost, or that both sites stay.
            let unfit = [Kind::PoisonPill, Kind::MoveSale, Kind::PlannedTakeover];
            self.faults.retain(|kind| !unfit.contains(kind));
            (self.rooms, self.watchers, self.has_prices) = (0, 0, false);
        }
        Plan {
            nodes: 3,
            alone: None,
            replicas: 3,
            // Six replicas of every group are slow to simulate.
            sale_groups: self.sale_groups.min(2),
            workers: self.workers.min(6),
            safety: self.safety.min(Duration::from_secs(20)),
            ..self
        }
    }

    pub fn has_second_site(&self) -> bool {
        self.faults.iter().any(|kind| kind.is_takeover())
    }

    /// The same in a cluster that began with one node and has sold much before it grew, and whose nodes
    /// are drained and promoted again.
    pub fn grown(self) -> Plan {
        if self.alone.is_some() {
            return self;
        }
        let mut rng = StdRng::seed_from_u64(self.seed ^ GROWTH_SEED);
        let mut faults = self.faults.clone();
        if !faults.contains(&Kind::DrainAndPromote) {
            faults.push(Kind::DrainAndPromote);
        }
        // Most keep the log from its first entry on, as long as it is short.
        let keeps_all = rng.random_range(0..4) > 0;
        Plan {
            nodes: [3, 4, 4, 4, 5][rng.random_range(0..5)],
            alone: Some(Duration::from_millis(rng.random_range(2_000..=12_000))),
            replicas: 3,
            // With one group nothing moves back to a node that was drained.
            sale_groups: rng.random_range(2..=3),
            sales: self.sales.max(2),
            rows: self.rows.max(10),
            standing: self.standing + rng.random_range(200..=1_000),
            workers: self.workers.max(8),
            rest_ms: self.rest_ms.min(100),
            watchers: rng.random_range(1..=2),
            keep_entries: if keeps_all { 2_000 } else { self.keep_entries },
            snapshot_after_bytes: if keeps_all {
                256 << 20
            } else {
                self.snapshot_after_bytes
            },
            safety: self.safety + Duration::from_secs(15),
            faults,
            ..self
        }
    }

    /// The same on twelve founders, where most nodes have no replica of a given sale.
    pub fn large(self) -> Plan {
        Plan {
            nodes: 12,
            alone: None,
            replicas: 3,
            sale_groups: 12,
            sales: 12,
            workers: self.workers.max(24),
            ..self
        }
    }

    /// The same with a waiting room before every sale.
    pub fn with_rooms(self) -> Plan {
        Plan {
            rooms: self.sales,
            ..self
        }
        .in_its_house()
    }

    /// The same with a price list for every sale, and none behind a waiting room.
    pub fn with_prices(self) -> Plan {
        Plan {
            rooms: 0,
            scarce: false,
            has_prices: true,
            ..self
        }
    }

    /// Buyers at all of five nodes spend the budget of one coupon at once. No fault strikes.
    pub fn rush(seed: u64) -> Plan {
        Plan {
            nodes: 5,
            alone: None,
            replicas: 5,
            sale_groups: 1,
            sales: 1,
            rows: 20,
            standing: 1_000,
            workers: 0,
            rest_ms: 20,
            hold_ttl_s: 2,
            faults: Vec::new(),
            safety: Duration::from_secs(15),
            payers: 40,
            is_rush: true,
            theatre: false,
            ..Plan::draw(seed)
        }
        .with_prices()
    }

    /// Five nodes in three zones that repair the cluster by themselves, amid kills and partitions.
    pub fn repairs(seed: u64) -> Plan {
        use Kind::*;
        let faults = [
            KillNode,
            KillLeader,
            PowerCutOne,
            PartitionHalves,
            PartitionBridge,
            LeaderInMinority,
        ];
        Plan {
            nodes: 5,
            sale_groups: 3,
            times: Times {
                heartbeat: 40,
                election_min: 150,
                election_max: 250,
            },
            latency: (Duration::ZERO, Duration::from_millis(8)),
            workers: 4,
            safety: Duration::from_secs(20),
            between_ms: 4_000,
            repairs: true,
            ..Plan::focused(seed, &faults)
        }
    }

    /// Power cuts of all nodes at once under load, again and again, while syncs are slow: the plan
    /// that found acknowledged writes lost in openraft's default configuration. It stays.
    pub fn power_cuts(seed: u64) -> Plan {
        Plan {
            nodes: 3,
            alone: None,
            replicas: 3,
            sale_groups: 3,
            sales: 3,
            rows: 20,
            standing: 200,
            workers: 24,
            rest_ms: 20,
            disk: Faults {
                sync_ms: Some(10..25),
                ..Faults::default()
            },
            faults: vec![Kind::PowerCutAll],
            safety: Duration::from_secs(40),
            between_ms: 6_000,
            ..Plan::draw(seed)
        }
    }

    /// Three nodes under load, small snapshots, and nothing but these faults in quick succession.
    pub fn focused(seed: u64, faults: &[Kind]) -> Plan {
        let drawn = Plan::draw(seed);
        // Every other house is sold out most of the time.
        let (rows, standing) = match seed % 2 {
            0 => (20, 200),
            _ => (3, 12),
        };
        Plan {
            nodes: 3,
            alone: None,
            replicas: 3,
            rows,
            standing,
            call_timeout: drawn.call_timeout.min(Duration::from_millis(1_500)),
            workers: drawn.workers.max(10),
            rest_ms: drawn.rest_ms.min(120),
            keep_entries: drawn.keep_entries.min(20),
            snapshot_after_bytes: drawn.snapshot_after_bytes.min(16 << 10),
            faults: faults.to_vec(),
            safety: Duration::from_secs(30),
            between_ms: 2_000,
            rooms: 0,
            scarce: false,
            has_prices: false,
            ..drawn
        }
    }

    /// Nobody runs the rooms, and what only comes with an operator is not there either.
    pub fn without_operators(self) -> Plan {
        Plan {
            operators: false,
            ..self
        }
    }

    fn has_operators(&self) -> bool {
        self.operators && self.rooms > 0
    }

    /// Whether the key that signs passes changes while they are good.
    pub fn rotates_key(&self) -> bool {
        self.has_operators() && self.rotates_key
    }

    pub fn is_wary(&self) -> bool {
        self.has_operators() && self.wary
    }

    /// What has to come to pass besides the faults.
    pub fn deeds(&self) -> Vec<Deed> {
        use Deed::*;
        let mut deeds = Vec::new();
        if self.has_operators() {
            deeds.extend([Pause, Resume, Close, Reopen, Move, Remove]);
            let mut rooms = self.room_ids();
            if rooms.any(|sale| room::draw(self, sale).waits_for_beacon) {
                deeds.push(Beacon);
            }
        }
        if self.rotates_key() {
            deeds.extend([RotateKey, SecondKey]);
        }
        if self.is_wary() {
            deeds.extend([Suspect, Prove, Slow, Hoard]);
        }
        if self.is_scarce() {
            deeds.extend([PassOver, ComeFirst]);
        }
        if self.is_rush {
            deeds.extend([TakeOff, UseUp]);
        } else if self.has_payments() {
            deeds.extend(Deed::OF_MONEY);
        }
        if self.repairs {
            deeds.extend([GiveUp, TakeBack]);
        }
        if self.has_inventory {
            deeds.extend([SellPass, SellTrip, SellSlot, CloseSlot]);
        }
        if self.has_theatre() {
            deeds.extend(Deed::OF_TICKETS);
            deeds.extend(self.cancels_theatre.then_some(Sweep));
        }
        deeds
    }

    /// Whether parties at a waiting room come to find too little left.
    fn is_scarce(&self) -> bool {
        self.rooms > 0 && self.scarce && !self.is_wary()
    }

    fn in_its_house(self) -> Plan {
        let (rows, standing) = match self.is_scarce() {
            true => SCARCE,
            false => (self.rows, self.standing),
        };
        Plan {
            rows,
            standing,
            ..self
        }
    }

    pub fn standing(&self) -> u32 {
        match (self.is_wary(), self.has_payments()) {
            (true, _) => self.standing + WARY_STANDING,
            (false, true) => self.standing + PAYERS_STANDING,
            (false, false) => self.standing,
        }
    }

    /// Event ids.
    pub fn sale_ids(&self) -> impl Iterator<Item = u64> {
        (1..=self.sales).map(|sale| 4_700 + sale)
    }

    /// The group that carries this event's sale.
    pub fn group_of(&self, sale: u64) -> GroupId {
        let mut sales = self.sale_ids();
        let number = sales.position(|id| id == sale).unwrap_or(0);
        1 + number as GroupId % self.sale_groups
    }

    /// Events with a waiting room.
    pub fn room_ids(&self) -> impl Iterator<Item = u64> {
        self.sale_ids().take(self.rooms as usize)
    }

    /// Events with a price list.
    pub fn priced_ids(&self) -> impl Iterator<Item = u64> {
        let priced = if self.has_prices { usize::MAX } else { 0 };
        self.sale_ids().skip(self.rooms as usize).take(priced)
    }

    /// Whether there is a payment provider.
    pub fn has_payments(&self) -> bool {
        self.priced_ids().next().is_some()
    }

    pub fn has_theatre(&self) -> bool {
        self.theatre && self.has_payments()
    }

    /// Returns the ids of the events that ordinary buyers go to.
    pub fn shop_ids(&self) -> impl Iterator<Item = u64> {
        self.sale_ids()
            .chain(self.has_inventory.then_some(inventory::SALE))
    }

    /// Returns the ids of all events, the theatre's too.
    pub fn all_ids(&self) -> impl Iterator<Item = u64> {
        self.shop_ids().chain(self.has_theatre().then_some(THEATRE))
    }

    /// Nodes that the cluster begins with: 1 to this.
    pub fn founders(&self) -> u64 {
        match self.alone {
            Some(_) => 1,
            None => self.nodes,
        }
    }

    pub fn settings(&self, id: NodeId) -> Settings {
        let founders = (1..=self.founders()).map(|id| Founder {
            id,
            peer_address: peer_address(id),
            partner_address: partner_address(id),
            http_address: String::new(),
        });
        let is_founder = id <= self.founders();
        let site = if is_founder { WEST } else { EAST };
        let Times {
            heartbeat,
            election_min,
            election_max,
        } = self.times;
        Settings {
            cluster: cluster::Config {
                node_id: id,
                founders: founders.take_while(|_| is_founder).collect(),
                listen_address: peer_address(id),
                secret: SECRET.into(),
                sale_groups: self.sale_groups,
                replicas: self.replicas,
                zone: if self.repairs {
                    (id % 3).to_string()
                } else {
                    String::new()
                },
                site: if self.has_second_site() {
                    site.name.into()
                } else {
                    String::new()
                },
                repair_after_ms: if self.repairs { 1_000 } else { 0 },
                heartbeat_ms: heartbeat,
                election_min_ms: election_min,
                election_max_ms: election_max,
                // Runs are short: a disk that hangs is to be found out in them.
                sync_max_ms: election_max,
                keep_entries: self.keep_entries,
                snapshot_after_bytes: self.snapshot_after_bytes,
                entry_bytes_max: 32 << 10,
                digest_entries: self.digest_entries(),
                is_always_busy: self.seed % 3 == 2,
                log: cluster::log::Config {
                    segment_bytes: self.segment_bytes,
                    cache_bytes: self.cache_bytes,
                    ..cluster::log::Config::default()
                },
                ..cluster::Config::default()
            },
            partners: onsale_grpc::Config {
                risk: match self.is_wary() {
                    true => WARY,
                    false => onsale_grpc::Config::default().risk,
                },
                providers: match self.has_payments() {
                    true => Providers::from(&provider::config()),
                    false => Providers::default(),
                },
                ..onsale_grpc::Config::default()
            },
            sales: actors::Config {
                // Runs are short, and a sale is to move several times in one.
                move_keep_ms: 500,
                ..actors::Config::default()
            },
            partner_address: partner_address(id),
            faults: LogicFaults {
                panic_in_change: Some(PILL),
                passed_over: Some(odd_key(id)),
                ..LogicFaults::default()
            },
            ..Settings::default()
        }
    }

    /// Runs are short: where a replica is to be found out, replicas compare more often.
    fn digest_entries(&self) -> u64 {
        match self.faults.contains(&Kind::ReplicaDiffers) {
            true => DIGEST_ENTRIES,
            false => cluster::Config::default().digest_entries,
        }
    }

    /// The longest an undisturbed cluster may take to have leaders.
    pub fn election_limit(&self) -> Duration {
        Duration::from_millis(self.times.election_max * 6) + Duration::from_secs(2)
    }
}

fn draw_faults(seed: u64) -> Vec<Kind> {
    let mut rng = StdRng::seed_from_u64(seed ^ FAULTS_SEED);
    let mut drawn: Vec<Kind> = Vec::new();
    // One run in eight goes without any fault.
    if rng.random_range(0..8) == 0 {
        return drawn;
    }
    let enabled = rng.random_range(1..=FAULTS_MAX);
    while drawn.len() < enabled {
        let kind = Kind::ALL[rng.random_range(0..DRAWN)];
        // A run replaces one computer at most: three nodes can spare one.
        let replaced = drawn.iter().any(|kind| kind.needs_replacement());
        if kind.is_drawn() && !drawn.contains(&kind) && !(replaced && kind.needs_replacement()) {
            drawn.push(kind);
        }
    }
    let mut apart = StdRng::seed_from_u64(seed ^ LOGIC_SEED);
    for kind in DRAWN_APART {
        let takes_another = kind.takes_a_voter() && drawn.iter().any(|kind| kind.takes_a_voter());
        if apart.random_range(0..ONE_IN_APART) == 0 && !takes_another {
            drawn.push(kind);
        }
    }
    let mut folders = StdRng::seed_from_u64(seed ^ FOLDERS_SEED);
    if folders.random_range(0..3) == 0 {
        drawn.push(FOLDERS[folders.random_range(0..FOLDERS.len())]);
    }
    if folders.random_range(0..ONE_IN_APART) == 0 {
        drawn.push(Kind::DrainAndPromote);
    }
    drawn
}

pub fn peer_address(id: NodeId) -> String {
    format!("{}:{PEER_PORT}", name(id))
}

pub fn partner_address(id: NodeId) -> String {
    format!("{}:{PARTNER_PORT}", name(id))
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<_> = self.faults.iter().map(|kind| kind.name()).collect();
        write!(
            f,
            "seed {}: {} nodes{}, {} replicas, {} sale groups, {} sales of {} seats, {} buyers, {} % of calls in sessions, \
             {}{}{}{}election {}-{} ms, latency {}-{} ms, sync {:?} ms, snapshot after {} KiB, \
             {} s of faults: {}",
            self.seed,
            self.nodes,
            match self.alone {
                Some(alone) => format!(" after {} s with one", alone.as_secs()),
                None => String::new(),
            },
            self.replicas,
            self.sale_groups,
            self.sales,
            self.rows * 10 + self.standing() as usize,
            self.workers,
            self.sessions_percent,
            match self.rooms {
                0 => String::new(),
                rooms => format!(
                    "{rooms} waiting rooms{}{}{} for {} and company, ",
                    if self.operators {
                        " with an operator"
                    } else {
                        ""
                    },
                    if self.rotates_key() { ", two keys" } else { "" },
                    if self.is_wary() { ", wary" } else { "" },
                    self.visitors
                ),
            },
            match self.has_payments() {
                true => format!("prices and {} who pay at a provider, ", self.payers),
                false => String::new(),
            },
            match (self.has_theatre(), self.cancels_theatre) {
                (true, true) => "a theatre that cancels, ",
                (true, false) => "a theatre, ",
                (false, _) => "",
            },
            if self.has_inventory {
                "passes, trips and slots, "
            } else {
                ""
            },
            self.times.election_min,
            self.times.election_max,
            self.latency.0.as_millis(),
            self.latency.1.as_millis(),
            self.disk.sync_ms.clone().unwrap_or_default(),
            self.snapshot_after_bytes >> 10,
            self.safety.as_secs(),
            if names.is_empty() {
                "none".to_owned()
            } else {
                names.join(", ")
            },
        )
    }
}
