//! Adds the waiting room to the state hash.
//!
//! `onsale_core::waiting_room::state` describes the fields. Small ones are packed into one word, and an optional value
//! sets an extra bit so that `None` differs from 0.

use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::state::{PassState, RoomState};
use onsale_core::waiting_room::{LaneRules, Plan, Reason, Removal, TokenUsageState, VisitorState};

use super::{WordHasher, hash_all, hash_bytes};

pub(super) fn hash_room(room: &RoomState, words: &mut WordHasher) {
    let RoomState {
        plan,
        phase,
        is_paused,
        is_closed,
        own_keys,
        beacon,
        lobby_len,
        visitors,
        credits,
        removals,
        released: admitted,
        passes,
        outside: token_usage,
    } = room;
    hash_plan(plan, words);
    let flags = u64::from(*own_keys) << 2 | u64::from(*is_closed) << 1 | u64::from(*is_paused);
    words.add_all(&[*phase as u64, flags, u64::from(*lobby_len)]);
    hash_bytes(beacon.as_ref().map_or(&[], |beacon| beacon.as_slice()), words);
    words.add(visitors.len() as u64);
    for visitor in visitors.iter() {
        let VisitorState { visitor, partner, joined_s, lane, phase, party, passed_with } = visitor;
        words.add_id(visitor.0);
        words.add(u64::from(partner.0) << 32 | u64::from(joined_s));
        let party_bits = u64::from(party) << 8 | u64::from(passed_with);
        words.add(party_bits << 16 | u64::from(lane) << 8 | phase as u64);
    }
    hash_all(credits, words, |credit, words| words.add(*credit as u64));
    hash_all(removals, words, |removal, words| {
        let Removal { number, at_ms, reason } = removal;
        words.add(u64::from(*number));
        words.add(*at_ms);
        words.add(match reason {
            Reason::Left => 0,
            Reason::Rule(rule) => 1 << 32 | u64::from(*rule),
        });
    });
    hash_all(admitted, words, |number, words| words.add(u64::from(*number)));
    hash_all(passes, words, |pass, words| {
        let PassState { number, ends_ms, spent } = pass;
        words.add(u64::from(*number) << 16 | u64::from(*spent));
        words.add(*ends_ms);
    });
    hash_all(token_usage, words, |taken, words| {
        let TokenUsageState { partner, visitor, ends_ms, taken } = taken;
        words.add(u64::from(partner.0) << 16 | u64::from(*taken));
        words.add_id(visitor.0);
        words.add(*ends_ms);
    });
}

fn hash_plan(plan: &Plan, words: &mut WordHasher) {
    let Plan { lobby_at_ms, open_at_ms, seed, waits_for_beacon, pass_ttl_ms, pass_tickets, ceilings: limits, lanes } =
        plan;
    words.add(*lobby_at_ms);
    words.add(*open_at_ms);
    hash_bytes(&seed.0, words);
    words.add(u64::from(*waits_for_beacon));
    words.add(u64::from(*pass_ttl_ms) << 16 | u64::from(*pass_tickets));
    let AdmissionLimits { per_minute, max_active: checking_out, hold_ms } = limits;
    for ceiling in [per_minute, checking_out, &Some(*hold_ms)] {
        words.add(ceiling.map_or(0, |ceiling| 1 << 32 | u64::from(ceiling)));
    }
    hash_all(lanes, words, |lane, words| {
        let LaneRules { channel, class, weight } = lane;
        words.add(channel.map_or(0, |channel| 1 << 16 | u64::from(channel.0)));
        words.add(class.map_or(0, |class| 1 << 8 | u64::from(class)));
        words.add(u64::from(*weight));
    });
}
