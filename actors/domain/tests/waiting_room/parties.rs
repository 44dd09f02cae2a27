//! Tests admission when few tickets remain. Parties are admitted in order and as a whole. One that is too large is
//! skipped, keeps its position, and can see how many tickets were left.
//!
//! `admit_up_to` admits parties, and `can_admit` says whether it could make progress with a number of tickets. A skipped
//! party's `passed_with` is the number that were left. The `evidence` and `lines` (one per visitor) are what the room
//! publishes so that anyone can verify its order.

use onsale_core::ids::{PartnerId, VisitorId};
use onsale_core::waiting_room::shuffle::{Mismatch, verify};
use onsale_core::waiting_room::{Arrival, QueueState, Refusal, WaitingRoom};

use crate::waiting_room::ordering::{LOBBY_MS, OPEN_MS, arrival, class_lane, open_lane, room, status};

/// Returns a room with parties of these sizes. They join after the shuffle, so visitor `n` has position `n`.
fn queue_of(parties: &[u8]) -> WaitingRoom {
    let mut room = room(&[open_lane(1)]);
    room.run_timers(OPEN_MS);
    for (visitor, party) in (0..).zip(parties) {
        join(&mut room, visitor, 0, *party).unwrap();
    }
    room
}

fn join(room: &mut WaitingRoom, visitor: u128, class: u8, party: u8) -> Result<u32, Refusal> {
    let arrival = Arrival { party, ..arrival(visitor, class) };
    room.join(&arrival, OPEN_MS).map(|joined| joined.number)
}

/// Admits up to `count` parties while `left` tickets remain, and returns their join numbers.
fn admit(room: &mut WaitingRoom, count: u64, left: u32) -> Vec<u32> {
    let mut numbers = Vec::new();
    let up_to = room.visitor_counts().released + count;
    room.admit_up_to(up_to, left, OPEN_MS, |number| numbers.push(number));
    numbers
}

/// Returns how many visitors are ahead of this one and, if it was skipped, how many tickets were left then.
fn waiting(room: &WaitingRoom, visitor: u128) -> (u32, Option<u8>) {
    let position = match status(room, visitor) {
        QueueState::Waiting { ahead, passed_with, .. } => Some((ahead, passed_with)),
        _ => None,
    };
    position.expect("the visitor is waiting")
}

#[test]
fn parties_are_admitted_whole_and_skipped_ones_keep_their_position() {
    let mut room = queue_of(&[4, 2, 3, 1, 4, 1]);
    assert_eq!(admit(&mut room, 2, 2), [1, 3]);
    assert_eq!(waiting(&room, 0), (0, Some(2)), "skipped with 2 left");
    assert_eq!(waiting(&room, 2), (1, Some(2)));
    assert_eq!(waiting(&room, 4), (2, None), "not reached yet");
    assert_eq!(waiting(&room, 5), (3, None));
    // Once enough tickets are available, the earliest skipped party goes first.
    assert_eq!(admit(&mut room, 1, 4), [0]);
    assert_eq!(admit(&mut room, 9, 3), [2, 5]);
    assert_eq!(waiting(&room, 4), (0, Some(3)));
    assert_eq!(admit(&mut room, 9, 0), [0_u32; 0]);
    assert!(!room.can_admit(0) && !room.can_admit(3) && room.can_admit(4));
    assert_eq!(admit(&mut room, 9, 4), [4]);
    assert!(!room.can_admit(100));
    assert_eq!(verify(&room.evidence(), &room.evidence_entries()), Ok(()));
}

#[test]
fn oversized_party_is_refused_and_size_zero_counts_as_one() {
    let mut room = queue_of(&[]);
    let left = 4;
    let refused = Err(Refusal::PassSpent { left });
    assert_eq!(join(&mut room, 1, 0, 5), refused);
    assert_eq!(join(&mut room, 1, 0, 0), Ok(0));
    assert_eq!(room.status(VisitorId(1), PartnerId(1)).unwrap().party, 1);
}

#[test]
fn skipped_parties_can_leave_be_removed_and_be_restored() {
    let mut room = queue_of(&[4, 4, 4, 4, 1, 2]);
    assert_eq!(admit(&mut room, 1, 1), [4]);
    room.leave(VisitorId(1), PartnerId(1), OPEN_MS).unwrap();
    room.remove(VisitorId(2), None, 7, OPEN_MS).unwrap();
    assert_eq!(waiting(&room, 3), (1, Some(1)));
    assert_eq!(waiting(&room, 5), (2, None));
    let mut restored = WaitingRoom::restore(9, room.export(), None).unwrap();
    assert_eq!(restored.export(), room.export());
    for room in [&mut room, &mut restored] {
        assert_eq!(waiting(room, 5), (2, None));
        assert_eq!(admit(room, 9, 4), [0, 3, 5]);
        assert_eq!(verify(&room.evidence(), &room.evidence_entries()), Ok(()));
    }
}

#[test]
fn lane_whose_parties_do_not_fit_does_not_block_other_lanes() {
    let mut room = room(&[class_lane(1, 9), open_lane(1)]);
    room.run_timers(OPEN_MS);
    for visitor in 0..20 {
        let (class, party) = if visitor % 2 == 0 { (1, 4) } else { (0, 1) };
        join(&mut room, visitor, class, party).unwrap();
    }
    let others: Vec<u32> = (0..10).map(|at| at * 2 + 1).collect();
    assert_eq!(admit(&mut room, 99, 3), others);
    let members: Vec<u32> = (0..10).map(|at| at * 2).collect();
    assert_eq!(admit(&mut room, 99, 4), members);
}

#[test]
fn evidence_of_an_unjustified_skip_fails_verification() {
    let mut room = queue_of(&[4, 2, 1]);
    assert_eq!(admit(&mut room, 1, 3), [1]);
    let evidence = room.evidence();
    let lines = room.evidence_entries();
    assert_eq!(verify(&evidence, &lines), Ok(()));
    let mut forged = lines.clone();
    forged[0].passed_with = Some(4);
    let number = 0;
    let passed_over = Err(Mismatch::PassedOver { number });
    assert_eq!(verify(&evidence, &forged), passed_over);
    let mut forged = lines.clone();
    forged[0].passed_with = None;
    let overtaken = Err(Mismatch::Overtaken { number: 1 });
    assert_eq!(verify(&evidence, &forged), overtaken);
}

#[test]
fn long_queue_of_large_parties_is_skipped_in_batches() {
    let mut room = queue_of(&vec![4; 10_000]);
    join(&mut room, 20_000, 0, 1).unwrap();
    // One admission skips at most 4,096 parties, so the third reaches the party of one.
    assert_eq!(admit(&mut room, 1, 1), [0_u32; 0]);
    assert_eq!(waiting(&room, 4_095), (4_095, Some(1)));
    assert_eq!(waiting(&room, 4_096), (4_096, None));
    assert!(room.can_admit(1));
    assert_eq!(admit(&mut room, 1, 1), [0_u32; 0]);
    assert_eq!(admit(&mut room, 1, 1), [10_000]);
    assert!(!room.can_admit(3));
    assert_eq!(admit(&mut room, 2, 4), [0, 1]);
}

#[test]
fn lobby_root_commits_to_party_sizes() {
    let mut room = room(&[open_lane(1)]);
    for visitor in 0..500_u128 {
        let arrival = Arrival { party: 1 + (visitor % 4) as u8, ..arrival(visitor, 0) };
        room.join(&arrival, LOBBY_MS).unwrap();
    }
    room.run_timers(OPEN_MS);
    assert_eq!(admit(&mut room, 999, 2).len(), 250);
    assert_eq!(admit(&mut room, 999, 3).len(), 125);
    let (evidence, lines) = (room.evidence(), room.evidence_entries());
    assert_eq!(verify(&evidence, &lines), Ok(()));
    let mut forged = lines.clone();
    forged[3].party = 3;
    assert_eq!(verify(&evidence, &forged), Err(Mismatch::Root));
}
