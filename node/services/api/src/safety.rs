//! The list of unsafe settings. Each comes with the one request or change of configuration that makes it safe.

use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Settings that can lose money or disclose something. They date from an earlier release, or somebody chose them.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct UnsafeSettings {
    pub settings: Vec<UnsafeSetting>,
    /// The events that are left out, because no node could read them just now.
    pub events_elsewhere: Vec<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct UnsafeSetting {
    /// A stable name, such as `all_partners`.
    pub kind: String,
    /// Null unless the setting is an event's.
    pub event_id: Option<u64>,
    /// The event, key or organiser that has the setting. It is empty for the installation.
    pub subject: String,
    /// The harm that the setting allows.
    pub risk: Message,
    /// What `fix` does, or else what an operator must do.
    pub remedy: Message,
    /// Null for a setting in the nodes' configuration files, and for the backup.
    pub fix: Option<SafetyFix>,
}

/// A request of this API.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SafetyFix {
    pub method: String,
    pub path: String,
    pub body: Value,
}

impl SafetyFix {
    pub fn new(method: &str, path: String, body: Value) -> SafetyFix {
        SafetyFix { method: method.to_owned(), path, body }
    }
}
