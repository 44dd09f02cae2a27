//! The audit trail of a sale: one record for each command that a person asked for, made in the same step as its change.
//!
//! Money needs no records here, because the postings of the books are its trail. Nothing is hashed into a tree in apply:
//! nodes do that beside the sale, from a copy.

use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use crate::books::{Books, Posting};
use crate::change::Change;
use crate::command::Request;
use crate::digest::mix;
use crate::idempotency::Recall;
use crate::outcome::Outcome;
use crate::pieces::Pieces;
use crate::sale::Sale;
use crate::stored::Stored;

/// The kind of the record that ends a deleted sale's trail. No command has this number.
pub const DELETION: u8 = u8::MAX;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Log time. It never goes back.
    pub at_ms: u64,
    /// The number of the command's kind, or `DELETION`.
    pub kind: u8,
    /// The number of the rejection; 0: the command was carried out.
    pub rejection: u16,
    /// The person and the call, as the log entry has them. The sale does not read it.
    pub byline: Arc<Vec<u8>>,
}

stored!(Record: at_ms kind rejection byline);

/// A cheap copy of all that an audit reads of a sale.
#[derive(Clone, Debug)]
pub struct Trails {
    records: Pieces<Record>,
    /// How often a sale in test mode was reopened: each trial has books of its own. `None`: the sale is real.
    pub trial: Option<u32>,
    pub books: Books,
}

impl Trails {
    pub fn new(records: Vec<Record>) -> Trails {
        Trails {
            records: records.into_iter().collect(),
            trial: None,
            books: Books::default(),
        }
    }

    pub fn records_len(&self) -> usize {
        self.records.len()
    }

    /// Returns a record, counted from 0.
    pub fn record(&self, at: usize) -> Option<&Record> {
        self.records.get(at)
    }

    pub fn is_empty(&self) -> bool {
        self.records.len() == 0 && self.books.postings_len() == 0
    }
}

impl Stored for Trails {
    fn put(&self, out: &mut Vec<u8>) {
        let records: Vec<Record> = self.records.iter().cloned().collect();
        let postings: Vec<Posting> = self.books.postings().cloned().collect();
        records.put(out);
        self.trial.put(out);
        self.books.providers().to_vec().put(out);
        postings.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Some(Trails {
            records: Vec::take(bytes)?.into_iter().collect(),
            trial: Stored::take(bytes)?,
            books: Books::new(Stored::take(bytes)?, Stored::take(bytes)?),
        })
    }
}

impl Sale {
    /// Works like `apply`, and records the command under a byline. A retry that is answered from memory changes nothing
    /// and gets no second record.
    #[cold]
    pub fn apply_by(
        &mut self,
        at_ms: u64,
        request: &Request<'_>,
        byline: &[u8],
        changes: &mut Vec<Change>,
    ) -> Outcome {
        let (partner, key, hash) = (request.partner, request.key, request.hash);
        let before = self.memory.recall(partner, key, hash, self.now_ms);
        let outcome = self.apply(at_ms, request, changes);
        if matches!(before, Recall::Known(known) if known == outcome) {
            return outcome;
        }
        self.trail.push(Record {
            at_ms: self.now_ms,
            kind: request.command.kind() as u8,
            rejection: match &outcome {
                Outcome::Done(_) => 0,
                Outcome::Rejected(rejection) => rejection.about().number,
            },
            byline: Arc::new(byline.to_vec()),
        });
        self.digest = mix(self.digest, xxh3_64(byline));
        outcome
    }

    pub fn trails(&self) -> Trails {
        Trails {
            records: self.trail.clone(),
            trial: self.rules().test_mode.then(|| self.trials()),
            books: self.books().clone(),
        }
    }

    /// Returns the trails that the sale leaves behind. They end in the record of its deletion, if a person asked for it.
    pub fn last_trails(&self, at_ms: u64, byline: Vec<u8>) -> Trails {
        let mut trails = self.trails();
        if !byline.is_empty() {
            trails.records.push(Record {
                at_ms: at_ms.max(self.now_ms),
                kind: DELETION,
                rejection: 0,
                byline: Arc::new(byline),
            });
        }
        trails
    }
}
