//! Checks the acknowledged holds in sales with a waiting room. Each needs a *pass*, an admitted visitor's permission to
//! hold a number of tickets. A buyer's held and sold tickets must never exceed the allowance of their passes.

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::ids::VisitorId;
use onsale_core::waiting_room::VisitorPhase;

use super::Replica;
use crate::sim::plan::Plan;
use crate::sim::shop::history::{CallRecord, History, Intent, Outcome};

/// The range of revisions in which a hold counts against a pass.
struct HoldSpan {
    from: u64,
    /// The revision that released the hold. Paid tickets count forever.
    until: u64,
    tickets: u32,
}

pub fn check(plan: &Plan, replicas: &[Replica], history: &History, errors: &mut Vec<String>) {
    let rooms: BTreeSet<u64> = plan.room_ids().collect();
    let mut spans: BTreeMap<(u64, u128), Vec<HoldSpan>> = BTreeMap::new();
    let end_revisions = end_revisions(history);
    for call in history.records.iter().filter(|it| rooms.contains(&it.sale)) {
        let (Intent::Place { admitted, .. }, Outcome::Done(receipt)) = (&call.intent, &call.outcome) else {
            continue;
        };
        let CallRecord { sale, hold, .. } = call;
        let Some(admitted) = admitted else {
            errors.push(format!("sale {sale}: hold {hold:x} was placed without a pass"));
            continue;
        };
        let record = history.queue.visitors.get(&(*sale, admitted.visitor));
        if let Some(removed_ms) = record.and_then(|record| record.removed_ms)
            && call.sent_ms > removed_ms
            && is_removed(replicas, *sale, VisitorId(admitted.visitor))
        {
            let visitor = admitted.visitor;
            errors.push(format!(
                "sale {sale}: visitor {visitor:x} was removed at {removed_ms} ms and placed hold {hold:x} after it"
            ));
        }
        let end_revision = end_revisions.get(&(*sale, *hold)).copied();
        let span = HoldSpan {
            from: receipt.revision,
            // The revision at which a hold expired is unknown, so assume the earliest.
            until: end_revision.unwrap_or(receipt.revision),
            tickets: receipt.seats.iter().map(|run| u32::from(run.count)).sum(),
        };
        spans.entry((*sale, admitted.visitor)).or_default().push(span);
    }
    for ((sale, visitor), holds) in spans {
        let peak = peak_tickets(&holds);
        // A token from the shop's own waiting room also allows tickets.
        let token_tickets = history.queue.tokens.get(&(sale, visitor)).copied();
        let pass_tickets = allowance(replicas, sale, VisitorId(visitor));
        let allowance = pass_tickets + token_tickets.unwrap_or(0);
        if peak > allowance {
            errors.push(format!(
                "sale {sale}: visitor {visitor:x} had {peak} tickets at once on passes good for {allowance}"
            ));
        }
    }
}

/// Returns the revision at which each hold was released, or `u64::MAX` if it was confirmed.
fn end_revisions(history: &History) -> BTreeMap<(u64, u128), u64> {
    let calls = history.records.iter();
    let end_revisions = calls.filter_map(|call| match (&call.intent, &call.outcome) {
        (Intent::Confirm { .. }, Outcome::Done(_)) => Some(((call.sale, call.hold), u64::MAX)),
        (Intent::Release, Outcome::Done(receipt)) => Some(((call.sale, call.hold), receipt.revision)),
        _ => None,
    });
    end_revisions.collect()
}

/// Returns the most tickets that counted at once. The total only rises when a hold is placed, so only those revisions
/// are tried. A hold always counts at its first revision, even if its span is empty.
fn peak_tickets(holds: &[HoldSpan]) -> u32 {
    let tickets_at = |revision: u64| -> u32 {
        let is_active = |span: &&HoldSpan| span.from == revision || (span.from < revision && revision < span.until);
        let active = holds.iter().filter(is_active);
        active.map(|span| span.tickets).sum()
    };
    let totals = holds.iter().map(|span| tickets_at(span.from));
    totals.max().unwrap_or(0)
}

/// Returns whether a visitor's latest queue entry was removed by an operator.
fn is_removed(replicas: &[Replica], sale: u64, visitor: VisitorId) -> bool {
    let mut copies = replicas.iter().filter(|replica| replica.sale == sale);
    let room = copies.find_map(|replica| replica.room.as_ref());
    let entry = room.and_then(|room| room.visitors.iter().rfind(|entry| entry.visitor == visitor));
    entry.is_some_and(|entry| entry.phase == VisitorPhase::Removed)
}

/// Returns the total number of tickets that a visitor's passes allow.
fn allowance(replicas: &[Replica], sale: u64, visitor: VisitorId) -> u32 {
    let mut copies = replicas.iter().filter(|replica| replica.sale == sale);
    let Some(room) = copies.find_map(|replica| replica.room.as_ref()) else {
        return 0;
    };
    room.allowance(visitor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_tickets_are_not_counted_twice() {
        let span = |from, until, tickets| HoldSpan { from, until, tickets };
        let paid = span(1, u64::MAX, 2);
        let released = span(3, 5, 2);
        assert_eq!(peak_tickets(&[]), 0);
        assert_eq!(peak_tickets(&[paid, released, span(5, 5, 1)]), 4);
        assert_eq!(peak_tickets(&[span(1, 5, 2), span(4, 4, 1)]), 3);
        assert_eq!(peak_tickets(&[span(1, 1, 2), span(4, 4, 1)]), 2);
    }
}
