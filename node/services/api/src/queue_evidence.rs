//! The file with which anyone can recompute a waiting room's order. `onsale_audit::waiting_room` signs and verifies it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Signed evidence of a waiting room's queue order. Hashes, seeds and keys are in hexadecimal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Evidence {
    pub content: Content,
    pub key_id: String,
    /// The Ed25519 public key, as returned by `AdmissionService.ListPassKeys`.
    pub public_key: String,
    /// The signature over the JSON of `content`.
    pub signature: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "EvidenceContent")]
pub struct Content {
    pub event_id: u64,
    pub commitment: String,
    /// The root hash of all visitors who joined before the lobby closed.
    pub lobby_root: String,
    pub lobby_len: u64,
    /// The number of lobby visitors in each lane.
    pub lane_lens: Vec<u32>,
    /// The shuffle seed, revealed once the lobby has been shuffled.
    pub seed: Option<String>,
    pub beacon: Option<String>,
    pub removals: Vec<Departure>,
    /// All visitors in order of arrival. Empty until the lobby has been shuffled.
    pub visitors: Vec<Visitor>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "EvidenceGone")]
pub struct Departure {
    pub number: u32,
    pub at_ms: u64,
    /// The operator's reason code for the removal, or `null` if the visitor left.
    pub reason: Option<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "EvidenceCame")]
pub struct Visitor {
    pub visitor: String,
    pub lane: u8,
    pub place: u32,
    /// The party size. Absent if it is 1.
    #[serde(default = "one", skip_serializing_if = "is_one")]
    pub party: u8,
    /// The number of tickets that were available when the party was skipped for being too large.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub passed_with: Option<u8>,
    /// The number of visitors who were admitted before this one.
    pub released_as: Option<u64>,
}

fn one() -> u8 {
    1
}

fn is_one(party: &u8) -> bool {
    *party == 1
}
