//! The reports that count people: the conversion funnel, and entries at the gates.

use std::collections::BTreeMap;

use onsale_api::table::Kind::{Count, Share, Text, Timestamp};
use onsale_api::table::{Cell, Column, Row};

use super::{MINUTE_MS, Tally};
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
