//! What an organiser tells the shops about a waiting room, and the stricter plan for high demand.

use super::{LaneRules, Plan};

/// The tickets that one person can buy of an event in high demand.
pub const HIGH_DEMAND_TICKETS: u16 = 4;
/// The class that nodes give to visitors who join like bots.
pub const SLOW_CLASS: u8 = 255;
pub const MESSAGE_BYTES_MAX: usize = 600;
pub const MESSAGE_LANGUAGES_MAX: usize = 8;

/// An ordinary lane's weight beside the slow lane's 1.
const ORDINARY_WEIGHT: u16 = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RoomOptions {
    /// Shops ask for a sign-in and names before the draw, and tickets cannot be transferred.
    pub is_high_demand: bool,
    /// The organiser's message to visitors, as pairs of language and text.
    pub message: Vec<(String, String)>,
    /// Salts the aliases in the evidence. It is set with high demand, stays afterwards, and is never revealed.
    pub alias_secret: Option<[u8; 32]>,
}

stored!(RoomOptions: is_high_demand message alias_secret);

impl Plan {
    /// Returns this plan with smaller passes and a slow lane. The other lanes keep their proportions.
    pub(crate) fn for_high_demand(&self) -> Plan {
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
    let factor = u16::MAX
        .checked_div(largest)
        .unwrap_or(1)
        .min(ORDINARY_WEIGHT);
    for lane in &mut lanes {
        lane.weight = lane.weight.saturating_mul(factor);
    }
    lanes.insert(
        0,
        LaneRules {
            channel: None,
            class: Some(SLOW_CLASS),
            weight: 1,
        },
    );
    lanes
}
