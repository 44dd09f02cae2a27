//! The ways in which an audit export can fail verification. Names from the file are quoted and escaped, because a
//! forger may have chosen them.

use crate::export::FIRST_LINE;
use crate::note::NoteError;

#[derive(Debug, thiserror::Error)]
pub enum VerifyError {
    #[error("the export cannot be read: {0}")]
    Unreadable(#[from] std::io::Error),
    #[error("line 1 is not {FIRST_LINE:?}: this file was not written by `onsale ctl audit export`")]
    NoExport,
    #[error("the export was saved as UTF-16: save it as UTF-8")]
    Utf16,
    #[error("line 2 is not the signer's key")]
    NoKey,
    #[error("the export is signed by {found:?}, not by {wanted:?}")]
    AnotherSigner { wanted: String, found: String },
    #[error("{0} {1}")]
    Note(String, NoteError),
    #[error(
        "the saved checkpoint {name} covers {kept_size} records of the cluster's audit log, \
         but the export has {size}: the export is older than the checkpoint, or history was \
         truncated"
    )]
    Behind { name: String, size: u64, kept_size: u64 },
    #[error("record {number} of {log:?} was changed: line {line} does not match its hash")]
    Changed { log: String, number: u64, line: u64 },
    #[error("record {number} of {log:?} was removed or moved: line {line} has {found:?} in its place")]
    Misplaced { log: String, number: u64, line: u64, found: String },
    #[error("record {number} of {log:?} was added: no signature covers line {line}")]
    Added { log: String, number: u64, line: u64 },
    #[error("record {number} of {log:?} is missing: the log is truncated ({size} records were signed)")]
    Cut { log: String, number: u64, size: u64 },
    #[error("records {first} to {last} of {log:?} do not match {said_by}: at least one was rewritten")]
    Rewritten { log: String, first: u64, last: u64, said_by: String },
    #[error("the audit log {0:?} was signed but is missing")]
    Dropped(String),
    #[error("line {line} starts the audit log {log:?}, which has no tree head or appears twice")]
    Unsealed { log: String, line: u64 },
}
