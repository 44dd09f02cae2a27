//! Converts a waiting room to and from its stored messages (`onsale.log.v1.RoomPlan` and `RoomContents`).
//!
//! Some stored names need explaining:
//!
//! - `beacon`: a public random value that is mixed into the shuffle.
//! - `max_active`: the limit on admitted visitors who have not held seats yet.
//! - `own_keys`: whether visitor IDs are scoped to their partner.
//! - `credits`: each lane's balance in the weighted round robin.
//! - `released`: the join numbers of the admitted visitors, in order.
//! - `outside`: the tickets taken with tokens from a partner's own waiting room.
//! - `passed_with`: the tickets that were left when a party was skipped as too large.

use bytes::{BufMut as _, Bytes};
use onsale_core::ids::{ChannelId, PartnerId, VisitorId};
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::state::{PassState, RoomState};
use onsale_core::waiting_room::{
    LaneRules, Plan, Reason, Removal, RoomPhase, TokenUsageState, VisitorList, VisitorPhase, VisitorState,
};
use onsale_log::v1 as log;

use super::FieldReader;
use super::snapshot::{pack, unpack};

pub(crate) fn plan_to_proto(plan: &Plan) -> log::RoomPlan {
    let Plan { lobby_at_ms, open_at_ms, seed, waits_for_beacon, pass_ttl_ms, pass_tickets, ceilings, lanes } = plan;
    let AdmissionLimits { per_minute, max_active, hold_ms } = *ceilings;
    let lanes = lanes.iter().map(|lane| {
        let LaneRules { channel, class, weight } = *lane;
        log::RoomLane {
            channel: channel.map(|channel| channel.0.into()),
            class: class.map(u32::from),
            weight: weight.into(),
        }
    });
    log::RoomPlan {
        lobby_at_ms: *lobby_at_ms,
        open_at_ms: *open_at_ms,
        seed: seed.0.to_vec().into(),
        waits_for_beacon: *waits_for_beacon,
        pass_ttl_ms: *pass_ttl_ms,
        pass_tickets: u32::from(*pass_tickets),
        lanes: lanes.collect(),
        ceilings: Some(log::RoomCeilings { per_minute, max_active, hold_ms }),
    }
}

/// Returns `None` if a number is out of range or the seed has the wrong length.
pub(crate) fn plan_from_proto(plan: &log::RoomPlan) -> Option<Plan> {
    let log::RoomPlan { lobby_at_ms, open_at_ms, seed, waits_for_beacon, pass_ttl_ms, pass_tickets, lanes, ceilings } =
        plan;
    let log::RoomCeilings { per_minute, max_active, hold_ms } = *ceilings.as_ref()?;
    let lane = |lane: &log::RoomLane| {
        let log::RoomLane { channel, class, weight } = *lane;
        Some(LaneRules {
            channel: channel.map(u16::try_from).transpose().ok()?.map(ChannelId),
            class: class.map(u8::try_from).transpose().ok()?,
            weight: weight.try_into().ok()?,
        })
    };
    Some(Plan {
        lobby_at_ms: *lobby_at_ms,
        open_at_ms: *open_at_ms,
        seed: Seed(seed.as_ref().try_into().ok()?),
        waits_for_beacon: *waits_for_beacon,
        pass_ttl_ms: *pass_ttl_ms,
        pass_tickets: u16::try_from(*pass_tickets).ok()?,
        ceilings: AdmissionLimits { per_minute, max_active, hold_ms },
        lanes: lanes.iter().map(lane).collect::<Option<_>>()?,
    })
}

pub(super) fn to_proto(room: &RoomState) -> log::RoomContents {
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
        released,
        passes,
        outside,
    } = room;
    log::RoomContents {
        plan: Some(plan_to_proto(plan)),
        phase: match phase {
            RoomPhase::Gathering => 0,
            RoomPhase::AwaitsBeacon => 1,
            RoomPhase::Open => 2,
        },
        paused: *is_paused,
        closed: *is_closed,
        own_keys: *own_keys,
        beacon: beacon.map_or_else(Vec::new, Vec::from).into(),
        lobby_len: *lobby_len,
        visitors: pack_visitors(visitors),
        credits: pack(credits, |credit, out| out.put_i64_le(*credit)),
        removals: pack(removals, put_removal),
        released: pack(released, |number, out| out.put_u32_le(*number)),
        passes: pack(passes, put_pass),
        outside: pack(outside, put_token_usage),
    }
}

/// Returns `None` if a field is malformed. The sale checks that the fields are consistent.
pub(super) fn from_proto(room: &log::RoomContents) -> Option<RoomState> {
    let log::RoomContents {
        plan,
        phase,
        paused,
        beacon,
        lobby_len,
        visitors,
        credits,
        removals,
        released,
        passes,
        closed,
        outside,
        own_keys,
    } = room;
    Some(RoomState {
        plan: plan_from_proto(plan.as_ref()?)?,
        phase: match phase {
            0 => RoomPhase::Gathering,
            1 => RoomPhase::AwaitsBeacon,
            2 => RoomPhase::Open,
            _ => return None,
        },
        is_paused: *paused,
        is_closed: *closed,
        own_keys: *own_keys,
        beacon: if beacon.is_empty() { None } else { Some(beacon.as_ref().try_into().ok()?) },
        lobby_len: *lobby_len,
        visitors: unpack(visitors, read_visitor)?.into_iter().collect(),
        credits: unpack(credits, |fields| fields.u64().map(|bits| bits as i64))?,
        removals: unpack(removals, read_removal)?,
        released: unpack(released, |fields| fields.u32())?,
        passes: unpack(passes, read_pass)?,
        outside: unpack(outside, read_token_usage)?,
    })
}

fn pack_visitors(visitors: &VisitorList) -> Bytes {
    let mut out = Vec::with_capacity(visitors.len() * VISITOR_LEN);
    for visitor in visitors.iter() {
        put_visitor(&visitor, &mut out);
    }
    out.into()
}

const VISITOR_LEN: usize = 28;

fn put_visitor(visitor: &VisitorState, out: &mut Vec<u8>) {
    let VisitorState { visitor, partner, joined_s, lane, phase, party, passed_with } = visitor;
    out.put_u128(visitor.0);
    out.put_u32_le(partner.0);
    out.put_u32_le(*joined_s);
    out.push(*lane);
    out.push(match phase {
        VisitorPhase::Waiting => 0,
        VisitorPhase::Admitted => 1,
        VisitorPhase::Served => 2,
        VisitorPhase::Expired => 3,
        VisitorPhase::Left => 4,
        VisitorPhase::Removed => 5,
    });
    out.extend_from_slice(&[*party, *passed_with]);
}

fn read_visitor(fields: &mut FieldReader<'_>) -> Option<VisitorState> {
    Some(VisitorState {
        visitor: VisitorId(fields.id()?),
        partner: PartnerId(fields.u32()?),
        joined_s: fields.u32()?,
        lane: fields.u8()?,
        phase: match fields.u8()? {
            0 => VisitorPhase::Waiting,
            1 => VisitorPhase::Admitted,
            2 => VisitorPhase::Served,
            3 => VisitorPhase::Expired,
            4 => VisitorPhase::Left,
            5 => VisitorPhase::Removed,
            _ => return None,
        },
        party: fields.u8()?,
        passed_with: fields.u8()?,
    })
}

fn put_removal(removal: &Removal, out: &mut Vec<u8>) {
    let Removal { number, at_ms, reason } = removal;
    let (by_rule, rule) = match reason {
        Reason::Left => (0, 0),
        Reason::Rule(rule) => (1, *rule),
    };
    out.put_u32_le(*number);
    out.put_u64_le(*at_ms);
    out.push(by_rule);
    out.put_u32_le(rule);
}

fn read_removal(fields: &mut FieldReader<'_>) -> Option<Removal> {
    let (number, at_ms) = (fields.u32()?, fields.u64()?);
    let reason = match (fields.u8()?, fields.u32()?) {
        (0, 0) => Reason::Left,
        (1, rule) => Reason::Rule(rule),
        _ => return None,
    };
    Some(Removal { number, at_ms, reason })
}

fn put_pass(pass: &PassState, out: &mut Vec<u8>) {
    let PassState { number, ends_ms, spent } = pass;
    out.put_u32_le(*number);
    out.put_u64_le(*ends_ms);
    out.put_u16_le(*spent);
}

fn put_token_usage(state: &TokenUsageState, out: &mut Vec<u8>) {
    let TokenUsageState { partner, visitor, ends_ms, taken } = state;
    out.put_u32_le(partner.0);
    out.put_u128(visitor.0);
    out.put_u64_le(*ends_ms);
    out.put_u16_le(*taken);
}

fn read_token_usage(fields: &mut FieldReader<'_>) -> Option<TokenUsageState> {
    Some(TokenUsageState {
        partner: PartnerId(fields.u32()?),
        visitor: VisitorId(fields.id()?),
        ends_ms: fields.u64()?,
        taken: fields.u16()?,
    })
}

fn read_pass(fields: &mut FieldReader<'_>) -> Option<PassState> {
    Some(PassState { number: fields.u32()?, ends_ms: fields.u64()?, spent: fields.u16()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state() -> RoomState {
        let visitor = |number: u32, phase| VisitorState {
            visitor: VisitorId(1 << 100 | u128::from(number)),
            partner: PartnerId(7),
            joined_s: 60 + number,
            lane: 1,
            phase,
            party: 4,
            passed_with: number as u8 % 4,
        };
        let phases = [
            VisitorPhase::Waiting,
            VisitorPhase::Admitted,
            VisitorPhase::Served,
            VisitorPhase::Expired,
            VisitorPhase::Left,
            VisitorPhase::Removed,
        ];
        let removal = |number, reason| Removal { number, at_ms: 5, reason };
        RoomState {
            plan: Plan {
                lobby_at_ms: 1,
                open_at_ms: 2,
                seed: Seed([8; 32]),
                waits_for_beacon: true,
                pass_ttl_ms: 3,
                pass_tickets: 4,
                ceilings: AdmissionLimits { per_minute: Some(0), max_active: None, hold_ms: 250 },
                lanes: vec![
                    LaneRules { channel: Some(ChannelId(9)), class: Some(2), weight: 5 },
                    LaneRules { channel: None, class: None, weight: 1 },
                ],
            },
            phase: RoomPhase::Open,
            is_paused: true,
            is_closed: false,
            own_keys: true,
            beacon: Some([6; 32]),
            lobby_len: 4,
            visitors: (0..).zip(phases).map(|(n, phase)| visitor(n, phase)).collect(),
            credits: vec![-7, i64::MAX],
            removals: vec![removal(4, Reason::Left), removal(5, Reason::Rule(u32::MAX))],
            released: vec![3, 1, 2],
            passes: vec![PassState { number: 1, ends_ms: u64::MAX, spent: 3 }],
            outside: vec![TokenUsageState { partner: PartnerId(1), visitor: VisitorId(1 << 90), ends_ms: 9, taken: 2 }],
        }
    }

    #[test]
    fn room_round_trips() {
        let state = state();
        assert_eq!(from_proto(&to_proto(&state)), Some(state.clone()));
        let other = RoomState {
            phase: RoomPhase::AwaitsBeacon,
            is_paused: false,
            is_closed: true,
            own_keys: false,
            beacon: None,
            ..state
        };
        assert_eq!(from_proto(&to_proto(&other)), Some(other));
    }

    #[test]
    fn malformed_room_is_rejected() {
        let good = to_proto(&state());
        let rejects = |change: &dyn Fn(&mut log::RoomContents)| {
            let mut room = good.clone();
            change(&mut room);
            assert_eq!(from_proto(&room), None);
        };
        rejects(&|room| room.plan = None);
        rejects(&|room| room.phase = 3);
        rejects(&|room| room.beacon = vec![1; 31].into());
        rejects(&|room| room.visitors.truncate(room.visitors.len() - 1));
        rejects(&|room| room.released.truncate(3));
        rejects(&|room| room.passes.truncate(1));
        rejects(&|room| room.outside.truncate(1));
        let rejects_plan = |change: &dyn Fn(&mut log::RoomPlan)| {
            rejects(&|room| change(room.plan.as_mut().expect("a plan")));
        };
        rejects_plan(&|plan| plan.seed.truncate(31));
        rejects_plan(&|plan| plan.pass_tickets = 65_536);
        rejects_plan(&|plan| plan.lanes[0].channel = Some(65_536));
        rejects_plan(&|plan| plan.lanes[0].class = Some(256));
        rejects_plan(&|plan| plan.ceilings = None);
        rejects_plan(&|plan| plan.lanes[0].weight = 65_536);
    }
}
