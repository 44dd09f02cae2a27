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
        let word = if *key_is_known { "true" } else { "consistent" };
        let key = key.escape_debug();
        writeln!(
            f,
            "{word}: {records} records in {trails} trails, signed by {key}"
        )?;
        for trail in ended_trials {
            writeln!(
                f,
                "Not checked: {trail:?} was forgotten when its trial was reopened."
            )?;
        }
        match (kept_checkpoints, key_is_known) {
            (0, false) => f.write_str(
                "This proves only that the file fits itself. Anybody can write such a file with a key of their own: \
                 give --key, and --checkpoint with one that you kept earlier.",
            ),
            (0, true) => f.write_str(
                "Whoever holds the cluster's key could have written all of it anew. Only --checkpoint with one that \
                 you kept earlier rules that out.",
            ),
            _ => write!(
                f,
                "{kept_records} records are as they were when you kept a checkpoint. The other {} rest on the key alone.",
                records.saturating_sub(*kept_records)
            ),
        }
    }
}
