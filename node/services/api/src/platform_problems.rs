//! The problems of the installation as a whole, such as a full disk.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PlatformProblemQuery {
    /// The language of the texts, such as `zh`. Defaults to English.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(!skip_serializing_if)]
    pub language: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct PlatformProblems {
    /// At most one of each kind, most urgent first.
    pub problems: Vec<PlatformProblem>,
    pub emails: ProblemEmails,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct PlatformProblem {
    /// fenced, lease_expired, disk_full, master_key, node_down, clock_provisional, clock_wrong, certificate_failing,
    /// sales_stopped, shop_cannot_sell, test_account, payments_failing,
    /// payments_unconfirmed, payment_webhooks, refunds_failing, money_unmatched, provider_differences, provider_unread,
    /// email_failing, sign_in_off, webhook_disabled,
    /// backup_behind, transactions_stuck, recovery_waiting, recovery_decisions, discrepancies,
    /// rehearsal_failed, event_clock_ahead, certificate_expiring, disk_low, no_backup,
    /// font_missing, plain_backup, no_recovery_file or backup_untested. Later versions may add kinds.
    pub kind: String,
    /// Whether something is failing now. Otherwise the problem is a risk.
    pub urgent: bool,
    /// The nodes that detect it.
    pub nodes: Vec<u64>,
    /// The IDs of the unreachable nodes, the failing payment accounts or mail servers, or why the shop cannot sell.
    pub subjects: Vec<String>,
    pub title: String,
    pub cause: String,
    pub remedy: String,
}

/// Whether the answering node can send emails about problems.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct ProblemEmails {
    /// on, off, no_recipient, no_server or failing.
    pub state: String,
    pub recipients: Vec<String>,
    /// The cause of the state `failing`.
    pub error: Option<String>,
}
