//! The verdict on an export without faults: what is proven, and what is not.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Verdict {
    pub key: String,
    /// The key was given, or has signed a kept checkpoint.
    pub key_is_known: bool,
    pub trails: u64,
    pub records: u64,
    pub kept_checkpoints: usize,
    /// The records that a kept checkpoint covers.
    pub kept_records: u64,
    /// Trails of money that ended when their event, in test mode, was reopened.
    pub ended_trials: BTreeSet<String>,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Verdict {
            key,
            key_is_known,
            trails,
            records,
            kept_checkpoints,
            kept_records,
            ended_trials,
        } = self;
        let word = if *key_is_known {
            "verified"
        } else {
            "consistent"
        };
        let key = key.escape_debug();
        writeln!(
            f,
            "{word}: {records} records in {trails} audit logs, signed by {key}"
        )?;
        for trail in ended_trials {
            writeln!(
                f,
                "Not checked: {trail:?} was discarded when the event's test data was reset."
            )?;
        }
        match (kept_checkpoints, key_is_known) {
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
                "{kept_records} records are unchanged since your saved checkpoint. The \
                 other {} are protected only by the cluster's key.",
                records.saturating_sub(*kept_records)
            ),
        }
    }
}
