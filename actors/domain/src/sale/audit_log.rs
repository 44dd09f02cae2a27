//! The audit log of a sale: one record for each command that a person asked for, written atomically with its change.
//!
//! Money needs no records here, because the ledger's postings already record it. The sale only appends records. The
//! Merkle tree that makes tampering detectable is built outside the sale, from a copy (`AuditLog`).

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::collections::ChunkedVec;
use onsale_core::digest::mix;
use onsale_core::idempotency::Lookup;
use onsale_core::outcome::Outcome;
use onsale_core::stored;
use onsale_core::stored::Stored;
use xxhash_rust::xxh3::xxh3_64;

use crate::command::Request;
use crate::money::ledger::{Ledger, Posting};
use crate::sale::Sale;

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
    records: ChunkedVec<Record>,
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
        let times = || self.records.iter().map(|it| it.at_ms).chain(self.ledger.postings().map(|it| it.at_ms));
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

impl Sale {
    /// Works like `apply`, and records who issued the command. A retry that is answered from the idempotency cache
    /// changes nothing and gets no second record. A partner's reference in place of a principal gets none at all.
    #[cold]
    pub fn apply_audited(
        &mut self,
        at_ms: u64,
        request: &Request<'_>,
        principal: &[u8],
        changes: &mut Vec<Change>,
    ) -> Outcome {
        if let Some(reference) = crate::sale::references::parse(principal) {
            return self.apply_referenced(at_ms, request, reference, changes);
        }
        let (partner, key, hash) = (request.partner, request.key, request.hash);
        let before = self.idempotency.lookup(partner, key, hash, self.now_ms);
        let outcome = self.apply(at_ms, request, changes);
        if matches!(before, Lookup::Retry(cached) if cached == outcome) {
            return outcome;
        }
        self.audit_log.push(Record {
            at_ms: self.now_ms,
            kind: request.command.kind() as u8,
            rejection: match &outcome {
                Outcome::Done(_) => 0,
                Outcome::Rejected(rejection) => rejection.about().number,
            },
            principal: Arc::new(principal.to_vec()),
        });
        self.digest = mix(self.digest, xxh3_64(principal));
        outcome
    }

    /// Returns a copy of the records and the ledger. For a test sale, `test_run` counts its resets.
    pub fn audit_log(&self) -> AuditLog {
        AuditLog {
            records: self.audit_log.clone(),
            test_run: self.rules().test_mode.then(|| self.reset_count()),
            ledger: self.ledger().clone(),
        }
    }

    /// Returns the audit log of a sale that is being deleted. It ends with a record of the deletion unless `principal`
    /// is empty.
    pub fn final_audit_log(&self, at_ms: u64, principal: Vec<u8>) -> AuditLog {
        let mut log = self.audit_log();
        if !principal.is_empty() {
            log.records.push(Record {
                at_ms: at_ms.max(self.now_ms),
                kind: DELETION,
                rejection: 0,
                principal: Arc::new(principal),
            });
        }
        log
    }
}
