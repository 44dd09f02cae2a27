//! Compares the waiting room with a naive reference model.

use std::collections::BTreeMap;

use onsale_core::ids::{PartnerId, VisitorId};
use onsale_core::waiting_room::shuffle::verify;
use onsale_core::waiting_room::{Arrival, Joined, QueueState, WaitingRoom};
use proptest::prelude::*;

use crate::waiting_room::ordering::{
    LOBBY_MS, OPEN_MS, admit_up_to, arrival, class_lane, open_lane, room, spend, status,
};

#[derive(Clone, Debug)]
enum Step {
    Join { visitor: u8, class: u8, party: u8 },
    Leave { visitor: u8 },
    Remove { visitor: u8 },
    Release { count: u8, left: u8 },
    Spend { visitor: u8, tickets: u8 },
    GiveBack { visitor: u8, tickets: u8 },
    Advance { seconds: u16 },
}

fn step() -> impl Strategy<Value = Step> {
    let visitor = 0..40_u8;
    prop_oneof![
        6 => (visitor.clone(), 0..3_u8, 1..6_u8)
            .prop_map(|(visitor, class, party)| Step::Join { visitor, class, party }),
        1 => visitor.clone().prop_map(|visitor| Step::Leave { visitor }),
        1 => visitor.clone().prop_map(|visitor| Step::Remove { visitor }),
        2 => (0..6_u8, 0..6_u8).prop_map(|(count, left)| Step::Release { count, left }),
        2 => (visitor.clone(), 0..6_u8)
            .prop_map(|(visitor, tickets)| Step::Spend { visitor, tickets }),
        1 => (visitor, 0..6_u8)
            .prop_map(|(visitor, tickets)| Step::GiveBack { visitor, tickets }),
        1 => (0..400_u16).prop_map(|seconds| Step::Advance { seconds }),
    ]
}

/// Tracks which visitors are waiting, and how many tickets each has.
#[derive(Default)]
struct Model {
    /// Each visitor's ID and whether they are still waiting, indexed by join number.
    visitors: Vec<(u128, bool)>,
    /// Party sizes, indexed by join number.
    parties: Vec<u8>,
    tickets: BTreeMap<u128, u16>,
}

impl Model {
    fn stop_waiting(&mut self, visitor: u128) {
        let entries = self.visitors.iter_mut().filter(|(id, _)| *id == visitor);
        entries.for_each(|(_, is_waiting)| *is_waiting = false);
    }
}

/// Checks that an exported and restored room behaves like the original.
fn check_restore(room: &WaitingRoom, now_ms: u64) -> Result<(), TestCaseError> {
    let state = room.export();
    let mut restored = WaitingRoom::restore(9, state.clone(), None).unwrap();
    prop_assert_eq!(&restored.export(), &state);
    prop_assert_eq!(restored.visitor_counts(), room.visitor_counts());
    prop_assert_eq!(restored.next_event_ms(), room.next_event_ms());
    prop_assert_eq!(restored.evidence(), room.evidence());
    let mut room = room.clone();
    for visitor in 0..45 {
        let visitor = VisitorId(visitor);
        prop_assert_eq!(restored.status(visitor, PartnerId(1)), room.status(visitor, PartnerId(1)));
    }
    for visitor in [7, 100, 101, 102] {
        let arrival = arrival(visitor, (visitor % 3) as u8);
        prop_assert_eq!(restored.join(&arrival, now_ms), room.join(&arrival, now_ms));
    }
    let later_ms = now_ms + OPEN_MS;
    for room in [&mut restored, &mut room] {
        room.run_timers(later_ms);
    }
    prop_assert_eq!(admit_up_to(&mut restored, 1_000, later_ms), admit_up_to(&mut room, 1_000, later_ms));
    prop_assert_eq!(restored.visitor_counts(), room.visitor_counts());
    Ok(())
}

proptest! {
    #[test]
    fn room_matches_the_model(steps in proptest::collection::vec(step(), 1..250)) {
        let mut room = room(&[class_lane(1, 3), class_lane(2, 2), open_lane(1)]);
        let mut now_ms = LOBBY_MS;
        let mut model = Model::default();
        for step in steps {
            match step {
                Step::Join { visitor, class, party } => {
                    let visitor = u128::from(visitor);
                    let arrival = Arrival { party, ..arrival(visitor, class) };
                    if let Ok(Joined { number, is_new: true }) = room.join(&arrival, now_ms) {
                        model.parties.push(party);
                        prop_assert_eq!(number as usize, model.visitors.len());
                        prop_assert!(model.visitors.iter().all(|entry| *entry != (visitor, true)));
                        model.visitors.push((visitor, true));
                    }
                }
                Step::Leave { visitor } => {
                    if room.leave(VisitorId(visitor.into()), PartnerId(1), now_ms).is_ok() {
                        model.stop_waiting(visitor.into());
                    }
                }
                Step::Remove { visitor } => {
                    if room.remove(VisitorId(visitor.into()), None, 1, now_ms).is_ok() {
                        model.stop_waiting(visitor.into());
                    }
                }
                Step::Release { count, left } => {
                    // Admit up to `count` more parties while `left` tickets remain. `released` is the total so far.
                    let up_to = room.visitor_counts().released + u64::from(count);
                    let mut numbers = Vec::new();
                    room.admit_up_to(up_to, left.into(), now_ms, |number| numbers.push(number));
                    // Each entry has a visitor's lane and position (`place`), indexed by join number.
                    let lines = room.evidence_entries();
                    for number in numbers {
                        prop_assert!(model.parties[number as usize] <= left);
                        let line = lines[number as usize];
                        // No party that is still waiting and would fit may be ahead in the same lane.
                        let overtaken = (0..lines.len()).find(|at| {
                            let other = lines[*at];
                            let fits = model.visitors[*at].1 && model.parties[*at] <= left;
                            fits && other.lane == line.lane && other.place < line.place
                        });
                        prop_assert_eq!(overtaken, None, "overtaken by {}", number);
                        let (visitor, is_waiting) = &mut model.visitors[number as usize];
                        prop_assert!(core::mem::replace(is_waiting, false), "{} was admitted twice", number);
                        model.tickets.insert(*visitor, 0);
                    }
                }
                Step::Spend { visitor, tickets } => {
                    let visitor = u128::from(visitor);
                    let spent = spend(&mut room, visitor, tickets.into());
                    if spent.is_ok() {
                        let held = model.tickets.get_mut(&visitor).expect("the visitor was admitted");
                        *held += u16::from(tickets);
                        prop_assert!(*held <= 4, "{} tickets on one pass", held);
                    }
                }
                Step::GiveBack { visitor, tickets } => {
                    // Return tickets to a pass, but never more than were charged to it.
                    let held = model.tickets.get_mut(&u128::from(visitor));
                    if let Some(held) = held.filter(|held| **held >= u16::from(tickets)) {
                        room.credit_tickets(VisitorId(visitor.into()), PartnerId(1), tickets.into());
                        *held -= u16::from(tickets);
                    }
                }
                Step::Advance { seconds } => {
                    now_ms += u64::from(seconds) * 1000;
                    room.run_timers(now_ms);
                }
            }
            let counts = room.visitor_counts();
            let waiting = model.visitors.iter().filter(|(_, is_waiting)| *is_waiting).count();
            prop_assert_eq!(counts.waiting as usize, waiting);
            prop_assert_eq!(counts.joined as usize, model.visitors.len());
        }
        check_restore(&room, now_ms)?;
        if room.is_open() {
            let lines = room.evidence_entries();
            prop_assert_eq!(verify(&room.evidence(), &lines), Ok(()));
            // Each waiting visitor's reported position must match a naive count. `status` describes a visitor's latest
            // join, so `is_waiting` skips the old entry of one who rejoined.
            for number in 0..room.visitor_counts().joined as u32 {
                let (visitor, is_waiting) = model.visitors[number as usize];
                if let QueueState::Waiting { place, ahead, before: ahead_overall, .. } = status(&room, visitor) && is_waiting {
                    let lane = lines[number as usize].lane;
                    let before = lines.iter().zip(&model.visitors).filter(|(line, (_, is_waiting))| {
                        *is_waiting && line.lane == lane && line.place < place
                    }).count();
                    prop_assert_eq!(ahead as usize, before);
                    prop_assert!(ahead_overall >= ahead && u64::from(ahead_overall) < room.visitor_counts().waiting);
                }
            }
        }
    }
}
