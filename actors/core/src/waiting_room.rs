//! A sale's waiting room: the queue of visitors, and the *passes* that let admitted visitors hold tickets.
//!
//! Visitors who arrive before the sale opens wait in the *lobby*. At the opening, the lobby is shuffled with a seed
//! whose hash was published in advance (`shuffle`). Later visitors queue behind it in arrival order. The queue has
//! *lanes*, such as for a partner, members or wheelchair users, which are served by weight. The room knows nothing
//! about seats and has no clock: `pace` decides how many to *release* (admit), and that arrives as a command.
//!
//! A visitor takes 24 bytes, plus about 8 in the index and lane, so ten million fit on one node.
//!
//! ```text
//!   join ─► lobby ─(opening: shuffle)─► lanes ─ release by weight ─► pass ─ spend ─► served
//!             └────────── leave, remove: never without a reason ──────┘ └ time over ► expired
//! ```

mod external;
mod fairness;
mod index;
mod lane;
mod leaving;
mod members;
pub mod merkle;
pub mod options;
pub mod pace;
mod passes;
pub mod permutation;
mod position_set;
mod proof;
pub mod shuffle;
pub mod state;
mod status;
mod visitors;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use external::TokenUsage;
pub use external::{TOKEN_TTL_MAX_MS, Token, TokenUsageState};
pub use lane::LaneProgress;
use lane::{Lane, Next};
use merkle::Hash;
use pace::AdmissionLimits;
use passes::Pass;
use shuffle::Seed;
pub use status::{QueueState, Status};
use visitors::{Visitor, Visitors};
pub use visitors::{VisitorList, VisitorPhase, VisitorState};

#[cfg(feature = "bugs")]
use crate::bugs::{Bug, planted};
use crate::ids::{ChannelId, PartnerId, VisitorId};
use crate::rejection::PassFault;

pub const LANES_MAX: usize = 64;

/// The maximum number of visitors that one command skips, which bounds its run time. The next command continues.
const SKIPS_MAX: u32 = 4096;

/// A waiting room's settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// When visitors can start joining.
    pub lobby_at_ms: u64,
    /// When the lobby closes and admission starts.
    pub open_at_ms: u64,
    /// Chosen at random by the node that proposes the room, and secret until the lobby closes.
    pub seed: Seed,
    /// Whether admission waits for a public random value, which is mixed into the seed after the lobby closes.
    pub waits_for_beacon: bool,
    /// The lifetime of a pass, and the number of tickets that it covers.
    pub pass_ttl_ms: u32,
    pub pass_tickets: u16,
    pub ceilings: AdmissionLimits,
    /// A visitor joins the first lane that matches. At least one lane must match everyone.
    pub lanes: Vec<LaneRules>,
}

/// The visitors that a lane accepts, and its share of admissions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LaneRules {
    /// `None` matches any channel.
    pub channel: Option<ChannelId>,
    /// `None` matches any class.
    pub class: Option<u8>,
    /// Non-empty lanes are served in proportion to their weights. Must be at least 1.
    pub weight: u16,
}

/// A visitor's request to join.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    pub visitor: VisitorId,
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// A priority class that the partner vouches for; 0 is ordinary.
    pub class: u8,
    /// The number of tickets wanted, at least 1. The visitor is admitted only while that many are left.
    pub party: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The settings are invalid: see `is_valid`.
    PlanInvalid,
    LobbyNotOpen {
        lobby_at_ms: u64,
    },
    LobbyClosed,
    /// The room does not use a beacon, or is not waiting for it now.
    NoBeaconAwaited,
    UnknownVisitor,
    /// Visitors of several partners have the key, and no partner was specified.
    SeveralVisitors,
    /// The visitor already joined through another partner.
    ElsewhereAlready,
    Removed {
        reason: u32,
    },
    NotAdmitted,
    PassExpired,
    /// The request exceeds the tickets left on the pass.
    PassSpent {
        left: u16,
    },
    /// An external token lives too long, or the visitor mixes such a token with a pass from this room.
    PassInvalid(PassFault),
    Full,
    /// The room accepts no new visitors.
    Closed,
}

/// Why a visitor was taken out of the room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The visitor chose to leave.
    Left,
    /// An operator removed the visitor under the rule with this number.
    Rule(u32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Removal {
    /// The visitor's arrival number.
    pub number: u32,
    pub at_ms: u64,
    pub reason: Reason,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Joined {
    /// The visitor's arrival number across all lanes.
    pub number: u32,
    pub is_new: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoomPhase {
    /// Before the opening: visitors can join, but none is admitted.
    Gathering,
    /// The lobby has closed and waits for the beacon.
    AwaitsBeacon,
    Open,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VisitorCounts {
    /// All visitors who ever joined.
    pub joined: u64,
    pub waiting: u64,
    /// All visitors who were ever admitted.
    pub released: u64,
    /// Admitted visitors who have not used their pass yet.
    pub active: u64,
    /// Visitors who held tickets with their pass.
    pub served: u64,
    /// Visitors whose pass expired unused.
    pub expired: u64,
    pub left: u64,
    pub removed: u64,
}

#[derive(Clone, Debug)]
pub struct WaitingRoom {
    plan: Plan,
    phase: RoomPhase,
    is_paused: bool,
    is_closed: bool,
    visitors: Visitors,
    lanes: Vec<Lane>,
    /// The last lane is for the slow class, and the others outweigh it. `RoomOptions` stores this.
    has_appended_lane: bool,
    /// A Merkle tree over the visitors who joined before the lobby closed.
    tree: merkle::Tree,
    /// If set, the evidence lists aliases instead of visitor keys. `RoomOptions` stores it.
    alias_secret: Option<Hash>,
    /// The effective seed, once the lobby has been shuffled.
    shuffled_by: Option<Seed>,
    /// Mixed into the seed, so that the operator cannot predict the order.
    beacon: Option<Hash>,
    removals: Vec<Removal>,
    /// Visitors in `removals` who left after their pass had ended. They still count as served or expired.
    departed: BTreeSet<u32>,
    /// Visitor numbers in order of admission.
    admitted_visitors: Vec<u32>,
    /// The active passes, by visitor number.
    passes: BTreeMap<u32, Pass>,
    /// The expiry time and visitor number of each pass, in order of issue.
    expiries: VecDeque<(u64, u32)>,
    external: TokenUsage,
    visitor_counts: VisitorCounts,
}

impl WaitingRoom {
    pub fn new(hash_seed: u64, plan: Plan) -> Result<WaitingRoom, Refusal> {
        if !is_valid(&plan) {
            return Err(Refusal::PlanInvalid);
        }
        Ok(WaitingRoom {
            lanes: plan.lanes.iter().map(|rules| Lane::new(*rules)).collect(),
            has_appended_lane: false,
            visitors: Visitors::new(hash_seed),
            phase: RoomPhase::Gathering,
            is_paused: false,
            is_closed: false,
            tree: merkle::Tree::default(),
            alias_secret: None,
            shuffled_by: None,
            beacon: None,
            removals: Vec::new(),
            departed: BTreeSet::new(),
            admitted_visitors: Vec::new(),
            passes: BTreeMap::new(),
            expiries: VecDeque::new(),
            external: TokenUsage::default(),
            visitor_counts: VisitorCounts::default(),
            plan,
        })
    }

    /// Sets whether visitor keys are scoped to their partner, so that equal keys from two partners are two visitors.
    /// Call this before anyone joins.
    pub fn with_partner_scoped_keys(mut self, own_keys: bool) -> WaitingRoom {
        self.visitors.own_keys = own_keys;
        self
    }

    /// Returns an empty copy of this room with a stricter plan and visitor aliases. Fails once the lobby has closed.
    pub fn for_high_demand(&self, hash_seed: u64, alias_secret: Hash) -> Result<WaitingRoom, Refusal> {
        if self.phase != RoomPhase::Gathering {
            return Err(Refusal::LobbyClosed);
        }
        let plan = self.plan.for_high_demand();
        let mut room = WaitingRoom::new(hash_seed, plan)?.with_partner_scoped_keys(self.visitors.own_keys);
        room.alias_secret = Some(alias_secret);
        room.set_appended_lane(self.has_appended_lane);
        (room.is_paused, room.is_closed) = (self.is_paused, self.is_closed);
        Ok(room)
    }

    pub fn progress(&self) -> impl Iterator<Item = LaneProgress> {
        self.lanes.iter().map(Lane::progress)
    }

    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    pub fn visitor_counts(&self) -> VisitorCounts {
        self.visitor_counts
    }

    /// Returns the numbers of all admitted visitors, in order of admission.
    pub fn admitted_visitors(&self) -> &[u32] {
        &self.admitted_visitors
    }

    pub fn phase(&self) -> RoomPhase {
        self.phase
    }

    /// Returns each lane's rules and its number of waiting visitors.
    pub fn lanes(&self) -> impl Iterator<Item = (LaneRules, u64)> {
        let waiting = self.lanes.iter().map(|lane| u64::from(lane.waiting()));
        self.plan.lanes.iter().copied().zip(waiting)
    }

    pub fn is_open(&self) -> bool {
        self.phase == RoomPhase::Open
    }

    pub fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// Pauses or resumes admission. Existing passes stay valid.
    pub fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
    }

    pub fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Closes the room to new visitors, or reopens it. Waiting visitors are still admitted.
    pub fn set_closed(&mut self, is_closed: bool) {
        self.is_closed = is_closed;
    }

    pub fn set_ceilings(&mut self, ceilings: AdmissionLimits) {
        self.plan.ceilings = ceilings;
    }

    /// Reschedules the lobby and the opening, unless the lobby has closed. Waiting visitors stay.
    pub fn reschedule(&mut self, lobby_at_ms: u64, open_at_ms: u64) -> Result<(), Refusal> {
        if self.phase != RoomPhase::Gathering {
            return Err(Refusal::LobbyClosed);
        }
        if open_at_ms < lobby_at_ms {
            return Err(Refusal::PlanInvalid);
        }
        self.plan.lobby_at_ms = lobby_at_ms;
        self.plan.open_at_ms = open_at_ms;
        Ok(())
    }

    /// Sets the weight of each lane that the organiser listed.
    pub fn set_weights(&mut self, weights: &[u16]) -> Result<(), Refusal> {
        if weights.len() != self.listed_lanes() || weights.contains(&0) {
            return Err(Refusal::PlanInvalid);
        }
        for (rules, weight) in self.plan.lanes.iter_mut().zip(weights) {
            rules.weight = *weight;
        }
        self.set_appended_lane(self.has_appended_lane);
        Ok(())
    }

    /// Returns when the next timer is due: the opening, or the expiry of a pass.
    #[inline]
    pub fn next_event_ms(&self) -> Option<u64> {
        let opening = (self.phase == RoomPhase::Gathering).then_some(self.plan.open_at_ms);
        let end = self.expiries.front().map(|(ends_ms, _)| *ends_ms);
        let external = self.external.next_expiry_ms();
        [opening, end, external].into_iter().flatten().min()
    }

    /// Closes the lobby and expires passes if they are due. The sale calls this before applying a command.
    pub fn run_timers(&mut self, now_ms: u64) {
        if self.phase == RoomPhase::Gathering && now_ms >= self.plan.open_at_ms {
            self.lanes.iter_mut().for_each(Lane::close_lobby);
            if self.plan.waits_for_beacon {
                self.phase = RoomPhase::AwaitsBeacon;
            } else {
                self.open()
            }
        }
        self.external.expire(now_ms);
        while let Some((ends_ms, number)) = self.expiries.front().copied()
            && ends_ms <= now_ms
        {
            self.expiries.pop_front();
            self.end_pass(number);
            self.drop_stale_expiries();
        }
    }

    /// Sets the public random value and opens the room.
    pub fn set_beacon(&mut self, beacon: Hash) -> Result<(), Refusal> {
        if self.phase != RoomPhase::AwaitsBeacon {
            return Err(Refusal::NoBeaconAwaited);
        }
        self.beacon = Some(beacon);
        self.open();
        Ok(())
    }

    /// Adds a visitor. One who is already present keeps their position, and one who left rejoins at the back.
    pub fn join(&mut self, arrival: &Arrival, now_ms: u64) -> Result<Joined, Refusal> {
        if now_ms < self.plan.lobby_at_ms {
            return Err(Refusal::LobbyNotOpen { lobby_at_ms: self.plan.lobby_at_ms });
        }
        let previous = self.visitors.find(arrival.visitor, arrival.partner);
        if let Some((number, existing)) = previous {
            match existing.phase() {
                VisitorPhase::Removed => return Err(self.removal_of(number)),
                // In the next two cases the visitor has left, and joins again under a new number.
                VisitorPhase::Left => {}
                _ if self.departed.contains(&number) => {}
                _ if existing.partner != arrival.partner => return Err(Refusal::ElsewhereAlready),
                _ => return Ok(Joined { number, is_new: false }),
            }
        }
        if self.is_closed {
            return Err(Refusal::Closed);
        }
        // A party must fit on one pass.
        if u16::from(arrival.party) > self.plan.pass_tickets {
            return Err(Refusal::PassSpent { left: self.plan.pass_tickets });
        }
        let previous = previous.map(|(previous, _)| previous);
        let lane_index = self.lane_of(arrival).ok_or(Refusal::PlanInvalid)?;
        let lane = self.lanes.get_mut(lane_index).ok_or(Refusal::PlanInvalid)?;
        let number = self.visitors.next_number().ok_or(Refusal::Full)?;
        lane.add(number);
        let lane = lane_index as u8;
        let seconds = now_ms.saturating_sub(self.plan.lobby_at_ms).checked_div(1000);
        let joined_s = seconds.and_then(|seconds| u32::try_from(seconds).ok());
        let visitor = Visitor::new(arrival, lane);
        self.visitors.push(visitor, joined_s.unwrap_or(u32::MAX), previous);
        // Record lobby visitors in the Merkle tree, so that each can later verify having been in the shuffle.
        if self.phase == RoomPhase::Gathering {
            let listed = self.published_id(number, arrival.visitor);
            let leaf = shuffle::leaf(number, listed, lane, arrival.party.max(1));
            self.tree.push(leaf);
        }
        self.visitor_counts.joined = self.visitor_counts.joined.saturating_add(1);
        self.visitor_counts.waiting = self.visitor_counts.waiting.saturating_add(1);
        Ok(Joined { number, is_new: true })
    }

    pub fn can_admit(&self, tickets_left: u32) -> bool {
        tickets_left > 0 && self.lanes.iter().any(|lane| lane.may_admit(tickets_left))
    }

    /// Admits visitors until `up_to` have been admitted in total, or no waiting party fits in the `left` tickets. Calls
    /// `on_admit` for each. The target is cumulative, so repeating a call is harmless.
    pub fn admit_up_to(&mut self, up_to: u64, left: u32, now_ms: u64, mut on_admit: impl FnMut(u32)) {
        if self.phase != RoomPhase::Open || self.is_paused || left == 0 {
            return;
        }
        let mut skips = SKIPS_MAX;
        while self.visitor_counts.released < up_to {
            let Some(number) = self.next(left, &mut skips) else {
                return;
            };
            let ends_ms = now_ms.saturating_add(u64::from(self.plan.pass_ttl_ms));
            self.passes.insert(number, Pass { ends_ms, spent: 0 });
            self.expiries.push_back((ends_ms, number));
            self.visitors.set_phase(number, VisitorPhase::Admitted);
            self.admitted_visitors.push(number);
            self.visitor_counts.released = self.visitor_counts.released.saturating_add(1);
            self.visitor_counts.waiting = self.visitor_counts.waiting.saturating_sub(1);
            self.visitor_counts.active = self.visitor_counts.active.saturating_add(1);
            on_admit(number);
        }
    }

    /// Dequeues the next visitor, using smooth weighted round robin over the lanes that have an eligible one. Turns are
    /// spread evenly, and an idle lane saves none up.
    /// For example, lanes A and B with the weights 2 and 1 are served A, B, A.
    fn next(&mut self, left: u32, skips: &mut u32) -> Option<u32> {
        let mut total = 0_i64;
        let mut chosen: Option<(&mut Lane, Next)> = None;
        for lane in &mut self.lanes {
            let Some(next) = lane.find_next(left, &mut self.visitors, skips) else {
                continue;
            };
            // Each eligible lane gains its weight in credit. The one with the most is served, and is charged the total.
            total = total.saturating_add(lane.accrue_credit());
            chosen = match chosen {
                Some((best, best_next)) if best.credit() >= lane.credit() => Some((best, best_next)),
                _ => Some((lane, next)),
            };
        }
        let (lane, next) = chosen?;
        lane.charge_credit(total);
        lane.take(next);
        Some(next.number)
    }

    /// Shuffles the lobby, which fixes everyone's position.
    fn open(&mut self) {
        let seed = self.plan.seed.mixed_with(self.beacon.as_ref());
        // A deliberate bug for mutation tests.
        #[cfg(feature = "bugs")]
        let seed = if planted(Bug::SeedOfReplica) { seed.mixed_with(Some(&crate::bugs::draw())) } else { seed };
        for (number, lane) in (0_u8..).zip(&mut self.lanes) {
            lane.shuffle(&seed, number);
        }
        self.shuffled_by = Some(seed);
        self.phase = RoomPhase::Open;
    }

    fn lane_of(&self, arrival: &Arrival) -> Option<usize> {
        if self.has_appended_lane && arrival.class == options::SLOW_CLASS {
            return Some(self.listed_lanes());
        }
        self.plan.lanes.iter().position(|rules| {
            rules.channel.is_none_or(|channel| channel == arrival.channel)
                && rules.class.is_none_or(|class| class == arrival.class)
        })
    }

    fn removal_of(&self, number: u32) -> Refusal {
        let removal = self.removals.iter().rfind(|it| it.number == number);
        match removal.map(|removal| removal.reason) {
            Some(Reason::Rule(reason)) => Refusal::Removed { reason },
            Some(Reason::Left) | None => Refusal::UnknownVisitor,
        }
    }
}

fn is_valid(plan: &Plan) -> bool {
    let for_everybody = |rules: &LaneRules| rules.channel.is_none() && rules.class.is_none();
    plan.open_at_ms >= plan.lobby_at_ms
        && plan.lanes.len() <= LANES_MAX
        && plan.lanes.iter().all(|rules| rules.weight > 0)
        && plan.lanes.iter().any(for_everybody)
        && plan.pass_tickets > 0
        && plan.pass_ttl_ms > 0
}
