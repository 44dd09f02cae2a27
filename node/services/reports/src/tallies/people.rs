//! The reports that count people: the conversion funnel, entries at the gates, and returning buyers.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use onsale_api::table::Kind::{Count, Share, Text, Timestamp};
use onsale_api::table::{Cell, Column, Row};
use onsale_core::ids::PartnerId;
use onsale_engine::recommend::Pseudonym;

use super::{MINUTE_MS, ORDERS, TICKETS, Tally};
use crate::{EventFacts, OrderFacts};

/// The waiting room's stages count visitors, and the later stages count orders.
///
/// A visitor reaches the stage `held` by using their pass for a hold. The room's own `served` count would lag, because
/// it waits for the pass to end.
#[derive(Default)]
pub struct Funnel {
    still_paid: u64,
    entered: u64,
}

impl Tally for Funnel {
    fn columns(&self) -> &'static [Column] {
        const {
            &[
                Column::new("stage", Text),
                Column::new("count", Count),
                Column::new("share_of_first", Share),
                Column::new("share_of_previous", Share),
            ]
        }
    }

    fn add(&mut self, _: &EventFacts, order: &OrderFacts) {
        let mut scans = order.scans.iter().flat_map(|(_, scans)| scans);
        self.still_paid += u64::from(order.is_paid());
        self.entered += u64::from(scans.any(|scan| !scan.is_exit));
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let mut stages = Vec::new();
        if let Some(room) = &event.census {
            // `released` counts all admitted visitors, and `active` those whose pass is still unused.
            let unused = room.active + room.expired;
            stages.push(("joined", room.joined));
            stages.push(("admitted", room.released));
            stages.push(("held", room.released.saturating_sub(unused)));
        }
        stages.push(("ordered", event.orders.into()));
        stages.push(("kept", self.still_paid));
        stages.push(("entered", self.entered));
        Funnel::stage_rows(&stages)
    }
}

impl Funnel {
    /// Returns the rows for these stages and counts.
    pub fn stage_rows(stages: &[(&str, u64)]) -> Vec<Row> {
        let rows = stages.iter().enumerate().map(|(index, &(stage, count))| {
            let share_of = |other: usize| Cell::share(count, stages[other].1);
            vec![Cell::text(stage), Cell::count(count), share_of(0), index.checked_sub(1).map_or(Cell::Empty, share_of)]
        });
        rows.collect()
    }
}

/// The counts of first entries, re-entries and exits, by 15-minute interval and gate.
#[derive(Default)]
pub struct Entries(BTreeMap<(i64, String), [u64; 3]>);

impl Tally for Entries {
    fn columns(&self) -> &'static [Column] {
        const {
            &[
                Column::new("from", Timestamp),
                Column::new("gate", Text),
                Column::summed("entries", Count),
                Column::summed("entries_again", Count),
                Column::summed("exits", Count),
            ]
        }
    }

    fn add(&mut self, event: &EventFacts, order: &OrderFacts) {
        for (_, scans) in &order.scans {
            let mut has_entered = false;
            for scan in scans {
                let from_ms = event.zone.local(scan.at_ms as i64).floor(15 * MINUTE_MS);
                // The index into the counts: 0 for a first entry, 1 for a re-entry, and 2 for an exit.
                let kind = if scan.is_exit { 2 } else { usize::from(std::mem::replace(&mut has_entered, true)) };
                self.0.entry((from_ms, scan.gate.clone())).or_default()[kind] += 1;
            }
        }
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let rows = self.0.iter().map(|((from_ms, gate), counts)| {
            let mut row = vec![event.timestamp(*from_ms), Cell::text(gate)];
            row.extend(counts.map(Cell::count));
            row
        });
        rows.collect()
    }
}

/// Finds the buyers of more than one event. It needs about 40 bytes of memory for every buyer.
pub struct ReturningBuyers {
    key: [u8; 32],
    buyers: HashMap<Pseudonym, Purchases>,
    /// The number of events that have been completed.
    events: u32,
}

#[derive(Default)]
struct Purchases {
    /// The one-based index of the last event in which the buyer was seen.
    last_event: u32,
    events: u32,
    orders: u32,
    tickets: u32,
}

impl ReturningBuyers {
    /// `key` is used to derive the buyers' pseudonyms.
    pub fn new(key: [u8; 32]) -> ReturningBuyers {
        ReturningBuyers { key, buyers: HashMap::new(), events: 0 }
    }

    pub fn add_for(&mut self, buyer: Pseudonym, facts: &OrderFacts) {
        let totals = self.buyers.entry(buyer).or_default();
        if totals.last_event != self.events + 1 {
            totals.last_event = self.events + 1;
            totals.events += 1;
        }
        totals.orders += 1;
        totals.tickets += facts.tickets.len() as u32;
    }

    /// Returns the rows after all events have been added. Buyers with the most events come first.
    pub fn into_rows(self) -> Vec<(Pseudonym, Row)> {
        let mut returning = Vec::from_iter(self.buyers.into_iter().filter(|(_, totals)| totals.events > 1));
        returning.sort_by_key(|(buyer, totals)| (Reverse((totals.events, totals.tickets)), buyer.0));
        let rows = returning.into_iter().map(|(buyer, totals)| {
            // The prefix keeps a spreadsheet from reading the pseudonym as a number.
            let mut row = vec![Cell::Text(format!("p{:016x}", buyer.0))];
            row.extend([totals.events, totals.orders, totals.tickets].map(Cell::count));
            (buyer, row)
        });
        rows.collect()
    }
}

impl Tally for ReturningBuyers {
    fn columns(&self) -> &'static [Column] {
        const { &[Column::new("pseudonym", Text), Column::new("events", Count), ORDERS, TICKETS] }
    }

    fn add(&mut self, event: &EventFacts, facts: &OrderFacts) {
        let order = &facts.order;
        let is_anonymous = order.buyer.0 == 0;
        if !facts.is_paid() || is_anonymous {
            return;
        }
        // Two shops may reuse customer numbers. If they share their buyers, one placeholder stands for all shops.
        let partner = if event.shares_buyers { PartnerId(u32::MAX) } else { order.partner };
        self.add_for(Pseudonym::of(&self.key, partner, order.buyer), facts);
    }

    /// Only marks the end of an event. The rows span all events, so they come from `into_rows`.
    fn rows(&mut self, _: &EventFacts) -> Vec<Row> {
        self.events += 1;
        Vec::new()
    }
}
