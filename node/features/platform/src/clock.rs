//! Shows a node's clock, and lets an operator confirm it after a jump. Until then, the new time is only provisional.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::platform::clock::{ConfirmNodeClock, GetClock};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{ClockState, ClockStatus};
use onsale_api::text::time_text;
use onsale_api::timestamp;
use onsale_core::ids::SaleId;
use onsale_engine::clock::NodeClock;

use crate::PlatformAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::get_clock);
    routes.add(PlatformAdmin::confirm_clock);
}

impl PlatformAdmin {
    async fn get_clock(&self, _: &Call, GetClock { node_id }: GetClock) -> Answer<ClockStatus> {
        self.read_clock(node_id)
    }

    fn read_clock(&self, node_id: u64) -> Answer<ClockStatus> {
        let status = self.clock_of(node_id)?.status();
        Ok(ClockStatus {
            node_id,
            state: status.state,
            system_time: format_whole_seconds(status.system_ms),
            proposed_time: format_whole_seconds(status.proposed_ms),
            confirmed_time: format_whole_seconds(status.confirmed_ms),
            offset_ms: status.offset_ms(),
        })
    }

    async fn confirm_clock(
        &self,
        _: &Call,
        ConfirmNodeClock { node_id, body }: ConfirmNodeClock,
    ) -> Answer<ClockStatus> {
        let Some(stated_ms) = timestamp::parse(&body.time).and_then(|ms| u64::try_from(ms).ok()) else {
            let reason = "time: must be the present time with its offset, such as 2027-01-04T09:30:00+01:00";
            return Err(Problem::bad_request(reason).into());
        };
        let clock = self.clock_of(node_id)?;
        if self.node.clock_state() == ClockState::Starting {
            return Err(still_starting().into());
        }
        if !clock.confirm(stated_ms) {
            let status = clock.status();
            let proposed = format_whole_seconds(status.proposed_ms);
            let reason = if status.disagrees {
                format!(
                    "cannot confirm that time on node {node_id}, because the other nodes' clocks show {proposed}. \
                     Correct the system clocks that are wrong"
                )
                .into()
            } else {
                onsale_units::message!("clock.differs", node_id, proposed, format_whole_seconds(stated_ms))
            };
            return Err(Problem::new(Reason::Conflict, reason).into());
        }
        self.read_clock(node_id)
    }

    /// Returns the size of an unconfirmed jump. It is rounded, so that the reported problem does not keep changing.
    pub(crate) fn clock_jump(&self) -> Option<String> {
        let status = self.node.router().clock()?.status();
        let minutes = (status.proposed_ms as f64 - status.confirmed_ms as f64) / 60_000.0;
        let (size, unit) = if minutes.abs() > 4_000.0 {
            (minutes / 1_440.0, "d")
        } else if minutes.abs() > 100.0 {
            (minutes / 60.0, "h")
        } else {
            (minutes, "min")
        };
        (status.state == ClockState::Provisional).then(|| format!("{:+} {unit}", size.round() as i64))
    }

    /// Lists the events whose own clock is ahead of this node's.
    pub(crate) fn events_ahead(&self) -> Vec<String> {
        let events = self.node.router().clock().map(|clock| clock.events_ahead());
        events.iter().flatten().map(SaleId::to_string).collect()
    }

    fn clock_of(&self, node_id: u64) -> Answer<&NodeClock> {
        self.node.require_local(node_id)?;
        let clock = self.node.router().clock().ok_or_else(still_starting)?;
        Ok(clock.as_ref())
    }
}

fn still_starting() -> Problem {
    Problem::new(Reason::NotReady, "the node is starting. Try again")
}

fn format_whole_seconds(unix_ms: u64) -> String {
    time_text(unix_ms / 1_000 * 1_000)
}
