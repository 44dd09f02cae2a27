//! Searches, checkpoints and exports of the audit logs.

use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::audit::{Lines, Page, Query, SignedCheckpoint};
use crate::operation::{Recording, needs, operations};

operations! {
    /// Searches the audit log for the changes and ledger postings that the caller may read.
    SearchAudit: GET "/v1/audit" {
        policy: needs(ReadAudit).organiser_scoped(),
        query: Query,
        response: Page,
    }

    /// Records the tree heads of all audit logs and returns a signed checkpoint.
    CreateCheckpoint: POST "/v1/audit/checkpoints" {
        policy: needs(ReadAudit).organiser_scoped().recorded(Recording::Quiet),
        response: SignedCheckpoint,
    }

    /// Records the tree heads of one group's audit logs. This is one step of a checkpoint.
    RecordTreeHeads: POST "/v1/audit/groups/{group_id}/tree-heads" {
        policy: needs(ReadAudit).organiser_scoped().recorded(Recording::Quiet),
        path: { group_id: u32 },
        response: RecordedTreeHeads,
    }

    /// Returns up to 5,000 audit records in export format. The response is empty if none match.
    ExportAuditLines: GET "/v1/audit/lines" {
        policy: needs(ExportAudit),
        query: Lines,
        output: Reply,
        docs: |docs| docs.file_response("text/plain"),
    }
}

/// The result of recording the tree heads of a group's audit logs.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditSealed")]
pub struct RecordedTreeHeads {
    /// The number of records in the cluster's audit log, including the tree heads.
    pub size: u64,
}
