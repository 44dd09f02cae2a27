//! Follows the nodes' comparison with the provider, in a run that loses payments.

use std::sync::Arc;
use std::time::Duration;

use onsale_log::v1::map_change::Change;
use onsale_log::v1::{ProviderComparison, ProviderFindingKind as Kind};

use super::computer::{NodeHandle, START_MS};
use super::coverage::{Activity, Counts};
use super::provider::HOST;
use super::simulator::Simulator;

const TIMEOUT: Duration = Duration::from_secs(30);
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

fn stored(sim: &Simulator) -> Option<Arc<ProviderComparison>> {
    let handle = sim.running_nodes().into_iter().find_map(|id| sim.handle(id))?;
    handle.cluster.map().comparisons.get(HOST).cloned()
}

/// Waits until the account has its record. Earlier unmatched money would be left to staff.
pub(super) fn await_start(sim: &mut Simulator) -> Result<(), String> {
    if sim.run_until(TIMEOUT, |sim| stored(sim).is_some())? { Ok(()) } else { Err("no comparison starts".into()) }
}

/// Brings the next scheduled comparison forward, which saves simulating an idle hour, and waits for its end.
pub(super) fn run_next(sim: &mut Simulator) -> Result<(), String> {
    let (since_ms, deadline) = (START_MS + sim.now.ms(), sim.elapsed() + TIMEOUT);
    while sim.elapsed() < deadline {
        if stored(sim).is_some_and(|it| it.last_at_ms > since_ms && it.failure.is_empty()) {
            return sim.run_for(Duration::from_secs(1));
        }
        if let Some(id) = sim.running_nodes().first() {
            sim.run_on(*id, CALL_TIMEOUT, make_due)?;
        }
        sim.run_for(Duration::from_secs(1))?;
    }
    Err(format!("the comparison does not end: {:?}", stored(sim)))
}

async fn make_due(handle: NodeHandle) {
    let stored = handle.cluster.map().comparisons.get(HOST).cloned();
    if let Some(stored) = stored.filter(|it| it.next_at_ms > 0) {
        let due = ProviderComparison { next_at_ms: 0, revision: stored.revision + 1, ..(*stored).clone() };
        // The caller tries again.
        let _failed = handle.cluster.change_map(Change::PutComparison(due)).await;
    }
}

/// Counts the repairs. Returns the differences as violations, because nothing in these runs needs a person. A guess
/// between equal tickets only informs staff, and `verdict::money` checks its result.
pub(super) fn check(sim: &Simulator, coverage: &mut Counts) -> Vec<String> {
    let comparison = stored(sim).unwrap_or_default();
    for (activity, kind) in Activity::LOST_MONEY.into_iter().zip([Kind::Charge, Kind::Refund, Kind::Dispute]) {
        coverage.add(activity, comparison.repairs.iter().filter(|it| it.kind() == kind).count() as u64);
    }
    let differences = comparison.differences.iter().filter(|it| it.kind() != Kind::GuessedTickets);
    differences.map(|it| format!("the comparison leaves a difference: {it:?}")).collect()
}
