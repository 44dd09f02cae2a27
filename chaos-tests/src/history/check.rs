//! Checks that a history is linearizable: that it could have come from one sale that executes one call at a time.
//!
//! Every response carries the sale's revision, so the order of operations is known, and checking takes about as long as
//! sorting. In that order:
//!
//! - a call that returned before another was invoked must not come after it;
//! - every write must be legal, and every read and rejection must be true at its revision;
//! - every revision must be explained by an acknowledged call, by holds that expire in deadline order, or by a call
//!   with an unknown outcome, which may take effect at most once.
//!
//! An acknowledged call therefore cannot be lost or invented. A bounded search is needed only where calls with unknown
//! outcomes allow several explanations.

mod attempts;
mod gaps;
mod order;
mod state;

use std::collections::{BTreeMap, VecDeque};

use crate::history::record::{Final, Op, Record, Setup};
use attempts::{Item, Pending};
use gaps::{Effort, Step};
use state::State;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Legal,
    /// No sale could have given these responses, for the stated reason.
    Illegal(String),
    /// The search gave up, because too many calls have an unknown outcome. Holds the first mismatch.
    Undecided(String),
}

/// The size of a history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub sales: usize,
    pub ops: usize,
    pub unknown: usize,
    pub finals: usize,
}

/// The search remembers this many branch points, and forgets older ones.
const BRANCHES_MAX: usize = 64;
const BACKTRACKS_MAX: usize = 200;

/// Checks each sale in the history independently.
pub fn check(records: &[Record]) -> (Verdict, Tally) {
    #[derive(Default)]
    struct SaleRecords<'a> {
        setup: Option<&'a Setup>,
        ops: Vec<&'a Op>,
        finals: Vec<&'a Final>,
    }
    let mut sales: BTreeMap<u64, SaleRecords<'_>> = BTreeMap::new();
    for record in records {
        match record {
            Record::House(setup) => sales.entry(setup.sale).or_default().setup = Some(setup),
            Record::Op(op) => sales.entry(op.sale).or_default().ops.push(op),
            Record::Final(state) => sales.entry(state.sale).or_default().finals.push(state),
        }
    }
    let mut tally = Tally { sales: sales.len(), ..Tally::default() };
    let mut verdict = Verdict::Legal;
    for (sale, SaleRecords { setup, ops, finals }) in sales {
        tally.ops += ops.len();
        tally.unknown += ops.iter().filter(|op| op.returned.is_none()).count();
        tally.finals += finals.len();
        let result = match setup {
            Some(setup) => check_sale(setup, &ops, &finals),
            None => Verdict::Illegal("no `house` record".to_owned()),
        };
        // The first illegal sale decides the verdict, and takes precedence over undecided ones.
        match (&verdict, result) {
            (Verdict::Illegal(_), _) | (_, Verdict::Legal) => {}
            (_, Verdict::Illegal(reason)) => verdict = Verdict::Illegal(format!("sale {sale}: {reason}")),
            (_, Verdict::Undecided(reason)) => {
                verdict = Verdict::Undecided(format!("sale {sale}: {reason}"));
            }
        }
    }
    (verdict, tally)
}

fn check_sale(setup: &Setup, ops: &[&Op], finals: &[&Final]) -> Verdict {
    let (items, pending) = match attempts::group(ops, finals) {
        Ok(grouped) => grouped,
        Err(reason) => return Verdict::Illegal(reason),
    };
    if let Err(reason) = order::check(&items) {
        return Verdict::Illegal(reason);
    }
    let replay = |effort| replay(State::new(setup, pending.len()), &items, &pending, effort);
    match replay(Effort::Quick) {
        Verdict::Undecided(_) => replay(Effort::Thorough),
        verdict => verdict,
    }
}

/// A point at which a gap in the revisions had several explanations.
struct Branch {
    at: usize,
    state: State,
    untried: Vec<Vec<Step>>,
}

/// Replays the items in order. On a mismatch, backtracks to the latest gap that has another explanation.
fn replay(mut state: State, items: &[Item<'_>], pending: &[Pending<'_>], effort: Effort) -> Verdict {
    let mut branches: VecDeque<Branch> = VecDeque::new();
    let (mut gave_up, mut backtracks) = (false, 0);
    let mut first_mismatch = None;
    let mut at = 0;
    let mut next_path: Option<Vec<Step>> = None;
    while at < items.len() {
        let item = &items[at];
        // Fill the gap before this item: after backtracking with the next untried path, and otherwise with the most
        // likely one, saving the alternatives as a branch.
        let result = match next_path.take() {
            Some(path) => gaps::apply(&mut state, &path, pending),
            None => gaps::explain(&mut state, item, pending, effort, &mut gave_up).and_then(|mut paths| {
                let first = paths.remove(0);
                if !paths.is_empty() {
                    branches.push_back(Branch { at, state: state.clone(), untried: paths });
                    if branches.len() > BRANCHES_MAX {
                        branches.pop_front();
                        gave_up = true;
                    }
                }
                gaps::apply(&mut state, &first, pending)
            }),
        };
        match result.and_then(|()| state.replay(item)) {
            Ok(()) => at += 1,
            Err(reason) => {
                let reason = format!("{}: {reason}", item.name());
                first_mismatch.get_or_insert(reason);
                backtracks += 1;
                let Some(mut branch) = branches.pop_back() else {
                    break;
                };
                if backtracks > BACKTRACKS_MAX {
                    gave_up = true;
                    break;
                }
                at = branch.at;
                state = branch.state.clone();
                next_path = branch.untried.pop();
                if !branch.untried.is_empty() {
                    branches.push_back(branch);
                }
            }
        }
    }
    // A mismatch proves the history illegal only if no explanation was left untried.
    match (at == items.len(), first_mismatch, gave_up) {
        (true, ..) => Verdict::Legal,
        (false, Some(reason), false) => Verdict::Illegal(reason),
        (false, reason, _) => Verdict::Undecided(reason.unwrap_or_default()),
    }
}
