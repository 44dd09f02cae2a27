//! Logs each event that has a problem, once a minute until it is resolved. Metrics have no event label, so an alert
//! identifies the node, and this log identifies the event.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use onsale_core::ids::SaleId;
use tokio::time::Instant;

use super::stalls::AdmissionBlocker;

/// Problems that last less than this are not logged.
const GRACE: Duration = Duration::from_secs(10);
const LOG_EVERY: Duration = Duration::from_secs(60);
/// The most problems logged in one round. The rest are only counted.
const LINES_MAX: usize = 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Problem {
    Oversold,
    Frozen,
    /// The sale did not respond in time.
    Silent,
    /// The waiting room should be admitting visitors, but is not.
    Stalled,
    HeldUp(AdmissionBlocker),
    /// The waiting room admits nobody while the node sheds status polls.
    Halted,
}

impl Problem {
    fn name(self) -> &'static str {
        match self {
            Problem::Oversold => "oversold",
            Problem::Frozen => "frozen",
            Problem::Silent => "silent",
            Problem::Stalled => "room_stalled",
            Problem::Halted => "room_halted_by_shedding",
            Problem::HeldUp(AdmissionBlocker::AwaitsBeacon) => "room_awaits_beacon",
            Problem::HeldUp(AdmissionBlocker::Paused) => "room_paused",
            Problem::HeldUp(AdmissionBlocker::SaleNotOpen) => "sale_not_open",
        }
    }
}

#[derive(Clone, Copy)]
struct Ongoing {
    since: Instant,
    logged_at: Option<Instant>,
}

#[derive(Default)]
pub(crate) struct ProblemLog {
    ongoing: BTreeMap<(SaleId, Problem), Ongoing>,
}

type Problems = Vec<(SaleId, Problem)>;

impl ProblemLog {
    /// `current` must hold all problems found in this round.
    pub fn report(&mut self, current: &BTreeSet<(SaleId, Problem)>, now: Instant) {
        let (due, resolved) = self.update(current, now);
        for (sale, problem) in due.iter().take(LINES_MAX) {
            tracing::warn!(event = sale.0, why = problem.name(), "an event has a problem");
        }
        if due.len() > LINES_MAX {
            let events = due.len() - LINES_MAX;
            tracing::warn!(events, "more events have problems");
        }
        for (sale, problem) in resolved.iter().take(LINES_MAX) {
            tracing::info!(event = sale.0, why = problem.name(), "an event's problem is resolved");
        }
    }

    /// Returns the problems to log now, and the logged ones that have been resolved.
    fn update(&mut self, current: &BTreeSet<(SaleId, Problem)>, now: Instant) -> (Problems, Problems) {
        let logged = self.ongoing.iter().filter(|(_, it)| it.logged_at.is_some()).map(|(key, _)| *key);
        let resolved = logged.filter(|key| !current.contains(key)).collect();
        self.ongoing.retain(|key, _| current.contains(key));
        let mut due = Vec::new();
        for key in current {
            let ongoing = self.ongoing.entry(*key).or_insert(Ongoing { since: now, logged_at: None });
            let is_due = match ongoing.logged_at {
                Some(logged_at) => now.duration_since(logged_at) >= LOG_EVERY,
                None => now.duration_since(ongoing.since) >= GRACE,
            };
            if is_due {
                ongoing.logged_at = Some(now);
                due.push(*key);
            }
        }
        (due, resolved)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lasting_problem_is_logged_every_minute_and_when_resolved() {
        let start = Instant::now();
        let mut problems = ProblemLog::default();
        let frozen = BTreeSet::from([(SaleId(7), Problem::Frozen)]);
        let mut logged_at = Vec::new();
        for seconds in (0..=130).step_by(2) {
            let now = start + Duration::from_secs(seconds);
            let (due, resolved) = problems.update(&frozen, now);
            assert!(resolved.is_empty());
            logged_at.extend(due.iter().map(|_| seconds));
        }
        assert_eq!(logged_at, [10, 70, 130]);
        let later = start + Duration::from_secs(132);
        let (due, resolved) = problems.update(&BTreeSet::new(), later);
        assert!(due.is_empty());
        assert_eq!(resolved, [(SaleId(7), Problem::Frozen)]);
    }

    #[test]
    fn brief_problem_is_not_logged() {
        let start = Instant::now();
        let mut problems = ProblemLog::default();
        let silent = BTreeSet::from([(SaleId(7), Problem::Silent)]);
        for seconds in (0..60).step_by(2) {
            let now = start + Duration::from_secs(seconds);
            let current = match seconds % 10 {
                0 => BTreeSet::new(),
                _ => silent.clone(),
            };
            let (due, resolved) = problems.update(&current, now);
            assert!(due.is_empty() && resolved.is_empty());
        }
    }
}
