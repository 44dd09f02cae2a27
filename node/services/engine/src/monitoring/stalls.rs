//! Detects waiting rooms that are *stalled* (they should be admitting visitors but are not) or *held up* (a known
//! reason keeps them closed after their opening time). The results are used only for metrics and logs.

use std::time::Duration;

use onsale_actors::sale::RoomView;
use onsale_core::rejection::Phase;
use onsale_core::waiting_room::RoomPhase;
use tokio::time::Instant;

/// A room counts as stalled only after at least this long, whatever its target rate.
const GRACE_MIN: Duration = Duration::from_secs(60);
/// It must also have missed this many admissions at its target rate.
const VISITORS_MISSED: u32 = 3;

/// The state of a room's admission controller.
#[derive(Clone, Copy, Debug)]
pub struct Controller {
    pub is_on: bool,
    /// Whether admission is deliberately halted, because the node sheds calls that visitors need.
    pub is_halted: bool,
    /// The target rate, in visitors per 1,000 seconds.
    pub target: u64,
}

/// The reason that a room admits nobody after its opening time, although seats are available.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AdmissionBlocker {
    /// The public random value for shuffling the visitors has not arrived.
    AwaitsBeacon,
    Paused,
    /// The room is open, but its sale has not opened or is paused.
    SaleNotOpen,
}

impl AdmissionBlocker {
    pub const ALL: [AdmissionBlocker; 3] =
        [AdmissionBlocker::AwaitsBeacon, AdmissionBlocker::Paused, AdmissionBlocker::SaleNotOpen];

    pub fn name(self) -> &'static str {
        match self {
            AdmissionBlocker::AwaitsBeacon => "awaits_beacon",
            AdmissionBlocker::Paused => "paused",
            AdmissionBlocker::SaleNotOpen => "sale_not_open",
        }
    }

    fn detect(room: &RoomView) -> Option<AdmissionBlocker> {
        if room.census.waiting == 0 || room.free == 0 {
            return None;
        }
        match (room.phase, room.sale_phase) {
            (RoomPhase::Gathering, _) | (_, Phase::Closed) => None,
            (RoomPhase::AwaitsBeacon, _) => Some(AdmissionBlocker::AwaitsBeacon),
            (RoomPhase::Open, _) if room.is_paused => Some(AdmissionBlocker::Paused),
            (RoomPhase::Open, Phase::Open) => None,
            (RoomPhase::Open, Phase::Announced | Phase::Paused) => Some(AdmissionBlocker::SaleNotOpen),
        }
    }
}

/// A room's state as of the last polling round.
#[derive(Clone, Copy, Debug)]
pub struct RoomStatus {
    /// The number of visitors who were ever admitted.
    released: u64,
    /// Since when the room has failed to admit anyone.
    idle_since: Option<Instant>,
    grace: Duration,
    pub blocker: Option<AdmissionBlocker>,
    /// Whether only load shedding prevents admissions.
    pub is_halted: bool,
}

impl RoomStatus {
    pub fn new(room: &RoomView, control: Controller, before: Option<&RoomStatus>, now: Instant) -> RoomStatus {
        let released = room.census.released;
        // The idle timer carries over from the previous poll only if nobody has been admitted since.
        let since = before.filter(|before| before.released == released).and_then(|before| before.idle_since);
        let is_due = should_admit(room, control);
        RoomStatus {
            released,
            idle_since: (is_due && !control.is_halted).then_some(since.unwrap_or(now)),
            is_halted: is_due && control.is_halted,
            grace: grace(control.target),
            blocker: AdmissionBlocker::detect(room),
        }
    }

    /// Returns whether nobody has been admitted for longer than the target rate explains.
    pub fn is_stalled(&self, now: Instant) -> bool {
        self.idle_since.is_some_and(|since| now.duration_since(since) >= self.grace)
    }
}

fn should_admit(room: &RoomView, control: Controller) -> bool {
    let unused_passes = room.census.active;
    let claimable_seats = unused_passes * u64::from(room.pass_tickets);
    // A running controller rightly targets zero while admitted visitors could take all remaining seats. Any other
    // reason for admitting nobody counts as a stall.
    let is_expected = control.target > 0 || !control.is_on || claimable_seats < u64::from(room.free);
    // `finds_enough` means that the available seats suffice for at least one waiting party.
    let finds_seats = room.free > 0 && room.finds_enough;
    room.is_admitting() && !room.is_paused && room.census.waiting > 0 && finds_seats && is_expected
}

/// Returns how long a room may admit nobody. A target of 20 means one visitor every 50 s, so it gives 3 × 50 s.
fn grace(target_per_1000_s: u64) -> Duration {
    let interval_ms = 1_000_000_u64.checked_div(target_per_1000_s).unwrap_or(0);
    let missed = Duration::from_millis(interval_ms).saturating_mul(VISITORS_MISSED);
    missed.max(GRACE_MIN)
}

#[cfg(test)]
mod tests {
    use onsale_core::waiting_room::VisitorCounts;

    use super::*;
    use crate::example::open_room;

    const ON: Controller = Controller { is_on: true, is_halted: false, target: 1_000 };

    fn room(waiting: u64, admitted: u64, free: u32) -> RoomView {
        RoomView {
            pass_tickets: 1,
            census: VisitorCounts { waiting, released: 10, active: admitted, ..VisitorCounts::default() },
            free,
            ..open_room()
        }
    }

    /// Polls a room every two seconds, and returns the second at which it counts as stalled.
    fn stalls_after(room: &RoomView, control: Controller) -> Option<u64> {
        let start = Instant::now();
        let mut status: Option<RoomStatus> = None;
        (0..3_600).step_by(2).find(|seconds| {
            let now = start + Duration::from_secs(*seconds);
            let current = RoomStatus::new(room, control, status.as_ref(), now);
            status = Some(current);
            current.is_stalled(now)
        })
    }

    #[test]
    fn room_is_stalled_only_if_it_should_be_admitting() {
        let idle = Controller { target: 0, ..ON };
        let dead = Controller { is_on: false, ..idle };
        assert_eq!(stalls_after(&room(9, 0, 5), idle), Some(60), "no buyers");
        assert_eq!(stalls_after(&room(9, 1, 5), ON), Some(60), "below target");
        assert_eq!(stalls_after(&room(9, 1, 5), dead), Some(60), "not running");
        // Five admitted visitors could take all five seats, but four could not.
        assert_eq!(stalls_after(&room(9, 5, 5), idle), None);
        assert_eq!(stalls_after(&room(9, 4, 5), idle), Some(60));
        assert_eq!(stalls_after(&room(0, 0, 5), ON), None, "nobody waits");
        assert_eq!(stalls_after(&room(9, 1, 0), ON), None, "sold out");
        let mut too_few = room(9, 1, 1);
        too_few.finds_enough = false;
        assert_eq!(stalls_after(&too_few, ON), None, "no party fits");
        let mut paused = room(9, 1, 5);
        paused.is_paused = true;
        assert_eq!(stalls_after(&paused, ON), None, "on purpose");
        let halted = Controller { is_halted: true, ..idle };
        assert_eq!(stalls_after(&room(9, 0, 5), halted), None, "polls are shed");
        assert!(RoomStatus::new(&room(9, 0, 5), halted, None, Instant::now()).is_halted);
    }

    #[test]
    fn slow_room_may_miss_three_admissions() {
        let per_minute = |visitors: u64| Controller { target: visitors * 1_000 / 60, ..ON };
        assert_eq!(stalls_after(&room(9, 1, 5), per_minute(10)), Some(60));
        // The target rounds to 16 per 1,000 s, or one visitor in 62.5 s.
        assert_eq!(stalls_after(&room(9, 1, 5), per_minute(1)), Some(188));
    }

    /// Five rooms admit ten visitors a minute each, so in most rounds some have admitted nobody.
    #[test]
    fn rooms_with_occasional_admissions_are_not_stalled() {
        let start = Instant::now();
        let slow = Controller { target: 166, ..ON };
        let mut rooms: Vec<(RoomView, Option<RoomStatus>)> = vec![(room(9, 1, 5), None); 5];
        for seconds in (0..600).step_by(2) {
            let now = start + Duration::from_secs(seconds);
            for (at, (room, status)) in (0..).zip(&mut rooms) {
                room.census.released = (seconds + at) / 6;
                let current = RoomStatus::new(room, slow, status.as_ref(), now);
                assert!(!current.is_stalled(now), "room {at} after {seconds} s");
                *status = Some(current);
            }
        }
    }

    #[test]
    fn held_up_room_reports_its_reason() {
        use RoomPhase::{AwaitsBeacon, Gathering, Open};
        let cause = |phase, sale_phase, is_paused, free| {
            let mut room = room(9, 0, free);
            (room.phase, room.sale_phase, room.is_paused) = (phase, sale_phase, is_paused);
            AdmissionBlocker::detect(&room)
        };
        assert_eq!(cause(Open, Phase::Open, false, 5), None);
        assert_eq!(cause(Gathering, Phase::Announced, true, 5), None, "not yet");
        let beacon = Some(AdmissionBlocker::AwaitsBeacon);
        assert_eq!(cause(AwaitsBeacon, Phase::Open, false, 5), beacon);
        assert_eq!(cause(AwaitsBeacon, Phase::Open, true, 5), beacon);
        let paused = Some(AdmissionBlocker::Paused);
        assert_eq!(cause(Open, Phase::Open, true, 5), paused);
        let not_open = Some(AdmissionBlocker::SaleNotOpen);
        assert_eq!(cause(Open, Phase::Announced, false, 5), not_open);
        assert_eq!(cause(Open, Phase::Paused, false, 5), not_open);
        assert_eq!(cause(Open, Phase::Closed, true, 5), None, "it is over");
        assert_eq!(cause(Open, Phase::Open, true, 0), None, "sold out");
    }
}
