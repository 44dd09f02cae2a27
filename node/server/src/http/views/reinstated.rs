//! What became of something that a restore had lost.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reinstated {
    /// False: it was so already.
    pub changed: bool,
    /// The order has another number than it had, so its buyer needs the tickets' codes again.
    pub has_new_codes: bool,
}
