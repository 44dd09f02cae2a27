//! What became of something that a restore had lost.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reinstated {
    /// False: it was so already.
    pub changed: bool,
    /// The order has another number than it had, so its buyer needs the tickets' codes again.
    pub has_new_codes: bool,
    /// With `only_keep_seats`: the seats that are blocked for the order, each run as SECTION:FIRST-LAST.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<String>,
    /// With `only_keep_seats`: its other places, each run with the reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_kept: Vec<String>,
}
