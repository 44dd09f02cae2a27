//! Drives one test run: starts a cluster and its buyers, counts the faults that `nemesis` injects, and finally heals
//! the cluster and checks it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use onsale_tools::load::venue;
use onsale_tools::local::api::{Api, NewEvent};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::check_in_sale::CheckInSale;
use super::cluster::{Cluster, Plan, READY_TIMEOUT};
use super::facility::Facilities;
use super::fault::Kind;
use super::nemesis::ActiveFault;
use super::shop::Shop;
use super::summary::Replacement;
use super::verdict::{self, Verdict};
use super::{BoxError, box_error, error_chain};
use crate::history::record::{Call, Done, Id, Op, Outcome};

pub struct Harness {
    pub shop: Shop,
    pub cluster: Cluster,
    pub rng: StdRng,
    pub facilities: Facilities,
    pub events: Vec<u64>,
    pub check_in_sale: Option<Arc<CheckInSale>>,
    /// The group of the first event. Faults that target "the leader" mean this group's leader.
    pub group: u32,
    pub counts: BTreeMap<Kind, u64>,
    /// Nodes that an active fault affects.
    pub faulted: BTreeSet<usize>,
    /// Nodes that were removed from the cluster.
    pub retired: BTreeSet<usize>,
    pub violations: Vec<String>,
    /// How long each fault interrupted sales, where that was measured.
    pub outages: Vec<(Kind, Duration)>,
    pub replacements: Vec<Replacement>,
    was_aborted: bool,
    deadline: Instant,
}

/// The venue has this many seats, and a standing area.
const SEATS: u32 = 10_000;
const STANDING_AREA: &str = "\"areas\":[{\"shape\":\"rectangle\",\"color\":\"#dddddd\",\
    \"border_color\":\"#444444\",\"rotation\":0,\"position\":{\"x\":0,\"y\":0},\
    \"text\":{\"text\":\"Floor [standing 5000]\",\"color\":\"#333333\",\"position\":{\"x\":0,\"y\":0}},\
    \"rectangle\":{\"width\":100,\"height\":40}}]";

/// The cluster counts as live if this many writes succeed within `LIVENESS_TIMEOUT`.
const LIVENESS_WRITES: u64 = 100;
const LIVENESS_TIMEOUT: Duration = Duration::from_secs(20);
/// Every node must be ready this long after the last fault has ended.
const RECOVERY: Duration = Duration::from_secs(10);
/// How long gateways may still resend earlier calls after the faults have ended.
const SETTLE_TIME: Duration = Duration::from_millis(1_500);

impl Harness {
    /// Starts a cluster with two sales and their buyers. `timeout` applies to the whole run.
    pub fn start(
        plan: Plan,
        facilities: &Facilities,
        buyers: u32,
        seed: u64,
        timeout: Duration,
    ) -> Result<Harness, BoxError> {
        let cluster = Cluster::start(plan, facilities)?;
        let api = cluster.api();
        let partner = api.create_partner("Crowd")?;
        let (mut events, mut groups, mut openings) = (Vec::new(), Vec::new(), Vec::new());
        for name in ["First", "Second"] {
            let (event, group, op) = open_event(&api, name)?;
            events.push(event);
            groups.push(group);
            openings.push(op);
        }
        let addresses = cluster.partner_addresses();
        let shop = Shop::open(&addresses, &partner.key, &events, buyers, seed)?;
        for op in openings {
            shop.recorder().record(op);
        }
        if buyers > 0 {
            shop.wait_for_writes(LIVENESS_WRITES, LIVENESS_TIMEOUT)?;
        }
        let mut harness = Harness {
            shop,
            cluster,
            rng: StdRng::seed_from_u64(seed),
            facilities: facilities.clone(),
            events,
            check_in_sale: None,
            group: groups[0],
            counts: BTreeMap::new(),
            faulted: BTreeSet::new(),
            retired: BTreeSet::new(),
            violations: Vec::new(),
            outages: Vec::new(),
            replacements: Vec::new(),
            was_aborted: false,
            deadline: Instant::now() + timeout,
        };
        // A run without buyers measures outages, which additional load would distort.
        if buyers > 0 {
            harness.check_in_sale = Some(CheckInSale::open(&harness, &partner.key, seed)?);
        }
        Ok(harness)
    }

    pub(crate) fn count_fault(&mut self, kind: Kind, times: u64) {
        *self.counts.entry(kind).or_default() += times;
    }

    /// Lets the sale run for a while. Fails if the run has passed its deadline.
    pub(crate) fn run_for(&self, time: Duration) -> Result<(), BoxError> {
        std::thread::sleep(time);
        if Instant::now() > self.deadline { Err(box_error("the run has exceeded its time limit")) } else { Ok(()) }
    }

    /// Injects one fault, and ends it after `time`.
    pub(crate) fn inject(&mut self, kind: Kind, time: Duration) -> Result<(), BoxError> {
        let Some(active) = self.begin_fault(kind)? else {
            return Err(box_error(format!("{} cannot begin", kind.name())));
        };
        let result = self.run_for(time);
        self.end_fault(active)?;
        result
    }

    pub(crate) fn wait_until_selling(&self) -> Result<(), BoxError> {
        self.shop.wait_for_writes(LIVENESS_WRITES, LIVENESS_TIMEOUT)?;
        Ok(())
    }

    /// Returns the running nodes that no fault affects.
    pub(crate) fn healthy(&self) -> Vec<usize> {
        let mut healthy = self.cluster.running();
        healthy.retain(|index| !self.faulted.contains(index));
        healthy
    }

    pub(crate) fn random_healthy(&mut self) -> Option<usize> {
        let healthy = self.healthy();
        (!healthy.is_empty()).then(|| healthy[self.rng.random_range(0..healthy.len())])
    }

    /// Returns the leader of the first sale, according to the healthy nodes.
    pub fn leader(&self) -> Result<usize, BoxError> {
        let deadline = Instant::now() + RECOVERY * 2;
        let api = self.cluster.api_of(&self.healthy());
        loop {
            let event = api.event_without_retry(self.events[0]).ok();
            if let Some(id) = event.and_then(|event| event.leader) {
                return Ok(id as usize - 1);
            }
            if Instant::now() > deadline {
                return Err(box_error("the sale has no leader"));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    pub(crate) fn random_follower(&mut self) -> Result<usize, BoxError> {
        let leader = self.leader()?;
        let mut others = self.healthy();
        others.retain(|index| *index != leader);
        if others.is_empty() {
            Err(box_error("there is no other node"))
        } else {
            Ok(others[self.rng.random_range(0..others.len())])
        }
    }

    /// Restarts a node if it is down, unless it was removed from the cluster.
    pub(crate) fn ensure_running(&mut self, index: usize) -> Result<(), BoxError> {
        self.cluster.exit_status(index)?;
        if !self.cluster.is_running(index) && !self.retired.contains(&index) {
            self.cluster.launch(index)?;
        }
        Ok(())
    }

    /// Records a violation for each process that has exited without cause, and restarts it.
    pub(crate) fn check_exits(&mut self, may_exit: &[usize]) -> Result<(), BoxError> {
        for index in 0..self.cluster.nodes.len() {
            if may_exit.contains(&index) || self.faulted.contains(&index) {
                continue;
            }
            if let Some(status) = self.cluster.exit_status(index)? {
                let log = self.cluster.log_of(index);
                let last = log.lines().last().unwrap_or("").to_owned();
                self.violations.push(format!("node {} ended with {status}: {last}", index + 1));
                self.ensure_running(index)?;
            }
        }
        Ok(())
    }

    /// Records an error that ends the run early. The caller should still call `finish`.
    pub(crate) fn abort(&mut self, reason: &BoxError) {
        self.violations.push(error_chain(reason));
        self.was_aborted = true;
    }

    /// Ends the active faults, and checks that the cluster recovers, sells, converges and is consistent. The fault
    /// counts are reported even if that fails.
    pub(crate) fn finish(mut self, active: Vec<ActiveFault>) -> RunResult {
        for fault in active {
            if let Err(error) = self.end_fault(fault) {
                self.abort(&error);
            }
        }
        let verdict = match self.recover_and_check() {
            Ok(verdict) => verdict,
            Err(error) => {
                self.abort(&error);
                Verdict {
                    acknowledged: self.shop.recorder().orders().len() as u64,
                    records: self.shop.recorder().records(),
                    ..Verdict::default()
                }
            }
        };
        RunResult {
            verdict,
            counts: std::mem::take(&mut self.counts),
            violations: std::mem::take(&mut self.violations),
            outages: std::mem::take(&mut self.outages),
            replacements: std::mem::take(&mut self.replacements),
            was_aborted: self.was_aborted,
        }
    }

    fn recover_and_check(&mut self) -> Result<Verdict, BoxError> {
        self.heal()?;
        self.check_exits(&[])?;
        for index in 0..self.cluster.nodes.len() {
            self.ensure_running(index)?;
        }
        let healed_at = Instant::now();
        self.cluster.wait_ready(READY_TIMEOUT)?;
        if healed_at.elapsed() > RECOVERY {
            let seconds = healed_at.elapsed().as_secs_f64();
            self.violations.push(format!("not ready until {seconds:.1} s after the last fault"));
        }
        std::thread::sleep(SETTLE_TIME);
        self.shop.set_has_faults(false);
        if let Err(error) = self.wait_until_selling() {
            self.violations.push(error_chain(&error));
        }
        self.shop.close()?;
        let verdict = verdict::check_run(self)?;
        self.check_exits(&[])?;
        Ok(verdict)
    }
}

pub struct RunResult {
    pub verdict: Verdict,
    pub counts: BTreeMap<Kind, u64>,
    pub violations: Vec<String>,
    pub outages: Vec<(Kind, Duration)>,
    pub replacements: Vec<Replacement>,
    /// Whether the run ended early. `violations` has the reason.
    pub was_aborted: bool,
}

/// Creates and opens a sale. Returns its event ID, its group, and the history record of the opening.
fn open_event(api: &Api, name: &str) -> Result<(u64, u32, Op), BoxError> {
    let plan = String::from_utf8(venue::plan(name, 1, SEATS))?;
    let plan = plan.replace("\"areas\":[]", STANDING_AREA);
    let event = api.open_event(&NewEvent {
        name,
        venue: "House",
        test_mode: false,
        hold_ttl_s: 20,
        plan: plan.as_bytes(),
        dedupe: false,
    })?;
    let op = Op {
        sale: event.event_id,
        client: u32::MAX,
        key: Id(u128::from(event.event_id)),
        // `Govern` stands for an operator's command in the history.
        call: Call::Govern,
        asked: None,
        ttl_ms: None,
        invoke: 0,
        returned: Some(1),
        // Opening is the first thing that changes a sale.
        outcome: Outcome::Done(Done { revision: 1, ..Done::default() }),
    };
    Ok((event.event_id, event.group, op))
}
