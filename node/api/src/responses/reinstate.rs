//! What became of something that a restore had lost.

use std::collections::{BTreeMap, BTreeSet};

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

/// What a recording has changed, or would change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reapplied {
    /// The IDs of the orders, payments and holds that change. The nil UUID stands for transfers and vouchers.
    pub changed: BTreeSet<String>,
    /// The orders among them whose buyers need their ticket codes again.
    pub new_codes: BTreeSet<String>,
    /// The IDs of those that cannot come back, each with the reason.
    pub unfit: BTreeMap<String, String>,
    /// Personal data comes back that the erasures since the restore could not find. Repeat them.
    pub repeat_erasures: bool,
}
