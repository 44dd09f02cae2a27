//! Responses with the progress of a cluster upgrade, and its effect on events.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Upgrade {
    /// The current format level of the cluster's logs and snapshots.
    pub log_level: u32,
    /// The level after the upgrade is finished.
    pub highest_log_level: u32,
    /// Whether the upgrade is complete.
    pub finished: bool,
    pub nodes: Vec<UpgradedNode>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpgradedNode {
    pub node_id: u64,
    /// The highest log level that the node's version supports. Absent if the node does not respond.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub knows_log_level: Option<u32>,
    /// Why this node prevents the upgrade from finishing, if it does.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub missing: String,
}

// The schema keeps its released name, so that a regenerated client keeps its types.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Upgrade")]
pub struct UpgradeReport {
    #[serde(flatten)]
    pub upgrade: Upgrade,
    /// The events whose behaviour changes when the upgrade is finished. Only a preview and the request that finishes
    /// the upgrade list them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<AffectedEvent>,
}

impl UpgradeReport {
    /// Fills in the events that this node could not examine from another node's report. `self.events` must be sorted by
    /// ID.
    pub fn complete_with(&mut self, other: UpgradeReport) {
        for event in other.events {
            let events = &mut self.events;
            if let Ok(index) = events.binary_search_by_key(&event.event_id, |it| it.event_id)
                && !events[index].examined
            {
                events[index] = event;
            }
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AffectedEvent {
    pub event_id: u64,
    pub name: String,
    /// False if the sale is frozen or no replica responded in time. `changes` then has every change that may apply.
    pub examined: bool,
    pub changes: Vec<BehaviourChange>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct BehaviourChange {
    /// The feature that causes the change, such as `SalesGuard`.
    pub feature: String,
    pub description: String,
}
