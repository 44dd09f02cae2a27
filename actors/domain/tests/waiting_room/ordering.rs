//! Tests the order in which a waiting room admits visitors, and the evidence from which anyone can verify it.
//!
//! Visitors who join before the opening form the *lobby*, which is shuffled. Each *lane* is a separate queue with a
//! weighted share of admissions. An admitted visitor gets a *pass* for a limited number of tickets.

use onsale_core::ids::{ChannelId, PartnerId, VisitorId};
use onsale_core::rejection::PassFault;
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::{Evidence, EvidenceEntry, Mismatch, Seed, leaf, verify};
use onsale_core::waiting_room::state::RoomState;
use onsale_core::waiting_room::{
    Arrival, LANES_MAX, LaneRules, Plan, QueueState, Refusal, TOKEN_TTL_MAX_MS, Token, VisitorState, WaitingRoom,
    merkle,
};

pub(super) const LOBBY_MS: u64 = 1_000_000;
pub(super) const OPEN_MS: u64 = 1_600_000;
const PASS_TTL_MS: u32 = 600_000;

pub(super) fn open_lane(weight: u16) -> LaneRules {
    LaneRules { channel: None, class: None, weight }
}

pub(super) fn class_lane(class: u8, weight: u16) -> LaneRules {
    LaneRules { class: Some(class), ..open_lane(weight) }
}

fn plan(lanes: &[LaneRules]) -> Plan {
    Plan {
        lobby_at_ms: LOBBY_MS,
        open_at_ms: OPEN_MS,
        seed: Seed([7; 32]),
        waits_for_beacon: false,
        pass_ttl_ms: PASS_TTL_MS,
        pass_tickets: 4,
        ceilings: AdmissionLimits::default(),
        lanes: lanes.to_vec(),
    }
}

pub(super) fn room(lanes: &[LaneRules]) -> WaitingRoom {
    WaitingRoom::new(9, plan(lanes)).unwrap()
}

pub(super) fn arrival(visitor: u128, class: u8) -> Arrival {
    Arrival { visitor: VisitorId(visitor), partner: PartnerId(1), channel: ChannelId(1), class, party: 1 }
}

fn full_lobby(visitors: u128) -> WaitingRoom {
    let mut room = room(&[open_lane(1)]);
    for visitor in 0..visitors {
        room.join(&arrival(visitor, 0), LOBBY_MS).unwrap();
    }
    room
}

/// Admits visitors until `up_to` have been admitted in total, and returns the join numbers of the new ones.
pub(super) fn admit_up_to(room: &mut WaitingRoom, up_to: u64, now_ms: u64) -> Vec<u32> {
    let mut numbers = Vec::new();
    room.admit_up_to(up_to, u32::MAX, now_ms, |number| numbers.push(number));
    numbers
}

/// Checks a pass and then charges tickets to it, as the sale does.
pub(super) fn spend(room: &mut WaitingRoom, visitor: u128, tickets: u32) -> Result<(), Refusal> {
    room.check_pass(VisitorId(visitor), PartnerId(1), tickets)?;
    room.spend(VisitorId(visitor), PartnerId(1), tickets);
    Ok(())
}

pub(super) fn status(room: &WaitingRoom, visitor: u128) -> QueueState {
    room.status(VisitorId(visitor), PartnerId(1)).unwrap().turn
}

#[test]
fn lobby_opens_and_is_shuffled_by_log_time_alone() {
    let mut room = full_lobby(1_000);
    let early = room.join(&arrival(5_000, 0), LOBBY_MS - 1);
    let lobby_at_ms = LOBBY_MS;
    assert_eq!(early, Err(Refusal::LobbyNotOpen { lobby_at_ms }));
    assert_eq!(status(&room, 3), QueueState::Lobby);
    assert_eq!(room.next_event_ms(), Some(OPEN_MS));
    room.run_timers(OPEN_MS - 1);
    assert!(admit_up_to(&mut room, 5, OPEN_MS - 1).is_empty());
    room.run_timers(OPEN_MS);
    let late = room.join(&arrival(5_000, 0), OPEN_MS).unwrap();
    assert_eq!((late.number, late.is_new), (1_000, true));
    // The latecomer is behind the whole lobby. `ahead` counts the visitors in front in this lane, and `before`
    // estimates them across all lanes.
    let (place, ahead, before) = (1_000, 1_000, 1_000);
    let passed_with = None;
    assert_eq!(status(&room, 5_000), QueueState::Waiting { place, ahead, before, passed_with });
    let first = admit_up_to(&mut room, 1_000, OPEN_MS);
    assert_eq!(first.len(), 1_000);
    assert!(!first.is_sorted(), "the lobby was shuffled");
    assert_eq!(admit_up_to(&mut room, 2_000, OPEN_MS), [1_000]);
}

#[test]
fn joining_twice_keeps_the_first_position() {
    let mut room = full_lobby(10);
    let again = room.join(&arrival(3, 0), LOBBY_MS + 5).unwrap();
    assert_eq!((again.number, again.is_new), (3, false));
    let other_partner = Arrival { partner: PartnerId(2), ..arrival(3, 0) };
    let refused = room.join(&other_partner, LOBBY_MS + 5);
    assert_eq!(refused, Err(Refusal::ElsewhereAlready));
    let left = room.leave(VisitorId(3), PartnerId(2), LOBBY_MS + 5);
    assert_eq!(left, Err(Refusal::ElsewhereAlready));
    assert_eq!(room.visitor_counts().joined, 10);
}

#[test]
fn visitor_who_leaves_and_rejoins_gets_a_new_number() {
    let mut room = full_lobby(10);
    room.leave(VisitorId(3), PartnerId(1), LOBBY_MS + 1).unwrap();
    assert_eq!(status(&room, 3), QueueState::Left);
    let again = room.join(&arrival(3, 0), LOBBY_MS + 2).unwrap();
    assert_eq!((again.number, again.is_new), (10, true));
    room.run_timers(OPEN_MS);
    let all = admit_up_to(&mut room, 100, OPEN_MS);
    assert_eq!(all.len(), 10);
    assert!(!all.contains(&3) && all.contains(&10));
    let unknown = room.leave(VisitorId(77), PartnerId(1), OPEN_MS);
    assert_eq!(unknown, Err(Refusal::UnknownVisitor));
}

#[test]
fn removed_visitor_sees_the_reason_and_cannot_rejoin() {
    let mut room = full_lobby(10);
    room.remove(VisitorId(3), None, 42, LOBBY_MS + 1).unwrap();
    let refused = Err(Refusal::Removed { reason: 42 });
    assert_eq!(status(&room, 3), QueueState::Removed { reason: 42 });
    assert_eq!(room.join(&arrival(3, 0), LOBBY_MS + 2), refused.clone());
    room.run_timers(OPEN_MS);
    admit_up_to(&mut room, 100, OPEN_MS);
    assert_eq!(spend(&mut room, 3, 1), refused.map(|_| ()));
    spend(&mut room, 4, 1).unwrap();
    room.remove(VisitorId(4), None, 43, OPEN_MS).unwrap();
    let refused = Err(Refusal::Removed { reason: 43 });
    assert_eq!(spend(&mut room, 4, 1), refused);
    assert_eq!(room.visitor_counts().removed, 2);
}

#[test]
fn pass_is_limited_in_tickets_and_time() {
    let mut room = full_lobby(3);
    assert_eq!(spend(&mut room, 0, 1), Err(Refusal::NotAdmitted));
    room.run_timers(OPEN_MS);
    admit_up_to(&mut room, 3, OPEN_MS);
    spend(&mut room, 0, 3).unwrap();
    let refused = spend(&mut room, 0, 2);
    assert_eq!(refused, Err(Refusal::PassSpent { left: 1 }));
    room.credit_tickets(VisitorId(0), PartnerId(1), 3);
    // `active` counts the passes with no tickets charged, which is all three again.
    assert_eq!(room.visitor_counts().active, 3);
    spend(&mut room, 0, 4).unwrap();
    spend(&mut room, 1, 1).unwrap();
    assert_eq!(room.visitor_counts().active, 1);
    let end_ms = OPEN_MS + u64::from(PASS_TTL_MS);
    assert_eq!(room.next_event_ms(), Some(end_ms));
    room.run_timers(end_ms);
    assert_eq!(spend(&mut room, 1, 1), Err(Refusal::PassExpired));
    let statuses = [0, 1, 2].map(|visitor| status(&room, visitor));
    assert_eq!(statuses, [QueueState::Served, QueueState::Served, QueueState::Expired]);
    let counts = room.visitor_counts();
    assert_eq!((counts.served, counts.expired), (2, 1));
    assert_eq!(counts.active, 0);
}

#[test]
fn lanes_are_served_by_weight_and_gain_no_credit_while_empty() {
    let mut room = room(&[class_lane(1, 3), open_lane(1)]);
    for visitor in 0..400 {
        let class = u8::from(visitor % 2 == 0);
        room.join(&arrival(visitor, class), LOBBY_MS).unwrap();
    }
    room.run_timers(OPEN_MS);
    let is_member = |number: &&u32| number.is_multiple_of(2);
    let first = admit_up_to(&mut room, 100, OPEN_MS);
    assert_eq!(first.iter().filter(is_member).count(), 75);
    // The members' lane empties after 267 admissions. Members who join later still get only three in four.
    admit_up_to(&mut room, 300, OPEN_MS);
    for visitor in 1_000..1_100 {
        room.join(&arrival(visitor, 1), OPEN_MS).unwrap();
    }
    let next = admit_up_to(&mut room, 340, OPEN_MS);
    let members = next.iter().filter(|number| **number >= 400).count();
    assert_eq!(members, 30);
    room.set_weights(&[1, 1]).unwrap();
    let next = admit_up_to(&mut room, 380, OPEN_MS);
    let members = next.iter().filter(|number| **number >= 400).count();
    assert!((19..=21).contains(&members), "{members}");
    assert_eq!(room.set_weights(&[1]), Err(Refusal::PlanInvalid));
}

/// In a lane that gets one admission in ten, a visitor with 100 ahead must wait for 1,000 admissions.
#[test]
fn status_estimates_the_position_across_all_lanes() {
    let mut room = room(&[class_lane(1, 6), class_lane(2, 3), open_lane(1)]);
    for visitor in 0..3_000 {
        // 2,000 of class 1, 200 of class 2, 800 of none.
        let class = [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 0, 0, 0, 0][visitor as usize % 15];
        room.join(&arrival(visitor, class), LOBBY_MS).unwrap();
    }
    room.run_timers(OPEN_MS);
    // Check with three lanes occupied, then two, then one, including in the middle of a round.
    for admitted in [0, 41, 900, 2_500] {
        admit_up_to(&mut room, admitted, OPEN_MS);
        let statuses: Vec<QueueState> = (0..3_000).map(|visitor| status(&room, visitor)).collect();
        let next = admit_up_to(&mut room.clone(), 3_000, OPEN_MS);
        assert_eq!(next.len() as u64, 3_000 - admitted);
        let mut max_overtakers = 0;
        for (actual, number) in (0_u32..).zip(next) {
            let position = match statuses[number as usize] {
                QueueState::Waiting { ahead, before, .. } => Some((ahead, before)),
                _ => None,
            };
            let (ahead, before) = position.expect("the visitor was waiting");
            let error = before.abs_diff(actual);
            // The estimate may be off by one round, which is the sum of the weights.
            assert!(error <= 10, "{number}: estimated {before}, was {actual}");
            max_overtakers = max_overtakers.max(actual - ahead);
        }
        if admitted == 0 {
            assert_eq!(max_overtakers, 2_200, "everyone in the other lanes");
        }
    }
}

#[test]
fn admission_is_idempotent_and_can_be_paused() {
    let mut room = full_lobby(10);
    room.run_timers(OPEN_MS);
    assert_eq!(admit_up_to(&mut room, 4, OPEN_MS).len(), 4);
    assert!(admit_up_to(&mut room, 4, OPEN_MS).is_empty());
    room.set_paused(true);
    assert!(admit_up_to(&mut room, 9, OPEN_MS).is_empty());
    room.set_paused(false);
    assert_eq!(admit_up_to(&mut room, 6, OPEN_MS).len(), 2);
}

#[test]
fn the_opening_may_be_moved_until_the_lobby_has_closed() {
    let mut room = full_lobby(10);
    room.reschedule(LOBBY_MS, OPEN_MS + 1_000).unwrap();
    room.run_timers(OPEN_MS);
    assert!(!room.is_open());
    let backwards = room.reschedule(OPEN_MS, LOBBY_MS);
    assert_eq!(backwards, Err(Refusal::PlanInvalid));
    room.run_timers(OPEN_MS + 1_000);
    let late = room.reschedule(LOBBY_MS, OPEN_MS + 9_000);
    assert_eq!(late, Err(Refusal::LobbyClosed));
}

/// A restored replica must record the same join times as one that kept running.
#[test]
fn restored_room_matches_the_original_after_rescheduling() {
    let mut room = full_lobby(10);
    room.reschedule(LOBBY_MS + 7_000, OPEN_MS + 60_000).unwrap();
    let mut restored = WaitingRoom::restore(9, room.export(), None).unwrap();
    for room in [&mut room, &mut restored] {
        for (visitor, after_ms) in [(100, 8_000), (101, 8_500), (102, 30_000), (3, 31_000)] {
            room.join(&arrival(visitor, 0), LOBBY_MS + after_ms).unwrap();
        }
    }
    assert_eq!(restored.export(), room.export());
    let joined_s: Vec<u32> = room.export().visitors.iter().map(|v| v.joined_s).collect();
    // Join times count from the new lobby opening, 7 seconds later. Visitor 3 had already joined.
    assert_eq!(joined_s[10..], [1, 1, 23]);
}

/// A beacon is a public random value that is mixed into the shuffle after the lobby has closed.
#[test]
fn shuffle_waits_for_and_depends_on_the_beacon() {
    let with_beacon = |beacon: u8| {
        let waits_for_beacon = true;
        let plan = Plan { waits_for_beacon, ..plan(&[open_lane(1)]) };
        let mut room = WaitingRoom::new(9, plan).unwrap();
        for visitor in 0..100 {
            room.join(&arrival(visitor, 0), LOBBY_MS).unwrap();
        }
        let early = room.set_beacon([beacon; 32]);
        assert_eq!(early, Err(Refusal::NoBeaconAwaited));
        room.run_timers(OPEN_MS);
        assert!(admit_up_to(&mut room, 100, OPEN_MS).is_empty());
        // A visitor who joins while the beacon is awaited queues behind the lobby.
        room.join(&arrival(500, 0), OPEN_MS + 1).unwrap();
        room.set_beacon([beacon; 32]).unwrap();
        assert_eq!(verify(&room.evidence(), &room.evidence_entries()), Ok(()));
        admit_up_to(&mut room, 101, OPEN_MS + 2)
    };
    assert_ne!(with_beacon(1), with_beacon(2));
}

#[test]
fn invalid_plans_are_refused() {
    let invalid = |plan: Plan| assert_eq!(WaitingRoom::new(1, plan).err(), Some(Refusal::PlanInvalid));
    invalid(plan(&[]));
    invalid(plan(&[class_lane(1, 1)]));
    invalid(plan(&[open_lane(0)]));
    invalid(plan(&[open_lane(1); LANES_MAX + 1]));
    let good = plan(&[open_lane(1)]);
    invalid(Plan { pass_tickets: 0, ..good.clone() });
    invalid(Plan { pass_ttl_ms: 0, ..good.clone() });
    invalid(Plan { open_at_ms: LOBBY_MS - 1, ..good });
}

/// Returns an open room with three lanes, in which some visitors have left, been removed or been admitted.
fn busy_room() -> WaitingRoom {
    let mut room = room(&[class_lane(1, 5), class_lane(2, 2), open_lane(1)]);
    for visitor in 0..3_000_u128 {
        let class = (visitor % 5) as u8;
        room.join(&arrival(visitor, class), LOBBY_MS).unwrap();
    }
    (0..3_000).step_by(41).for_each(|visitor| {
        room.leave(VisitorId(visitor), PartnerId(1), LOBBY_MS).unwrap();
    });
    room.run_timers(OPEN_MS);
    admit_up_to(&mut room, 700, OPEN_MS);
    for visitor in 2_900..3_500_u128 {
        let class = (visitor % 5) as u8;
        room.join(&arrival(visitor, class), OPEN_MS + 5).unwrap();
    }
    (5..3_500).step_by(97).for_each(|visitor| {
        // Some have left already.
        let _ = room.remove(VisitorId(visitor), None, 3, OPEN_MS + 6);
    });
    admit_up_to(&mut room, 1_500, OPEN_MS + 7);
    room
}

#[test]
fn evidence_verifies_unless_it_is_altered() {
    let room = busy_room();
    let (evidence, entries) = (room.evidence(), room.evidence_entries());
    assert_eq!(verify(&evidence, &entries), Ok(()));
    let fails = |evidence: &Evidence, entries: &[EvidenceEntry]| assert!(verify(evidence, entries).is_err());
    // Alter the inputs of the shuffle.
    for byte in 0..32 {
        let mut forged = evidence.clone();
        forged.commitment[byte] ^= 1;
        fails(&forged, &entries);
        let mut forged = evidence.clone();
        forged.lobby_root[byte] ^= 0x80;
        fails(&forged, &entries);
        let mut seed = Seed([7; 32]);
        seed.0[byte] ^= 4;
        let mut forged = evidence.clone();
        forged.seed = Some(seed);
        fails(&forged, &entries);
    }
    let mut forged = evidence.clone();
    forged.beacon = Some([0; 32]);
    fails(&forged, &entries);
    let mut forged = evidence.clone();
    forged.lobby_len -= 1;
    fails(&forged, &entries);
    let hidden = Evidence { seed: None, ..evidence.clone() };
    assert_eq!(verify(&hidden, &entries), Err(Mismatch::SeedHidden));
    // Omit or duplicate a removal.
    for at in (0..evidence.removals.len()).step_by(3) {
        let mut forged = evidence.clone();
        forged.removals.remove(at);
        let number = evidence.removals[at].number as usize;
        // An omitted removal may go unnoticed only if that visitor was admitted (`released_as` is their admission
        // number), or no one behind them was.
        if entries[number].released_as.is_none() && verify(&forged, &entries).is_ok() {
            let lane = entries[number].lane;
            let behind = entries.iter().filter(|line| line.lane == lane && line.place > entries[number].place);
            assert!(behind.clone().all(|line| line.released_as.is_none()));
        }
        let mut forged = evidence.clone();
        forged.removals.push(evidence.removals[at]);
        fails(&forged, &entries);
    }
    // Alter one visitor. Only the IDs of the lobby are covered by the Merkle root.
    for at in (0..entries.len()).step_by(7) {
        let mut forged = entries.clone();
        forged[at].visitor.0 ^= 1;
        if (at as u64) < evidence.lobby_len {
            fails(&evidence, &forged);
        }
        let mut forged = entries.clone();
        forged[at].place ^= 1;
        fails(&evidence, &forged);
        let mut forged = entries.clone();
        forged[at].lane ^= 1;
        fails(&evidence, &forged);
    }
    // Claim that the last visitor of a lane was admitted ahead of the others.
    let mut forged = entries.clone();
    let lane = forged.iter().filter(|it| it.lane == 2);
    let visitor = lane.max_by_key(|it| it.place).unwrap().visitor;
    let last = forged.iter_mut().rfind(|it| it.visitor == visitor).unwrap();
    assert_eq!(last.released_as, None);
    last.released_as = Some(9_999);
    let result = verify(&evidence, &forged);
    assert!(matches!(result, Err(Mismatch::Overtaken { .. })));
}

#[test]
fn only_lobby_visitors_get_an_inclusion_proof() {
    let room = busy_room();
    let evidence = room.evidence();
    let entries = room.evidence_entries();
    for visitor in [1, 2, 1_500, 2_899] {
        let (number, path) = room.inclusion_proof(VisitorId(visitor), PartnerId(1)).unwrap();
        let lane = entries[number as usize].lane;
        let line = leaf(number, VisitorId(visitor), lane, 1);
        let (len, root) = (evidence.lobby_len, &evidence.lobby_root);
        let index = u64::from(number);
        assert!(merkle::is_included(line, index, len, &path, root));
        let forged = leaf(number, VisitorId(visitor ^ 1), lane, 1);
        assert!(!merkle::is_included(forged, index, len, &path, root));
    }
    // This visitor joined after the lobby closed.
    assert_eq!(room.inclusion_proof(VisitorId(3_400), PartnerId(1)), None);
}

/// Changes one visitor of a state.
fn edit(state: &mut RoomState, number: usize, change: impl Fn(&mut VisitorState)) {
    let mut visitors: Vec<VisitorState> = state.visitors.iter().collect();
    change(&mut visitors[number]);
    state.visitors = visitors.into_iter().collect();
}

#[test]
fn restore_refuses_an_inconsistent_state() {
    use onsale_core::waiting_room::state::RoomError;
    use onsale_core::waiting_room::{RoomPhase, VisitorPhase};
    let state = busy_room().export();
    assert!(WaitingRoom::restore(9, state.clone(), None).is_ok());
    let rejects = |change: &dyn Fn(&mut RoomState), error: RoomError| {
        let mut state = state.clone();
        change(&mut state);
        assert_eq!(WaitingRoom::restore(9, state, None).map(|_| ()), Err(error));
    };
    rejects(&|state| state.plan.lanes.clear(), RoomError::Plan);
    rejects(&|state| state.lobby_len = u32::MAX, RoomError::Lobby);
    rejects(&|state| state.phase = RoomPhase::Gathering, RoomError::Lobby);
    rejects(&|state| _ = state.credits.pop(), RoomError::Credits);
    let number = 17;
    rejects(&|state| edit(state, 17, |visitor| visitor.lane = 3), RoomError::Visitor { number });
    // The list of admissions must agree with the phases of the room and of each visitor.
    let number = state.released[0];
    let error = RoomError::Released { number };
    rejects(&|state| state.released.push(number), error);
    rejects(&|state| state.phase = RoomPhase::AwaitsBeacon, error);
    let is_waiting = |visitor: VisitorState| visitor.phase == VisitorPhase::Waiting;
    let number = state.visitors.iter().position(is_waiting).unwrap();
    let set = |phase| move |state: &mut RoomState| edit(state, number, |visitor| visitor.phase = phase);
    let error = RoomError::Released { number: number as u32 };
    rejects(&set(VisitorPhase::Served), error);
    // Each admitted visitor needs a pass, and passes must expire in the order of admission.
    let number = state.passes[3].number;
    let error = RoomError::Pass { number };
    rejects(&|state| _ = state.passes.remove(3), error);
    let number = state.released.iter().rfind(|number| state.passes.iter().any(|pass| pass.number == **number));
    let number = *number.unwrap();
    let ends_first = |state: &mut RoomState| {
        let pass = state.passes.iter_mut().find(|pass| pass.number == number);
        pass.unwrap().ends_ms = 1;
    };
    rejects(&ends_first, RoomError::Pass { number });
    // A removed visitor cannot still be waiting.
    let number = state.removals[0].number;
    let error = RoomError::Removal { number };
    rejects(&|state| edit(state, number as usize, |visitor| visitor.phase = VisitorPhase::Waiting), error);
}

#[test]
fn new_leader_resumes_at_the_full_rate_soon_after_the_opening() {
    let mut room = full_lobby(1_200);
    room.run_timers(OPEN_MS);
    assert_eq!(room.resume_rate(OPEN_MS), 0);
    for second in 0..3 {
        admit_up_to(&mut room, 400 * (second + 1), OPEN_MS + 1_000 * second);
    }
    assert_eq!(room.resume_rate(OPEN_MS + 3_000), 400_000);
    assert_eq!(room.resume_rate(OPEN_MS + 60_000), 0);
}

/// Each of 300 visitors asks for one ticket, and has a pass for four.
#[test]
fn party_sizes_count_once_most_visitors_have_kept_to_them() {
    for (buyers, tickets, unwanted) in [(149, 1, 0), (200, 1, 300), (200, 3, 100), (200, 4, 0)] {
        let mut room = full_lobby(300);
        room.run_timers(OPEN_MS);
        admit_up_to(&mut room, 300, OPEN_MS);
        for visitor in 0..buyers {
            spend(&mut room, visitor, tickets).unwrap();
        }
        assert_eq!(room.unwanted_tickets(OPEN_MS), unwanted);
        assert_eq!(room.unwanted_tickets(OPEN_MS + 120_000), 0, "nobody is choosing");
    }
}

/// The rate is in visitors per 1,000 seconds.
#[test]
fn the_recent_rate_is_that_of_the_last_half_minute() {
    let mut room = full_lobby(400);
    room.run_timers(OPEN_MS);
    assert_eq!(room.recent_rate(OPEN_MS), 0);
    room.admit_up_to(200, u32::MAX, OPEN_MS, |_| {});
    // 200 visitors in 30 seconds.
    assert_eq!(room.recent_rate(OPEN_MS), 6_666);
    for second in 1..=60 {
        room.admit_up_to(200 + second, u32::MAX, OPEN_MS + 1000 * second, |_| {});
    }
    assert_eq!(room.recent_rate(OPEN_MS + 60_000), 1_000);
    assert_eq!(room.recent_rate(OPEN_MS + 120_000), 0);
}

/// A token from a partner's own waiting room allows a fixed number of tickets until it expires, however often it is
/// presented. A restored room remembers how many were used.
#[test]
fn external_token_is_spent_once() {
    let mut room = room(&[open_lane(1)]);
    room.run_timers(OPEN_MS);
    let (visitor, partner) = (VisitorId(77), PartnerId(5));
    let token = Token { ends_ms: OPEN_MS + 60_000, tickets: 4 };
    let check =
        |room: &WaitingRoom, tickets, now_ms| room.check_external_token(visitor, partner, token, tickets, now_ms);
    assert_eq!(check(&room, 4, OPEN_MS), Ok(()));
    room.spend_external_token(visitor, partner, token, 3);
    let spent = Err(Refusal::PassSpent { left: 1 });
    assert_eq!(check(&room, 2, OPEN_MS), spent);
    let restored = WaitingRoom::restore(9, room.export(), None).unwrap();
    assert_eq!(check(&restored, 2, OPEN_MS), spent);
    assert_eq!(restored.export(), room.export());
    let other = room.check_external_token(visitor, PartnerId(6), token, 4, OPEN_MS);
    assert_eq!(other, Ok(()), "visitor IDs are scoped to their partner");
    room.credit_tickets(visitor, partner, 2);
    assert_eq!(check(&room, 3, OPEN_MS), Ok(()));
    let long_lived = Token { ends_ms: OPEN_MS + TOKEN_TTL_MAX_MS + 1, ..token };
    let refused = room.check_external_token(visitor, partner, long_lived, 1, OPEN_MS);
    let too_long = Err(Refusal::PassInvalid(PassFault::LivesTooLong));
    assert_eq!(refused, too_long);
    assert_eq!(room.next_event_ms(), Some(token.ends_ms));
    room.run_timers(token.ends_ms);
    assert_eq!(check(&room, 1, token.ends_ms), Err(Refusal::PassExpired));
    assert!(room.export().outside.is_empty(), "the token is evicted");
    let mut duplicated = restored.export();
    duplicated.outside.push(duplicated.outside[0]);
    let error = WaitingRoom::restore(9, duplicated, None).map(|_| ());
    assert_eq!(error, Err(onsale_core::waiting_room::state::RoomError::Outside));
}

/// Otherwise it would be unclear which of the two to credit when seats are released.
#[test]
fn visitor_cannot_use_both_a_pass_and_a_token() {
    let mut room = room(&[open_lane(1)]);
    let partner = PartnerId(1);
    let token = Token { ends_ms: OPEN_MS + 60_000, tickets: 4 };
    for visitor in [1, 2] {
        room.join(&arrival(visitor, 0), LOBBY_MS).unwrap();
    }
    room.run_timers(OPEN_MS);
    let by_token =
        |room: &WaitingRoom, visitor| room.check_external_token(VisitorId(visitor), partner, token, 1, OPEN_MS);
    assert_eq!(by_token(&room, 1), Ok(()), "the visitor has no pass yet");
    room.spend_external_token(VisitorId(1), partner, token, 4);
    room.admit_up_to(2, u32::MAX, OPEN_MS, |_| {});
    let by_pass = room.check_pass(VisitorId(1), partner, 4);
    let used = Err(Refusal::PassInvalid(PassFault::AnotherPassUsed));
    assert_eq!(by_pass, used);
    assert_eq!(by_token(&room, 2), used);
    assert_eq!(room.check_pass(VisitorId(2), partner, 4), Ok(()));
}
