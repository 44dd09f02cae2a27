//! The file `gap.json`, in which a restore lists the orders that were acknowledged after its restore point.
//! `onsale ctl orders reinstate` reads it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::requests::Reinstate;

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Gap {
    pub restored_to: String,
    /// The backup is complete up to this time. Only the partners know for certain what was acknowledged later.
    pub complete_until: String,
    pub channels: Vec<Channel>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recordings: Vec<Recorded>,
}

/// The recorded command results from which one event's lines are reapplied.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recorded {
    pub event_id: u64,
    /// The IDs of the lines that the restore wrote. If the operator deletes a line, its changes are not reapplied.
    pub ids: BTreeSet<String>,
    /// See `reapply::Recording::encode`.
    pub recording: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Channel {
    pub partner_id: u32,
    pub partner: String,
    pub channel: u16,
    pub lines: Vec<Line>,
}

/// An order or a released hold to reinstate.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Line {
    pub event_id: u64,
    /// Set if the line can only be reinstated from a recording. Contains the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_hand: Option<String>,
    #[serde(rename = "what")]
    pub request: Reinstate,
}

impl Line {
    /// Returns the ID of the order, or of the hold that was released.
    pub fn id(&self) -> String {
        self.request.order_id.as_ref().unwrap_or(&self.request.hold_id).to_lowercase()
    }
}
