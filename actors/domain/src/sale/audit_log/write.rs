//! Records the commands that staff issue in the audit log, and reads that log.
//!
//! The *principal* identifies who issued a command.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::digest::mix;
use onsale_core::idempotency::Lookup;
use onsale_core::outcome::Outcome;
use xxhash_rust::xxh3::xxh3_64;

use crate::command::Request;
use crate::sale::Sale;
use crate::sale::audit_log::{AuditLog, DELETION, Record};

impl Sale {
    /// Works like `apply`, and records the command under `principal`. A retry that is answered from the idempotency
    /// cache changes nothing and gets no second record. A partner's reference in place of a principal gets none at all.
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
