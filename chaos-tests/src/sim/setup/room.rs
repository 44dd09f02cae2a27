//! Derives the waiting rooms' settings and signing keys from the seed, and enables the rooms.

use std::sync::Arc;

use onsale_auth::pass::PassKey;
use onsale_core::ids::ChannelId;
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan as RoomPlan};
use onsale_domain::command::Command;
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_map::PassKey as StoredKey;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::{FIRST_NODE, STEP_TIMEOUT, retry, submit_opening};
use crate::sim::computer::START_MS;
use crate::sim::plan::Plan;
use crate::sim::shop::admission::PARTY_MAX;
use crate::sim::simulator::Simulator;

/// The lane for suspected bots is the first one, if the room has it.
pub(crate) const SLOW_LANE: u8 = 0;
/// The partner that sells, and its channel.
pub(crate) const SHOP: u16 = 1;
/// The partner that only brings visitors, and its channel.
pub(crate) const CLUB: u16 = 2;
const SEED_SALT: u64 = 0x726f_6f6d_7300_0001;

/// The priority class of suspected bots.
pub(crate) const SLOW_CLASS: u8 = 255;

/// Returns the map change that installs the first key for signing passes.
pub(crate) fn pass_key(seed: u64, now_ms: u64) -> Change {
    let mut rng = StdRng::seed_from_u64(seed ^ SEED_SALT);
    install_key(PassKey::new(rng.random(), START_MS + now_ms))
}

/// Returns the key that a rotation installs.
pub(crate) fn second_pass_key(seed: u64, made_at_ms: u64) -> PassKey {
    let mut rng = StdRng::seed_from_u64(seed ^ SEED_SALT ^ 1);
    PassKey::new(rng.random(), START_MS + made_at_ms)
}

/// Returns the map change that installs a key.
pub(crate) fn install_key(key: PassKey) -> Change {
    let PassKey { key_id, secret, public, made_at_ms } = key;
    let key = StoredKey { key_id, secret, public, made_at_ms };
    Change::PutPassKey(key.to_proto())
}

/// The keys with which partners sign their own tokens for a sale.
#[derive(Clone, Default)]
pub struct PartnerKeys {
    /// Set if the shop runs its own waiting room, whose tokens count as passes.
    pub own_room: Option<PassKey>,
    /// Set if the club's visitors need a token to join.
    pub enqueue: Option<PassKey>,
}

impl PartnerKeys {
    pub fn draw(plan: &Plan, sale: u64) -> PartnerKeys {
        if !plan.operators || !plan.room_ids().any(|id| id == sale) {
            return PartnerKeys::default();
        }
        let mut rng = StdRng::seed_from_u64(plan.seed ^ SEED_SALT ^ sale << 16);
        let mut key = || PassKey::new(rng.random(), START_MS);
        let (room_key, enqueue_key) = (key(), key());
        let (has_own_room, needs_token) = (rng.random_bool(0.5), rng.random_bool(0.5));
        PartnerKeys {
            // The hoarding bot needs these tokens to place holds.
            own_room: (has_own_room || plan.detects_bots()).then_some(room_key),
            enqueue: needs_token.then_some(enqueue_key),
        }
    }
}

/// Returns the map changes that make a sale trust its partners' keys.
pub(crate) fn trust_changes(plan: &Plan, sale: u64) -> impl Iterator<Item = Change> {
    let PartnerKeys { own_room, enqueue } = PartnerKeys::draw(plan, sale);
    let trusts = [(own_room, SHOP, log::TrustPurpose::Room), (enqueue, CLUB, log::TrustPurpose::Enqueue)];
    trusts.into_iter().filter_map(move |(key, partner, purpose)| {
        Some(Change::PutTrust(log::PutTrust {
            sale_id: sale,
            partner_id: partner.into(),
            public_key: key?.public.to_vec().into(),
            purpose: purpose.into(),
        }))
    })
}

/// Enables a sale's waiting room. Its lobby opens within two seconds, and admission starts during the fault phase.
pub(crate) fn enable(sim: &mut Simulator, plan: &Arc<Plan>, sale: u64) -> Result<(), String> {
    let mut room = draw(plan, sale);
    let now_ms = START_MS + sim.now.ms();
    room.lobby_at_ms += now_ms;
    room.open_at_ms += now_ms;
    retry(sim, "the room is enabled", |sim| {
        let room = room.clone();
        sim.run_on(FIRST_NODE, STEP_TIMEOUT, move |handle| async move {
            submit_opening(&handle, sale, Command::OpenRoom(Box::new(room))).await
        })
    })
}

/// Draws a room's settings. Its times are relative to when it is enabled.
pub fn draw(plan: &Plan, sale: u64) -> RoomPlan {
    let mut rng = StdRng::seed_from_u64(plan.seed ^ SEED_SALT ^ sale << 8);
    let lobby_at_ms = rng.random_range(0..2_000);
    let lobby_ms = rng.random_range(2_000..=plan.fault_phase.as_millis() as u64 / 2);
    let mut room = RoomPlan {
        lobby_at_ms,
        open_at_ms: lobby_at_ms + lobby_ms,
        seed: Seed(rng.random()),
        waits_for_beacon: false,
        pass_ttl_ms: rng.random_range(2_000..=15_000),
        pass_tickets: rng.random_range(PARTY_MAX..=6),
        ceilings: admission_limits(&mut rng),
        lanes: lanes(&mut rng),
    };
    // The beacon is a public random value for the shuffle. Only an operator can publish it.
    room.waits_for_beacon = plan.operators && rng.random_bool(0.4);
    if plan.detects_bots() {
        let slow = LaneRules { channel: None, class: Some(SLOW_CLASS), weight: 1 };
        room.lanes.insert(0, slow);
    }
    room
}

/// Draws optional limits on admissions per minute, and on visitors who are checking out at once.
fn admission_limits(rng: &mut StdRng) -> AdmissionLimits {
    AdmissionLimits {
        per_minute: rng.random_bool(0.3).then(|| rng.random_range(30..=600)),
        max_active: rng.random_bool(0.3).then(|| rng.random_range(1..=10)),
        ..AdmissionLimits::default()
    }
}

/// Returns a general lane, sometimes preceded by one for the club or for members.
fn lanes(rng: &mut StdRng) -> Vec<LaneRules> {
    // A lane takes the visitors of a channel or priority class, and gets a share of admissions by its weight.
    let lane = |channel, class, weight| LaneRules { channel, class, weight };
    let first = match rng.random_range(0..3) {
        0 => None,
        1 => Some(lane(Some(ChannelId(CLUB)), None, 2)),
        _ => Some(lane(None, Some(1), 3)),
    };
    first.into_iter().chain([lane(None, None, 1)]).collect()
}
