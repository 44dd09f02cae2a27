//! Decides which orders are reinstated, and merges the three versions of each. Orders that depend on each other (a
//! `family`) are accepted or refused together.
//!
//! `Versions::get` returns an order's versions as `[base, recorded, current]`: at the restore point, at the end of the
//! backup, and now.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_api::text::id_text;
use onsale_core::ids::{HoldId, OrderId};
use onsale_domain::money::ledger::Posting;

use super::record::{self, PricedHold, Record, Records, Versions, merge_value};
use super::seats::Occupancy;
use super::{Choices, Report, family};

#[derive(Default)]
pub struct Plan {
    /// The records that change. Their postings are only those to be added.
    pub records: Records,
    /// The holds that stay and belong to no record.
    pub holds: BTreeMap<HoldId, PricedHold>,
    /// Nothing was skipped or refused.
    pub is_complete: bool,
    pub report: Report,
}

/// The order that prevents its family from being reinstated, and the reason.
type Conflict = (OrderId, String);

/// The lost parts of `reversed` orders are refused, because other events have compensated the buyer for them.
pub fn make(versions: &Versions<'_>, choices: &Choices, reversed: &BTreeSet<OrderId>) -> Plan {
    let mut plan = Plan { is_complete: true, ..Plan::default() };
    let mut families = Vec::new();
    for family in family::all(versions) {
        match merge_family(versions, &family, choices, reversed) {
            Ok(records) => families.push(records),
            Err(conflict) => plan.refuse(versions, family, &conflict, choices),
        }
    }
    // Refuse the families whose seats are taken. A refused family keeps the seats that it would have freed, which may
    // block others, so repeat until no more are refused.
    loop {
        plan.report.changed = families.iter().flatten().map(|(id, _)| *id).collect();
        plan.keep_holds(versions, &families, choices);
        let mut occupancy = Occupancy::new(versions, &plan.report.changed, &plan.holds);
        let before = families.len();
        families.retain(|records| {
            let Err(conflict) = occupancy.add(records) else {
                return true;
            };
            plan.refuse(versions, records.iter().map(|(id, _)| *id), &conflict, choices);
            false
        });
        if families.len() == before {
            break;
        }
    }
    // An order whose number was reused after the restore gets a new one, which changes its ticket codes.
    let (current, recorded) = (versions.current.state, versions.recorded.state);
    let mut next = current.orders.len().max(recorded.orders.len()) as u32;
    for (id, mut record) in families.into_iter().flatten() {
        if let Some((number, _)) = &mut record.order
            && is_number_taken(versions, id, *number)
        {
            (*number, next) = (next, next + 1);
            plan.report.renumbered.extend((!record.is_cancelled()).then_some(id));
        }
        plan.records.insert(id, record);
    }
    if versions.has_lost_secret() {
        // The event's ticket secret was lost, so even the orders that survived the restore may get new codes.
        for (id, _) in versions.recorded.records.iter().filter(|(_, it)| it.order.is_some()) {
            let [_, _, current] = versions.get(*id);
            let record = plan.records.get(id).unwrap_or(current);
            if record.order.is_some() && !record.is_cancelled() {
                plan.report.renumbered.insert(*id);
            }
        }
    }
    plan
}

impl Plan {
    /// Lists the orders of a refused family in `report.unfit`, each with its reason.
    fn refuse(
        &mut self,
        versions: &Versions<'_>,
        family: impl IntoIterator<Item = OrderId>,
        conflict: &Conflict,
        choices: &Choices,
    ) {
        self.is_complete = false;
        let (culprit, reason) = conflict;
        let dependent = || format!("it depends on order {}, which {reason}", id_text(culprit.0));
        for id in family {
            let [base, recorded, current] = versions.get(id);
            // An exchange into another event is recorded only in this one. Report its new order too, so that the caller
            // skips it in the other event.
            for new in recorded.rebookings_missing_from(current) {
                if !choices.skipped.contains(&new.order.0) {
                    self.report.unfit.insert(new.order, dependent());
                }
            }
            if choices.skipped.contains(&id.0) {
                // A refunded order cannot be skipped: its next refund would reuse the lost refund's number, and the
                // provider would take it for a retry.
                if current.order.is_some() && recorded.refunded() > current.refunded() {
                    let reason = "it is left out, but the payment provider has paid its refund, which \
                         cannot be undone. Put its line back";
                    self.report.unfit.insert(id, reason.into());
                }
            } else if id == *culprit {
                self.report.unfit.insert(id, format!("it {reason}"));
            } else if base != recorded {
                self.report.unfit.insert(id, dependent());
            }
        }
    }

    /// Ends or shrinks the holds from before the restore point as recorded. A refused order's hold keeps its seats.
    fn keep_holds(&mut self, versions: &Versions<'_>, families: &[Vec<(OrderId, Record)>], choices: &Choices) {
        let base = record::holds(versions.base.state);
        let recorded = record::holds(versions.recorded.state);
        self.holds = record::holds(versions.current.state);
        // Leave out the holds that belong to a record, or that become a reinstated order.
        let changed = families.iter().flatten().map(|(_, record)| record);
        for (hold, _) in versions.current.records.values().chain(changed.clone()).flat_map(|it| &it.hold) {
            self.holds.remove(&hold.id);
        }
        for (_, order) in changed.flat_map(|it| &it.order) {
            let [_, _, current] = versions.get(order.id);
            if current.order.is_none() {
                self.holds.remove(&order.hold);
            }
        }
        let refused = self.report.unfit.keys().map(|id| versions.get(*id)).flat_map(|[_, recorded, _]| &recorded.order);
        let needed: BTreeSet<HoldId> = refused.map(|(_, order)| order.hold).collect();
        self.report.released.clear();
        // A hold that is unchanged since the restore takes its recorded state, or is released if it has none.
        self.holds.retain(|id, (hold, price)| {
            let is_same = |(other, _): &&PricedHold| other.placed_at_ms == hold.placed_at_ms;
            let is_untouched = base.get(id).filter(is_same).is_some_and(|(old, _)| old.seats == hold.seats);
            if !is_untouched || needed.contains(id) || choices.skipped.contains(&id.0) {
                return true;
            }
            let Some((later, later_price)) = recorded.get(id).filter(is_same) else {
                self.report.released.insert(*id);
                return false;
            };
            (hold.seats, *price) = (later.seats.clone(), later_price.clone());
            true
        });
    }
}

fn is_number_taken(versions: &Versions<'_>, id: OrderId, number: u32) -> bool {
    let holder = versions.current.state.orders.get(number as usize);
    holder.is_some_and(|order| order.id != id && !record::is_placeholder(order))
}

/// Returns the records of a family that change.
fn merge_family(
    versions: &Versions<'_>,
    family: &[OrderId],
    choices: &Choices,
    reversed: &BTreeSet<OrderId>,
) -> Result<Vec<(OrderId, Record)>, Conflict> {
    let members = || family.iter().map(|id| (*id, versions.get(*id)));
    // One version is ahead of another if it has a sale, return, exchange or ledger posting that the other lacks. The
    // family is in conflict if each side is ahead. An early report, in which a provider reported a payment that the
    // restore had lost, does not put the current side ahead.
    let is_backup_ahead = members()
        .any(|(_, [_, recorded, current])| recorded.is_ahead_of(current) || current.is_early_report_of(recorded));
    let changed_since_restore = members().find(|(_, [_, recorded, current])| {
        // A free ticket that was returned instead of exchanged has no posting to show it.
        let was_returned =
            !recorded.rebookings_missing_from(current).is_empty() && !recorded.has_lost_more_than(current);
        was_returned || (current.is_ahead_of(recorded) && !current.is_early_report_of(recorded))
    });
    if let Some((id, _)) = changed_since_restore.filter(|_| is_backup_ahead) {
        return Err((id, "has changed in a conflicting way since the restore".into()));
    }
    let is_untouched = members().all(|(_, [base, _, current])| {
        (&base.payment, &base.season, &base.hold) == (&current.payment, &current.season, &current.hold)
    });
    // The recorded payment, season ticket and hold win if the backup is ahead, or if they have not changed since the
    // restore.
    let uses_recorded_payment = is_backup_ahead || (is_untouched && changed_since_restore.is_none());
    let mut records = Vec::new();
    for (id, sides @ [_, recorded, current]) in members() {
        if is_backup_ahead && current.hold.is_some() && *recorded == Record::default() {
            return Err((id, "has a payment in progress for the same hold".into()));
        }
        let mut merged = merge_record(sides, uses_recorded_payment, is_backup_ahead);
        let postings = missing_postings(recorded, current);
        if merged == *current && postings.is_empty() {
            continue;
        }
        if choices.skipped.contains(&id.0) {
            return Err((id, "is left out".into()));
        }
        if reversed.contains(&id) && (is_backup_ahead || current.order.is_none()) {
            let reason = "belongs to an exchange or season ticket that was reversed after the loss, so the buyer \
                may already have a refund (see `onsale ctl transactions list`)";
            return Err((id, reason.into()));
        }
        let mut rebooked = recorded.rebookings_missing_from(current).into_iter();
        if let Some(new) = rebooked.find(|new| choices.skipped.contains(&new.order.0)) {
            let (order, event) = (id_text(new.order.0), new.event.0);
            let reason = format!("was exchanged for order {order} of event {event}, which is not reinstated");
            return Err((id, reason));
        }
        if let Some(number) = merged.number()
            && is_number_taken(versions, id, number)
            && !merged.is_cancelled()
            && !choices.allows_new_codes
        {
            let reason = format!(
                "would get new ticket codes, because order number {} was reused after the \
                 restore (see --allow-new-codes)",
                number + 1
            );
            return Err((id, reason));
        }
        let is_reinstated = current.order.is_none() && merged.order.is_some() && !merged.is_cancelled();
        if is_reinstated && !choices.allows_new_codes && versions.has_lost_secret() {
            let reason =
                "would get new ticket codes, because the event's ticket secret was lost (see --allow-new-codes)";
            return Err((id, reason.into()));
        }
        merged.postings = postings;
        records.push((id, merged));
    }
    Ok(records)
}

/// Merges everything but the postings. `is_backup_ahead` means that the backup has sales, returns or money that the
/// family lacks now.
fn merge_record(sides: [&Record; 3], uses_recorded_payment: bool, is_backup_ahead: bool) -> Record {
    let [_, recorded, current] = sides;
    let mut merged = Record { address: merge_value(sides.map(|it| it.address)), ..current.clone() };
    if uses_recorded_payment {
        merged.payment.clone_from(&recorded.payment);
        merged.season.clone_from(&recorded.season);
        merged.hold.clone_from(&recorded.hold);
    }
    if is_backup_ahead {
        let order = recorded.order.clone();
        merged.order = order.map(|(number, order)| (current.number().unwrap_or(number), order));
        merged.price.clone_from(&recorded.price);
        merged.after_sale = recorded.after_sale.clone().or(merged.after_sale);
    } else if !current.is_ahead_of(recorded) {
        // A plan revision can give an order other places without selling or returning anything.
        let [before, later, now] = sides.map(|it| Some(&it.order.as_ref()?.1.seats));
        if let Some(((_, order), later)) = merged.order.as_mut().zip(later)
            && now == before
            && order.seats != *later
        {
            order.seats = later.clone();
            merged.price.clone_from(&recorded.price);
        }
        merged.after_sale.clone_from(merge_value(sides.map(|it| &it.after_sale)));
    }
    if let Some(record) = &mut merged.after_sale {
        record.contact = merge_value(sides.map(|it| it.after_sale.as_ref()?.contact));
        // Issued invoices remain valid, regardless of which side's payments are used.
        let invoices = sides.map(|it| it.after_sale.as_ref().map_or(&[][..], |record| &record.invoices));
        record.invoices = merge_value(invoices).to_vec();
    }
    // Each ticket keeps its highest reissue count, so that no replaced code becomes valid again.
    for (place, generation) in &recorded.generations {
        let newest = merged.generations.entry(*place).or_default();
        *newest = (*newest).max(*generation);
    }
    // Each ticket gets the door scans of both sides, except those that any side has undone.
    for (place, later) in &recorded.tickets {
        let tickets = sides.map(|it| it.tickets.get(place));
        let mut ticket = merge_value(tickets).cloned().unwrap_or_default();
        ticket.holder = merge_value(tickets.map(|ticket| ticket?.holder));
        // These come from the same side, or an invitee could get a ticket that somebody else accepted.
        let gifts = tickets.map(|it| it.map_or((None, false), |it| (it.recipient, it.is_given)));
        (ticket.recipient, ticket.is_given) = merge_value(gifts);
        for scan in &later.scans {
            if !ticket.scans.iter().any(|it| (it.id, &it.gate) == (scan.id, &scan.gate)) {
                let after = ticket.scans.partition_point(|it| it.at_ms <= scan.at_ms);
                ticket.scans.insert(after, scan.clone());
            }
        }
        for undone in tickets.into_iter().flatten().flat_map(|side| &side.undone) {
            ticket.undo(undone.clone());
        }
        merged.tickets.insert(*place, ticket);
    }
    // A ticket that has left the order loses its resale offer and its wristband or card (`medium`).
    let mut tickets = std::mem::take(&mut merged.tickets);
    for (_, ticket) in tickets.iter_mut().filter(|(place, _)| merged.has_lost_ticket(**place)) {
        (ticket.offer, ticket.medium) = (None, String::new());
    }
    Record { tickets, ..merged }
}

/// Returns the recorded postings that the ledger lacks, and the reversal of money that is no longer unmatched.
fn missing_postings(recorded: &Record, current: &Record) -> Vec<(usize, Posting)> {
    let mut postings = recorded.postings_missing_from(current);
    if current.is_early_report_of(recorded) {
        for (_, mut posting) in current.postings_missing_from(recorded) {
            Arc::make_mut(&mut posting.legs).iter_mut().for_each(|leg| leg.amount = leg.amount.wrapping_neg());
            // The highest ledger number sorts the reversal after all recorded postings.
            postings.push((usize::MAX, posting));
        }
    }
    postings
}

#[cfg(test)]
mod tests {
    use onsale_core::check_in::Scan;

    use super::*;

    #[test]
    fn scan_that_either_side_has_undone_stays_undone() {
        let mut scanned = Record::default();
        let ticket = scanned.tickets.entry(0).or_default();
        ticket.scans.push(Scan::default());
        let mut undone = scanned.clone();
        undone.tickets.entry(0).or_default().undo((0, String::new()));
        for [recorded, current] in [[&scanned, &undone], [&undone, &scanned]] {
            let merged = merge_record([&Record::default(), recorded, current], false, false);
            assert_eq!(merged.tickets, undone.tickets);
        }
    }
}
