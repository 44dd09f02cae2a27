//! An audit record as one line of JSON.
//!
//! The line's bytes are a leaf of the Merkle tree that checkpoints sign. The fields of existing records, their names
//! and their order must therefore never change, or a saved checkpoint would indicate a forgery. The format calls an
//! audit log a *trail* and a tree head a *seal*.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_core::waiting_room::merkle::{Hash, leaf_hash};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The outcome of a change that was carried out.
pub const DONE: &str = "done";
/// The outcome of a call that may or may not have taken effect.
pub const UNKNOWN: &str = "unknown";

/// One record of an audit log: a change made by a user, a ledger posting or a tree head.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditRecord")]
pub struct Line {
    pub trail: String,
    /// The record's position in its audit log, counted from 1.
    pub number: u64,
    /// The timestamp of the log entry.
    pub at: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event_id: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change: Option<Change>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seal: Option<TreeHead>,
}

/// A change that a user requested.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditedChange")]
pub struct Change {
    /// The key ID or username of the caller.
    pub actor: String,
    pub role: String,
    /// The HTTP method and path template.
    pub route: String,
    /// The path with its IDs filled in.
    pub object: String,
    /// The call's idempotency key. All records of one call share it.
    pub call: String,
    /// The SHA-256 of the request body in hexadecimal. Absent if the body may hold secrets or personal data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_sha256: Option<String>,
    /// The command in the log entry. Absent if the call needed none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// The key, partner or node that was changed. A change to where money or email goes adds `name: "old" → "new"` for
    /// each value, with JSON strings and separated by semicolons.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// `done`, `unknown`, or the reason for the rejection.
    pub outcome: String,
}

/// A posting in an event's ledger.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditedPosting")]
pub struct Money {
    pub cause: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order_id: Option<String>,
    pub legs: Vec<Leg>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditedLeg")]
pub struct Leg {
    pub account: String,
    pub currency: String,
    /// The amount in minor units. Debits are positive and credits are negative.
    pub amount: i64,
}

/// A tree head: the size and root hash of an event's audit log when a checkpoint was taken.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditSeal")]
pub struct TreeHead {
    pub trail: String,
    /// The group that stores the audit log.
    pub group: u32,
    pub size: u64,
    /// The root hash in base64.
    pub root: String,
}

impl Line {
    pub fn text(&self) -> String {
        // Serialising strings and integers cannot fail.
        serde_json::to_string(self).unwrap_or_default()
    }

    pub fn leaf(&self) -> Hash {
        leaf_hash(self.text().as_bytes())
    }

    /// Formats the line for an export. It is prefixed with its leaf hash, so that a changed byte can be traced to its
    /// record.
    pub fn exported(&self) -> String {
        let text = self.text();
        let leaf = STANDARD.encode(leaf_hash(text.as_bytes()));
        format!("{leaf} {text}\n")
    }
}
