//! Compares the orders that were confirmed to buyers with each replica's raw snapshot. The audit shares no code with
//! the domain: it has its own decoder and its own invariants.

use std::collections::{BTreeMap, HashMap};

use crate::load::Run;
use crate::load::call::Id;

mod dump;
mod promise;

pub use dump::{Replica, StoredOrder, read, read_replicas};
pub use promise::{Breach, OrderView, Promise};

/// An order that was confirmed to a buyer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfirmedOrder {
    pub order: Id,
    pub seats: Vec<Run>,
}

/// A section and a seat number. Standing places have no number, and are counted per section instead.
type Seat = (u16, u32);

/// The audit's results. The first two counts must be 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// Places that were sold twice or beyond a section's capacity.
    pub oversold: u64,
    /// Confirmed orders that are missing from a replica, or have different seats there.
    pub lost_orders: u64,
    /// Whether all replicas are at the same log index with the same digest.
    pub replicas_agree: bool,
    pub replicas: usize,
    pub applied_index: u64,
    pub digest: u64,
    /// Orders that exist on the replicas but were never confirmed to a buyer, because the response was lost.
    pub unconfirmed_orders: u64,
    pub seats_sold: u64,
    /// Descriptions of the first few violations.
    pub faults: Vec<String>,
}

const VIOLATIONS_MAX: usize = 10;

impl Findings {
    fn report(&mut self, describe: impl FnOnce() -> String) {
        if self.faults.len() < VIOLATIONS_MAX {
            self.faults.push(describe());
        }
    }
}

/// Compares the confirmed orders with every replica. `standing` maps each standing section to its capacity.
pub fn audit(orders: &[ConfirmedOrder], replicas: &[Replica], standing: &BTreeMap<u16, u32>) -> Findings {
    let mut findings = Findings { replicas: replicas.len(), ..Findings::default() };
    check_places("confirmed to buyers", orders.iter().map(|it| (&it.order, &it.seats[..])), standing, &mut findings);
    for replica in replicas {
        check_replica(orders, replica, standing, &mut findings);
    }
    check_agreement(replicas, &mut findings);
    findings
}

fn check_replica(
    confirmed: &[ConfirmedOrder],
    replica: &Replica,
    standing: &BTreeMap<u16, u32>,
    findings: &mut Findings,
) {
    let node = replica.node;
    let paid = || replica.orders.iter().filter(|order| !order.cancelled);
    let live: HashMap<&Id, &StoredOrder> = paid().map(|order| (&order.order, order)).collect();
    if live.len() != paid().count() {
        findings.oversold += 1;
        findings.report(|| format!("node {node} has two orders with the same ID"));
    }
    let seats = check_places(
        &format!("on node {node}"),
        live.values().map(|order| (&order.order, &order.seats[..])),
        standing,
        findings,
    );
    // The seat bitmaps must agree with the orders.
    if seats != replica.marked_sold {
        findings.oversold += seats.abs_diff(replica.marked_sold);
        findings.report(|| {
            format!("node {node} marks {} seats as sold, but its orders contain {seats}", replica.marked_sold)
        });
    }
    for order in confirmed {
        let found = live.get(&order.order).map(|it| OrderView { is_paid: true, seats: single_seats(&it.seats) });
        let violation = match Promise::Paid(single_seats(&order.seats)).check(found.as_ref()) {
            Ok(()) => continue,
            Err(Breach::OtherSeats { .. }) => "has different seats",
            Err(_) => "is not",
        };
        findings.lost_orders += 1;
        findings.report(|| format!("order {} {violation} on node {node}", format_id(&order.order)));
    }
    findings.seats_sold = findings.seats_sold.max(seats);
    let unconfirmed = (live.len() as u64).saturating_sub(confirmed.len() as u64);
    findings.unconfirmed_orders = findings.unconfirmed_orders.max(unconfirmed);
}

/// Counts the buyers who have more tickets than a pass allows. Returns the maximum over all replicas.
pub fn passes_spent_twice(replicas: &[Replica], pass_tickets: u16) -> u64 {
    let over_limit = |replica: &Replica| {
        let mut tickets: HashMap<&Id, u64> = HashMap::new();
        for order in replica.orders.iter().filter(|order| !order.cancelled) {
            let places = order.seats.iter().map(|run| u64::from(run.count));
            *tickets.entry(&order.buyer).or_insert(0) += places.sum::<u64>();
        }
        let limit = u64::from(pass_tickets);
        tickets.values().filter(|count| **count > limit).count() as u64
    };
    replicas.iter().map(over_limit).max().unwrap_or(0)
}

/// Reports seats that are in two orders, and oversold standing sections. Returns the total number of places.
fn check_places<'a>(
    location: &str,
    orders: impl Iterator<Item = (&'a Id, &'a [Run])>,
    standing: &BTreeMap<u16, u32>,
    findings: &mut Findings,
) -> u64 {
    let mut owners: HashMap<Seat, &Id> = HashMap::new();
    let mut standing_sold: BTreeMap<u16, u64> = BTreeMap::new();
    let mut places = 0;
    for (order, runs) in orders {
        for run in runs {
            places += u64::from(run.count);
            if standing.contains_key(&run.section) {
                *standing_sold.entry(run.section).or_insert(0) += u64::from(run.count);
                continue;
            }
            for seat in (run.first..).take(run.count.into()) {
                let Some(other_order) = owners.insert((run.section, seat), order) else {
                    continue;
                };
                findings.oversold += 1;
                findings.report(|| {
                    format!(
                        "seat {seat} of section {} is in the orders {} and {} {location}",
                        run.section,
                        format_id(other_order),
                        format_id(order)
                    )
                });
            }
        }
    }
    for (section, sold) in standing_sold {
        let capacity = u64::from(standing[&section]);
        if sold > capacity {
            findings.oversold += sold - capacity;
            findings.report(|| {
                format!(
                    "section {section} has a capacity of {capacity}, but {sold} tickets are in \
                     orders {location}"
                )
            });
        }
    }
    places
}

fn check_agreement(replicas: &[Replica], findings: &mut Findings) {
    let Some(first) = replicas.first() else {
        return;
    };
    findings.applied_index = first.applied_index;
    findings.digest = first.digest;
    findings.replicas_agree = true;
    for replica in &replicas[1..] {
        let same = (replica.applied_index, replica.digest, replica.revision)
            == (first.applied_index, first.digest, first.revision);
        if !same {
            findings.replicas_agree = false;
            findings.report(|| {
                format!(
                    "node {} is at index {} with digest {:016x}, but node {} is at {} with \
                     {:016x}",
                    first.node, first.applied_index, first.digest, replica.node, replica.applied_index, replica.digest
                )
            });
        }
    }
}

/// Returns a run for each seat, in order.
fn single_seats(runs: &[Run]) -> Vec<Run> {
    let mut seats = Vec::new();
    for run in runs {
        let numbers = (run.first..).take(run.count.into());
        seats.extend(numbers.map(|first| Run { first, count: 1, ..*run }));
    }
    seats.sort_unstable();
    seats
}

fn format_id(id: &Id) -> String {
    uuid::Uuid::from_bytes(*id).to_string()
}

#[cfg(test)]
mod tests;
