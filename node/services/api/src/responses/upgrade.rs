//! Responses with the progress of a cluster upgrade, and its effect on events.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Upgrade {
    /// The current format level of the cluster's logs and snapshots.
    pub log_level: u32,
    /// The level after the upgrade is finished.
    pub highest_log_level: u32,
    /// Whether the upgrade is complete.
    pub finished: bool,
    pub nodes: Vec<UpgradedNode>,
    /// The events whose behaviour changes when the upgrade is finished. Only a preview and the request that finishes
    /// the upgrade list them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<AffectedEvent>,
    /// Present in `GET /v1/upgrade` if this node is migrating the data of an earlier release, or has done so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub migration: Option<MigrationReport>,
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

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MigrationReport {
    /// The log level of the data before the migration.
    pub from_log_level: u32,
    /// Whether this node has finished its part.
    pub finished: bool,
    /// The directory on this node with the data from before the migration. Absent once it is deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy: Option<String>,
    /// The events whose behaviour the migration changes, as far as the nodes that respond have examined them.
    pub events: Vec<AffectedEvent>,
}

impl MigrationReport {
    /// Adds the events that another node has examined. `self.events` must be sorted by ID.
    pub fn complete_with(&mut self, other: MigrationReport) {
        for event in other.events {
            match self.events.binary_search_by_key(&event.event_id, |it| it.event_id) {
                Ok(index) if !self.events[index].examined => self.events[index] = event,
                Ok(_) => {}
                Err(index) => self.events.insert(index, event),
            }
        }
    }
}

impl Upgrade {
    /// Fills in the events that this node could not examine from another node's report. `self.events` must be sorted by
    /// ID.
    pub fn complete_with(&mut self, other: Upgrade) {
        for event in other.events {
            if let Ok(index) = self.events.binary_search_by_key(&event.event_id, |it| it.event_id)
                && !self.events[index].examined
            {
                self.events[index] = event;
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
