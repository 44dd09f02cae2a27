//! A record as one line of JSON. The line's bytes are the leaf that checkpoints sign, so no field, name or sequence here
//! may ever change for records that exist: a kept checkpoint would then prove a forgery.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use domain::waiting_room::merkle::{Hash, leaf_hash};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The outcome of a change that was carried out.
pub const DONE: &str = "done";
/// The outcome of a call that may or may not have taken effect.
pub const UNKNOWN: &str = "unknown";

/// One record of an audit trail: a person's change, a posting of the books, or a seal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditRecord")]
pub struct Line {
    pub trail: String,
    /// The place in the trail, from 1.
    pub number: u64,
    /// Log time.
    pub at: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event_id: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change: Option<Change>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seal: Option<Seal>,
}

/// A change that a person asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditedChange")]
pub struct Change {
    /// The id of a key, or the name under which a person logs in.
    pub actor: String,
    pub role: String,
    /// Method and path as this document has them.
    pub route: String,
    /// The path with its ids.
    pub object: String,
    /// The call's idempotency key. All records of one call share it.
    pub call: String,
    /// SHA-256 of the request's body in hex, where that holds no secret and nothing of buyers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_sha256: Option<String>,
    /// The command that the log entry holds; absent for a call that needed none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// The key, partner or node that was changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// `done`, `unknown`, or the reason of the rejection.
    pub outcome: String,
}

/// A posting of an event's books.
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
    /// Minor units. Plus is a debit, minus a credit.
    pub amount: i64,
}

/// The size and root that an event's trail had when a checkpoint was taken.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditSeal")]
pub struct Seal {
    pub trail: String,
    /// The group that keeps the trail.
    pub group: u32,
    pub size: u64,
    /// In base64.
    pub root: String,
}

impl Line {
    pub fn text(&self) -> String {
        // Texts and whole numbers: nothing that JSON cannot say.
        serde_json::to_string(self).unwrap_or_default()
    }

    pub fn leaf(&self) -> Hash {
        leaf_hash(self.text().as_bytes())
    }

    /// Returns the line as an export has it: behind its leaf's hash, by which a changed byte is traced to its record.
    pub fn exported(&self) -> String {
        let text = self.text();
        let leaf = STANDARD.encode(leaf_hash(text.as_bytes()));
        format!("{leaf} {text}\n")
    }
}
