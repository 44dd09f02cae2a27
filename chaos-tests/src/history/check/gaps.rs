//! Explains the gaps between the revisions that clients observed, by hold expiries and calls with unknown outcomes.
//!
//! Usually only expiries are possible, and their order is known. Otherwise a depth-first search over copies of the
//! state finds the *paths*: sequences of steps that consume exactly the missing revisions. A *phantom* is an unanswered
//! hold that no later call mentions. Its seats cannot be known, so it only has to fit the number of revisions.

use crate::history::check::attempts::{Item, Pending, revision_count};
use crate::history::check::state::State;
use crate::history::record::{Call, Done, Id};

/// A change that no client observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// The hold with the earliest deadline expired.
    Expire,
    /// This hold expired. Its deadline is unknown.
    ExpireUnknown(Id),
    /// The pending call with this index took effect.
    Apply(usize),
    /// A phantom hold with this many runs of seats was placed.
    PlacePhantom(u64),
    ExpirePhantom(u64),
}

/// The search for one gap stops when it has found this many paths.
const PATHS_MAX: usize = 16;

/// The search for one gap stops when it has tried this many steps.
const TRIES_MAX: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effort {
    /// Takes the obvious path if there is one.
    Quick,
    /// Considers all paths, including those with phantoms.
    Thorough,
}

/// Returns at least one path that explains the revisions before `item`, the most likely first. Sets `incomplete` if
/// there may be others.
pub(super) fn explain(
    state: &mut State,
    item: &Item<'_>,
    pending: &[Pending<'_>],
    effort: Effort,
    incomplete: &mut bool,
) -> Result<Vec<Vec<Step>>, String> {
    let before = item.revision.checked_sub(item.revision_count());
    let gap = before.and_then(|before| before.checked_sub(state.revision));
    let Some(gap) = gap else {
        return Err(format!("revision {} is taken already", state.revision));
    };
    if gap == 0 {
        return Ok(vec![Vec::new()]);
    }
    state.prune_pending(pending);
    let max_phantoms = count_phantoms(item, pending);
    // Skip the search if holds expiring in deadline order are the only candidates, and fill the gap exactly.
    if (effort == Effort::Quick || max_phantoms == 0)
        && !state.has_unknown_expiries()
        && steps(state, item, pending, gap).all(|(step, _)| step == Step::Expire)
        && let Some(path) = expiries(state, gap)
    {
        *incomplete |= max_phantoms > 0;
        return Ok(vec![path]);
    }
    // Each element is one search pass, and says whether it allows phantoms. A quick search tries without them first.
    let with_phantoms: &[bool] = match (effort, max_phantoms) {
        (_, 0) => &[false],
        (Effort::Quick, _) => &[false, true],
        (Effort::Thorough, _) => &[true],
    };
    for (number, phantoms) in with_phantoms.iter().enumerate() {
        let mut search = Search { item, pending, phantoms: *phantoms, max_phantoms, tries: 0, paths: Vec::new() };
        search.explore(state, gap, &mut Vec::new());
        *incomplete |= search.is_exhausted();
        if !search.paths.is_empty() {
            // A pass that is skipped might have found more paths.
            *incomplete |= number + 1 < with_phantoms.len();
            return Ok(search.paths);
        }
    }
    Err(format!("nothing explains the {gap} revisions before it"))
}

/// Counts the calls that may have placed a phantom before `item` returned.
fn count_phantoms(item: &Item<'_>, pending: &[Pending<'_>]) -> usize {
    let invoked = pending.iter().take_while(|it| it.invoke <= item.returned);
    let is_phantom = |call: &&Pending<'_>| matches!(call.call, Call::Place { .. }) && call.runs.is_none();
    invoked.filter(is_phantom).count()
}

struct Search<'a, 'h> {
    item: &'a Item<'h>,
    pending: &'a [Pending<'h>],
    phantoms: bool,
    max_phantoms: usize,
    tries: usize,
    paths: Vec<Vec<Step>>,
}

impl Search<'_, '_> {
    fn is_exhausted(&self) -> bool {
        self.tries >= TRIES_MAX || self.paths.len() >= PATHS_MAX
    }

    fn explore(&mut self, state: &State, gap: u64, path: &mut Vec<Step>) {
        if gap == 0 {
            self.paths.push(path.clone());
            return;
        }
        let ordinary = steps(state, self.item, self.pending, gap);
        let mut steps: Vec<(Step, u64)> = ordinary.collect();
        // Placing or expiring a hold consumes one revision, plus one for each run of seats.
        if self.phantoms {
            for runs in state.phantoms() {
                steps.push((Step::ExpirePhantom(*runs), runs + 1));
            }
            if self.max_phantoms > state.phantoms_placed() {
                steps.extend((1..gap).map(|runs| (Step::PlacePhantom(runs), runs + 1)));
            }
        }
        for (step, revisions) in steps {
            if revisions > gap || self.is_exhausted() {
                continue;
            }
            self.tries += 1;
            let mut next = state.clone();
            if apply(&mut next, &[step], self.pending).is_ok() {
                path.push(step);
                self.explore(&next, gap - revisions, path);
                path.pop();
            }
        }
    }
}

/// Returns the possible next steps that fit into `gap`, each with the number of revisions that it consumes.
fn steps<'a>(
    state: &'a State,
    item: &'a Item<'_>,
    pending: &'a [Pending<'_>],
    gap: u64,
) -> impl Iterator<Item = (Step, u64)> {
    let is_due = |deadline_ms: u64| item.at_ms().is_none_or(|at_ms| deadline_ms <= at_ms);
    let expiry = state
        .next_expiry()
        .filter(move |(deadline_ms, _)| is_due(*deadline_ms))
        .map(|(_, revisions)| (Step::Expire, revisions));
    let unknown = state.unknown_expiries().map(|(id, revisions)| (Step::ExpireUnknown(id), revisions));
    let calls = state.open_calls.iter().filter_map(move |at| {
        let call = pending.get(*at)?;
        let revisions = revisions_consumed(state, call)?;
        (call.invoke <= item.returned).then_some((Step::Apply(*at), revisions))
    });
    let all = expiry.into_iter().chain(unknown).chain(calls);
    all.filter(move |(_, revisions)| *revisions <= gap)
}

/// Returns a path of only expiries, if one consumes exactly `gap` revisions.
fn expiries(state: &State, gap: u64) -> Option<Vec<Step>> {
    let (mut remaining, mut path) = (gap, Vec::new());
    for revisions in state.expiry_widths() {
        if remaining == 0 {
            break;
        }
        remaining = remaining.checked_sub(revisions)?;
        path.push(Step::Expire);
    }
    (remaining == 0).then_some(path)
}

/// Returns the number of revisions that the call would consume now, or `None` if it cannot take effect.
fn revisions_consumed(state: &State, call: &Pending<'_>) -> Option<u64> {
    let runs = match call.call {
        Call::Place { .. } => call.runs?,
        Call::Extend { hold } | Call::Release { hold } | Call::Confirm { hold, .. } => state.runs_of(hold)?,
        Call::Cancel { order } => state.runs_of_order(order)?,
        Call::Govern => &[],
        // The history does not record which seats an unanswered block or unblock concerned.
        Call::Block | Call::Unblock | Call::Read { .. } => return None,
    };
    Some(revision_count(call.call, runs.len()))
}

pub(super) fn apply(state: &mut State, path: &[Step], pending: &[Pending<'_>]) -> Result<(), String> {
    path.iter().try_for_each(|step| match step {
        Step::Expire => state.expire_next(),
        Step::ExpireUnknown(hold) => state.expire_unknown(*hold),
        Step::Apply(at) => apply_pending(state, *at, pending),
        Step::PlacePhantom(runs) => {
            state.place_phantom(*runs);
            Ok(())
        }
        Step::ExpirePhantom(runs) => {
            state.expire_phantom(*runs);
            Ok(())
        }
    })
}

fn apply_pending(state: &mut State, at: usize, pending: &[Pending<'_>]) -> Result<(), String> {
    let call = &pending[at];
    state.open_calls.retain(|open| *open != at);
    let runs = match call.call {
        Call::Place { .. } => call.runs,
        Call::Extend { hold } => return state.extend_unknown(hold),
        Call::Release { hold } | Call::Confirm { hold, .. } => state.runs_of(hold),
        Call::Cancel { order } => state.runs_of_order(order),
        _ => None,
    };
    let done = Done {
        runs: runs.unwrap_or_default().to_vec(),
        deadline_ms: call.deadline_ms.unwrap_or(State::DEADLINE_UNKNOWN),
        ..Done::default()
    };
    state.apply(call.call, &done)?;
    if let Call::Place { hold } = call.call {
        state.set_min_ttl(hold, call.ttl_ms);
    }
    Ok(())
}
