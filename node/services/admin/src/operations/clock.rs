//! Shows a node's clock, and lets an operator confirm it.

use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{ClockState, ClockStatus};
use onsale_api::text::moment_text;
use onsale_api::timestamp;
use onsale_engine::clock::NodeClock;

use crate::Admin;

#[doc(hidden)]
impl Admin {
    /// Returns the time for idempotency keys, and for whatever is stored or cannot be undone. Unix milliseconds.
    pub fn confirmed_ms(&self) -> u64 {
        self.parts.components.wall.confirmed_ms()
    }

    pub fn clock_state(&self) -> ClockState {
        let clock = self.parts.place.clock();
        clock.map_or(ClockState::Confirmed, |clock| clock.status().state)
    }

    pub fn read_clock(&self, node_id: u64) -> Answer<ClockStatus> {
        let status = self.clock_of(node_id)?.status();
        Ok(ClockStatus {
            node_id,
            state: status.state,
            system_time: in_seconds(status.system_ms),
            proposed_time: in_seconds(status.proposed_ms),
            confirmed_time: in_seconds(status.confirmed_ms),
            offset_ms: status.offset_ms(),
        })
    }

    pub fn confirm_clock(&self, node_id: u64, time: &str) -> Answer<ClockStatus> {
        let Some(stated_ms) = timestamp::read(time).and_then(|ms| u64::try_from(ms).ok()) else {
            let why =
                "time: must be the present time with its offset, such as 2027-01-04T09:30:00+01:00";
            return Err(Problem::bad_request(why).into());
        };
        let clock = self.clock_of(node_id)?;
        if self.clock_state() == ClockState::Starting {
            return Err(starting().into());
        }
        if !clock.confirm(stated_ms) {
            if clock.status().disagrees {
                let why = format!(
                    "cannot confirm that time on node {node_id}, because the other nodes' clocks show {}. Correct \
                     the system clocks that are wrong",
                    in_seconds(clock.status().proposed_ms)
                );
                return Err(Problem::new(Reason::Conflict, why).into());
            }
            let why = units::message!(
                "clock.differs",
                node_id,
                in_seconds(clock.status().proposed_ms),
                in_seconds(stated_ms)
            );
            return Err(Problem::new(Reason::Conflict, why).into());
        }
        self.read_clock(node_id)
    }

    /// Returns whether a single server has yet to compare its clock with its log. Until then it refuses sessions.
    pub(crate) fn awaits_clock(&self) -> bool {
        self.clock_state() == ClockState::Starting && self.map().nodes.len() == 1
    }

    /// Returns the size of an unconfirmed jump. It is rounded, so that the problem stays the same.
    pub(crate) fn clock_jump(&self) -> Option<String> {
        let status = self.parts.place.clock()?.status();
        let minutes = (status.proposed_ms as f64 - status.confirmed_ms as f64) / 60_000.0;
        let (size, unit) = if minutes.abs() > 4_000.0 {
            (minutes / 1_440.0, "d")
        } else if minutes.abs() > 100.0 {
            (minutes / 60.0, "h")
        } else {
            (minutes, "min")
        };
        (status.state == ClockState::Provisional)
            .then(|| format!("{:+} {unit}", size.round() as i64))
    }

    pub(crate) fn events_ahead(&self) -> Vec<String> {
        let events = self.parts.place.clock().map(|clock| clock.events_ahead());
        events.iter().flatten().map(u64::to_string).collect()
    }

    fn clock_of(&self, node_id: u64) -> Answer<&NodeClock> {
        self.must_be(node_id)?;
        let clock = self.parts.place.clock().ok_or_else(starting)?;
        Ok(clock.as_ref())
    }
}

fn starting() -> Problem {
    Problem::new(Reason::NotReady, "the node is starting. Try again")
}

fn in_seconds(unix_ms: u64) -> String {
    moment_text(unix_ms / 1_000 * 1_000)
}
