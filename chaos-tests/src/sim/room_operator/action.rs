//! Chooses the room operator's commands, retries each with one key until it is answered, and records its effect.
//!
//! `slot` is a waiting room's index in `rooms`. Its `generation` changes when a command starts or ends, so that a check
//! which overlaps a command can be discarded.

use std::fmt;
use std::time::Duration;

use onsale_core::ids::VisitorId;
use onsale_core::waiting_room::merkle::Hash;
use onsale_domain::command::Command;
use onsale_domain::holds::room::SetRoom;
use rand::RngExt as _;
use tokio::sync::oneshot::Receiver;
use tokio::sync::oneshot::error::TryRecvError;

use super::state::RoomState;
use super::{Activity, CALL_TIMEOUT, RETRY_DELAY, RoomOperator};
use crate::sim::computer::START_MS;
use crate::sim::setup::{Decision, submit};
use crate::sim::shop::key;
use crate::sim::simulator::Simulator;

/// A removal cites the number of the rule that the visitor broke, from 1 to this.
const REMOVAL_RULES: u32 = 9;

pub(super) struct PendingAction {
    pub(super) action: Action,
    pub(super) key: u128,
    pub(super) reply: Option<Receiver<Option<Decision>>>,
    pub(super) retry_at: Duration,
    pub(super) deadline: Duration,
}

#[derive(Clone, Copy)]
pub(super) enum Action {
    Pause(bool),
    Close(bool),
    /// Changes the opening time.
    Reschedule {
        open_at_ms: u64,
    },
    Remove {
        visitor: u128,
        reason: u32,
    },
    /// Publishes the public random value for the shuffle.
    Beacon(Hash),
}

impl Action {
    fn kind(self) -> Activity {
        match self {
            Action::Pause(true) => Activity::Pause,
            Action::Pause(false) => Activity::Resume,
            Action::Close(true) => Activity::Close,
            Action::Close(false) => Activity::Reopen,
            Action::Reschedule { .. } => Activity::Move,
            Action::Remove { .. } => Activity::Remove,
            Action::Beacon(_) => Activity::Beacon,
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Pause(true) => write!(f, "pause"),
            Action::Pause(false) => write!(f, "resume"),
            Action::Close(true) => write!(f, "close"),
            Action::Close(false) => write!(f, "reopen"),
            Action::Reschedule { open_at_ms } => write!(f, "open at {}", open_at_ms - START_MS),
            Action::Remove { visitor, reason } => write!(f, "remove {visitor:x} by rule {reason}"),
            Action::Beacon(_) => write!(f, "beacon"),
        }
    }
}

impl RoomOperator {
    pub(super) fn start_action(&mut self, sim: &Simulator, slot: usize) {
        let now = sim.elapsed();
        if self.rooms[slot].pending.is_some() || self.rooms[slot].next_action_at > now {
            return;
        }
        let delay_ms = self.rng.random_range(500..4_000);
        self.rooms[slot].next_action_at = now + Duration::from_millis(delay_ms);
        let Some(action) = self.choose_action(sim, slot) else {
            return;
        };
        self.keys += 1;
        let room = &mut self.rooms[slot];
        room.generation += 1;
        room.pending = Some(PendingAction {
            action,
            key: key(sim.now.ms(), self.keys),
            reply: None,
            retry_at: Duration::ZERO,
            deadline: Duration::ZERO,
        });
        sim.trace.event("desk", "begins", format_args!("{} {action}", self.rooms[slot].sale));
    }

    /// Picks a random action. Once the time `until` has passed, it picks only actions that the run still lacks, and
    /// when the run is ending, it only resumes and reopens rooms.
    fn choose_action(&mut self, sim: &Simulator, slot: usize) -> Option<Action> {
        let RoomState { sale, expected, .. } = &self.rooms[slot];
        let (sale, expected) = (*sale, expected.as_ref()?);
        if expected.is_paused && (self.is_ending || self.rng.random_bool(0.6)) {
            return Some(Action::Pause(false));
        }
        if expected.is_closed && (self.is_ending || self.rng.random_bool(0.6)) {
            return Some(Action::Close(false));
        }
        if self.is_ending {
            return None;
        }
        if sim.elapsed() > self.until {
            return self.missing_action(sale);
        }
        match self.rng.random_range(0..10) {
            0..=2 if !expected.is_paused => Some(Action::Pause(true)),
            3 | 4 if !expected.is_closed => Some(self.close(sale)),
            5..=7 if expected.is_lobby_open => {
                let later_ms = self.rng.random_range(1_500..8_000);
                let open_at_ms = START_MS + sim.now.ms() + later_ms;
                (open_at_ms >= expected.lobby_at_ms).then_some(Action::Reschedule { open_at_ms })
            }
            8 => self.removal(sale),
            _ => None,
        }
    }

    /// Returns a required action that has not occurred yet, for a room that is neither paused nor closed.
    fn missing_action(&mut self, sale: u64) -> Option<Action> {
        let is_missing = |action| self.counts.get(action) == 0;
        if is_missing(Activity::Pause) || is_missing(Activity::Resume) {
            Some(Action::Pause(true))
        } else if is_missing(Activity::Close) || is_missing(Activity::Reopen) {
            Some(self.close(sale))
        } else if is_missing(Activity::Remove) {
            self.removal(sale)
        } else {
            None
        }
    }

    fn close(&mut self, sale: u64) -> Action {
        self.shop.history().queue.note_closing(sale);
        Action::Close(true)
    }

    fn removal(&mut self, sale: u64) -> Option<Action> {
        let mut history = self.shop.history();
        let visitors = history.queue.visitors.range_mut((sale, 0)..=(sale, u128::MAX));
        let mut present: Vec<_> = visitors.filter(|(_, record)| record.has_joined && !record.may_be_gone()).collect();
        if present.is_empty() {
            return None;
        }
        let chosen = self.rng.random_range(0..present.len());
        let ((_, visitor), record) = &mut present[chosen];
        let reason = self.rng.random_range(1..=REMOVAL_RULES);
        record.removal = Some(reason);
        let visitor = *visitor;
        Some(Action::Remove { visitor, reason })
    }

    /// Sends the pending action if an attempt is due, or handles its reply.
    pub(super) fn poll_action(&mut self, sim: &Simulator, slot: usize) {
        let now = sim.elapsed();
        let Some(pending) = &mut self.rooms[slot].pending else {
            return;
        };
        let decision = match &mut pending.reply {
            None if pending.retry_at > now => return,
            None => {
                self.send(sim, slot);
                return;
            }
            Some(reply) => match reply.try_recv() {
                Ok(decision) => decision,
                Err(TryRecvError::Closed) => None,
                Err(TryRecvError::Empty) if pending.deadline > now => return,
                Err(TryRecvError::Empty) => None,
            },
        };
        match decision {
            None => {
                pending.reply = None;
                pending.retry_at = now + RETRY_DELAY;
            }
            Some(decision) => {
                let action = pending.action;
                self.rooms[slot].pending = None;
                self.record_decision(sim, slot, action, decision);
            }
        }
    }

    fn send(&mut self, sim: &Simulator, slot: usize) {
        let Some(node) = self.random_node(sim) else {
            return;
        };
        let now = sim.elapsed();
        let room = &mut self.rooms[slot];
        let (sale, expected) = (room.sale, room.expected.as_ref());
        let (Some(pending), Some(expected)) = (&mut room.pending, expected) else {
            return;
        };
        let set = |is_paused, is_closed| {
            Command::SetRoom(SetRoom { is_paused, is_closed, ceilings: expected.ceilings, weights: &[] })
        };
        let command = match pending.action {
            Action::Pause(is_paused) => set(is_paused, expected.is_closed),
            Action::Close(is_closed) => set(expected.is_paused, is_closed),
            Action::Reschedule { open_at_ms } => Command::MoveRoom { lobby_at_ms: expected.lobby_at_ms, open_at_ms },
            Action::Remove { visitor, reason } => {
                Command::RemoveVisitor { visitor: VisitorId(visitor), partner: None, reason }
            }
            Action::Beacon(beacon) => Command::SetBeacon { beacon },
        };
        let key = pending.key;
        pending.deadline = now + CALL_TIMEOUT;
        pending.reply =
            Some(sim.spawn_on(node, move |handle| async move { submit(&handle, sale, key, command).await }));
    }

    fn record_decision(&mut self, sim: &Simulator, slot: usize, action: Action, decision: Decision) {
        let now_ms = sim.now.ms();
        let room = &mut self.rooms[slot];
        let sale = room.sale;
        room.generation += 1;
        sim.trace.event("desk", "is told", format_args!("{sale} {action}: {decision:?}"));
        let Some(expected) = &mut room.expected else {
            return;
        };
        let log_index = match decision {
            Decision::Done { log_index } => log_index,
            Decision::Rejected(rejection) => {
                // The lobby may close before it is rescheduled, and a visitor may leave before being removed.
                let may_fail = matches!(action, Action::Reschedule { .. } | Action::Remove { .. });
                if !may_fail {
                    self.shop.report_violation(format!("room of sale {sale}: {action} was rejected: {rejection:?}"));
                }
                return;
            }
        };
        expected.index = log_index;
        self.counts.add(action.kind(), 1);
        // The checks expect `released` (admitted visitors) to stay constant during a pause, and `joined` during a
        // closure. Each new pause or closure needs a fresh baseline.
        match action {
            Action::Pause(is_paused) => (expected.is_paused, expected.released) = (is_paused, None),
            Action::Close(is_closed) => {
                (expected.is_closed, expected.joined) = (is_closed, None);
                if !is_closed {
                    self.shop.history().queue.note_reopened(sale, now_ms);
                }
            }
            Action::Reschedule { open_at_ms } => expected.open_at_ms = open_at_ms,
            Action::Remove { visitor, .. } => {
                let mut history = self.shop.history();
                if let Some(record) = history.queue.visitors.get_mut(&(sale, visitor)) {
                    record.removed_ms = Some(now_ms);
                }
            }
            Action::Beacon(beacon) => {
                expected.needs_beacon = false;
                self.shop.history().queue.beacons.insert(sale, beacon);
            }
        }
    }
}
