//! Tracks the operator's pending calls to one waiting room, and the state that the room is expected to have.

use std::time::Duration;

use onsale_actors::sale::RoomReport;
use onsale_core::waiting_room::pace::AdmissionLimits;

use super::action::PendingAction;
use super::check::PendingCheck;

pub(super) struct RoomState {
    pub(super) sale: u64,
    /// `None` until the room has been read for the first time.
    pub(super) expected: Option<Expected>,
    pub(super) next_action_at: Duration,
    pub(super) pending: Option<PendingAction>,
    pub(super) check: Option<PendingCheck>,
    pub(super) next_check_at: Duration,
    /// Increases when a command starts or ends, so that a read which overlaps a command is ignored.
    pub(super) generation: u64,
}

/// A room's state according to the acknowledged commands.
pub(super) struct Expected {
    /// The log index from which this state applies.
    pub(super) index: u64,
    pub(super) is_paused: bool,
    pub(super) is_closed: bool,
    /// The operator's limits on admission, which every `SetRoom` command must repeat.
    pub(super) ceilings: AdmissionLimits,
    pub(super) open_at_ms: u64,
    pub(super) lobby_at_ms: u64,
    /// The admission count during a pause, and the join count during a closure. Neither may change meanwhile.
    pub(super) released: Option<u64>,
    pub(super) joined: Option<u64>,
    /// Whether the public random value for the shuffle has yet to be published.
    pub(super) needs_beacon: bool,
    /// Whether the lobby was open at the last read.
    pub(super) is_lobby_open: bool,
}

impl RoomState {
    pub(super) fn new(sale: u64) -> RoomState {
        RoomState {
            sale,
            expected: None,
            next_action_at: Duration::ZERO,
            pending: None,
            check: None,
            next_check_at: Duration::ZERO,
            generation: 0,
        }
    }
}

impl Expected {
    /// Takes the initial state from a report that precedes the first command.
    pub(super) fn new(report: &RoomReport) -> Expected {
        let RoomReport { room, plan, .. } = report;
        Expected {
            index: room.applied_index,
            is_paused: room.is_paused,
            is_closed: room.is_closed,
            ceilings: plan.ceilings,
            open_at_ms: room.open_at_ms,
            lobby_at_ms: room.lobby_at_ms,
            released: None,
            joined: None,
            needs_beacon: plan.waits_for_beacon,
            is_lobby_open: true,
        }
    }

    /// Describes how a replica's report at log index `index` differs from this state.
    pub(super) fn mismatch(&mut self, index: u64, report: &RoomReport) -> Option<String> {
        let room = &report.room;
        if index < self.index {
            return None;
        }
        let actual = (room.is_paused, room.is_closed, room.open_at_ms, room.lobby_at_ms);
        let expected = (self.is_paused, self.is_closed, self.open_at_ms, self.lobby_at_ms);
        if actual != expected {
            return Some(format!("paused, closed, opening and lobby are {actual:?}, but should be {expected:?}"));
        }
        // The first read during a pause or closure records the count, and later reads must match it.
        let (released, joined) = (room.census.released, room.census.joined);
        if self.is_paused && *self.released.get_or_insert(released) != released {
            let before = self.released;
            return Some(format!("admissions went from {before:?} to {released} while it was paused"));
        }
        if self.is_closed && *self.joined.get_or_insert(joined) != joined {
            let before = self.joined;
            return Some(format!("joins went from {before:?} to {joined} while it was closed"));
        }
        None
    }
}
