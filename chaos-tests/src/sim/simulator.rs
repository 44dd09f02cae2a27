//! Drives the simulated computers, links and time through turmoil. It starts and kills processes, cuts power, and
//! restarts processes that exit. It knows nothing about sales or the kinds of fault.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use onsale_map::NodeId;
use tokio::sync::oneshot;
use turmoil::Sim;

use super::apply_monitor::ApplyMonitor;
use super::computer::{Computer, NodeHandle, START_MS, SimTime, host_name};
use super::links::{LinkFault, LinkFaultId, LinkFaults};
use super::node::NodeProcess;
use super::plan::Plan;
use super::trace::Trace;
use super::witness::SimWitness;
use super::{panics, provider};

/// The partners' host.
pub(crate) const SHOP: &str = "shop";

/// The delay before a process that exited is restarted.
const RESTART_AFTER: Duration = Duration::from_millis(700);

pub struct Simulator {
    pub turmoil: Sim<'static>,
    pub trace: Trace,
    pub monitor: ApplyMonitor,
    pub computers: BTreeMap<NodeId, Arc<Computer>>,
    pub now: SimTime,
    plan: Arc<Plan>,
    links: LinkFaults,
    /// The computers that are switched off.
    down: BTreeMap<NodeId, Down>,
    /// The nodes that exited by themselves, each with its reason.
    pub exits: Vec<(NodeId, String)>,
    pub(crate) witness: SimWitness,
}

struct Down {
    /// The time of the restart. `None` means that the computer stays down.
    until: Option<Duration>,
    /// After a power cut the computer's links are cut until it is back.
    unplugged: Option<LinkFaultId>,
}

impl Simulator {
    pub fn new(plan: &Arc<Plan>, trace: Trace) -> Simulator {
        let mut builder = turmoil::Builder::new();
        builder
            .rng_seed(plan.seed)
            .epoch(std::time::UNIX_EPOCH + Duration::from_millis(START_MS))
            .tick_duration(plan.tick)
            .min_message_latency(plan.latency.0)
            .max_message_latency(plan.latency.1)
            .repair_rate(0.05)
            .tcp_capacity(1 << 16)
            .simulation_duration(Duration::from_secs(24 * 3600));
        if plan.random_order {
            builder.enable_random_order();
        }
        Simulator {
            turmoil: builder.build(),
            trace,
            monitor: ApplyMonitor::default(),
            computers: BTreeMap::new(),
            now: SimTime::default(),
            plan: plan.clone(),
            links: LinkFaults::default(),
            down: BTreeMap::new(),
            exits: Vec::new(),
            witness: SimWitness::default(),
        }
    }

    pub fn elapsed(&self) -> Duration {
        self.turmoil.elapsed()
    }

    /// Adds a computer and starts its process. Unless it is a founder, it waits to be added to the cluster.
    pub fn add(&mut self, id: NodeId) {
        let computer = Computer::new(id, self.plan.seed, self.now.clone());
        computer.log_disk.set_faults(self.plan.disk.clone());
        computer.snapshot_disk.set_faults(self.plan.disk.clone());
        self.computers.insert(id, computer.clone());
        let process = NodeProcess {
            computer,
            settings: self.plan.settings(id),
            detects_bots: self.plan.detects_bots(),
            has_gates: self.plan.has_theatre(),
            recovers: self.plan.recovers,
            seed: self.plan.seed,
            trace: self.trace.clone(),
            monitor: self.monitor.clone(),
            witness: self.witness.clone(),
        };
        self.turmoil.host(host_name(id), move || process.clone().run());
    }

    /// Runs one tick, takes down a process that exited, and restarts those that are due.
    pub fn step(&mut self) -> Result<(), String> {
        self.trace.set_now(self.turmoil.elapsed());
        self.now.set(self.turmoil.elapsed().as_millis() as u64);
        panics::step(&mut self.turmoil)?;
        let exit = self.computers.values().find_map(|computer| {
            let is_up = !self.down.contains_key(&computer.id);
            let reason = if is_up { computer.exit_reason() } else { None };
            Some((computer.id, reason?))
        });
        if let Some((id, reason)) = exit {
            self.exits.push((id, reason));
            let until = self.turmoil.elapsed() + RESTART_AFTER;
            self.take_down(id, Some(until));
        }
        let now = self.turmoil.elapsed();
        let is_due = |down: &Down| down.until.is_some_and(|until| until <= now);
        let due = self.down.iter().filter(|(_, down)| is_due(down));
        let due: Vec<NodeId> = due.map(|(id, _)| *id).collect();
        for id in due {
            self.restart(id);
        }
        Ok(())
    }

    pub(crate) fn run_for(&mut self, duration: Duration) -> Result<(), String> {
        let until = self.turmoil.elapsed() + duration;
        while self.turmoil.elapsed() < until {
            self.step()?;
        }
        Ok(())
    }

    /// Runs until `reached` returns true. Returns `Ok(false)` on timeout.
    pub(crate) fn run_until(
        &mut self,
        timeout: Duration,
        mut reached: impl FnMut(&mut Simulator) -> bool,
    ) -> Result<bool, String> {
        let until = self.turmoil.elapsed() + timeout;
        while self.turmoil.elapsed() < until {
            if reached(self) {
                return Ok(true);
            }
            self.step()?;
        }
        Ok(false)
    }

    pub(crate) fn is_up(&self, id: NodeId) -> bool {
        self.computers.contains_key(&id) && !self.down.contains_key(&id)
    }

    pub(crate) fn running_nodes(&self) -> Vec<NodeId> {
        let ids = self.computers.keys().copied();
        ids.filter(|id| self.is_up(*id)).collect()
    }

    pub(crate) fn handle(&self, id: NodeId) -> Option<NodeHandle> {
        self.computers.get(&id)?.handle()
    }

    /// Kills the process. The machine stays up, so unsynced writes survive in its page cache.
    pub fn kill(&mut self, id: NodeId, until: Option<Duration>) {
        let computer = &self.computers[&id];
        computer.log_disk.kill();
        computer.snapshot_disk.kill();
        self.take_down(id, until);
    }

    /// Cuts the power: the computer sends nothing more, and unsynced writes are lost or torn.
    pub(crate) fn cut_power(&mut self, id: NodeId, until: Option<Duration>) {
        let unplugged = self.isolate(id);
        self.take_down(id, until);
        let computer = &self.computers[&id];
        computer.log_disk.crash();
        computer.snapshot_disk.crash();
        let down = self.down.get_mut(&id);
        // The power of a computer that is down already may fail again.
        if let Some(before) = down.and_then(|down| down.unplugged.replace(unplugged)) {
            self.repair_links(before);
        }
    }

    fn take_down(&mut self, id: NodeId, until: Option<Duration>) {
        if let Some(down) = self.down.get_mut(&id) {
            // The computer is already down, so keep the later restart time.
            down.until = until.zip(down.until).map(|(a, b)| a.max(b));
            return;
        }
        // Drop the simulator's handles first, because their resources belong to the host.
        self.computers[&id].mark_off();
        self.turmoil.crash(host_name(id));
        self.trace.event(&host_name(id), "down", format_args!(""));
        let down = Down { until, unplugged: None };
        self.down.insert(id, down);
    }

    /// Starts a process on a computer that is switched off.
    pub(crate) fn restart(&mut self, id: NodeId) {
        let Some(down) = self.down.remove(&id) else {
            return;
        };
        if let Some(unplugged) = down.unplugged {
            self.links.remove(&mut self.turmoil, unplugged);
        }
        self.turmoil.bounce(host_name(id));
    }

    /// Switches a computer off permanently.
    pub(crate) fn retire(&mut self, id: NodeId) {
        self.take_down(id, None);
    }

    pub(crate) fn is_retired(&self, id: NodeId) -> bool {
        self.down.get(&id).is_some_and(|down| down.until.is_none())
    }

    /// Restarts every computer that is only temporarily down.
    pub(crate) fn restart_all(&mut self) {
        let due = self.down.iter().filter(|(_, down)| down.until.is_some());
        let due: Vec<NodeId> = due.map(|(id, _)| *id).collect();
        for id in due {
            self.restart(id);
        }
    }

    /// Returns the names of all hosts, including the shop and the payment provider.
    pub fn hosts(&self) -> Vec<String> {
        let ids = self.computers.keys().map(|id| host_name(*id));
        let provider = self.plan.has_payments().then(|| provider::HOST.to_owned());
        ids.chain([SHOP.to_owned()]).chain(provider).collect()
    }

    pub(crate) fn break_links(&mut self, fault: LinkFault) -> LinkFaultId {
        self.links.add(&mut self.turmoil, fault)
    }

    pub(crate) fn repair_links(&mut self, fault: LinkFaultId) {
        self.links.remove(&mut self.turmoil, fault);
    }

    fn isolate(&mut self, id: NodeId) -> LinkFaultId {
        let target = host_name(id);
        let others = self.hosts().into_iter().filter(|host| *host != target);
        let cut = others.flat_map(|host| [(target.clone(), host.clone()), (host, target.clone())]);
        let cut = LinkFault::Cut(cut.collect());
        self.break_links(cut)
    }

    /// Spawns a job on a node, and returns a receiver for its result. The receiver fails if the process is not running,
    /// or stops first.
    pub(crate) fn spawn_on<T, F, Fut>(&self, id: NodeId, job: F) -> oneshot::Receiver<T>
    where
        T: Send + 'static,
        F: FnOnce(NodeHandle) -> Fut + Send + 'static,
        Fut: Future<Output = T> + Send + 'static,
    {
        let (sender, receiver) = oneshot::channel();
        if let Some(computer) = self.computers.get(&id) {
            computer.spawn(Box::new(move |handle| {
                async move {
                    // The caller may have stopped waiting.
                    sender.send(job(handle).await).ok();
                }
                .boxed()
            }));
        }
        receiver
    }

    /// Spawns a job on a node, and runs the simulation until it finishes. Returns `Ok(None)` if it does not.
    pub(crate) fn run_on<T, F, Fut>(&mut self, id: NodeId, timeout: Duration, job: F) -> Result<Option<T>, String>
    where
        T: Send + 'static,
        F: FnOnce(NodeHandle) -> Fut + Send + 'static,
        Fut: Future<Output = T> + Send + 'static,
    {
        let mut receiver = self.spawn_on(id, job);
        let mut result = None;
        self.run_until(timeout, |_| match receiver.try_recv() {
            Ok(value) => {
                result = Some(value);
                true
            }
            Err(oneshot::error::TryRecvError::Closed) => true,
            Err(oneshot::error::TryRecvError::Empty) => false,
        })?;
        Ok(result)
    }

    pub fn plan(&self) -> &Plan {
        &self.plan
    }
}
