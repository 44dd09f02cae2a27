//! The progress and the report of the last restore, recovery or forced takeover.

use onsale_log::v1 as pb;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::timestamp;

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct LastRecovery {
    /// Absent if the cluster has never lost a part of its history.
    pub recovery: Option<RecoveryReport>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RecoveryReport {
    pub kind: RecoveryKind,
    /// Sales and doors are closed until it is `done`.
    pub step: RecoveryStep,
    /// Why the step cannot end, and what to do.
    pub obstacle: Option<String>,
    pub started_at: String,
    pub finished_at: Option<String>,
    /// The point in time to which the settings returned.
    pub restored_to: Option<String>,
    /// Nothing from before this time is lost. Partners and counters that take the money themselves may have sold more.
    pub complete_until: Option<String>,
    /// The location of the backup that was restored or compared.
    pub old_backup: Option<String>,
    /// The location at which the backup continues.
    pub new_backup: Option<String>,
    /// The orders that came back from the backup, or were changed by it.
    pub reinstated_orders: u64,
    /// The charges, refunds and disputes that only the payment providers knew.
    pub repaired_payments: u64,
    /// What has no single right answer, and is left to a person.
    pub decisions: Vec<RecoveryNote>,
    pub notes: Vec<RecoveryNote>,
    /// The number of further lines, beyond the first 200.
    pub omitted_notes: u64,
    /// An operator has dealt with the decisions.
    pub is_acknowledged: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RecoveryKind {
    Restore,
    RestoreInPlace,
    Copy,
    LostMajority,
    Takeover,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RecoveryStep {
    Reinstating,
    Comparing,
    ResumingBackup,
    Done,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RecoveryNote {
    pub event_id: Option<u64>,
    pub text: String,
}

/// The body of `POST /v1/recovery/continue`.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ContinueRecovery {
    /// Required after a takeover, whose old backup may have orders that would then be lost.
    pub accept_data_loss: bool,
}

impl RecoveryKind {
    /// Returns whether the surviving nodes have taken over, instead of a backup being restored.
    pub fn is_takeover(self) -> bool {
        matches!(self, RecoveryKind::LostMajority | RecoveryKind::Takeover)
    }
}

impl From<pb::RecoveryKind> for RecoveryKind {
    fn from(kind: pb::RecoveryKind) -> RecoveryKind {
        match kind {
            pb::RecoveryKind::Unspecified | pb::RecoveryKind::Restore => RecoveryKind::Restore,
            pb::RecoveryKind::RestoreInPlace => RecoveryKind::RestoreInPlace,
            pb::RecoveryKind::Copy => RecoveryKind::Copy,
            pb::RecoveryKind::LostMajority => RecoveryKind::LostMajority,
            pb::RecoveryKind::Takeover => RecoveryKind::Takeover,
        }
    }
}

impl RecoveryReport {
    pub fn new(record: &pb::Recovery) -> RecoveryReport {
        let time = |unix_ms: u64| (unix_ms > 0).then(|| timestamp::format(unix_ms as i64));
        let text = |text: &String| Some(text.clone()).filter(|it| !it.is_empty());
        let (mut decisions, mut notes) = (Vec::new(), Vec::new());
        for note in &record.notes {
            let list = if note.needs_action { &mut decisions } else { &mut notes };
            list.push(RecoveryNote { event_id: (note.sale_id > 0).then_some(note.sale_id), text: note.text.clone() });
        }
        RecoveryReport {
            kind: record.kind().into(),
            step: match record.step() {
                pb::RecoveryStep::Unspecified | pb::RecoveryStep::Reinstating => RecoveryStep::Reinstating,
                pb::RecoveryStep::Comparing => RecoveryStep::Comparing,
                pb::RecoveryStep::ResumingBackup => RecoveryStep::ResumingBackup,
                pb::RecoveryStep::Done => RecoveryStep::Done,
            },
            obstacle: text(&record.obstacle),
            started_at: timestamp::format(record.started_at_ms as i64),
            finished_at: time(record.finished_at_ms),
            restored_to: time(record.restore_point_ms),
            complete_until: time(record.complete_until_ms),
            old_backup: text(&record.old_backup),
            new_backup: text(&record.new_backup),
            reinstated_orders: record.reinstated_orders,
            repaired_payments: record.repaired_payments,
            decisions,
            notes,
            omitted_notes: record.omitted_notes,
            is_acknowledged: record.is_acknowledged,
        }
    }
}
