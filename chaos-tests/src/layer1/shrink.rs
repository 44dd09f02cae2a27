//! Minimises a failure by removing events for as long as the run still fails.
//!
//! The shorter run may violate a different check, which is still a real failure.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use crate::layer1::harness::{Event, Harness, Violation};
use crate::layer1::plan::Plan;
use crate::layer1::run::{Failure, panic_text};

/// Returns the shortest failing sequence that was found within `budget`, and its violation.
pub fn shrink(failure: &Failure, budget: Duration) -> (Vec<Event>, Violation) {
    let started = Instant::now();
    let mut violation = failure.violation.clone();
    let mut events = failure.events.clone();
    let mut chunk = events.len().div_ceil(2).max(1);
    while started.elapsed() < budget {
        let mut shrunk = false;
        let mut from = 0;
        while from < events.len() && started.elapsed() < budget {
            let end = (from + chunk).min(events.len());
            let fewer = [&events[..from], &events[end..]].concat();
            match replay(&failure.plan, fewer) {
                Some((shorter, message)) => {
                    (events, violation, shrunk) = (shorter, message, true);
                }
                None => from = end,
            }
        }
        // Halve the chunk after each pass. Stop when not even a single event can be removed.
        match (chunk, shrunk) {
            (1, false) => break,
            (1, true) => {}
            _ => chunk = chunk.div_ceil(2),
        }
    }
    (events, violation)
}

/// Replays events and the final checks. On failure, returns the events up to that point and the violation.
fn replay(plan: &Plan, events: Vec<Event>) -> Option<(Vec<Event>, Violation)> {
    let mut harness = Harness::new(plan).ok()?;
    let len = events.len();
    let result = catch_unwind(AssertUnwindSafe(|| {
        events.into_iter().try_for_each(|event| harness.step(event).map(|_| ())).and_then(|()| harness.finish())
    }));
    let violation = match result {
        Ok(Ok(())) => return None,
        Ok(Err(violation)) => violation,
        Err(panic) => panic_text(panic.as_ref()),
    };
    // Drop the events that `finish` appended. The next replay appends them again.
    let mut events = harness.events;
    events.truncate(len);
    Some((events, violation))
}

/// Formats each event as one line.
pub fn describe(events: &[Event]) -> Vec<String> {
    let line = |event: &Event| match event {
        Event::Commit(entry) => entry.to_string(),
        other => format!("{other:?}"),
    };
    events.iter().map(line).collect()
}
