//! Audits a season: runs the demo's audit on each event, and then checks that every order is the same in all events.
//!
//! A season ticket is stored as one order in each event, all with the same ID. These orders are its *parts*.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::crowd::Tally;
use super::settlement::Settlement;
use crate::audit::{self, ConfirmedOrder, Replica};
use crate::demo::after_sale::AfterSale;
use crate::demo::money::euros;
use crate::demo::report::Admissions;
use crate::load::Run;
use crate::load::call::Id;

/// The results. The field names are the JSON keys.
#[derive(Debug, Default, Serialize)]
pub struct Findings {
    pub events: usize,
    /// The total over all events.
    pub replicas: usize,
    pub kills: u32,
    pub seats: u64,
    /// The minimum over all events.
    pub seats_sold: u64,
    pub season_tickets: usize,
    pub refused: usize,
    pub cancelled: usize,
    /// Holds that were abandoned.
    pub walked_away: u64,
    /// Purchases that were submitted twice.
    pub pressed_twice: u64,
    pub oversold: u64,
    pub lost_orders: u64,
    /// Orders that are not the same on every replica of every event.
    pub partly_sold: usize,
    /// Orders that exist although they were rejected, or are active although they were cancelled.
    pub against_the_answer: usize,
    /// Orders whose parts do not add up to the total that was quoted.
    pub mispriced: usize,
    pub visitors: u64,
    pub admitted: u64,
    pub out_of_sequence: u64,
    pub join_lost: u64,
    pub passes_spent_twice: u64,
    #[serde(flatten)]
    pub settlement: Settlement,
    /// A message for each failed check.
    pub faults: Vec<String>,
}

impl Findings {
    /// `replicas` has one list for each of `events`, in the same order.
    pub fn new(
        confirmed: &[ConfirmedOrder],
        tally: &Tally,
        events: &[u64],
        replicas: &[Vec<Replica>],
        seats: u64,
    ) -> Findings {
        let mut findings = Findings {
            events: events.len(),
            replicas: replicas.iter().map(Vec::len).sum(),
            seats,
            seats_sold: seats,
            season_tickets: confirmed.len(),
            refused: tally.refused.len(),
            cancelled: tally.cancelled.len(),
            walked_away: tally.walked_away,
            pressed_twice: tally.submitted_twice,
            ..Findings::default()
        };
        for (event, replicas) in events.iter().zip(replicas) {
            let result = audit::audit(confirmed, replicas, &BTreeMap::new());
            findings.oversold += result.oversold;
            findings.lost_orders += result.lost_orders;
            findings.seats_sold = findings.seats_sold.min(result.seats_sold);
            let faults = result.faults.iter();
            (findings.faults).extend(faults.map(|text| format!("event {event}: {text}")));
        }
        findings.compare(tally, replicas);
        for (count, message) in [
            (findings.partly_sold, "orders differ between the events"),
            (findings.against_the_answer, "orders contradict the response to the buyer"),
            (findings.mispriced, "order totals differ from the quote"),
            ((seats - findings.seats_sold) as usize, "seats are not sold"),
        ] {
            if count > 0 {
                findings.faults.push(format!("{count} {message}"));
            }
        }
        findings
    }

    /// Adds the audits of the waiting room, the money and the gates.
    pub(crate) fn with_audits(mut self, room: &Admissions, settlement: Settlement) -> Findings {
        let after_sale = &settlement.after_sale;
        for (count, message) in [
            (room.out_of_order, "visitors were admitted out of order"),
            (u64::from(!room.is_verified), "draw evidence file is invalid"),
            (room.join_lost, "visitors lost their queue position"),
            (room.passes_spent_twice, "queue passes were used beyond their ticket limit"),
            (settlement.paid_without_ticket, "buyers paid but received no ticket"),
            (settlement.ticket_without_payment, "season tickets were not paid"),
            (settlement.wrong_refunds, "payments were not refunded exactly once"),
            (settlement.ledger_imbalance.unsigned_abs(), "minor units are missing or extra in the ledger"),
            (after_sale.wrong_entries, "tickets were wrongly accepted or rejected at check-in"),
            (after_sale.recon_mismatches, "mismatches with the provider's statement"),
            (after_sale.recon_overlooked, "injected errors were missed by reconciliation"),
        ] {
            if count > 0 {
                self.faults.push(format!("{count} {message}"));
            }
        }
        Findings {
            visitors: room.visitors,
            admitted: room.admitted,
            out_of_sequence: room.out_of_order,
            join_lost: room.join_lost,
            passes_spent_twice: room.passes_spent_twice,
            settlement,
            ..self
        }
    }

    fn compare(&mut self, tally: &Tally, replicas: &[Vec<Replica>]) {
        // Each order with its state and seats, once for each replica that has it.
        let mut parts: BTreeMap<Id, Vec<(bool, &[Run])>> = BTreeMap::new();
        for stored in replicas.iter().flatten().flat_map(|it| &it.orders) {
            let part = (stored.cancelled, stored.seats.as_slice());
            parts.entry(stored.order).or_default().push(part);
        }
        let is_consistent =
            |parts: &[(bool, &[Run])]| parts.len() == self.replicas && parts.iter().collect::<BTreeSet<_>>().len() == 1;
        self.partly_sold = parts.values().filter(|parts| !is_consistent(parts)).count();

        // A rejected order must not exist anywhere, and a cancelled one must be cancelled everywhere.
        let exists = |order: &&Id| parts.contains_key(*order);
        let is_cancelled = |order: &Id| {
            let parts = parts.get(order);
            parts.is_some_and(|parts| parts.iter().all(|(cancelled, _)| *cancelled))
        };
        let active = tally.cancelled.iter().filter(|order| !is_cancelled(order));
        self.against_the_answer = tally.refused.iter().filter(exists).count() + active.count();

        let mut totals: BTreeMap<Id, i64> = BTreeMap::new();
        let one_of_each = replicas.iter().filter_map(|copies| copies.first());
        for stored in one_of_each.flat_map(|it| &it.orders) {
            *totals.entry(stored.order).or_default() += stored.total.unwrap_or(0);
        }
        let mispriced = tally.totals.iter().filter(|(order, total)| totals.get(*order) != Some(total));
        self.mispriced = mispriced.count();
    }

    pub fn text(&self) -> String {
        let Findings {
            events,
            replicas,
            kills,
            seats,
            seats_sold,
            season_tickets,
            refused,
            cancelled,
            walked_away,
            pressed_twice,
            oversold,
            lost_orders,
            partly_sold,
            against_the_answer,
            mispriced,
            visitors,
            admitted,
            out_of_sequence,
            join_lost,
            passes_spent_twice,
            settlement,
            faults,
        } = self;
        let Settlement {
            tickets_issued,
            at_provider,
            refunds,
            wrong_refunds,
            paid_without_ticket,
            ticket_without_payment,
            ledger_imbalance,
            after_sale,
        } = settlement;
        let AfterSale {
            entered,
            refused_entries,
            wrong_entries,
            returned_tickets,
            recon_mismatches,
            recon_planted,
            recon_overlooked,
            ..
        } = after_sale;
        let (at_provider, ledger_imbalance) = (euros(*at_provider), euros(*ledger_imbalance));
        let verdict = if faults.is_empty() { "passed" } else { "FAILED" };
        format!(
            "
  Box office
    {visitors} visitors joined, {admitted} admitted
    {seats_sold} of {seats} seats sold in each of {events} events, as {season_tickets} season tickets
    {refused} purchases rejected, {cancelled} cancelled, {walked_away} abandoned, {pressed_twice} submitted twice
    {tickets_issued} tickets issued, {returned_tickets} refunded by the organiser
    the provider holds {at_provider} EUR and refunded {refunds} payments in full
    check-in: {entered} admitted, {refused_entries} scans rejected
    nodes killed: {kills}

  Audit of {replicas} replicas: {verdict}
    sold in some events and not in others  {partly_sold}
    seats sold twice                       {oversold}
    orders lost                            {lost_orders}
    orders that contradict the response    {against_the_answer}
    totals that differ from the quote      {mispriced}
    visitors admitted out of order         {out_of_sequence}
    queue positions lost                   {join_lost}
    queue passes overspent                 {passes_spent_twice}
    paid without a ticket                  {paid_without_ticket}
    tickets without payment                {ticket_without_payment}
    payments not refunded exactly once     {wrong_refunds}
    ledger imbalance                       {ledger_imbalance}
    check-in errors                        {wrong_entries}
    payment reconciliation mismatches      {recon_mismatches}
    injected statement errors missed       {recon_overlooked} of {recon_planted}
"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::StoredOrder;

    #[test]
    fn order_missing_or_cancelled_in_one_event_is_detected() {
        let seats = vec![Run { section: 0, count: 2, first: 0 }];
        let order = [1; 16];
        // Builds an event's only replica. With `None`, it lacks the order.
        let event = |cancelled: Option<bool>| {
            let stored = cancelled.map(|cancelled| StoredOrder {
                order,
                cancelled,
                seats: seats.clone(),
                total: Some(50),
                ..StoredOrder::default()
            });
            vec![Replica {
                marked_sold: if cancelled == Some(false) { 2 } else { 0 },
                orders: stored.into_iter().collect(),
                ..Replica::default()
            }]
        };
        let confirmed = [ConfirmedOrder { order, seats: seats.clone() }];
        let mut tally = Tally::default();
        tally.totals.insert(order, 100);
        let check = |tally: &Tally, second| {
            let replicas = [event(Some(false)), event(second)];
            Findings::new(&confirmed, tally, &[1, 2], &replicas, 2)
        };
        assert_eq!(check(&tally, Some(false)).faults, [""; 0]);
        let lacking = check(&tally, None);
        assert_eq!((lacking.partly_sold, lacking.lost_orders, lacking.mispriced), (1, 1, 1));
        assert_eq!(check(&tally, Some(true)).partly_sold, 1);
        tally.refused.insert(order);
        tally.cancelled.insert(order);
        assert_eq!(check(&tally, Some(false)).against_the_answer, 2);
    }
}
