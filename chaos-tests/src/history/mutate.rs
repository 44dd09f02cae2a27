//! Corrupts a history as a broken system would, by swapping, dropping, duplicating or forging responses, or making a
//! read stale.
//!
//! The result may happen to be legal. The caller has to find out.

use rand::RngExt as _;

use crate::history::record::{Call, Done, Id, Op, Outcome, Record, Run};
use crate::layer1::Rng;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mutation {
    /// Two calls get each other's responses.
    Swap,
    /// A successful call is removed.
    Drop,
    /// A new call gets a copy of an existing response.
    Duplicate,
    /// A read gets the response of an earlier one.
    StaleRead,
    /// A call that was refused or unknown is acknowledged.
    Forge,
}

impl Mutation {
    pub const ALL: [Mutation; 5] =
        [Mutation::Swap, Mutation::Drop, Mutation::Duplicate, Mutation::StaleRead, Mutation::Forge];
}

/// Returns a mutated copy, or `None` if the mutation does not apply.
pub fn mutate(records: &[Record], mutation: Mutation, rng: &mut Rng) -> Option<Vec<Record>> {
    let mut records = records.to_vec();
    let pick = |records: &[Record], rng: &mut Rng, fits: &dyn Fn(&Op) -> bool| {
        let is_candidate = |at: &usize| matches!(&records[*at], Record::Op(op) if fits(op));
        let candidates: Vec<usize> = (0..records.len()).filter(is_candidate).collect();
        let len = candidates.len();
        (len > 0).then(|| candidates[rng.random_range(0..len)])
    };
    let op = |records: &[Record], at: usize| match &records[at] {
        Record::Op(op) => Some(op.clone()),
        _ => None,
    };
    let is_done = |op: &Op| matches!(op.outcome, Outcome::Done(_));
    match mutation {
        Mutation::Swap => {
            let first = pick(&records, rng, &is_done)?;
            let second = pick(&records, rng, &is_done)?;
            let (mut a, mut b) = (op(&records, first)?, op(&records, second)?);
            std::mem::swap(&mut a.outcome, &mut b.outcome);
            records[first] = Record::Op(a);
            records[second] = Record::Op(b);
            (first != second).then_some(records)
        }
        Mutation::Drop => {
            let at = pick(&records, rng, &is_done)?;
            records.remove(at);
            Some(records)
        }
        Mutation::Duplicate => {
            let from = pick(&records, rng, &is_done)?;
            let original = op(&records, from)?;
            let end = records.iter().filter_map(|record| match record {
                Record::Op(op) => op.returned,
                _ => None,
            });
            let end = end.max()?;
            records.push(Record::Op(Op {
                client: u32::MAX,
                // Flipping a bit gives the copy a key of its own, so that it is not taken for a retry.
                key: Id(original.key.0 ^ 1 << 70),
                invoke: rng.random_range(0..=end),
                returned: Some(end + 1),
                ..original
            }));
            Some(records)
        }
        Mutation::StaleRead => {
            let is_read = |op: &Op| matches!(op.outcome, Outcome::Seen(_));
            let from = pick(&records, rng, &is_read)?;
            let old = op(&records, from)?;
            let newer = |op: &Op| is_read(op) && op.invoke > old.invoke && op.outcome != old.outcome;
            let at = pick(&records, rng, &newer)?;
            let mut read = op(&records, at)?;
            read.outcome = old.outcome;
            records[at] = Record::Op(read);
            Some(records)
        }
        Mutation::Forge => {
            let is_unacked = |op: &Op| !is_done(op) && !matches!(op.call, Call::Read { .. });
            let at = pick(&records, rng, &is_unacked)?;
            let mut op = op(&records, at)?;
            let (index, revision) = match &op.outcome {
                Outcome::Rejected(rejected) => (rejected.index, rejected.revision),
                _ => (rng.random_range(1..20), rng.random_range(0..30)),
            };
            op.outcome = Outcome::Done(Done {
                index,
                revision: revision + rng.random_range(0..4),
                at_ms: None,
                deadline_ms: 0,
                runs: match &op.asked {
                    Some(chosen) => chosen.clone(),
                    None => vec![Run(0, rng.random_range(0..4), 1)],
                },
            });
            op.returned = Some(op.returned.unwrap_or(op.invoke + rng.random_range(1..100)));
            records[at] = Record::Op(op);
            Some(records)
        }
    }
}
