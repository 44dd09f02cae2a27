//! The confirmation of a node's clock.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An operator's statement of the time.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfirmClock {
    /// The present time by another clock, in RFC 3339 format. It must be within five minutes of `proposed_time`.
    pub time: String,
}
