//! Sends a sale a *poison pill*, a command that panics. Checks that all replicas freeze identically and that other
//! sales still respond. Then *releases* the sale, which unfreezes it, and waits until no copy of the command can still
//! be in flight.

use std::fmt;
use std::time::Duration;

use onsale_actors::sale::FreezeState;
use onsale_cluster::group::ProposalOutcome;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_map::NodeId;
use rand::RngExt as _;

use super::{CALL_TIMEOUT, Decision, Nemesis, PROBE_KEYS, Pending, RETRY_DELAY};
use crate::sim::computer::NodeHandle;
use crate::sim::fault::{Kind, POISON_KEY};
use crate::sim::shop::key;
use crate::sim::simulator::Simulator;

const POLL_INTERVAL: Duration = Duration::from_millis(150);

pub(crate) struct Pill {
    phase: Phase,
    step: Step,
    /// A copy may be in flight for up to `CALL_TIMEOUT` after this time.
    last_sent: Duration,
    /// Whether the cluster was healthy when the pill was sent, and no other fault has started since.
    pub(super) is_only_fault: bool,
    /// Another sale's ID, and a call that it must answer while this sale is frozen.
    probe: Option<(u64, Pending<Option<Decision>>)>,
}

/// How far the fault has progressed.
enum Phase {
    Sending,
    Frozen { until: Duration },
    Released,
}

/// The call or pause that is in progress within a phase.
enum Step {
    Wait(Duration),
    Submit(Pending<Option<Decision>>),
    Release(Pending<Option<ProposalOutcome>>),
    Survey(Survey),
}

/// A query of the freeze state on all running nodes.
struct Survey {
    calls: Vec<(NodeId, Pending<Option<ReplicaView>>)>,
    views: Vec<(NodeId, ReplicaView)>,
}

struct ReplicaView {
    applied_index: u64,
    freeze: Option<FreezeState>,
}

impl fmt::Display for Pill {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.phase {
            Phase::Sending => write!(f, "it was given a pill and is not frozen yet"),
            Phase::Frozen { .. } => write!(f, "it is to be released"),
            Phase::Released => write!(f, "its release is awaited"),
        }
    }
}

impl Nemesis {
    pub(super) fn inject_pill(&mut self, sim: &Simulator) -> Option<String> {
        let sales: Vec<u64> = self.plan.sale_ids().collect();
        let sale = self.choose(&sales)?;
        if self.logic.pills.contains_key(&sale) {
            return None;
        }
        let is_only_fault = self.is_quiet(sim);
        let pill = Pill {
            phase: Phase::Sending,
            step: Step::Wait(Duration::ZERO),
            last_sent: sim.elapsed(),
            is_only_fault,
            probe: None,
        };
        self.logic.pills.insert(sale, pill);
        self.logic.poisoned.insert(sale);
        Some(format!("to sale {sale}"))
    }

    /// Watches every poisoned sale again after healing, because a reconnected node may deliver an old pill.
    pub(super) fn watch_for_late_pills(&mut self, sim: &Simulator) {
        for sale in self.logic.poisoned.clone() {
            let pill = self.logic.pills.entry(sale).or_insert(Pill {
                phase: Phase::Released,
                step: Step::Wait(Duration::ZERO),
                last_sent: sim.elapsed(),
                is_only_fault: false,
                probe: None,
            });
            pill.last_sent = sim.elapsed();
        }
    }

    pub(super) fn advance_pills(&mut self, sim: &Simulator) {
        for (sale, pill) in std::mem::take(&mut self.logic.pills) {
            if let Some(pill) = self.advance_pill(sim, sale, pill) {
                self.logic.pills.insert(sale, pill);
            }
        }
    }

    fn advance_pill(&mut self, sim: &Simulator, sale: u64, mut pill: Pill) -> Option<Pill> {
        self.poll_probe(sim, sale, &mut pill);
        let now = sim.elapsed();
        match &mut pill.step {
            Step::Wait(until) if *until > now => {}
            Step::Wait(_) => pill.step = self.next_step(sim, sale, &mut pill),
            Step::Submit(call) => {
                if call.poll(sim).is_some() {
                    pill.step = start_survey(sim, sale);
                }
            }
            Step::Release(call) => {
                if let Some(reply) = call.poll(sim) {
                    // After a definite reply, even "no such sale", the release cannot take effect later.
                    let is_certain = reply.is_some_and(|reply| reply != Some(ProposalOutcome::Unknown));
                    self.logic.is_uncertain |= !is_certain;
                    pill.step = Step::Wait(now + RETRY_DELAY);
                }
            }
            Step::Survey(survey) => {
                if survey.poll(sim) {
                    let views = std::mem::take(&mut survey.views);
                    return self.evaluate(sim, sale, pill, &views);
                }
            }
        }
        Some(pill)
    }

    fn next_step(&mut self, sim: &Simulator, sale: u64, pill: &mut Pill) -> Step {
        if !matches!(pill.phase, Phase::Sending) {
            return start_survey(sim, sale);
        }
        let now = sim.elapsed();
        match self.send_no_op(sim, sale, POISON_KEY) {
            Some(call) => {
                pill.last_sent = now;
                Step::Submit(call)
            }
            None => Step::Wait(now + RETRY_DELAY),
        }
    }

    /// Checks the results of a survey, and chooses the next step. Returns `None` when the fault is over.
    fn evaluate(
        &mut self,
        sim: &Simulator,
        sale: u64,
        mut pill: Pill,
        views: &[(NodeId, ReplicaView)],
    ) -> Option<Pill> {
        let now = sim.elapsed();
        let is_healing = self.logic.is_healing;
        let frozen = views.iter().any(|(_, view)| view.freeze.is_some());
        let freezes = views.iter().filter_map(|(_, view)| view.freeze.as_ref());
        let observed_freeze = freezes.map(|freeze| freeze.log_index).max().unwrap_or(0);
        // The log index of the last freeze for which a release was sent, or 0.
        let released_freeze = self.logic.released.get(&sale).copied().unwrap_or(0);
        let newest_freeze = observed_freeze.max(released_freeze);
        pill.step = Step::Wait(now + POLL_INTERVAL);
        match pill.phase {
            Phase::Sending if frozen => {
                self.counts.add(Kind::PoisonPill, 1);
                let ms = self.rng.random_range(500..4_000);
                let until = now + Duration::from_millis(ms);
                pill.phase = Phase::Frozen { until };
                self.probe(sim, sale, &mut pill);
                let event = format_args!("sale {sale} for {ms} ms");
                sim.trace.event("fault", "frozen", event);
            }
            Phase::Sending if is_healing => pill.phase = Phase::Released,
            Phase::Sending => pill.step = Step::Wait(now + RETRY_DELAY),
            Phase::Frozen { until } => {
                // Once a release may have taken effect, some replicas may have applied it and others not.
                let must_agree = !self.logic.is_uncertain && observed_freeze > released_freeze;
                if let Some(mismatch) = find_mismatch(views).filter(|_| must_agree) {
                    self.violations.push(format!("sale {sale} has differing freezes: {mismatch}"));
                }
                if is_healing || (until <= now && pill.probe.is_none()) {
                    pill.is_only_fault = false;
                    pill.phase = Phase::Released;
                    self.logic.released.insert(sale, newest_freeze);
                    pill.step = self.release(sim, sale);
                }
            }
            // The release was lost, or another copy of the pill has frozen the sale again.
            Phase::Released if frozen => {
                self.logic.released.insert(sale, newest_freeze);
                pill.step = self.release(sim, sale);
            }
            // A node that returns or becomes leader may still commit a pill that no other node has seen.
            Phase::Released if is_healing && !self.are_all_ready(sim) => pill.last_sent = now,
            Phase::Released if pill.last_sent + CALL_TIMEOUT <= now => return None,
            Phase::Released => {}
        }
        Some(pill)
    }

    /// Releases the frozen sale through its leader, as an operator would.
    fn release(&mut self, sim: &Simulator, sale: u64) -> Step {
        let wait = Step::Wait(sim.elapsed() + RETRY_DELAY);
        let leader = self.random_node(sim).and_then(|node| {
            let handle = sim.handle(node)?;
            let group = handle.cluster.map().assignment(sale)?.group;
            handle.cluster.leader(group)
        });
        let Some(leader) = leader.filter(|leader| sim.is_up(*leader)) else {
            return wait;
        };
        let event = format_args!("sale {sale} at n{leader}");
        sim.trace.event("fault", "released", event);
        let call = sim.spawn_on(leader, move |handle| async move {
            let actor = handle.sales.get(SaleId(sale))?;
            Some(handle.sales.unfreeze(&actor).await)
        });
        Step::Release(Pending::new(call, sim))
    }

    /// Calls another sale, which must respond if this pill is the only fault.
    fn probe(&mut self, sim: &Simulator, sale: u64, pill: &mut Pill) {
        let others = self.plan.sale_ids();
        let others: Vec<u64> = others.filter(|other| *other != sale).collect();
        if !std::mem::take(&mut pill.is_only_fault) {
            return;
        }
        let Some(other) = self.choose(&others) else {
            return;
        };
        self.logic.probes += 1;
        let key = key(sim.now.ms(), PROBE_KEYS + self.logic.probes);
        let call = self.send_no_op(sim, other, IdempotencyKey(key));
        pill.is_only_fault = call.is_some();
        pill.probe = call.map(|call| (other, call));
    }

    fn poll_probe(&mut self, sim: &Simulator, sale: u64, pill: &mut Pill) {
        let Some((other, call)) = &mut pill.probe else {
            return;
        };
        let Some(reply) = call.poll(sim) else {
            return;
        };
        if reply.flatten().is_none() && !self.logic.is_healing {
            self.violations
                .push(format!("sale {other} does not answer while sale {sale} is frozen and nothing else is wrong"));
        }
        pill.probe = None;
        pill.is_only_fault = false;
    }
}

impl Survey {
    /// Collects the replies that have arrived, and returns whether the survey is complete.
    fn poll(&mut self, sim: &Simulator) -> bool {
        let views = &mut self.views;
        self.calls.retain_mut(|(node, call)| match call.poll(sim) {
            None => true,
            Some(reply) => {
                views.extend(reply.flatten().map(|replica| (*node, replica)));
                false
            }
        });
        self.calls.is_empty()
    }
}

fn start_survey(sim: &Simulator, sale: u64) -> Step {
    let calls = sim.running_nodes().into_iter().map(|node| {
        let reply = sim.spawn_on(node, move |handle| read_replica(handle, SaleId(sale)));
        (node, Pending::new(reply, sim))
    });
    Step::Survey(Survey { calls: calls.collect(), views: Vec::new() })
}

async fn read_replica(handle: NodeHandle, sale: SaleId) -> Option<ReplicaView> {
    let summary = handle.sales.get(sale)?.summary().await.ok()?;
    Some(ReplicaView { applied_index: summary.applied_index, freeze: summary.frozen })
}

/// Describes a replica that has applied the latest freeze's log index, but has a different freeze state.
fn find_mismatch(views: &[(NodeId, ReplicaView)]) -> Option<String> {
    let freezes = views.iter().filter_map(|(_, view)| view.freeze.as_ref());
    let last = freezes.max_by_key(|freeze| freeze.log_index)?;
    let mut caught_up = views.iter().filter(|(_, view)| view.applied_index >= last.log_index);
    let (node, other) = caught_up.find(|(_, view)| view.freeze.as_ref() != Some(last))?;
    let (index, freeze) = (other.applied_index, &other.freeze);
    Some(format!("n{node} is at {index} and says {freeze:?}, another says {last:?}"))
}
