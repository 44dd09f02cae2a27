//! The audit log of a sale: one record for each command that a person asked for, written atomically with its change.
//!
//! Money needs no records here, because the ledger's postings already record it. The sale only appends records. The
//! Merkle tree that makes tampering detectable is built outside the sale, from a copy (`AuditLog`).

mod write;

use std::sync::Arc;

use onsale_core::collections::ChunkedVec;
use onsale_core::stored;
use onsale_core::stored::Stored;

use crate::money::ledger::{Ledger, Posting};

/// The kind of the last record of a deleted sale. No command has this number.
pub const DELETION: u8 = u8::MAX;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The time according to the replicated log, which never decreases.
    pub at_ms: u64,
    /// The number of the command's kind, or `DELETION`.
    pub kind: u8,
    /// The number of the rejection, or 0 if the command succeeded.
    pub rejection: u16,
    /// The audit actor: the person and their call, copied from the log entry. It is opaque to the sale.
    pub principal: Arc<Vec<u8>>,
}

stored!(Record: at_ms kind rejection principal);

/// A cheap copy of a sale's audit records and ledger.
#[derive(Clone, Debug)]
pub struct AuditLog {
    pub(crate) records: ChunkedVec<Record>,
    /// How often a sale in test mode was reopened, since each run has its own ledger. `None` for a live sale.
    pub test_run: Option<u32>,
    pub ledger: Ledger,
}

impl AuditLog {
    pub fn new(records: Vec<Record>) -> AuditLog {
        AuditLog { records: records.into_iter().collect(), test_run: None, ledger: Ledger::default() }
    }

    pub fn records_len(&self) -> usize {
        self.records.len()
    }

    /// Returns a record, counted from 0.
    pub fn record(&self, index: usize) -> Option<&Record> {
        self.records.get(index)
    }

    /// Returns the earliest and the latest time of the records and postings, or zeros if there are none.
    pub fn period_ms(&self) -> (u64, u64) {
        let times = || {
            let records = self.records.iter().map(|it| it.at_ms);
            records.chain(self.ledger.postings().map(|it| it.at_ms))
        };
        (times().min().unwrap_or(0), times().max().unwrap_or(0))
    }

    pub fn is_empty(&self) -> bool {
        self.records.len() == 0 && self.ledger.postings_len() == 0
    }
}

impl Stored for AuditLog {
    fn put(&self, out: &mut Vec<u8>) {
        let records: Vec<Record> = self.records.iter().cloned().collect();
        let postings: Vec<Posting> = self.ledger.postings().cloned().collect();
        records.put(out);
        self.test_run.put(out);
        self.ledger.custodians().to_vec().put(out);
        postings.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Some(AuditLog {
            records: Vec::take(bytes)?.into_iter().collect(),
            test_run: Stored::take(bytes)?,
            ledger: Ledger::new(Stored::take(bytes)?, Stored::take(bytes)?),
        })
    }
}
