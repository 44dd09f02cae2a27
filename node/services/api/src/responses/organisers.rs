//! Responses about the actors that hold organisers' state.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OrganiserActorList {
    /// Sorted by name.
    pub organisers: Vec<OrganiserActor>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OrganiserActor {
    pub actor_id: u64,
    /// Empty for the platform's own staff and for events without an organiser.
    pub organiser: String,
    pub group_id: u32,
    /// creating, active or moving.
    pub state: String,
    /// Whether the cluster map still has a copy of its cash sessions or halls from before the upgrade to 0.4.
    pub has_records_in_map: bool,
}
