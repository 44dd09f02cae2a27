//! The file `gap.json`: what was acknowledged after a restore point. A restore writes it and `ctl` reads it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::requests::Reinstate;

/// The file that a restore writes and `onsale ctl orders reinstate` reads.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Gap {
    pub restored_to: String,
    /// The backup has everything before this moment. What was told later only the partners know for certain.
    pub complete_until: String,
    pub channels: Vec<Channel>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recordings: Vec<Recorded>,
}

/// The recorded results behind one event's lines.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recorded {
    pub event_id: u64,
    /// The IDs of the lines that the restore wrote. One whose line was deleted is not reapplied.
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

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Line {
    pub event_id: u64,
    /// The reason why only a recording can bring it back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_hand: Option<String>,
    pub what: Reinstate,
}

impl Line {
    /// Returns the ID of the order, or of the hold that was released.
    pub fn id(&self) -> String {
        self.what
            .order_id
            .as_ref()
            .unwrap_or(&self.what.hold_id)
            .to_lowercase()
    }
}
