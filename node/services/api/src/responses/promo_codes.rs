//! The results of adding, removing and entering promo codes.

use onsale_proto::channel::v1 as pb;
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct CodesAdded {
    /// The codes that were generated or read, each once.
    pub codes: Vec<String>,
    /// How many of them are new. The others had been added before, and keep their uses.
    pub added: usize,
    /// The number of rows that repeat an earlier code of the file.
    pub duplicates: usize,
    /// Null if a code can be used any number of times.
    pub uses_per_code: Option<u32>,
    /// What was read, skipped and assumed in the file.
    pub notes: Vec<Message>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct CodesRemoved {
    pub removed: usize,
    /// The requested codes that the rule or ticket type does not have.
    pub unknown: Vec<String>,
}

/// A valid promo code that had no effect.
#[derive(Serialize, JsonSchema)]
pub struct UnusedCode {
    pub code: String,
    /// The ID of the rule or ticket type that it unlocks.
    pub name: String,
    /// A `SkipReason` of the partner API without its prefix, such as `USED_UP`.
    pub reason: String,
    pub message: String,
}

impl From<pb::UnusedCode> for UnusedCode {
    fn from(unused: pb::UnusedCode) -> UnusedCode {
        let reason = unused.reason().as_str_name();
        UnusedCode {
            reason: reason.trim_start_matches("SKIP_REASON_").into(),
            code: unused.code,
            name: unused.name,
            message: unused.message,
        }
    }
}
