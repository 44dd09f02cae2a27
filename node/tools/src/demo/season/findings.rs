//! The audit of a season: the demo's audit in each event, and then each order across all events' replicas.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::crowd::Tally;
use super::night::Night;
use crate::demo::audit::{self, Replica};
use crate::demo::doors::Doors;
use crate::demo::ledger::ConfirmedOrder;
use crate::demo::money::euros;
use crate::demo::report::Admissions;
use crate::load::Run;
use crate::load::call::Id;

#[derive(Debug, Default, Serialize)]
pub struct Findings {
    pub events: usize,
    /// Over all events.
    pub replicas: usize,
    pub kills: u32,
    pub seats: u64,
    /// In the event that has sold the fewest.
    pub seats_sold: u64,
    pub season_tickets: usize,
    pub refused: usize,
    pub cancelled: usize,
    pub walked_away: u64,
    pub pressed_twice: u64,
    pub oversold: u64,
    pub lost_orders: u64,
    /// Orders that are not the same on every replica of every event.
    pub partly_sold: usize,
    /// Orders that were refused and exist, or were cancelled and stand.
    pub against_the_answer: usize,
    /// Orders whose parts do not add up to the total that was quoted.
    pub mispriced: usize,
    pub visitors: u64,
    pub admitted: u64,
    pub out_of_sequence: u64,
    pub join_lost: u64,
    pub passes_spent_twice: u64,
    #[serde(flatten)]
    pub night: Night,
    /// Empty if all is well.
    pub faults: Vec<String>,
}

impl Findings {
    /// `replicas` are those of each event, in the sequence of `events`.
    pub fn of(
        told: &[ConfirmedOrder],
        tally: &Tally,
        events: &[u64],
        replicas: &[Vec<Replica>],
        seats: u64,
    ) -> Findings {
        let mut found = Findings {
            events: events.len(),
            replicas: replicas.iter().map(Vec::len).sum(),
            seats,
            seats_sold: seats,
            season_tickets: told.len(),
            refused: tally.refused.len(),
            cancelled: tally.cancelled.len(),
            walked_away: tally.walked_away,
            pressed_twice: tally.pressed_twice,
            ..Findings::default()
        };
        for (event, replicas) in events.iter().zip(replicas) {
            let alone = audit::audit(told, replicas, &BTreeMap::new());
            found.oversold += alone.oversold;
            found.lost_orders += alone.lost_orders;
            found.seats_sold = found.seats_sold.min(alone.seats_sold);
            let faults = alone.faults.iter();
            (found.faults).extend(faults.map(|fault| format!("event {event}: {fault}")));
        }
        found.compare(tally, replicas);
        for (count, what) in [
            (found.partly_sold, "orders differ between the events"),
            (
                found.against_the_answer,
                "orders contradict the response to the buyer",
            ),
            (found.mispriced, "order totals differ from the quote"),
            ((seats - found.seats_sold) as usize, "seats are not sold"),
        ] {
            if count > 0 {
                found.faults.push(format!("{count} {what}"));
            }
        }
        found
    }

    /// Adds the audits of the waiting room, the money and the gates.
    pub fn with(mut self, room: &Admissions, night: Night) -> Findings {
        let doors = &night.doors;
        for (count, what) in [
            (room.out_of_sequence, "visitors were admitted out of order"),
            (u64::from(!room.is_proved), "draw evidence file is invalid"),
            (room.join_lost, "visitors lost their queue position"),
            (
                room.passes_spent_twice,
                "queue passes were used beyond their ticket limit",
            ),
            (
                night.paid_without_ticket,
                "buyers paid but received no ticket",
            ),
            (night.ticket_without_payment, "season tickets were not paid"),
            (
                night.wrong_refunds,
                "payments were not refunded exactly once",
            ),
            (
                night.ledger_imbalance.unsigned_abs(),
                "minor units are missing or extra in the ledger",
            ),
            (
                doors.wrong_entries,
                "tickets were wrongly accepted or rejected at check-in",
            ),
            (
                doors.recon_mismatches,
                "mismatches with the provider's statement",
            ),
            (
                doors.recon_overlooked,
                "injected errors were missed by reconciliation",
            ),
        ] {
            if count > 0 {
                self.faults.push(format!("{count} {what}"));
            }
        }
        Findings {
            visitors: room.visitors,
            admitted: room.admitted,
            out_of_sequence: room.out_of_sequence,
            join_lost: room.join_lost,
            passes_spent_twice: room.passes_spent_twice,
            night,
            ..self
        }
    }

    fn compare(&mut self, tally: &Tally, replicas: &[Vec<Replica>]) {
        // Each order with its state and seats, once for each replica that has it.
        let mut parts: BTreeMap<Id, Vec<(bool, &[Run])>> = BTreeMap::new();
        for held in replicas.iter().flatten().flat_map(|it| &it.orders) {
            let part = (held.cancelled, held.seats.as_slice());
            parts.entry(held.order).or_default().push(part);
        }
        let is_whole = |parts: &[(bool, &[Run])]| {
            parts.len() == self.replicas && parts.iter().collect::<BTreeSet<_>>().len() == 1
        };
        self.partly_sold = parts.values().filter(|parts| !is_whole(parts)).count();

        let exists = |order: &&Id| parts.contains_key(*order);
        let is_cancelled = |order: &Id| {
            let parts = parts.get(order);
            parts.is_some_and(|parts| parts.iter().all(|(cancelled, _)| *cancelled))
        };
        let standing = tally.cancelled.iter().filter(|order| !is_cancelled(order));
        self.against_the_answer = tally.refused.iter().filter(exists).count() + standing.count();

        let mut totals: BTreeMap<Id, i64> = BTreeMap::new();
        let one_of_each = replicas.iter().filter_map(|of_event| of_event.first());
        for held in one_of_each.flat_map(|it| &it.orders) {
            *totals.entry(held.order).or_default() += held.total.unwrap_or(0);
        }
        let quoted = tally.totals.iter();
        let mispriced = quoted.filter(|(order, total)| totals.get(*order) != Some(total));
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
            night,
            faults,
        } = self;
        let Night {
            tickets_issued,
            at_provider,
            refunds,
            wrong_refunds,
            paid_without_ticket,
            ticket_without_payment,
            ledger_imbalance,
            doors,
        } = night;
        let Doors {
            entered,
            refused_entries,
            wrong_entries,
            returned_tickets,
            recon_mismatches,
            recon_planted,
            recon_overlooked,
            ..
        } = doors;
        let (at_provider, ledger_imbalance) = (euros(*at_provider), euros(*ledger_imbalance));
        let verdict = if faults.is_empty() {
            "passed"
        } else {
            "FAILED"
        };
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
    use crate::demo::audit::Held;

    #[test]
    fn an_order_that_one_event_lacks_or_has_cancelled_is_found() {
        let seats = vec![Run {
            section: 0,
            count: 2,
            first: 0,
        }];
        let order = [1; 16];
        let event = |cancelled: Option<bool>| {
            let held = cancelled.map(|cancelled| Held {
                order,
                cancelled,
                seats: seats.clone(),
                total: Some(50),
                ..Held::default()
            });
            vec![Replica {
                sold_in_planes: if cancelled == Some(false) { 2 } else { 0 },
                orders: held.into_iter().collect(),
                ..Replica::default()
            }]
        };
        let told = [ConfirmedOrder {
            order,
            seats: seats.clone(),
        }];
        let mut tally = Tally::default();
        tally.totals.insert(order, 100);
        let found = |tally: &Tally, second| {
            Findings::of(
                &told,
                tally,
                &[1, 2],
                &[event(Some(false)), event(second)],
                2,
            )
        };
        assert_eq!(found(&tally, Some(false)).faults, [""; 0]);
        let lacking = found(&tally, None);
        assert_eq!(
            (lacking.partly_sold, lacking.lost_orders, lacking.mispriced),
            (1, 1, 1)
        );
        assert_eq!(found(&tally, Some(true)).partly_sold, 1);
        tally.refused.insert(order);
        tally.cancelled.insert(order);
        assert_eq!(found(&tally, Some(false)).against_the_answer, 2);
    }
}
