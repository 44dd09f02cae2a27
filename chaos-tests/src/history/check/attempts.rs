//! Merges the attempts that share an idempotency key into one logical call, and sorts the calls by revision.
//!
//! A sale's *revision* counts its changes. A `Run` is a range of adjacent seats, and `Call::Govern` changes the sale's
//! phase or rules.

use std::collections::HashMap;

use crate::history::record::{Call, Done, Final, Id, Op, Outcome, Rejected, Run, SeatView};

/// A completed call or a replica's final state, at a known revision.
#[derive(Clone, Debug)]
pub(super) struct Item<'a> {
    pub revision: u64,
    /// The log index. `None` after retries, which may report a later entry than the one that took effect.
    pub index: Option<u64>,
    /// When its first attempt was made.
    pub invoke: u64,
    /// When it was first answered.
    pub returned: u64,
    pub kind: ItemKind<'a>,
}

#[derive(Clone, Debug)]
pub(super) enum ItemKind<'a> {
    Done { call: Call, done: &'a Done },
    Rejected { call: Call, rejected: &'a Rejected },
    Read { view: &'a SeatView, stale: bool },
    Final(&'a Final),
}

/// A call with an unknown outcome. It may have taken effect at any time after it was invoked, or not at all.
#[derive(Clone, Debug)]
pub(super) struct Pending<'a> {
    pub invoke: u64,
    pub call: Call,
    /// The seats, if the caller chose them or a later response reveals them.
    pub runs: Option<&'a [Run]>,
    /// The deadline, if a later response reveals it.
    pub deadline_ms: Option<u64>,
    pub ttl_ms: u64,
}

impl Item<'_> {
    pub fn name(&self) -> String {
        let kind = match &self.kind {
            ItemKind::Done { call, .. } => format!("{call:?}"),
            ItemKind::Rejected { call, rejected } => format!("{call:?} {:?}", rejected.reason),
            ItemKind::Read { .. } => "read".to_owned(),
            ItemKind::Final(state) => format!("end of replica {}", state.replica),
        };
        format!("revision {} ({kind}, invoked {})", self.revision, self.invoke)
    }

    /// Returns the number of revisions that the item consumed.
    pub(crate) fn revision_count(&self) -> u64 {
        match &self.kind {
            ItemKind::Done { call, done } => revision_count(*call, done.runs.len()),
            _ => 0,
        }
    }

    /// Log time, if it is known.
    pub fn at_ms(&self) -> Option<u64> {
        match &self.kind {
            // A retry may report a later time than the attempt that took effect.
            ItemKind::Done { done, .. } => self.index.and(done.at_ms),
            ItemKind::Rejected { rejected, .. } => rejected.at_ms,
            ItemKind::Read { .. } => None,
            ItemKind::Final(state) => Some(state.now_ms),
        }
    }
}

/// Returns the number of revisions that a successful call consumes if it affects `runs` runs of adjacent seats.
pub(super) fn revision_count(call: Call, runs: usize) -> u64 {
    let runs = runs as u64;
    match call {
        Call::Place { .. } | Call::Release { .. } | Call::Confirm { .. } | Call::Cancel { .. } => runs + 1,
        Call::Block | Call::Unblock => runs,
        Call::Extend { .. } | Call::Govern => 1,
        Call::Read { .. } => 0,
    }
}

/// Returns the completed calls and those with an unknown outcome. Completed calls are sorted by revision, with each
/// write before the reads of its revision.
pub(super) fn group<'a>(ops: &[&'a Op], finals: &[&'a Final]) -> Result<(Vec<Item<'a>>, Vec<Pending<'a>>), String> {
    let mut by_key: HashMap<Id, Vec<&'a Op>> = HashMap::new();
    let mut items = Vec::with_capacity(ops.len());
    for op in ops {
        match (&op.call, &op.outcome, op.returned) {
            (Call::Read { stale }, Outcome::Seen(view), Some(returned)) => items.push(Item {
                revision: view.revision,
                index: Some(view.index),
                invoke: op.invoke,
                returned,
                kind: ItemKind::Read { view, stale: *stale },
            }),
            (Call::Read { .. }, Outcome::Failed | Outcome::Unknown, _) => {}
            (Call::Read { .. }, ..) | (_, Outcome::Seen(_), _) => {
                return Err(format!("{op:?} has the wrong kind of outcome"));
            }
            (_, Outcome::Done(_) | Outcome::Rejected(_), None) => {
                return Err(format!("{op:?} was answered but did not return"));
            }
            _ => by_key.entry(op.key).or_default().push(op),
        }
    }
    let mut unknown = Vec::new();
    for attempts in by_key.values() {
        match merge(attempts)? {
            Merged::Item(item) => items.push(item),
            Merged::Pending(pending) => unknown.push(pending),
            Merged::Nothing => {}
        }
    }
    // Final states count as reads that were made after every call.
    let times = ops.iter().map(|op| op.returned.unwrap_or(op.invoke));
    let last = times.max().unwrap_or(0);
    items.extend(finals.iter().map(|state| Item {
        revision: state.seen.revision,
        index: Some(state.seen.index),
        invoke: last + 1,
        returned: last + 2,
        kind: ItemKind::Final(state),
    }));
    items.sort_by_key(|item| {
        let is_final = matches!(item.kind, ItemKind::Final(_));
        let is_read = item.revision_count() == 0;
        // Within one revision: the write that created it, then reads and rejections, then final states.
        (item.revision, is_read, is_final, item.index, item.invoke)
    });
    infer_seats(&items, finals, &mut unknown);
    unknown.sort_by_key(|pending| pending.invoke);
    Ok((items, unknown))
}

enum Merged<'a> {
    Item(Item<'a>),
    Pending(Pending<'a>),
    Nothing,
}

/// Merges the attempts of one idempotency key. Fails if their requests or responses differ.
fn merge<'a>(attempts: &[&'a Op]) -> Result<Merged<'a>, String> {
    let first = attempts[0];
    if let Some(other) = attempts.iter().find(|op| op.call != first.call) {
        return Err(format!("key {}: {:?} and {:?}", first.key, first.call, other.call));
    }
    let invoke = attempts.iter().map(|op| op.invoke).min().unwrap_or(0);
    let (mut done, mut rejected, mut returned) = (None, None, u64::MAX);
    for op in attempts {
        let is_consistent = match &op.outcome {
            Outcome::Done(response) => {
                let same = done.is_none_or(|other: &Done| {
                    other.revision == response.revision
                        && other.runs == response.runs
                        && other.deadline_ms == response.deadline_ms
                });
                done = Some(response);
                same && rejected.is_none()
            }
            Outcome::Rejected(response) => {
                let same = rejected.is_none_or(|other: &Rejected| other.reason == response.reason);
                rejected = Some(response);
                same && done.is_none()
            }
            _ => continue,
        };
        if !is_consistent {
            return Err(format!("key {}: two answers, {attempts:?}", op.key));
        }
        returned = returned.min(op.returned.unwrap_or(u64::MAX));
    }
    // A response's log index is reliable only without retries. It is 0 if an intermediary may have retried.
    let single = attempts.len() == 1;
    let call = first.call;
    if let Some(done) = done {
        let chosen = first.asked.as_ref();
        if chosen.is_some_and(|chosen| *chosen != done.runs) {
            return Err(format!("{call:?} got {:?}, not {chosen:?}", done.runs));
        }
        return Ok(Merged::Item(Item {
            revision: done.revision,
            index: (single && done.index > 0).then_some(done.index),
            invoke,
            returned,
            kind: ItemKind::Done { call, done },
        }));
    }
    match rejected {
        Some(rejected) if single && rejected.index > 0 => Ok(Merged::Item(Item {
            revision: rejected.revision,
            index: Some(rejected.index),
            invoke,
            returned,
            kind: ItemKind::Rejected { call, rejected },
        })),
        // A replayed rejection reports the revision of the retry, at which it may no longer be true.
        Some(_) => Ok(Merged::Nothing),
        None if attempts.iter().all(|op| op.outcome == Outcome::Failed) => Ok(Merged::Nothing),
        None => Ok(Merged::Pending(Pending {
            invoke,
            call,
            runs: first.asked.as_deref(),
            deadline_ms: None,
            ttl_ms: first.ttl_ms.unwrap_or(0),
        })),
    }
}

/// Fills in the seats and deadlines of unanswered holds from later responses and final states.
fn infer_seats<'a>(items: &[Item<'a>], finals: &[&'a Final], unknown: &mut [Pending<'a>]) {
    if unknown.is_empty() {
        return;
    }
    let mut by_hold: HashMap<Id, (&'a [Run], Option<u64>)> = HashMap::new();
    for item in items {
        if let ItemKind::Done { call, done } = &item.kind
            && let Call::Extend { hold } | Call::Release { hold } | Call::Confirm { hold, .. } = call
        {
            by_hold.insert(*hold, (&done.runs, None));
        }
    }
    for state in finals {
        for hold in &state.holds {
            by_hold.insert(hold.hold, (&hold.runs, Some(hold.deadline_ms)));
        }
        for pending in unknown.iter() {
            if let Call::Confirm { hold, order } = pending.call
                && let Some(it) = state.orders.iter().find(|it| it.order == order)
            {
                by_hold.insert(hold, (&it.runs, None));
            }
        }
    }
    for pending in unknown {
        if let Call::Place { hold } = pending.call
            && let Some((runs, deadline_ms)) = by_hold.get(&hold)
        {
            (pending.runs, pending.deadline_ms) = (Some(*runs), *deadline_ms);
        }
    }
}
