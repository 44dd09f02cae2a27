//! A visitor's position and wait, estimated from the waiting room's state. `queue-place.js` has the same rules.
//!
//! Lanes are admitted in proportion to their weights. The *draw* is the shuffle of the lobby.

use super::draw;
use super::entry::Entry;
use crate::prelude::*;

/// Visitors with at most this many people ahead get their exact status from the engine.
pub(crate) const EXACT_STATUS_AHEAD_MAX: u32 = 200;
const MINUTE_US: u64 = 60_000_000;

/// Widens the measured wait per visitor into a range, by lowering the mean and raising the 90th percentile. The lower
/// end matters most, because a visitor who trusts it may miss their turn. Admission starts slowly, so that end is lower
/// still in the first minute.
pub(crate) fn widen_wait(room: &mut api::Room) {
    let Some(mean) = room.wait_per_visitor_us else {
        return;
    };
    let is_starting = room.read_at_ms.saturating_sub(room.opens_at_ms) < 60_000;
    room.wait_per_visitor_us = Some(if is_starting { mean / 4 } else { mean / 3 * 2 });
    room.wait_per_visitor_p90_us = room.wait_per_visitor_p90_us.max(Some(mean.saturating_add(mean / 3)));
}

#[derive(Clone, Copy)]
pub struct Position {
    /// The visitor's index in their lane after the draw.
    pub place: u32,
    /// The visitors ahead in the same lane. An estimate also counts some who have left.
    pub ahead: u32,
    pub lane: u32,
}

impl Position {
    /// Returns `None` before the draw.
    pub(crate) fn estimate(room: &api::Room, entry: &Entry) -> Option<Position> {
        let lane = room.lanes.get(entry.lane as usize).filter(|_| !room.seed.is_empty())?;
        let place = draw::place(&room.seed, &room.beacon, entry.lane as u8, lane.lobby_len, entry.rank);
        // `head` is the place that the lane's admissions have reached.
        let ahead = place.saturating_sub(lane.head).min(lane.waiting.saturating_sub(1));
        Some(Position { place, ahead, lane: entry.lane })
    }

    pub fn exact(place: &api::Place) -> Option<Position> {
        Some(Position { place: place.place?, ahead: place.ahead?, lane: place.lane })
    }

    /// Returns how many visitors of all lanes are admitted first.
    pub(crate) fn total_ahead(self, room: &api::Room) -> u64 {
        let ahead = u64::from(self.ahead);
        let own_lane = room.lanes.get(self.lane as usize);
        let weight = own_lane.map_or(1, |lane| u64::from(lane.weight.max(1)));
        let others = (0..).zip(&room.lanes).filter(|(number, _)| *number != self.lane);
        // While this lane admits `ahead + 1/2` visitors, each other lane admits that many times the ratio of the
        // weights, but no more than it has waiting.
        let turns =
            others.map(|(_, lane)| ((2 * ahead + 1) * u64::from(lane.weight) / (2 * weight)).min(lane.waiting.into()));
        ahead + turns.sum::<u64>()
    }

    /// Returns whether tickets will probably run out first. `reach` estimates how many more visitors they can serve.
    pub(crate) fn is_out_of_reach(self, room: &api::Room) -> bool {
        room.phase() == api::RoomPhase::Admitting && room.reach.is_some_and(|reach| self.total_ahead(room) >= reach)
    }

    fn minutes(self, room: &api::Room) -> Option<(u64, u64)> {
        let before = self.total_ahead(room);
        let min = before.saturating_mul(room.wait_per_visitor_us?) / MINUTE_US;
        let max = before.saturating_mul(room.wait_per_visitor_p90_us?) / MINUTE_US + 1;
        (room.phase() == api::RoomPhase::Admitting).then_some((min, max))
    }

    pub(crate) fn wait_text(self, cx: &Context, room: &api::Room) -> String {
        match self.minutes(room) {
            None => cx.t("queue.wait.unknown").to_owned(),
            Some((_, 1)) => cx.t("queue.wait.short").to_owned(),
            Some((min @ ..120, max)) => cx.tf("queue.wait.minutes", &[("least", &min.max(1)), ("most", &max)]),
            Some((min, max)) => cx.tf("queue.wait.hours", &[("least", &(min / 60)), ("most", &max.div_ceil(60))]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steady_pace_still_gives_a_range() {
        for (read_at_ms, min) in [(5_000, 150), (60_000, 400)] {
            let mut room = api::Room {
                read_at_ms,
                wait_per_visitor_us: Some(600),
                wait_per_visitor_p90_us: Some(600),
                ..Default::default()
            };
            widen_wait(&mut room);
            assert_eq!(room.wait_per_visitor_us.zip(room.wait_per_visitor_p90_us), Some((min, 800)));
        }
    }

    #[test]
    fn wait_counts_the_turns_of_other_lanes() {
        let lane = |waiting, weight| api::RoomLane { head: 100, waiting, lobby_len: 0, weight };
        let room = api::Room {
            phase: api::RoomPhase::Admitting.into(),
            seed: vec![1; 32].into(),
            lanes: vec![lane(900, 1), lane(5_000, 2), lane(9, 1)],
            wait_per_visitor_us: Some(1_000_000),
            wait_per_visitor_p90_us: Some(2_000_000),
            reach: Some(900),
            ..Default::default()
        };
        let entry = Entry { rank: 400, ..Entry::default() };
        let position = Position::estimate(&room, &entry).unwrap();
        // 300 in the visitor's lane, 601 in the lane with twice the weight, and all 9 in the last.
        assert_eq!((position.ahead, position.total_ahead(&room)), (300, 910));
        assert_eq!(position.minutes(&room), Some((15, 31)));
        assert!(position.is_out_of_reach(&room));
    }
}
