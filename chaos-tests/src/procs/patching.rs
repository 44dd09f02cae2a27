//! The `patching` scenario. One node founds a cluster, which grows during the sale. The founder is then repeatedly
//! drained, restarted and promoted, as for OS patches. A sale's revision must never go back on any node.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use onsale_tools::local::api::Api;

use super::cluster::Plan;
use super::facility::Facilities;
use super::fault::Kind;
use super::harness::{Harness, RunResult};
use super::scenario::Options;
use super::{BoxError, box_error};

const CYCLES_PER_ROUND: u32 = 10;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const BASE_TIMEOUT: Duration = Duration::from_secs(120);
/// The time allowed for one drain, restart and promotion, including the replica moves that they cause.
const CYCLE_TIMEOUT: Duration = Duration::from_secs(60);

pub fn run(plan: Plan, options: &Options, facilities: &Facilities) -> Result<RunResult, BoxError> {
    let (nodes, cycles) = (plan.nodes, CYCLES_PER_ROUND * options.rounds);
    let limit = BASE_TIMEOUT + CYCLE_TIMEOUT * cycles;
    let mut harness = Harness::start(plan, facilities, options.buyers, options.seed, limit)?;
    if let Err(error) = patch(&mut harness, nodes, cycles) {
        harness.abort(&error);
    }
    Ok(harness.finish(Vec::new()))
}

fn patch(harness: &mut Harness, nodes: usize, cycles: u32) -> Result<(), BoxError> {
    harness.grow(nodes)?;
    let monitor = RevisionMonitor::start(harness);
    let result = (0..cycles).try_for_each(|_| {
        monitor.raise_floors(harness)?;
        harness.inject(Kind::Patching, Duration::ZERO)?;
        harness.wait_until_selling()
    });
    harness.violations.extend(monitor.stop()?);
    result
}

/// Polls every node for the sales' revisions. A node may answer from a slightly stale replica or ask the leader, so the
/// only safe lower bound is a revision that all nodes have reported.
struct RevisionMonitor {
    nodes: Vec<Api>,
    shared: Arc<Shared>,
    /// Returns the violations that it observed.
    thread: JoinHandle<Vec<String>>,
}

#[derive(Default)]
struct Shared {
    /// The revision that every node has reported, by event ID.
    floors: Mutex<BTreeMap<u64, u64>>,
    is_stopped: AtomicBool,
}

impl RevisionMonitor {
    fn start(harness: &Harness) -> RevisionMonitor {
        let nodes = 0..harness.cluster.nodes.len();
        let nodes: Vec<Api> = nodes.map(|index| harness.cluster.api_of(&[index])).collect();
        let shared = Arc::new(Shared::default());
        // The thread inherits this thread's network namespace, which is that of the clients.
        let thread = std::thread::spawn({
            let (nodes, shared) = (nodes.clone(), Arc::clone(&shared));
            move || shared.watch(&nodes)
        });
        RevisionMonitor { nodes, shared, thread }
    }

    /// Waits until every node reports each sale's current revision, and makes that the new lower bound.
    fn raise_floors(&self, harness: &Harness) -> Result<(), BoxError> {
        for event in &harness.events {
            let revision = harness.cluster.api().event(*event)?.revision;
            harness.wait("every node shows the same revision", |_| {
                let shows = |api: &Api| api.event_without_retry(*event).is_ok_and(|it| it.revision >= revision);
                Ok(self.nodes.iter().all(shows))
            })?;
            self.shared.floors().insert(*event, revision);
        }
        Ok(())
    }

    fn stop(self) -> Result<Vec<String>, BoxError> {
        self.shared.is_stopped.store(true, Ordering::Relaxed);
        let violations = self.thread.join();
        violations.map_err(|_| box_error("the thread that watches revisions panicked"))
    }
}

impl Shared {
    fn watch(&self, nodes: &[Api]) -> Vec<String> {
        let mut violations = Vec::new();
        while !self.is_stopped.load(Ordering::Relaxed) {
            for (index, api) in nodes.iter().enumerate() {
                // Copied before the request, because the response may be older than a floor that is raised meanwhile.
                let floors = self.floors().clone();
                for (event, floor) in floors {
                    // A node that restarts does not answer.
                    if let Ok(sale) = api.event_without_retry(event)
                        && sale.revision < floor
                    {
                        violations.push(format!(
                            "every node had shown revision {floor} of sale {event}, then node {} showed {}",
                            index + 1,
                            sale.revision
                        ));
                    }
                }
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        violations
    }

    fn floors(&self) -> MutexGuard<'_, BTreeMap<u64, u64>> {
        self.floors.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
