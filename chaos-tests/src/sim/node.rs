//! Runs the real engine on a simulated host. The host's future never completes, because turmoil would stop ticking it.

mod admin;
pub(crate) mod gate;
pub(crate) mod webhook;

use std::sync::Arc;

use onsale_cluster::Cluster;
use onsale_cluster::components::Components;
use onsale_cluster::seeded::SeededScope;
use onsale_engine::hold_outcomes::follow;
use onsale_engine::organisers::Organisers;
use onsale_engine::providers::Providers;
use onsale_log::v1::{Recovery, RecoveryStep};
use onsale_server::services::{Engine, Settings};
use prometheus::Registry;
use tokio::sync::mpsc;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::apply_monitor::ApplyMonitor;
use super::components::{SimHalt, SimNet, SimWallClock, TaskLanes};
use super::computer::{Computer, Job, NodeHandle};
use super::trace::Trace;
use super::witness::SimWitness;

/// The inputs for starting a node's process.
#[derive(Clone)]
pub(crate) struct NodeProcess {
    pub computer: Arc<Computer>,
    pub settings: Settings,
    /// Whether the outcomes of holds feed bot detection.
    pub detects_bots: bool,
    pub has_gates: bool,
    /// Whether the node runs its own recovery, and compares itself with the provider.
    pub recovers: bool,
    pub seed: u64,
    pub trace: Trace,
    pub monitor: ApplyMonitor,
    pub witness: SimWitness,
}

impl NodeProcess {
    pub async fn run(self) -> turmoil::Result {
        let NodeProcess { computer, mut settings, detects_bots, has_gates, recovers, seed, trace, monitor, witness } =
            self;
        let incarnation = computer.mark_starting();
        let host = computer.name.clone();
        if computer.has_new_memory() {
            // Faulty RAM is simulated by skipping one command (`passed_over`). Replacing the RAM ends that.
            settings.faults.passed_over = None;
        }
        if computer.is_configured_to_join() {
            settings.cluster.founders.clear();
        }
        if recovers {
            // A registry follows the map of the first process that uses it.
            settings.partners.providers = Providers::from(&super::provider::config());
        }
        trace.event(&host, "start", format_args!("incarnation {incarnation}"));
        let process_id = [computer.id.to_le_bytes(), incarnation.to_le_bytes()].concat();
        let seed = xxh3_64_with_seed(&process_id, seed);
        let net = || SimNet { trace: trace.clone(), host: host.clone(), computer: Some(computer.clone()) };
        let components = Components {
            log_disk: computer.log_disk.attach(),
            snapshot_disk: computer.snapshot_disk.attach(),
            net: Arc::new(net()),
            wall: Arc::new(SimWallClock(computer.clone())),
            halt: Arc::new(SimHalt { computer: computer.clone(), trace: trace.clone() }),
            workers: Arc::new(TaskLanes),
            scope: Arc::new(SeededScope::new(seed)),
            seed,
        };
        // The empty name selects the default payment provider.
        let providers = settings.partners.providers.clone();
        let provider = providers.find("").cloned();
        let machines = |sales| monitor.machines(sales, &host, &trace);
        let registry = Registry::new();
        let awaits_witness = settings.cluster.awaits_witness;
        let start = Cluster::start_seeded;
        let starting = Engine::start_with(start, settings, &components, &registry, machines);
        match starting.await {
            Ok(engine) => {
                trace.event(&host, "started", format_args!(""));
                if awaits_witness {
                    engine.cluster.set_witness(Some(witness.link(computer.id)));
                }
                if detects_bots {
                    follow_holds(&engine);
                }
                let handle = NodeHandle {
                    cluster: engine.cluster.clone(),
                    sales: Arc::clone(&engine.sales),
                    gateway: engine.gateway.clone(),
                    organisers: Organisers::new(Arc::clone(&engine.router), engine.gateway.clone()),
                    mover: Arc::clone(&engine.mover),
                };
                let admin = recovers.then(|| admin::start(&engine, &components, providers)).transpose()?;
                if !recovers {
                    tokio::spawn(end_recoveries(engine.cluster.clone()));
                }
                if has_gates {
                    tokio::spawn(gate::listen(net(), handle.clone()));
                }
                if let Some(provider) = provider {
                    let server = webhook::listen(net(), computer.clone(), handle.clone(), provider, admin);
                    tokio::spawn(server);
                }
                run_jobs(&computer, handle).await;
            }
            Err(error) => {
                let reason = format!("it does not start: {error:#}");
                trace.event(&host, "failed", format_args!("{reason}"));
                computer.halt(&reason);
            }
        }
        std::future::pending().await
    }
}

/// Reopens sales after a forced takeover, in a run that has neither a backup nor a provider to compare them with.
async fn end_recoveries(cluster: Cluster) {
    let mut versions = cluster.map_version();
    loop {
        let recovery = cluster.map().recovery.clone().filter(|it| it.step() != RecoveryStep::Done);
        if let Some(recovery) = recovery {
            let done = Recovery { step: RecoveryStep::Done.into(), ..Recovery::clone(&recovery) };
            // After a failure, the record is still unfinished in the next round.
            let _failed = cluster.put_recovery(done).await;
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        } else if versions.changed().await.is_err() {
            return;
        }
    }
}

/// Feeds the outcomes of holds to the waiting room's risk scoring, as a real node does.
fn follow_holds(engine: &Engine) {
    if let Some(feed) = engine.sales.feed() {
        let risk = Arc::clone(&engine.risk);
        let dropped = engine.sales.dropped_hold_endings();
        let peak_load = engine.sales.peak_load();
        tokio::spawn(follow(risk, feed, None, dropped, move || peak_load.is_on()));
    }
}

async fn run_jobs(computer: &Computer, handle: NodeHandle) {
    let (jobs, mut queue) = mpsc::unbounded_channel::<Job>();
    computer.mark_running(handle.clone(), jobs);
    while let Some(job) = queue.recv().await {
        tokio::spawn(job(handle.clone()));
    }
}
