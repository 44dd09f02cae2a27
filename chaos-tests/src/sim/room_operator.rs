//! Simulates the operator of the waiting rooms, who pauses, closes and reschedules them, removes visitors, and
//! publishes the beacon (the public random value for the shuffle).
//!
//! Each room has one command in flight, which is retried with the same key. Between commands, any node that has applied
//! the last one must reflect it. `run` drives this module between ticks.

mod action;
mod check;
mod rotation;
mod state;

use std::sync::Arc;
use std::time::Duration;

use onsale_map::NodeId;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use rotation::Rotation;
use state::{Expected, RoomState};

use super::coverage::{Activity, Counts};
use super::plan::Plan;
use super::shop::Shop;
use super::simulator::Simulator;

const SEED: u64 = 0x6465_736b_7300_0000;
/// The first number of the operator's idempotency keys, distinct from those of the setup and the shop.
const KEYS: u64 = 1 << 41;
const CALL_TIMEOUT: Duration = Duration::from_secs(7);
const RETRY_DELAY: Duration = Duration::from_millis(200);
/// These actions are always possible, so the fault phase is extended until each has occurred.
const REQUIRED: [Activity; 5] =
    [Activity::Pause, Activity::Resume, Activity::Close, Activity::Reopen, Activity::Remove];

pub struct RoomOperator {
    rooms: Vec<RoomState>,
    rng: StdRng,
    shop: Shop,
    keys: u64,
    /// After this time, only required actions that have not occurred yet are started.
    until: Duration,
    /// Whether the operator only resumes and reopens rooms from now on.
    is_ending: bool,
    counts: Counts,
    /// The rotation of the key that signs passes, if the plan has one.
    rotation: Option<Rotation>,
}

impl RoomOperator {
    pub fn new(plan: &Arc<Plan>, shop: &Shop) -> RoomOperator {
        let rooms = plan.room_ids().filter(|_| plan.operators);
        RoomOperator {
            rooms: rooms.map(RoomState::new).collect(),
            rng: StdRng::seed_from_u64(plan.seed ^ SEED),
            shop: shop.clone(),
            keys: KEYS,
            until: Duration::MAX,
            is_ending: false,
            counts: Counts::default(),
            rotation: plan.rotates_key().then(|| Rotation::new(plan)),
        }
    }

    pub(crate) fn set_end(&mut self, until: Duration) {
        self.until = until;
    }

    /// Returns whether a required action or the key rotation has not occurred yet.
    pub(crate) fn has_missing_actions(&self) -> bool {
        let is_missing = |action: &Activity| self.counts.get(*action) == 0;
        let rotation = self.rotation.as_ref();
        !self.rooms.is_empty() && REQUIRED.iter().any(is_missing) || rotation.is_some_and(|rotation| !rotation.is_done)
    }

    pub fn counts(&self) -> &Counts {
        &self.counts
    }

    pub fn tick(&mut self, sim: &Simulator) {
        for slot in 0..self.rooms.len() {
            self.poll_check(sim, slot);
            self.poll_action(sim, slot);
            self.start_check(sim, slot);
            self.start_action(sim, slot);
        }
        self.rotate(sim);
    }

    /// Starts returning all rooms to their final state: neither paused nor closed.
    pub fn end(&mut self) {
        self.is_ending = true;
    }

    /// Returns a sale whose room has not reached its final state.
    pub(crate) fn unfinished(&self) -> Option<u64> {
        let is_done = |room: &&RoomState| {
            let expected = room.expected.as_ref();
            let needs_action = |expected: &Expected| expected.is_paused || expected.is_closed || expected.needs_beacon;
            room.pending.is_none() && expected.is_some_and(|expected| !needs_action(expected))
        };
        let room = self.rooms.iter().find(|room| !is_done(room));
        room.map(|room| room.sale)
    }

    fn random_node(&mut self, sim: &Simulator) -> Option<NodeId> {
        let up = sim.running_nodes();
        (!up.is_empty()).then(|| up[self.rng.random_range(0..up.len())])
    }
}
