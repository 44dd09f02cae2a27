//! Records in the audit log the commands that a person asked for, and reads that log.

use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use crate::audit_log::{AuditLog, DELETION, Record};
use crate::change::Change;
use crate::command::Request;
use crate::digest::mix;
use crate::idempotency::Recall;
use crate::outcome::Outcome;
use crate::sale::Sale;

impl Sale {
    /// Works like `apply`, and records the command under a byline. A retry that is answered from memory changes nothing
    /// and gets no second record.
    #[cold]
    pub fn apply_by(
        &mut self,
        at_ms: u64,
        request: &Request<'_>,
        principal: &[u8],
        changes: &mut Vec<Change>,
    ) -> Outcome {
        let (partner, key, hash) = (request.partner, request.key, request.hash);
        let before = self.memory.recall(partner, key, hash, self.now_ms);
        let outcome = self.apply(at_ms, request, changes);
        if matches!(before, Recall::Known(known) if known == outcome) {
            return outcome;
        }
        self.audit_log.push(Record {
            at_ms: self.now_ms,
            kind: request.command.kind() as u8,
            rejection: match &outcome {
                Outcome::Done(_) => 0,
                Outcome::Rejected(rejection) => rejection.about().number,
            },
            byline: Arc::new(principal.to_vec()),
        });
        self.digest = mix(self.digest, xxh3_64(principal));
        outcome
    }

    pub fn trails(&self) -> AuditLog {
        AuditLog {
            records: self.audit_log.clone(),
            trial: self.rules().test_mode.then(|| self.trials()),
            books: self.books().clone(),
        }
    }

    /// Returns the trails that the sale leaves behind. They end in the record of its deletion, if a person asked for it.
    pub fn last_trails(&self, at_ms: u64, principal: Vec<u8>) -> AuditLog {
        let mut trails = self.trails();
        if !principal.is_empty() {
            trails.records.push(Record {
                at_ms: at_ms.max(self.now_ms),
                kind: DELETION,
                rejection: 0,
                byline: Arc::new(principal),
            });
        }
        trails
    }
}
