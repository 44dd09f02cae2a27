//! The reports that count people: the funnel, entries, and buyers who come back.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use domain::ids::PartnerId;
use onsale_engine::recommend::Pseudonym;

use super::{MINUTE_MS, ORDERS, TICKETS, Tally};
use crate::Kind::{Count, Moment, Share, Text};
use crate::{Cell, Column, EventFacts, OrderFacts, Row};

/// The stages of a waiting room count visitors; the others count orders. A visitor has held seats whose pass is neither
/// unused nor expired, as for the room's conversion: `Census::served` waits for the pass to end.
#[derive(Default)]
pub struct Funnel {
    kept: u64,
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
        self.kept += u64::from(order.is_paid());
        self.entered += u64::from(scans.any(|scan| !scan.is_exit));
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let room = event.census.iter().flat_map(|room| {
            [
                ("joined", room.joined),
                ("admitted", room.released),
                (
                    "held",
                    room.released
                        .saturating_sub(room.at_the_desk + room.expired),
                ),
            ]
        });
        let stages: Vec<_> = room
            .chain([
                ("ordered", event.orders.into()),
                ("kept", self.kept),
                ("entered", self.entered),
            ])
            .collect();
        let rows = stages.iter().enumerate().map(|(at, &(stage, count))| {
            let of = |other: usize| Cell::share(count, stages[other].1);
            vec![
                Cell::text(stage),
                Cell::count(count),
                of(0),
                at.checked_sub(1).map_or(Cell::Empty, of),
            ]
        });
        rows.collect()
    }
}

/// First entries, later entries and exits, by quarter of an hour and gate.
#[derive(Default)]
pub struct Entries(BTreeMap<(i64, String), [u64; 3]>);

impl Tally for Entries {
    fn columns(&self) -> &'static [Column] {
        const {
            &[
                Column::new("from", Moment),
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
                let kind = if scan.is_exit {
                    2
                } else {
                    usize::from(std::mem::replace(&mut has_entered, true))
                };
                self.0.entry((from_ms, scan.gate.clone())).or_default()[kind] += 1;
            }
        }
    }

    fn rows(&mut self, event: &EventFacts) -> Vec<Row> {
        let rows = self.0.iter().map(|((from_ms, gate), counts)| {
            [
                &[event.moment(*from_ms), Cell::text(gate)][..],
                &counts.map(Cell::count),
            ]
            .concat()
        });
        rows.collect()
    }
}

/// The buyers of more than one event. It takes some 40 bytes for each buyer of any event.
pub struct ReturningBuyers {
    key: [u8; 32],
    buyers: HashMap<Pseudonym, Purchases>,
    /// The events that were added.
    events: u32,
}

#[derive(Default)]
struct Purchases {
    /// Counted from 1.
    last_event: u32,
    events: u32,
    orders: u32,
    tickets: u32,
}

impl ReturningBuyers {
    /// Pseudonyms are made with the key.
    pub fn new(key: [u8; 32]) -> ReturningBuyers {
        ReturningBuyers {
            key,
            buyers: HashMap::new(),
            events: 0,
        }
    }

    /// Returns the rows once all events were added, the most faithful buyer first.
    pub fn into_rows(self) -> Vec<Row> {
        let mut back: Vec<_> = self
            .buyers
            .into_iter()
            .filter(|(_, bought)| bought.events > 1)
            .collect();
        back.sort_by_key(|(buyer, bought)| (Reverse((bought.events, bought.tickets)), buyer.0));
        let rows = back.into_iter().map(
            |(
                buyer,
                Purchases {
                    events,
                    orders,
                    tickets,
                    ..
                },
            )| {
                // The letter keeps a spreadsheet from reading it as a number.
                [
                    &[Cell::Text(format!("p{:016x}", buyer.0))][..],
                    &[events, orders, tickets].map(Cell::count),
                ]
                .concat()
            },
        );
        rows.collect()
    }
}

impl Tally for ReturningBuyers {
    fn columns(&self) -> &'static [Column] {
        const {
            &[
                Column::new("pseudonym", Text),
                Column::new("events", Count),
                ORDERS,
                TICKETS,
            ]
        }
    }

    fn add(&mut self, event: &EventFacts, facts: &OrderFacts) {
        let order = &facts.order;
        if !facts.is_paid() || order.buyer.0 == 0 {
            return;
        }
        // Two shops may have the same customer numbers.
        let partner = if event.shares_buyers {
            PartnerId(u32::MAX)
        } else {
            order.partner
        };
        let bought = self
            .buyers
            .entry(Pseudonym::of(&self.key, partner, order.buyer))
            .or_default();
        bought.events += u32::from(
            std::mem::replace(&mut bought.last_event, self.events + 1) != self.events + 1,
        );
        bought.orders += 1;
        bought.tickets += facts.tickets.len() as u32;
    }

    fn rows(&mut self, _: &EventFacts) -> Vec<Row> {
        self.events += 1;
        Vec::new()
    }
}
