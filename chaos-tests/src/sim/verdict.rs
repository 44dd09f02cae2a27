//! Checks the final state of a simulation. Replicas must be identical and idle, acknowledged writes present, refused
//! writes absent, and no seat sold twice.

pub mod money;
mod passes;
pub mod rooms;
pub mod tickets;

use std::collections::{BTreeMap, BTreeSet};

use money::MoneyView;
use onsale_actors::sale::Summary;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_domain::sale::state::SaleState;
use onsale_map::NodeId;
use onsale_tools::audit::{OrderView, Promise};
use onsale_tools::load::Run;
use rooms::RoomView;
use tickets::TicketsView;

use super::computer::{NodeHandle, START_MS};
use super::fault::Kind;
use super::plan::{Plan, THEATRE};
use super::shop::history::{CallRecord, History, Intent, Outcome, Receipt};
use crate::product::{fixture, oracle};

/// How far a sale's time may be from the true time, given how much a node's clock can be slewed in a run.
const CLOCK_SKEW_MS: u64 = 1_000;

/// The state of one sale on one node.
#[derive(Clone, Debug)]
pub struct Replica {
    pub node: NodeId,
    pub sale: u64,
    pub summary: Summary,
    /// The hash of the full state, or `None` if the sale is frozen.
    pub full_hash: Option<u64>,
    /// Invariants of the sale that do not hold.
    pub broken: Vec<String>,
    pub room: Option<RoomView>,
    /// Set if the sale has prices.
    pub money: Option<MoneyView>,
    /// Set for the `THEATRE` event.
    pub tickets: Option<TicketsView>,
    /// Set for the actors of the product workload, which has its own oracle.
    pub state: Option<Box<SaleState>>,
}

/// Reads the state of every sale on a node.
pub(crate) async fn inspect(handle: NodeHandle) -> Vec<Replica> {
    let mut replicas = Vec::new();
    for actor in handle.sales.actors() {
        let SaleId(sale) = actor.id();
        let Ok(summary) = actor.summary().await else {
            continue;
        };
        let mut broken = Vec::new();
        let (mut room, mut money, mut tickets) = (None, None, None);
        let is_theatre = sale == THEATRE;
        let mut state = actor.read(Sale::export).await.ok().map(Box::new);
        let full_hash = state.as_ref().map(|it| it.hash());
        if let Some(state) = state.take_if(|_| !fixture::contains(sale)) {
            let (orders, payments) = (state.orders.clone(), state.payments.clone());
            match Sale::restore(*state) {
                Ok(sale) => {
                    let violations = onsale_domain::sale::invariants::check(&sale);
                    broken.extend(violations.iter().map(|it| format!("{it:?}")));
                    room = RoomView::new(&sale, &orders);
                    money = MoneyView::new(&sale, payments);
                    tickets = is_theatre.then(|| TicketsView::new(&sale));
                }
                Err(error) => broken.push(format!("its state cannot be restored: {error:?}")),
            }
        }
        replicas.push(Replica {
            node: handle.cluster.node_id(),
            sale,
            summary,
            full_hash,
            broken,
            room,
            money,
            tickets,
            state,
        });
    }
    replicas
}

/// Returns why the replicas have not converged: some are missing, busy or different.
pub(crate) fn unsettled_reason(plan: &Plan, replicas: &[Replica]) -> Option<String> {
    for sale in plan.actor_ids() {
        let copies = replicas.iter().filter(|replica| replica.sale == sale);
        // After a planned switch to a second site, the old site keeps its replicas as non-voting standbys.
        let has_standbys = plan.faults.contains(&Kind::PlannedTakeover);
        let sites = if has_standbys { 2 } else { 1 };
        let (count, expected) = (copies.count(), plan.replicas * sites);
        if count < expected {
            return Some(format!("sale {sale} has {count} replicas of {expected}"));
        }
    }
    let mut first: BTreeMap<u64, &Replica> = BTreeMap::new();
    for replica in replicas {
        let Replica { node, sale, summary, .. } = replica;
        if summary.waiting_commands > 0 || summary.in_flight > 0 {
            return Some(format!("sale {sale} on n{node} has commands under way"));
        }
        if summary.counts.held > 0 {
            let state = replica.state.clone().and_then(|it| onsale_domain::Sale::restore(*it).ok());
            let (cards, holds): (Vec<_>, Vec<_>) =
                state.iter().flat_map(|it| it.holds()).partition(|it| is_card_place(it));
            if summary.counts.held as usize > cards.len() {
                let held = summary.counts.held;
                return Some(format!("sale {sale} on n{node} still holds {held} seats: {holds:?}"));
            }
        }
        let baseline = first.entry(*sale).or_insert(replica);
        let state = |replica: &Replica| {
            let Summary { applied_index, revision, digest, .. } = replica.summary;
            (applied_index, revision, digest, replica.full_hash)
        };
        if state(baseline) != state(replica) {
            return Some(format!(
                "sale {sale}: n{} says {:?}, n{node} says {:?}",
                baseline.node,
                state(baseline),
                state(replica)
            ));
        }
    }
    oracle::unfinished(&super::product::actors_of(replicas))
}

/// Whether a hold is the one place that a yearly card takes when it enters. It lasts for hours, and so outlives a run.
fn is_card_place(hold: &onsale_core::hold::Hold) -> bool {
    hold.partner.0 == 0 && hold.buyer.0 == hold.id.0 && hold.deadline_ms.saturating_sub(hold.placed_at_ms) >= 3_600_000
}

/// Checks the replicas against the clients' history, and returns the violations.
pub fn check(plan: &Plan, replicas: &[Replica], history: &History) -> Vec<String> {
    let mut errors = Vec::new();
    for replica in replicas {
        let Replica { node, sale, .. } = replica;
        let broken = replica.broken.iter();
        errors.extend(broken.map(|broken| format!("sale {sale} on n{node}: {broken}")));
        if let Some(view) = &replica.tickets {
            let mismatches = history.tickets.check(view).into_iter();
            errors.extend(mismatches.map(|error| format!("sale {sale} on n{node}: {error}")));
        }
        if let Some(freeze) = &replica.summary.frozen {
            errors.push(format!("sale {sale} on n{node} is frozen: {freeze:?}"));
        }
    }
    check_orders(history, &mut errors);
    passes::check(plan, replicas, history, &mut errors);
    rooms::check(replicas, &history.queue, &mut errors);
    check_seats(history, &mut errors);
    check_revisions(history, &mut errors);
    if !plan.faults.contains(&Kind::Suspend) {
        // A jump of the monotonic clock moves the sale's time too, so holds may then expire early.
        check_expiry(history, &mut errors);
    }
    errors
}

/// Checks only the orders, for a run whose replicas did not converge.
pub(crate) fn check_orders_only(history: &History) -> Vec<String> {
    let mut errors = Vec::new();
    check_orders(history, &mut errors);
    errors
}

/// Checks that each order's final state matches the responses that its buyer received.
fn check_orders(history: &History, errors: &mut Vec<String>) {
    let mut cancels: BTreeMap<(u64, u128), &CallRecord> = BTreeMap::new();
    let mut held: BTreeMap<(u64, u128), &Receipt> = BTreeMap::new();
    for call in &history.records {
        match (&call.intent, &call.outcome) {
            (Intent::Cancel { order }, _) => {
                cancels.insert((call.sale, *order), call);
            }
            (Intent::Place { .. }, Outcome::Done(receipt)) => {
                held.insert((call.sale, call.hold), receipt);
            }
            _ => {}
        }
    }
    for call in &history.records {
        let Intent::Confirm { order } = call.intent else {
            continue;
        };
        let view = history.orders.get(&(call.sale, order));
        let cancel = cancels.get(&(call.sale, order)).map(|cancel| &cancel.outcome);
        if let Some(error) = order_error(call, view, cancel) {
            errors.push(format!("sale {}: order {order:x} {error}", call.sale));
        }
        let hold = held.get(&(call.sale, call.hold));
        if let (Outcome::Done(sold), Some(hold)) = (&call.outcome, hold)
            && sorted(&sold.seats) != sorted(&hold.seats)
        {
            let (sale, sold, hold) = (call.sale, &sold.seats, &hold.seats);
            errors.push(format!("sale {sale}: order {order:x} got {sold:?} of a hold of {hold:?}"));
        }
    }
}

/// Checks one order against the `call` that confirmed it, and the outcome of its cancellation, if one was tried. `view`
/// is the final read: `None` if none was made, and `Some(None)` if the order does not exist.
fn order_error(call: &CallRecord, view: Option<&Option<OrderView>>, cancel: Option<&Outcome>) -> Option<String> {
    let Some(view) = view else {
        return Some("was not read".into());
    };
    let promise = match (&call.outcome, cancel) {
        (Outcome::Done(receipt), Some(Outcome::Done(_))) => Promise::Cancelled(sorted(&receipt.seats)),
        (Outcome::Done(receipt), Some(Outcome::Unknown)) => Promise::MaybeCancelled(sorted(&receipt.seats)),
        (Outcome::Done(receipt), _) => Promise::Paid(sorted(&receipt.seats)),
        (Outcome::Rejected(_) | Outcome::Failed(_), _) => Promise::Refused,
        (Outcome::Unknown, _) => return None,
    };
    let view = view.as_ref().map(|it| OrderView { is_paid: it.is_paid, seats: sorted(&it.seats) });
    promise.check(view.as_ref()).err().map(|breach| format!("{breach}: {:?}", call.outcome))
}

/// Checks that the sold seats are exactly those of the paid orders, and that each is in one order.
fn check_seats(history: &History, errors: &mut Vec<String>) {
    for (sale, view) in &history.seats {
        let mut seats = BTreeSet::new();
        // Standing places have no seat numbers, so they are recounted per section, starting from zero.
        let mut standing = view.sold_standing.clone();
        standing.values_mut().for_each(|sold| *sold = 0);
        for ((_, order), read) in history.orders.range((*sale, 0)..=(*sale, u128::MAX)) {
            let paid = read.iter().filter(|read| read.is_paid);
            for run in paid.flat_map(|paid| &paid.seats) {
                let (section, count) = (u32::from(run.section), u32::from(run.count));
                if let Some(sold) = standing.get_mut(&section) {
                    *sold += count;
                    continue;
                }
                for seat in run.first..run.first + count {
                    if !seats.insert((section, seat)) {
                        errors.push(format!(
                            "sale {sale}: seat {seat} of section {section} is sold twice, once in order {order:x}"
                        ));
                    }
                }
            }
        }
        if seats != view.sold_seats || standing != view.sold_standing {
            let differing: Vec<_> = seats.symmetric_difference(&view.sold_seats).collect();
            errors.push(format!(
                "sale {sale}: orders and seat map differ: seats {differing:?}, standing {standing:?} against {:?}",
                view.sold_standing
            ));
        }
        if view.held > 0 {
            let held = view.held;
            errors.push(format!("sale {sale}: {held} seats are held after every deadline"));
        }
    }
}

/// Checks that no two writes share a revision, and that revisions agree with real-time order.
fn check_revisions(history: &History, errors: &mut Vec<String>) {
    let mut by_sale: BTreeMap<u64, Vec<(&CallRecord, u64)>> = BTreeMap::new();
    for call in &history.records {
        if let Outcome::Done(receipt) = &call.outcome {
            let calls = by_sale.entry(call.sale).or_default();
            calls.push((call, receipt.revision));
        }
    }
    for (sale, mut calls) in by_sale {
        calls.sort_by_key(|(_, revision)| *revision);
        for pair in calls.windows(2) {
            let ((first, revision), (second, next)) = (pair[0], pair[1]);
            if revision == next {
                errors.push(format!(
                    "sale {sale}: revision {revision} was returned to {:x} and to {:x}",
                    first.key, second.key
                ));
            }
        }
        // No write with a higher revision may have finished before this one started.
        let mut earliest_done_ms = u64::MAX;
        for (call, revision) in calls.iter().rev() {
            if earliest_done_ms < call.sent_ms {
                errors.push(format!(
                    "sale {sale}: {} {:x} was asked for after a higher revision than its {revision} \
                     had been returned",
                    call.intent.name(),
                    call.key
                ));
            }
            earliest_done_ms = earliest_done_ms.min(call.done_ms);
        }
    }
}

/// Checks that no hold expires before its deadline, allowing for clock skew.
fn check_expiry(history: &History, errors: &mut Vec<String>) {
    let mut deadlines: BTreeMap<(u64, u128), u64> = BTreeMap::new();
    for call in &history.records {
        if let (Intent::Place { .. } | Intent::Extend, Outcome::Done(receipt)) = (&call.intent, &call.outcome) {
            let latest = deadlines.entry((call.sale, call.hold)).or_default();
            *latest = receipt.deadline_ms.max(*latest);
        }
    }
    for call in &history.records {
        let expired = matches!(&call.outcome, Outcome::Rejected(reason) if reason == "HOLD_EXPIRED");
        let deadline = deadlines.get(&(call.sale, call.hold));
        if let (true, Some(deadline_ms)) = (expired, deadline) {
            // Calls are timed from the start of the run, but deadlines are Unix times.
            let done_ms = START_MS + call.done_ms;
            if done_ms + CLOCK_SKEW_MS < *deadline_ms {
                let early_ms = deadline_ms - done_ms;
                let CallRecord { sale, hold, .. } = call;
                errors.push(format!(
                    "sale {sale}: hold {hold:x} was reported as expired {early_ms} ms before its deadline"
                ));
            }
        }
    }
}

fn sorted(seats: &[Run]) -> Vec<Run> {
    let mut seats = seats.to_vec();
    seats.sort_unstable();
    seats
}
