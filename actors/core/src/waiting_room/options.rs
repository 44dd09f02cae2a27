//! The waiting-room options that shops display and enforce, and the stricter plan for high-demand events.

use std::collections::BTreeSet;

use super::{LaneRules, Plan};
use crate::ids::ChannelId;

/// The maximum number of tickets per person for a high-demand event.
pub const HIGH_DEMAND_TICKETS: u16 = 4;
/// The class that nodes assign to suspected bots, and shops to the unverified visitors of a fair room.
pub const SLOW_CLASS: u8 = 255;
pub const MESSAGE_BYTES_MAX: usize = 600;
pub const MESSAGE_LANGUAGES_MAX: usize = 8;

/// The factor by which ordinary lanes' weights are scaled, relative to the slow lane's weight of 1.
pub(super) const ORDINARY_WEIGHT: u16 = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RoomOptions {
    /// Shops ask for a sign-in and names before the draw, and tickets cannot be transferred.
    pub is_high_demand: bool,
    /// The organiser's message to visitors, as pairs of language and text.
    pub message: Vec<(String, String)>,
    /// Salts the aliases that replace visitor keys in the published evidence. It is set before the first visitor
    /// joins, and is never cleared or revealed.
    pub alias_secret: Option<[u8; 32]>,
    /// Shops send unverified visitors to the slow lane, and a visitor or an email address gets the tickets of one pass.
    pub is_fair: bool,
    /// The plan's last lane is a slow lane that the organiser did not list.
    pub has_appended_lane: bool,
    /// The tickets to which passes shrink when there are too few for everybody who waits.
    pub scarce_pass_tickets: Option<u16>,
    /// The channels through which visitors have joined. It stays empty if any joined before `Feature::QueueQuotas`.
    pub channels: BTreeSet<ChannelId>,
}

stored!(RoomOptions: [720: 1 is_fair, 2 has_appended_lane, 3 scarce_pass_tickets, 4 channels] is_high_demand message alias_secret);

impl Plan {
    /// Returns this plan with smaller passes and a slow lane. The other lanes keep their proportions.
    pub fn for_high_demand(&self) -> Plan {
        let mut plan = self.clone();
        plan.pass_tickets = plan.pass_tickets.min(HIGH_DEMAND_TICKETS);
        plan.lanes = with_slow_lane(plan.lanes);
        plan
    }
}

/// Puts a lane for suspected bots first, unless there is one.
fn with_slow_lane(mut lanes: Vec<LaneRules>) -> Vec<LaneRules> {
    if lanes.iter().any(|lane| lane.class == Some(SLOW_CLASS)) {
        return lanes;
    }
    let largest = lanes.iter().map(|lane| lane.weight).max().unwrap_or(1);
    let factor = u16::MAX.checked_div(largest).unwrap_or(1).min(ORDINARY_WEIGHT);
    for lane in &mut lanes {
        lane.weight = lane.weight.saturating_mul(factor);
    }
    lanes.insert(0, LaneRules { channel: None, class: Some(SLOW_CLASS), weight: 1 });
    lanes
}
