//! The requests and responses for searching and exporting the audit logs.

pub mod line;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::line::Line;

/// Search the audit log. A record must match every filter.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct Query {
    /// Only records at or after this time, such as 2026-09-01 or 2026-09-01T19:30+02:00.
    #[arg(long)]
    pub from: Option<String>,
    /// Only records before this time.
    #[arg(long)]
    pub until: Option<String>,
    /// Only changes made by this key ID or username.
    #[arg(long)]
    pub actor: Option<String>,
    /// Only changes whose route contains this text, such as `/prices` or `DELETE`.
    #[arg(long)]
    pub route: Option<String>,
    /// Only records of this event. A deleted event can still be found by its ID.
    #[arg(long = "event", value_name = "EVENT")]
    pub event_id: Option<u64>,
    /// Only changes made by users, or only ledger postings.
    #[arg(long, value_enum)]
    pub kind: Option<Kind>,
    /// Only the audit logs that this group stores. Group 0 stores the cluster's.
    #[arg(skip)]
    pub group: Option<u32>,
    /// The `next_page` token of the previous page.
    #[arg(long)]
    pub page: Option<String>,
    /// Records per page, from 1 to 1,000. The default is 100.
    #[arg(long)]
    pub page_size: Option<usize>,
    /// Only changes to where money or email goes.
    #[arg(long)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub destinations: bool,
    /// Examine at most this many records and a few archived events in each group. A page may then be short or empty
    /// although more follow.
    #[arg(skip)]
    pub max_scan: Option<usize>,
    /// Leave out the groups that are unavailable and list them in `missing_groups`, instead of failing. Later pages do
    /// not make up for their records, so do not use this to collect the log. It has no effect with `group`.
    #[arg(skip)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_partial: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "AuditKind")]
pub enum Kind {
    #[value(help = "Changes that people and programs made")]
    Changes,
    #[value(help = "Ledger postings")]
    Money,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditPage")]
pub struct Page {
    /// The matching records, newest first.
    pub records: Vec<Line>,
    /// The token for the next page. Absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_page: Option<String>,
    /// The groups whose records this page lacks. Absent if there are none, as it always is without `allow_partial`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing_groups: Vec<u32>,
}

/// A signed checkpoint that covers all audit logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditCheckpoint")]
pub struct SignedCheckpoint {
    /// The text to save: a signed note in the c2sp.org/tlog-checkpoint format.
    pub checkpoint: String,
    /// The public key that verifies the checkpoint, as NAME+ID+KEY.
    pub key: String,
    /// The number of records in the cluster's audit log that the checkpoint covers.
    pub size: u64,
}

/// A range of records in one audit log.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Lines {
    /// The name of the audit log. Defaults to the cluster's.
    pub trail: Option<String>,
    /// The group that stores the audit log, as given in its latest tree head.
    pub group: u32,
    /// Return the records after this record number.
    pub after: u64,
    /// The number of the last record to return.
    pub through: Option<u64>,
}
