//! Runs one seed. Faults are injected while buyers buy, and are then healed. The cluster must then make progress,
//! converge, and agree with every response that it gave.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use onsale_map::NodeId;
use rand::SeedableRng as _;
use rand::rngs::StdRng;

use super::entropy::without_entropy;
use super::fault::{self, Kind};
use super::nemesis::Nemesis;
use super::plan::Plan;
use super::procedure::{Procedure, Step};
use super::product::ProductClients;
use super::provider::{self, Provider};
use super::room_operator::RoomOperator;
use super::shop::Shop;
use super::shop::connections::ApiKeys;
use super::simulator::{SHOP, Simulator};
use super::sites::EAST;
use super::trace::Trace;
use super::verdict::{self, Replica, inspect};
use super::{comparison, coverage, inventory, replay, setup};

#[derive(Clone, Debug)]
pub struct RunResult {
    pub seed: u64,
    pub violations: Vec<String>,
    pub faults: fault::Counts,
    pub coverage: coverage::Counts,
    pub simulated: Duration,
    /// The number of client calls, including retries and reads.
    pub commands: u64,
    /// The number of acknowledged writes.
    pub done: usize,
    pub hash: u64,
    pub events: u64,
    pub trace_tail: Vec<String>,
}

/// The time for the healed cluster to acknowledge a write, in addition to an election.
const LIVENESS_TIME: Duration = Duration::from_secs(4);
/// The time for recovery after healing, in addition to an election. Moving replicas to a new computer takes several
/// rounds of placement.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// The longest extension of the fault phase for enabled faults that have not occurred yet.
const OVERTIME: Duration = Duration::from_secs(40);
/// The time for an open waiting room to admit a visitor. The passes of no-shows may have to expire first.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(40);
/// The time for the operator to bring an open room into its final state.
const OPERATOR_TIMEOUT: Duration = Duration::from_secs(20);
const GROWTH_TIMEOUT: Duration = Duration::from_secs(90);
/// The time for all payments and refunds to settle. Nodes poll each payment every 30 seconds.
const PAYMENTS_TIMEOUT: Duration = Duration::from_secs(150);
const PAYMENTS_INTERVAL: Duration = Duration::from_secs(1);
const SETTLE_TIMEOUT: Duration = Duration::from_secs(40);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs a plan on its own thread, and writes the full trace to `file` if one is given.
pub fn run(plan: Plan, file: Option<&Path>) -> std::io::Result<RunResult> {
    run_after(|| {}, plan, file)
}

/// Like `run`, but first calls `before` on the run's thread.
pub(crate) fn run_after(before: impl FnOnce() + Send, plan: Plan, file: Option<&Path>) -> std::io::Result<RunResult> {
    let result = without_entropy(plan.seed, || {
        before();
        run_on_this_thread(plan, file)
    });
    result.unwrap_or_else(|_| Err(std::io::Error::other("the simulation's thread panicked")))
}

fn run_on_this_thread(plan: Plan, file: Option<&Path>) -> std::io::Result<RunResult> {
    let trace = Trace::new(file)?;
    let plan = Arc::new(plan);
    let mut runner = Runner::default();
    let result = catch_unwind(AssertUnwindSafe(|| {
        let mut sim = Simulator::new(&plan, trace.clone());
        let error = runner.run(&mut sim, &plan).err();
        runner.simulated = sim.elapsed();
        runner.violations.extend(error);
        runner.violations.extend(sim.monitor.violations());
    }));
    if let Err(panic) = result {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
        let violation = format!("panicked: {}", text.unwrap_or("no message"));
        runner.simulated = trace.now();
        runner.violations.push(violation);
    }
    trace.flush()?;
    Ok(RunResult {
        seed: plan.seed,
        violations: runner.violations,
        faults: runner.faults,
        coverage: runner.coverage,
        simulated: runner.simulated,
        commands: runner.commands,
        done: runner.done,
        hash: trace.hash(),
        events: trace.lines(),
        trace_tail: trace.tail(),
    })
}

/// Gives the procedures that add nodes their own random stream.
const GROWTH_SEED: u64 = 0x6a6f_696e_0000_0000;

/// Accumulates the results of a run, so that they survive a panic.
#[derive(Default)]
struct Runner {
    product: Option<ProductClients>,
    violations: Vec<String>,
    faults: fault::Counts,
    coverage: coverage::Counts,
    simulated: Duration,
    commands: u64,
    done: usize,
}

impl Runner {
    fn run(&mut self, sim: &mut Simulator, plan: &Arc<Plan>) -> Result<(), String> {
        let api_keys = setup::set_up(sim, plan)?;
        if plan.has_product {
            self.product = Some(ProductClients::set_up(sim, plan)?);
        }
        if plan.recovers {
            comparison::await_start(sim)?;
        }
        let shop = open_shop(sim, plan, api_keys);
        let result = self.run_phases(sim, plan, &shop);
        let history = shop.history();
        self.commands = history.calls;
        self.done = history.acknowledged_since(0);
        self.faults.add(Kind::DuplicateCall, history.duplicates);
        self.coverage.merge(&history.coverage);
        self.coverage.merge(&history.tickets.coverage());
        self.violations.extend(history.violations.iter().cloned());
        result
    }

    fn run_phases(&mut self, sim: &mut Simulator, plan: &Arc<Plan>, shop: &Shop) -> Result<(), String> {
        let mut nemesis = Nemesis::new(plan, shop);
        let mut operator = RoomOperator::new(plan, shop);
        let mut result = self.run_workload(sim, plan, shop, &mut nemesis, &mut operator);
        if result.is_ok() {
            result = self.check_final_state(sim, plan, shop);
        }
        self.coverage.merge(&nemesis.coverage);
        let (counts, violations) = nemesis.report(sim);
        self.faults.merge(&counts);
        self.violations.extend(violations);
        self.coverage.merge(operator.counts());
        if plan.repairs {
            self.count_repairs(sim);
        }
        result
    }

    /// Counts the repairs by their records in the audit log.
    fn count_repairs(&mut self, sim: &Simulator) {
        let mut running = sim.running_nodes().into_iter();
        let Some(handle) = running.find_map(|id| sim.handle(id)) else {
            return;
        };
        let audit_log = handle.cluster.audit_log();
        for (activity, suffix) in
            [(coverage::Activity::NodeAbsent, "is absent"), (coverage::Activity::NodePresent, "is present")]
        {
            let records = audit_log.iter().filter(|record| record.subject.ends_with(suffix));
            self.coverage.add(activity, records.count() as u64);
        }
    }

    /// Compares the final state of all replicas with the responses that clients received.
    fn check_final_state(&mut self, sim: &mut Simulator, plan: &Plan, shop: &Shop) -> Result<(), String> {
        let settled = self.settle(sim, plan);
        self.read_final_state(sim, shop)?;
        // A forced takeover by the standby site may lose acknowledged writes. Excuse those from the affected period.
        if let Some(lost_ms) = sim.monitor.lost_ms() {
            sim.trace.event("fault", "may lose", format_args!("{lost_ms:?}"));
            shop.history().accept_loss(&lost_ms);
        }
        let replicas = match settled {
            Ok(replicas) => replicas,
            Err(reason) => {
                // Acknowledged orders can be checked even if the replicas did not converge.
                self.violations.extend(verdict::check_orders_only(&shop.history()));
                return Err(reason);
            }
        };
        let violations = verdict::check(plan, &replicas, &shop.history());
        self.violations.extend(violations);
        let violations = inventory::check(plan, &shop.history(), &mut self.coverage);
        self.violations.extend(violations);
        if let Some(provider) = shop.provider() {
            let violations = verdict::money::check(plan, &replicas, &provider.ledger(), &shop.history());
            self.violations.extend(violations);
            self.coverage.merge(&provider.coverage());
            self.coverage.add(coverage::Activity::RefundPart, provider.ledger().partial_refunds());
        }
        if plan.recovers {
            self.violations.extend(comparison::check(sim, &mut self.coverage));
            let returns = replicas.iter().filter_map(|it| Some((it.sale, it.money.as_ref()?.lost_returns())));
            self.coverage.add(coverage::Activity::FindReturn, BTreeMap::from_iter(returns).into_values().sum());
        }
        let replayed = replay::replay_log(&sim.monitor.entries(), &replicas);
        self.coverage.merge(&replayed.coverage);
        let has_lost_data = sim.monitor.lost_ms().is_some();
        self.violations.extend(replayed.messages.check(has_lost_data));
        self.violations.extend(replayed.compare(&replicas));
        if let Some(product) = &mut self.product {
            self.violations.extend(product.check(sim, &replicas, &mut self.coverage));
        }
        Ok(())
    }

    /// Runs the fault phase, heals the cluster, checks that it makes progress, and stops the workload.
    fn run_workload(
        &mut self,
        sim: &mut Simulator,
        plan: &Plan,
        shop: &Shop,
        nemesis: &mut Nemesis,
        operator: &mut RoomOperator,
    ) -> Result<(), String> {
        if let Some(alone) = plan.solo_time {
            sim.run_for(alone)?;
            grow(sim, plan, shop, nemesis)?;
        }
        if plan.has_second_site() {
            add_standbys(sim, plan, shop)?;
        }
        // Inject faults, and continue into overtime while a planned fault or action has not occurred.
        let faults_end = sim.elapsed() + plan.fault_phase;
        nemesis.set_end(faults_end);
        operator.set_end(faults_end);
        let has_missing = |nemesis: &Nemesis, operator: &RoomOperator, sim: &Simulator| {
            !nemesis.missing(sim).is_empty() || operator.has_missing_actions()
        };
        while sim.elapsed() < faults_end
            || (sim.elapsed() < faults_end + OVERTIME && has_missing(nemesis, operator, sim))
        {
            nemesis.tick(sim);
            operator.tick(sim);
            if let Some(product) = &mut self.product {
                product.tick(sim);
            }
            sim.step()?;
        }
        // Heal everything, and wait until all nodes are ready.
        nemesis.heal(sim);
        operator.end();
        let restored = sim.run_until(plan.election_limit() + RECOVERY_TIMEOUT, |sim| {
            nemesis.advance(sim);
            operator.tick(sim);
            nemesis.is_done() && all_ready(sim)
        })?;
        if !restored {
            let reason = nemesis.unfinished();
            let reason = reason.unwrap_or_else(|| "no fault is in progress".into());
            let mut message = format!("not restored: {reason}");
            for id in not_ready(sim) {
                let handle = sim.handle(id);
                let states = handle.map(|handle| handle.cluster.status());
                message += &format!("\nn{id} is not ready: {states:?}");
            }
            return Err(message);
        }
        // The healed cluster must acknowledge writes, and its waiting rooms must admit visitors.
        nemesis.forbid_exits(sim);
        shop.heal(sim.running_nodes());
        let healed_ms = sim.now.ms();
        // If every sale has a waiting room, all buyers may have to wait for the passes of no-shows to expire.
        let timeout = if plan.rooms < plan.sales { LIVENESS_TIME } else { ADMISSION_TIMEOUT };
        // All buyers may be sitting out their holds, so the time limit starts with the first call.
        let limit = plan.election_limit() + timeout;
        let longest_wait = Duration::from_millis(u64::from(plan.hold_ttl_s) * 1_200);
        let (calls, mut idle_until_ms, mut is_live) = (shop.history().calls, healed_ms, false);
        sim.run_until(longest_wait + limit, |sim| {
            operator.tick(sim);
            let (history, now_ms) = (shop.history(), sim.now.ms());
            if history.calls == calls {
                idle_until_ms = now_ms;
            }
            is_live =
                history.acknowledged_since(healed_ms) > 0 && now_ms > healed_ms + plan.healed_phase.as_millis() as u64;
            is_live || now_ms > idle_until_ms + limit.as_millis() as u64
        })?;
        if !is_live {
            return Err("the healed cluster makes no progress".into());
        }
        let timeout = plan.fault_phase + plan.election_limit() + OPERATOR_TIMEOUT;
        let is_finished = sim.run_until(timeout, |sim| {
            operator.tick(sim);
            operator.unfinished().is_none()
        })?;
        if let (false, Some(sale)) = (is_finished, operator.unfinished()) {
            return Err(format!("a room command for sale {sale} timed out"));
        }
        self.await_admissions(sim, plan)?;
        self.stop_clients(sim, plan, shop)
    }

    /// Stops the clients, and lets their last holds and payments end.
    fn stop_clients(&mut self, sim: &mut Simulator, plan: &Plan, shop: &Shop) -> Result<(), String> {
        shop.close();
        let timeout = (plan.call_timeout + Duration::from_secs(3)) * 24;
        if !sim.run_until(timeout, |_| shop.active_clients() == 0)? {
            let working = shop.active_clients();
            return Err(format!("{working} clients never finished"));
        }
        if let Some(product) = &mut self.product {
            product.finish(sim)?;
        }
        // Let abandoned holds expire.
        sim.run_for(Duration::from_secs(u64::from(plan.hold_ttl_s)))?;
        let Some(provider) = shop.provider() else {
            return Ok(());
        };
        self.settle_payments(sim, provider)?;
        if plan.recovers {
            // A buyer may have paid on the page of a lost payment after the recovery, and no node polls that.
            comparison::run_next(sim)?;
            self.settle_payments(sim, provider)?;
        }
        Ok(())
    }

    /// Waits until nodes have resolved all open payments and paid all refunds.
    fn settle_payments(&mut self, sim: &mut Simulator, provider: &Provider) -> Result<(), String> {
        let (deadline, refunds_unmatched) = (sim.elapsed() + PAYMENTS_TIMEOUT, sim.plan().recovers);
        loop {
            let mut due = BTreeSet::new();
            for id in sim.running_nodes() {
                let states = sim.run_on(id, CALL_TIMEOUT, inspect)?.unwrap_or_default();
                let money = states.iter().filter_map(|replica| {
                    let money = replica.money.as_ref()?;
                    let is_due = money.is_due || refunds_unmatched && money.has_unmatched();
                    is_due.then_some((replica.sale, replica.node))
                });
                due.extend(money);
            }
            if due.is_empty() && provider.is_idle() {
                return Ok(());
            }
            if sim.elapsed() > deadline {
                // Continue, so that the final checks can name the affected payments.
                let violation = format!("payments do not settle: {due:?}");
                self.violations.push(violation);
                return Ok(());
            }
            sim.run_for(PAYMENTS_INTERVAL)?;
        }
    }

    /// Checks that every waiting room opens, and admits a visitor if enough tickets are left for one.
    fn await_admissions(&mut self, sim: &mut Simulator, plan: &Plan) -> Result<(), String> {
        let mut initially_admitted: BTreeMap<u64, u64> = BTreeMap::new();
        let deadline = sim.elapsed() + plan.fault_phase + plan.election_limit() + ADMISSION_TIMEOUT;
        loop {
            let mut stalled: BTreeMap<u64, String> = plan.room_ids().map(|sale| (sale, "is not open".into())).collect();
            for id in sim.running_nodes() {
                let states = sim.run_on(id, CALL_TIMEOUT, inspect)?.unwrap_or_default();
                for Replica { sale, room, .. } in states {
                    let Some(room) = room.filter(|room| room.is_open) else {
                        continue;
                    };
                    // `released` counts admitted visitors. A room has made progress once any replica exceeds the first
                    // count that this function saw.
                    let admitted = room.census.released;
                    let before = *initially_admitted.entry(sale).or_insert(admitted);
                    if admitted > before || room.is_drained() {
                        stalled.remove(&sale);
                    } else if let Some(reason) = stalled.get_mut(&sale) {
                        *reason = format!("has {} free for {:?}", room.free, room.census);
                    }
                }
            }
            if stalled.is_empty() {
                return Ok(());
            }
            if sim.elapsed() > deadline {
                return Err(format!("waiting rooms let nobody in: {stalled:?}"));
            }
            sim.run_for(POLL_INTERVAL)?;
        }
    }

    /// Waits until all replicas are idle and identical.
    fn settle(&mut self, sim: &mut Simulator, plan: &Plan) -> Result<Vec<Replica>, String> {
        let deadline = sim.elapsed() + SETTLE_TIMEOUT;
        loop {
            let mut replicas = Vec::new();
            for id in sim.running_nodes() {
                let states = sim.run_on(id, CALL_TIMEOUT, inspect)?;
                let states = states.ok_or_else(|| format!("n{id} did not report its state"))?;
                replicas.extend(states);
            }
            match verdict::unsettled_reason(plan, &replicas) {
                None => return Ok(replicas),
                Some(reason) if sim.elapsed() > deadline => {
                    return Err(format!("not settled: {reason}"));
                }
                Some(_) => {}
            }
            if let Some(product) = &mut self.product {
                product.finish_late_updates(sim)?;
            }
            sim.run_for(POLL_INTERVAL)?;
        }
    }

    /// Has the clients' host read all orders and seat maps into the history.
    fn read_final_state(&mut self, sim: &mut Simulator, shop: &Shop) -> Result<(), String> {
        let auditor = shop.clone();
        let (done, mut receiver) = tokio::sync::oneshot::channel();
        shop.spawn_job(Box::pin(async move {
            // The run may have stopped waiting.
            done.send(auditor.audit().await).ok();
        }));
        let mut result = None;
        sim.run_until(Duration::from_secs(120), |_| match receiver.try_recv() {
            Ok(audit) => {
                result = Some(audit);
                true
            }
            Err(_) => false,
        })?;
        result.unwrap_or_else(|| {
            let up = sim.running_nodes();
            let handles = up.iter().filter_map(|id| sim.handle(*id));
            let states: Vec<_> = handles.map(|handle| handle.cluster.status()).collect();
            Err(format!("the audit timed out: {states:?}"))
        })
    }
}

/// Starts the hosts of the clients and of the payment provider.
pub(super) fn open_shop(sim: &mut Simulator, plan: &Arc<Plan>, api_keys: ApiKeys) -> Shop {
    let shop = Shop::new(plan, &sim.trace, &sim.now, api_keys);
    let host = shop.clone();
    sim.turmoil.host(SHOP, move || host.clone().run());
    if let Some(provider) = shop.provider().cloned() {
        let host = provider::HOST;
        sim.turmoil.host(host, move || provider.clone().run());
    }
    shop
}

/// Adds the remaining nodes one by one, and any further replicas, during the sale and some faults.
fn grow(sim: &mut Simulator, plan: &Plan, shop: &Shop, nemesis: &mut Nemesis) -> Result<(), String> {
    let mut rng = StdRng::seed_from_u64(plan.seed ^ GROWTH_SEED);
    let deadline = sim.elapsed() + plan.election_limit() + GROWTH_TIMEOUT;
    let mut run_steps = |sim: &mut Simulator, steps: &[Step], targets: Vec<NodeId>| {
        let mut procedure = Procedure::new(plan, targets, steps.iter().copied());
        while !procedure.advance(sim, &mut rng) {
            nemesis.tick(sim);
            sim.step()?;
            if sim.elapsed() > deadline {
                return Err(format!("the cluster does not grow: {procedure}"));
            }
        }
        Ok(())
    };
    for node in plan.founders() + 1..=plan.nodes {
        sim.add(node);
        run_steps(sim, &[Step::Add(node), Step::Promote(node)], vec![node])?;
        shop.add_node(node);
    }
    if plan.raises_replicas {
        run_steps(sim, &[Step::SetReplicas(plan.replicas as u32)], Vec::new())?;
    }
    run_steps(sim, &[Step::Settle], Vec::new())?;
    nemesis.finish_growth();
    for node in 1..=plan.founders() {
        sim.computers[&node].configure_to_join();
    }
    Ok(())
}

/// Adds the second site during the sale, before the first fault.
fn add_standbys(sim: &mut Simulator, plan: &Plan, shop: &Shop) -> Result<(), String> {
    let mut rng = StdRng::seed_from_u64(plan.seed ^ GROWTH_SEED);
    EAST.nodes.into_iter().for_each(|node| sim.add(node));
    let steps = [EAST.nodes.map(Step::Add), EAST.nodes.map(Step::StandBy)];
    let steps = steps.into_iter().flatten().chain([Step::CatchUp, Step::Settle]);
    let mut procedure = Procedure::new(plan, EAST.nodes.into(), steps);
    if !sim.run_until(GROWTH_TIMEOUT, |sim| procedure.advance(sim, &mut rng))? {
        return Err(format!("the second site does not join: {procedure}"));
    }
    EAST.nodes.into_iter().for_each(|node| shop.add_node(node));
    Ok(())
}

fn all_ready(sim: &Simulator) -> bool {
    not_ready(sim).is_empty()
}

fn not_ready(sim: &Simulator) -> Vec<NodeId> {
    let mut up = sim.running_nodes();
    up.retain(|id| {
        let handle = sim.handle(*id);
        !handle.is_some_and(|handle| handle.cluster.ready() && !handle.cluster.is_recovering())
    });
    up
}
