//! The state of the master key on each node, and the request that rotates it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct MasterKey {
    /// The ID of the current key, if there is one. An ID reveals nothing about its key.
    pub key_id: Option<String>,
    /// Oldest first. Keep each key for as long as you keep backups from its time.
    pub retired_key_ids: Vec<String>,
    /// Every node uses the current key, and has no data that a retired key opens.
    pub is_finished: bool,
    /// How many times links were revoked.
    pub link_revocations: u32,
    pub nodes: Vec<NodeKey>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct NodeKey {
    pub node_id: u64,
    /// ok, unreachable, not_ready, wrong_key, no_key, or not_in_file if the key would be gone after a restart.
    pub state: String,
    /// The last key in the node's file that the cluster has never used.
    pub new_key_id: Option<String>,
    /// The entries of personal data and the stored secrets that are not under the current key yet.
    pub remaining: u64,
    /// The events that the node cannot read, for example because they are frozen.
    pub unread_events: Vec<u64>,
    /// Why the node cannot read its key file.
    pub file_error: Option<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RotateMasterKey {
    /// The `new_key_id` that every node reports.
    pub key_id: String,
    /// Also ends the links and the shop's API key, which a holder of the old key could forge.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub leaked: bool,
}

pub fn key_name(id: u64) -> String {
    format!("{id:016x}")
}
