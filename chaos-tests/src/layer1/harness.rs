//! Applies one log to several replicas of a sale, and checks them against each other and the reference model.
//!
//! `step` executes one event and checks its result. It uses no randomness, so a sequence of events always has the same
//! result, and a failure can be minimised by removing events.

mod check;

use std::collections::HashMap;

use onsale_core::change::Change;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::HoldId;
use onsale_core::outcome::{Outcome, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};
use onsale_domain::sale::invariants;
use onsale_domain::sale::state::SaleState;

use crate::layer1::entry::{Action, Call, LogEntry};
use crate::layer1::plan::Plan;
use crate::layer1::reference::Reference;

/// One step of the simulation. Replicas are numbered from 0.
#[derive(Clone, Debug)]
pub enum Event {
    /// An entry is committed, and the leader applies it.
    Commit(LogEntry),
    /// A replica applies up to `entries` more entries.
    Advance {
        replica: usize,
        entries: usize,
    },
    Snapshot {
        replica: usize,
    },
    /// A replica loses its memory, and restarts from its last snapshot or from an empty sale.
    Crash {
        replica: usize,
        keeps_snapshot: bool,
    },
    /// The state of one replica replaces that of another that is behind.
    Install {
        from: usize,
        to: usize,
    },
    /// A replica catches up and becomes the leader.
    Lead {
        replica: usize,
    },
    /// Runs the slow checks on a replica.
    Inspect {
        replica: usize,
    },
}

struct Replica {
    sale: Sale,
    applied: usize,
    snapshot: Option<(usize, SaleState)>,
}

/// The leader's result for one log entry, which every other replica must reproduce.
struct Expected {
    /// The index of the event that committed the entry.
    event: usize,
    digest: u64,
    /// The end of this entry's changes in `Harness::changes`. They start where the previous entry's end.
    changes_end: usize,
}

pub struct Harness {
    seed: u64,
    empty_sale: Sale,
    reference: Reference,
    replicas: Vec<Replica>,
    leader: usize,
    pub events: Vec<Event>,
    log: Vec<Expected>,
    changes: Vec<Change>,
    scratch: Vec<Change>,
    /// The acknowledged orders, each with `false` once it has been cancelled.
    acknowledged: HashMap<u128, bool>,
    /// The total number of commands that all replicas have applied.
    pub applied: u64,
}

/// A description of a failed check.
pub type Violation = String;

impl Harness {
    pub fn new(plan: &Plan) -> Result<Harness, Violation> {
        let blank = Sale::new(&plan.venue, plan.rules.clone(), plan.seed, plan.level)
            .map_err(|error| format!("invalid venue or rules: {error:?}"))?;
        let replica = |_| Replica { sale: blank.clone(), applied: 0, snapshot: None };
        Ok(Harness {
            seed: plan.seed,
            reference: Reference::new(&plan.venue, plan.rules.clone(), plan.level),
            replicas: (0..plan.replicas).map(replica).collect(),
            leader: 0,
            events: Vec::with_capacity(plan.commands * 2),
            log: Vec::with_capacity(plan.commands),
            changes: Vec::with_capacity(plan.commands * 3),
            scratch: Vec::new(),
            acknowledged: HashMap::new(),
            applied: 0,
            empty_sale: blank,
        })
    }

    /// Returns the length of the log.
    pub fn len(&self) -> usize {
        self.log.len()
    }

    pub fn is_empty(&self) -> bool {
        self.log.is_empty()
    }

    pub fn leader(&self) -> usize {
        self.leader
    }

    /// Returns the earliest hold deadline on the leader.
    pub(crate) fn next_deadline_ms(&self) -> Option<u64> {
        self.replicas[self.leader].sale.next_deadline_ms()
    }

    pub fn digest(&self) -> u64 {
        self.log.last().map_or(0, |entry| entry.digest)
    }

    /// Executes an event. For a commit, returns the command's outcome.
    pub fn step(&mut self, event: Event) -> Result<Option<Outcome>, Violation> {
        self.events.push(event);
        match self.events[self.events.len() - 1] {
            Event::Commit(_) => self.commit().map(Some),
            Event::Advance { replica, entries } => self.advance(replica, entries).map(|()| None),
            Event::Snapshot { replica } => {
                let Replica { sale, applied, .. } = &self.replicas[replica];
                self.replicas[replica].snapshot = Some((*applied, sale.export()));
                Ok(None)
            }
            Event::Crash { replica, keeps_snapshot } => self.crash(replica, keeps_snapshot).map(|()| None),
            Event::Install { from, to } => self.install(from, to).map(|()| None),
            Event::Lead { replica } => {
                self.leader = replica;
                self.catch_up(replica).map(|()| None)
            }
            Event::Inspect { replica } => self.inspect(replica).map(|()| None),
        }
    }

    /// Lets every replica catch up, and runs the slow checks on it.
    pub(crate) fn finish(&mut self) -> Result<(), Violation> {
        let entries = usize::MAX;
        for replica in 0..self.replicas.len() {
            self.step(Event::Advance { replica, entries })?;
            self.step(Event::Inspect { replica })?;
        }
        Ok(())
    }

    fn commit(&mut self) -> Result<Outcome, Violation> {
        self.catch_up(self.leader)?;
        let event = self.events.len() - 1;
        let Event::Commit(committed) = &self.events[event] else {
            return Err("not a commit".to_owned());
        };
        let Replica { sale, applied, .. } = &mut self.replicas[self.leader];
        let (old_revision, first_change) = (sale.revision().0, self.changes.len());
        let request = committed.call.request();
        self.reference.splits = splits(sale, committed.at_ms, &committed.call);
        let outcome = sale.apply(committed.at_ms, &request, &mut self.changes);
        *applied += 1;
        self.applied += 1;
        // The model has no prices, so it takes the new total from the sale, provided that it really is higher.
        self.reference.higher_total = match (&outcome, &committed.call.action) {
            (Outcome::Rejected(Rejection::PriceAboveMaximum { total }), Action::ReleaseSeats { hold, .. }) => {
                let priced = sale.price_of_hold(HoldId(*hold));
                let old = priced.map_or(0, |priced| priced.price.total);
                Some(*total).filter(|total| i64::try_from(*total).is_ok_and(|total| total > old))
            }
            _ => None,
        };
        let expected = self.reference.apply(committed);
        if outcome != expected {
            return Err(format!("answers {outcome:?}, must be {expected:?}"));
        }
        check::quick(sale, &self.reference)?;
        check::revisions(old_revision, &self.changes[first_change..])?;
        // Skip retries, which replay an old response.
        if let Outcome::Done(done) = &outcome
            && done.revision.0 > old_revision
        {
            match committed.call.action {
                Action::Confirm { order, .. } => _ = self.acknowledged.insert(order, true),
                Action::Cancel { order } => _ = self.acknowledged.insert(order, false),
                // Reopening a test sale deletes all its orders.
                Action::Reopen => self.acknowledged.clear(),
                _ => {}
            }
        }
        self.log.push(Expected { event, digest: sale.digest(), changes_end: self.changes.len() });
        Ok(outcome)
    }

    fn catch_up(&mut self, replica: usize) -> Result<(), Violation> {
        self.advance(replica, usize::MAX)
    }

    fn advance(&mut self, number: usize, entries: usize) -> Result<(), Violation> {
        let replica = &mut self.replicas[number];
        let end = replica.applied.saturating_add(entries).min(self.log.len());
        let mut from = match replica.applied {
            0 => 0,
            applied => self.log[applied - 1].changes_end,
        };
        for entry in &self.log[replica.applied..end] {
            let Event::Commit(committed) = &self.events[entry.event] else {
                return Err("an entry that was not committed".to_owned());
            };
            self.scratch.clear();
            let request = committed.call.request();
            replica.sale.apply(committed.at_ms, &request, &mut self.scratch);
            replica.applied += 1;
            self.applied += 1;
            if replica.sale.digest() != entry.digest {
                return Err(format!(
                    "replica {number}: the digest differs after entry {} ({committed})",
                    replica.applied
                ));
            }
            let expected = &self.changes[from..entry.changes_end];
            if self.scratch != expected {
                return Err(format!(
                    "replica {number}: entry {} changes {:?}, on the first replica {expected:?}",
                    replica.applied, self.scratch
                ));
            }
            from = entry.changes_end;
            if let Some(violation) = invariants::check_cheap(&replica.sale) {
                return Err(format!("replica {number}: {violation:?}"));
            }
        }
        Ok(())
    }

    fn crash(&mut self, number: usize, keeps_snapshot: bool) -> Result<(), Violation> {
        let replica = &mut self.replicas[number];
        if !keeps_snapshot {
            replica.snapshot = None;
        }
        (replica.applied, replica.sale) = match &replica.snapshot {
            None => (0, self.empty_sale.clone()),
            Some((applied, state)) => (*applied, restore(state.clone(), number)?),
        };
        Ok(())
    }

    fn install(&mut self, from: usize, to: usize) -> Result<(), Violation> {
        if from == to || self.replicas[from].applied < self.replicas[to].applied {
            return Ok(());
        }
        let state = self.replicas[from].sale.export();
        let applied = self.replicas[from].applied;
        let sale = restore(state.clone(), to)?;
        self.replicas[to] = Replica { sale, applied, snapshot: Some((applied, state)) };
        Ok(())
    }

    fn inspect(&mut self, number: usize) -> Result<(), Violation> {
        let violations = invariants::check(&self.replicas[number].sale);
        if let Some(violation) = violations.first() {
            return Err(format!("replica {number}: {violation:?}"));
        }
        let applied = self.replicas[number].applied;
        let leader = &self.replicas[self.leader];
        if leader.applied == self.log.len() {
            check::full(&leader.sale, &self.reference)?;
            check::acknowledged_orders(&leader.sale, &self.acknowledged)?;
        }
        let state = self.replicas[number].sale.export();
        let hash = state.hash();
        for (other, replica) in self.replicas.iter().enumerate() {
            if other != number && replica.applied == applied && replica.sale.full_hash() != hash {
                return Err(format!(
                    "replicas {number} and {other} differ after {applied} entries (seed {})",
                    self.seed
                ));
            }
        }
        if restore(state, number)?.full_hash() != hash {
            return Err(format!("replica {number} differs after a restore"));
        }
        Ok(())
    }
}

fn restore(state: SaleState, replica: usize) -> Result<Sale, Violation> {
    Sale::restore(state).map_err(|error| format!("replica {replica}: not restored: {error}"))
}

/// Returns the value of `Reference::splits` for a call, by trying its first lines on copies of the sale.
fn splits(sale: &Sale, at_ms: u64, call: &Call) -> Vec<SeatRuns> {
    let request = call.request();
    let Command::PlaceHold(whole) = &request.command else {
        return Vec::new();
    };
    let (mut seats, mut sections, mut found) = (0, 0, Vec::new());
    for (number, line) in whole.lines.iter().enumerate() {
        match line {
            HoldLine::Seats { count } => seats += usize::from(*count),
            HoldLine::BestAvailable { section_count, .. } => sections += usize::from(*section_count),
            HoldLine::General { .. } => {}
        }
        let mut picked = SeatRuns::default();
        if let HoldLine::BestAvailable { split: true, .. } = line
            && let (Some(seats), Some(sections)) = (whole.seats.get(..seats), whole.sections.get(..sections))
        {
            let command = Command::PlaceHold(PlaceHold { lines: &whole.lines[..=number], seats, sections, ..*whole });
            let first_lines = Request { command, ..request };
            if let Outcome::Done(done) = sale.clone().apply(at_ms, &first_lines, &mut Vec::new()) {
                picked = done.seats;
            }
        }
        found.push(picked);
    }
    found
}
