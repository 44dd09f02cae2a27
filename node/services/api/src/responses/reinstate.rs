//! The results of reinstating operations that were lost in a restore from backup.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reinstated {
    /// False if the operation had already been applied.
    pub changed: bool,
    /// Whether the order was renumbered. If so, send the buyer the new ticket codes.
    pub has_new_codes: bool,
    /// With `only_keep_seats`: the seat ranges blocked for the order, as SECTION:FIRST-LAST.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<String>,
    /// With `only_keep_seats`: the ranges that could not be blocked, each with the reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_kept: Vec<String>,
}

/// The changes that a recording made, or would make in a dry run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reapplied {
    /// The IDs of the orders, payments and holds that change. The nil UUID stands for transfers and vouchers.
    pub changed: BTreeSet<String>,
    /// The changed orders whose buyers need new ticket codes.
    pub new_codes: BTreeSet<String>,
    /// The IDs that cannot be re-applied, each with the reason.
    pub unfit: BTreeMap<String, String>,
    /// Whether this restores personal data that erasures since the restore could not find. If so, repeat those
    /// erasures.
    pub repeat_erasures: bool,
}
