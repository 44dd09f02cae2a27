//! Checks the final state of a run: audits every replica's snapshot, reads back every acknowledged order, and runs the
//! history checker on the recorded calls.
//!
//! A section's *planes* are its bitmaps of held, sold and blocked seats, or its counts for general admission.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use onsale_actors::codec::snapshot;
use onsale_core::order::OrderState;
use onsale_core::outcome::SeatRuns;
use onsale_core::seating::SectionPlanes;
use onsale_domain::sale::state::SaleState;
use onsale_log::v1::SaleSnapshot;
use onsale_tools::audit::{self, ConfirmedOrder, OrderView, Promise, Replica};
use onsale_tools::load;
use prost::Message as _;

use super::check_in_sale::CheckInSale;
use super::harness::Harness;
use super::shop::call::runs_of_bitmap;
use super::shop::recorder::AckedOrder;
use super::{BoxError, box_error};
use crate::history::check::{self, Tally};
use crate::history::record::{Final, FinalHold, FinalOrder, Id, Record, Run, SeatView, SectionSize, Setup};
use crate::sim::coverage::Activity;

#[derive(Debug, Default)]
pub struct Verdict {
    /// Whether replicas and orders were checked. An aborted run may not get that far.
    pub is_audited: bool,
    pub acknowledged: u64,
    /// The acknowledged check-ins and ticket returns.
    pub entered: u64,
    pub returned: u64,
    /// The number of acknowledged orders that are missing or altered.
    pub lost: u64,
    /// The number of places sold twice or beyond capacity.
    pub oversold: u64,
    pub violations: Vec<String>,
    /// Set if too many calls have an unknown outcome for the history checker to decide.
    pub undecided: Option<String>,
    pub operations: usize,
    pub unanswered: usize,
    pub records: Vec<Record>,
}

const CONVERGE_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const READ_TIMEOUT: Duration = Duration::from_secs(2);
const VISIT_TIMEOUT: Duration = Duration::from_secs(90);
const READ_ATTEMPTS: usize = 10;
/// The number of concurrent order reads.
const READERS: usize = 16;

/// One replica of a sale, decoded independently by the audit (`replica`) and by the product (`state`).
struct ReplicaDump {
    replica: Replica,
    state: SaleState,
    index: u64,
    errors: Vec<String>,
}

pub(crate) fn check_run(harness: &Harness) -> Result<Verdict, BoxError> {
    let mut verdict = Verdict::default();
    let mut records = harness.shop.recorder().records();
    let orders = harness.shop.recorder().orders();
    verdict.acknowledged = orders.len() as u64;
    for event in &harness.events {
        let dumps = wait_converged(harness, *event)?;
        let first = dumps.first().ok_or_else(|| box_error("there is no replica"))?;
        records.push(Record::House(venue_record(*event, &first.state)));
        for dump in &dumps {
            let errors = dump.errors.iter();
            let node = dump.replica.node;
            verdict.violations.extend(errors.map(|error| format!("sale {event} on node {node}: {error}")));
            records.push(Record::Final(final_record(*event, dump)));
        }
        audit_replicas(*event, &dumps, &orders, &mut verdict);
    }
    if let Some(sale) = &harness.check_in_sale {
        audit_check_in(harness, sale, &mut verdict)?;
    }
    read_orders(harness, &orders, &mut verdict)?;
    check_history(&records, &mut verdict);
    verdict.is_audited = true;
    verdict.records = records;
    Ok(verdict)
}

/// Makes one more visit to the check-in sale, and compares all its responses with the leader's state. The other
/// replicas must have the leader's seats, orders and digest.
fn audit_check_in(harness: &Harness, sale: &CheckInSale, verdict: &mut Verdict) -> Result<(), BoxError> {
    let mut violations = Vec::new();
    let visit = async { tokio::time::timeout(VISIT_TIMEOUT, sale.visit()).await? };
    if let Err(reason) = harness.shop.block_on(visit)? {
        violations.push(format!("a visit fails after the faults: {reason:#}"));
    }
    let dumps = wait_converged(harness, sale.event)?;
    let first = dumps.first().ok_or_else(|| box_error("there is no replica"))?;
    let view = sale.read(&harness.cluster.api())?;
    let expected = sale.expected();
    violations.extend(expected.check(&view));
    for dump in &dumps {
        let node = dump.replica.node;
        let errors = dump.errors.iter();
        violations.extend(errors.map(|it| format!("on node {node}: {it}")));
        if (dump.state.digest, dump.state.hash()) != (first.state.digest, first.state.hash()) {
            violations.push(format!("the replica on node {node} differs"));
        }
    }
    let coverage = expected.coverage();
    (verdict.entered, verdict.returned) = (coverage.get(Activity::Enter), coverage.get(Activity::Return));
    if verdict.entered == 0 || verdict.returned == 0 {
        violations.push("no ticket has entered, or none was returned".into());
    }
    let violations = violations.iter().map(|it| format!("check-in sale: {it}"));
    verdict.violations.extend(violations);
    Ok(())
}

/// Returns all replicas of a sale once they agree, or in their latest state after a timeout.
fn wait_converged(harness: &Harness, event: u64) -> Result<Vec<ReplicaDump>, BoxError> {
    let deadline = Instant::now() + CONVERGE_TIMEOUT;
    loop {
        let dumps = dump_replicas(harness, event)?;
        let position = |dump: &ReplicaDump| (dump.index, dump.state.revision, dump.state.digest);
        let agree = dumps.windows(2).all(|pair| position(&pair[0]) == position(&pair[1]));
        if agree || Instant::now() > deadline {
            return Ok(dumps);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn dump_replicas(harness: &Harness, event: u64) -> Result<Vec<ReplicaDump>, BoxError> {
    let api = harness.cluster.api();
    let group = api.event(event)?.group;
    let groups = api.groups()?;
    let group = groups.iter().find(|it| it.group_id == group);
    let voters = &group.ok_or_else(|| box_error("the sale's group is not known"))?.voters;
    let mut dumps = Vec::new();
    for id in voters {
        let node = &harness.cluster.nodes[*id as usize - 1];
        let dump = api.dump(&node.http_address, *id, event)?;
        let replica = audit::read(*id, &dump.bytes)?;
        let decoded = SaleSnapshot::decode(&dump.bytes[..])?;
        let contents = decoded.contents.ok_or_else(|| box_error("an empty snapshot"))?;
        // Restoring also verifies the hash of the full state.
        let sale = snapshot::restore(&contents)?;
        let errors = onsale_domain::sale::invariants::check(&sale);
        dumps.push(ReplicaDump {
            replica,
            index: decoded.applied_index,
            state: sale.export(),
            errors: errors.iter().map(|it| format!("{it:?}")).collect(),
        });
    }
    Ok(dumps)
}

fn venue_record(sale: u64, state: &SaleState) -> Setup {
    let size = |planes: &SectionPlanes| match planes {
        SectionPlanes::Seated { seats, .. } => SectionSize::Seats(*seats),
        SectionPlanes::General { capacity, .. } => SectionSize::Capacity(*capacity),
    };
    Setup { sale, sections: state.planes.iter().map(size).collect() }
}

fn final_record(sale: u64, dump: &ReplicaDump) -> Final {
    let mut view = SeatView { index: dump.index, revision: dump.state.revision.0, ..SeatView::default() };
    for (number, planes) in dump.state.planes.iter().enumerate() {
        let section = number as u16;
        match planes {
            SectionPlanes::Seated { seats, held, sold, blocked } => {
                let runs = |words| runs_of_bitmap(section, *seats, &snapshot::words_to_bytes(words));
                view.held.extend(runs(held));
                view.sold.extend(runs(sold));
                view.blocked.extend(runs(blocked));
            }
            SectionPlanes::General { held, sold, .. } => {
                for (count, to) in [(held, &mut view.held), (sold, &mut view.sold)] {
                    if *count > 0 {
                        to.push(Run(section, 0, *count as u16));
                    }
                }
            }
        }
    }
    let holds = dump.state.holds.iter().map(|hold| FinalHold {
        hold: Id(hold.id.0),
        deadline_ms: hold.deadline_ms,
        runs: runs(&hold.seats),
    });
    let orders = dump.state.orders.iter().map(|order| FinalOrder {
        order: Id(order.id.0),
        paid: order.state == OrderState::Paid,
        runs: runs(&order.seats),
    });
    Final {
        sale,
        replica: dump.replica.node as u32,
        now_ms: dump.state.now_ms,
        seen: view,
        holds: holds.collect(),
        orders: orders.collect(),
    }
}

fn runs(seats: &SeatRuns) -> Vec<Run> {
    let runs = seats.as_slice().iter();
    runs.map(|run| Run(run.section, run.first, run.count)).collect()
}

/// Compares the acknowledged orders with each replica.
fn audit_replicas(event: u64, dumps: &[ReplicaDump], orders: &BTreeMap<(u64, Id), AckedOrder>, verdict: &mut Verdict) {
    let event_orders = orders.iter().filter(|((sale, _), _)| *sale == event);
    // A cancellation may have taken effect even without a response, so only orders that nobody tried to cancel must
    // still own their seats. The others get a weaker check below.
    let uncancelled = event_orders.clone().filter(|(_, acked)| !acked.cancel_tried);
    let expected: Vec<ConfirmedOrder> = uncancelled
        .map(|((_, order), acked)| ConfirmedOrder {
            order: order.0.to_be_bytes(),
            seats: acked.seats.iter().map(to_load).collect(),
        })
        .collect();
    let sections = dumps.first().into_iter().flat_map(|it| &it.state.planes);
    let standing_capacities = BTreeMap::from_iter(sections.enumerate().filter_map(capacity));
    let replicas: Vec<Replica> = dumps.iter().map(|dump| dump.replica.clone()).collect();
    let findings = audit::audit(&expected, &replicas, &standing_capacities);
    verdict.oversold += findings.oversold;
    verdict.lost += findings.lost_orders;
    if !findings.replicas_agree {
        verdict.violations.push(format!("sale {event}: the replicas differ"));
    }
    let faults = findings.faults.iter();
    verdict.violations.extend(faults.map(|fault| format!("sale {event}: {fault}")));
    // An order must still exist even if it may have been cancelled.
    for ((_, order), acked) in event_orders.filter(|(_, acked)| acked.cancel_tried) {
        for dump in dumps {
            let stored = dump.state.orders.iter().find(|it| it.id.0 == order.0);
            let found = stored.map(|it| OrderView {
                is_paid: it.state == OrderState::Paid,
                seats: runs(&it.seats).iter().map(to_load).collect(),
            });
            if let Err(breach) = promise(acked).check(found.as_ref()) {
                verdict.lost += 1;
                verdict.violations.push(format!("sale {event}: order {order} on node {} {breach}", dump.replica.node));
            }
        }
    }
}

fn promise(acked: &AckedOrder) -> Promise {
    let seats = acked.seats.iter().map(to_load).collect();
    if acked.cancel_tried { Promise::MaybeCancelled(seats) } else { Promise::Paid(seats) }
}

fn capacity((number, planes): (usize, &SectionPlanes)) -> Option<(u16, u32)> {
    match planes {
        SectionPlanes::General { capacity, .. } => Some((number as u16, *capacity)),
        SectionPlanes::Seated { .. } => None,
    }
}

fn to_load(run: &Run) -> load::Run {
    let Run(section, first, count) = *run;
    load::Run { section, count, first }
}

/// Checks that the API returns every acknowledged order as it was acknowledged.
fn read_orders(
    harness: &Harness,
    orders: &BTreeMap<(u64, Id), AckedOrder>,
    verdict: &mut Verdict,
) -> Result<(), BoxError> {
    let list: Vec<_> = orders.iter().collect();
    let nodes = harness.cluster.running();
    let violations = harness.shop.block_on(async {
        let chunk_len = list.len().div_ceil(READERS).max(1);
        let reads = list.chunks(chunk_len).map(|orders| read_chunk(harness, orders, &nodes));
        futures::future::join_all(reads).await
    })?;
    for text in violations.into_iter().flatten() {
        verdict.lost += 1;
        verdict.violations.push(text);
    }
    Ok(())
}

async fn read_chunk(harness: &Harness, orders: &[(&(u64, Id), &AckedOrder)], nodes: &[usize]) -> Vec<String> {
    let context = harness.shop.context();
    let mut violations = Vec::new();
    for (number, ((sale, order), acked)) in orders.iter().enumerate() {
        // Stays `None` if no node answers. `Some(None)` means that a node answered but does not know the order.
        let mut read = None;
        for attempt in 0..READ_ATTEMPTS {
            let node = nodes[(number + attempt) % nodes.len()];
            match context.read_order(node, *sale, *order, READ_TIMEOUT).await {
                Ok(response) => {
                    read = Some(response);
                    break;
                }
                Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
            }
        }
        let text = match read.map(|found| promise(acked).check(found.as_ref())) {
            None => "was acknowledged and cannot be read".to_owned(),
            Some(Err(breach)) => breach.to_string(),
            Some(Ok(())) => continue,
        };
        violations.push(format!("sale {sale}: order {order} {text}"));
    }
    violations
}

fn check_history(records: &[Record], verdict: &mut Verdict) {
    let (result, tally) = check::check(records);
    let Tally { ops, unknown, .. } = tally;
    (verdict.operations, verdict.unanswered) = (ops, unknown);
    match result {
        check::Verdict::Legal => {}
        check::Verdict::Illegal(reason) => verdict.violations.push(format!("the history is illegal: {reason}")),
        check::Verdict::Undecided(reason) => verdict.undecided = Some(reason),
    }
}
