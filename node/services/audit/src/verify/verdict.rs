//! The report on an audit export that passed verification, which states what is proven and what is not.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Verdict {
    pub key: String,
    /// Whether the user supplied the key, or a saved checkpoint that it signed.
    pub key_is_known: bool,
    pub trails: u64,
    pub records: u64,
    pub kept_checkpoints: usize,
    /// The number of records that a saved checkpoint covers.
    pub kept_records: u64,
    /// The ledgers that were discarded when an event's test data was reset.
    pub ended_trials: BTreeSet<String>,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let status = if self.key_is_known { "verified" } else { "consistent" };
        let (records, logs, key) = (self.records, self.trails, self.key.escape_debug());
        writeln!(f, "{status}: {records} records in {logs} audit logs, signed by {key}")?;
        for log in &self.ended_trials {
            writeln!(f, "Not checked: {log:?} was discarded when the event's test data was reset.")?;
        }
        let covered = self.kept_records;
        match (self.kept_checkpoints, self.key_is_known) {
            (0, false) => f.write_str(
                "This proves only that the file is internally consistent. Anyone can write \
                 such a file with their own key. Pass --key, and --checkpoint with a \
                 checkpoint that you saved earlier.",
            ),
            (0, true) => f.write_str(
                "Anyone who holds the cluster's key could have rewritten all records. To \
                 rule that out, pass --checkpoint with a checkpoint that you saved earlier.",
            ),
            _ => write!(
                f,
                "{covered} records are unchanged since your saved checkpoint. The \
                 other {} are protected only by the cluster's key.",
                records.saturating_sub(covered)
            ),
        }
    }
}
