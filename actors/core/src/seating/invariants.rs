//! Checks the seating's invariants by recomputing its counters and indexes from the holds, orders and seat bitmaps
//! (*planes*). Each `claim` call takes an invariant's name, whether it holds, and details for the failure report.
//!
//! A *stretch* is a row segment, and a *pool* is a section's stretches with the same price category and accessibility.
//! A *group* joins such pools across sections. A *purpose* is the reason why a seat is blocked, and a blocked seat is
//! *lent* while staff have held or sold it.

// This never runs during a command, and an overflow here would itself reveal a violation.
#![allow(clippy::arithmetic_side_effects)]

use std::collections::BTreeSet;

use crate::change::SeatState;
use crate::collections::bits::{low_bits, set_bits};
use crate::outcome::SeatRun;
use crate::seating::runs::seats_of;
use crate::seating::seats::{Seats, Section};
use crate::seating::{Seating, SectionPlanes};
use crate::violation::{InvariantReporter, Violation};

impl Seating {
    pub fn check(&self, now_ms: u64, claim: &mut InvariantReporter<'_>) {
        check_words(&self.seats, claim);
        check_tallies(&self.seats, claim);
        self.check_owners(claim);
        self.check_deadlines(now_ms, claim);
        self.check_usage(claim);
        self.check_purposes(claim);
        self.check_retired(claim);
        self.check_tickets(claim);
        let oversold = self.oversold_seats();
        claim("nothing is oversold", oversold == 0, format!("{oversold}"));
        let stale = self.seats.stale_leaves();
        claim("search trees are up to date", stale.is_empty(), format!("{stale:?}"));
        claim("nothing stays picked", !self.is_picking(), format!("{:?}", self.scratch));
    }

    /// Runs the subset of `check` that is very cheap.
    pub fn check_cheap(&self, now_ms: u64) -> Option<Violation> {
        let sum: u32 = self.seats.totals.iter().sum();
        let due = self.next_deadline_ms().filter(|deadline_ms| *deadline_ms <= now_ms);
        let overfull = self
            .seats
            .generals
            .iter()
            .find(|general| u64::from(general.held) + u64::from(general.sold) > u64::from(general.capacity));
        let (invariant, detail) = if sum != self.seats_total() {
            ("no seat appears or vanishes", format!("{sum}"))
        } else if let Some(due) = due {
            ("nothing due remains", format!("{due} at {now_ms}"))
        } else {
            let general = overfull?;
            ("general admission within capacity", format!("{general:?}"))
        };
        Some(Violation { invariant, detail })
    }

    /// Checks that passes and trips have all their places, and that no table is shared.
    fn check_tickets(&self, claim: &mut InvariantReporter<'_>) {
        let held = self.holds.iter().map(|entry| &entry.hold.seats);
        let paid = self.sold.iter().filter(|sold| !sold.is_returned);
        let mut all = held.chain(paid.map(|sold| &sold.seats));
        let broken = all.find(|places| self.check_whole(places).is_err());
        claim("holds and orders are whole tickets", broken.is_none(), format!("{broken:?}"));
        let sold = self.sold.iter().filter(|sold| !sold.is_returned);
        let tickets: u32 = sold.map(|sold| self.tickets_in(&sold.seats)).sum();
        let is_counted = !self.has_inventory() || tickets == self.tickets_sold();
        claim("sold tickets are counted", is_counted, format!("{tickets}"));
    }

    /// Checks that a seat has at most one purpose, and only if it is blocked or is a house seat in use.
    fn check_purposes(&self, claim: &mut InvariantReporter<'_>) {
        let mut with_purpose = BTreeSet::new();
        for purpose in self.purposes() {
            for seat in seats_of(&purpose.seats) {
                let is_off_sale = if self.lent.contains(&seat) {
                    self.may_be_lent(seat, purpose)
                } else {
                    self.seats.state(seat) == Some(SeatState::Blocked)
                };
                claim(
                    "a seat has at most one purpose, and only while blocked or lent",
                    is_off_sale && with_purpose.insert(seat),
                    format!("{seat:?} for {:?}", purpose.name),
                );
            }
        }
        claim("a lent seat has a purpose", self.lent.is_subset(&with_purpose), format!("{:?}", self.lent));
    }

    /// Checks that each held seat belongs to exactly one hold, and each sold seat to exactly one order.
    fn check_owners(&self, claim: &mut InvariantReporter<'_>) {
        let held = self.holds.iter().flat_map(|it| it.hold.seats.as_slice());
        let held: Vec<SeatRun> = held.copied().collect();
        let sold = self.sold.iter().filter(|sold| !sold.is_returned);
        let sold: Vec<SeatRun> = sold.flat_map(|sold| sold.seats.as_slice()).chain(&self.occupied).copied().collect();
        for (section, kind) in (0_u16..).zip(&self.seats.layout.sections) {
            let Some(planes) = self.planes(section) else {
                claim("each section has planes", false, format!("section {section}"));
                continue;
            };
            for (runs, state) in [(&held, SeatState::Held), (&sold, SeatState::Sold)] {
                let runs = runs.iter().filter(|run| run.section == section);
                let detail = format!("section {section} {state:?}");
                match (kind, &planes) {
                    (Section::General { .. }, SectionPlanes::General { held, sold, .. }) => {
                        let owned: u32 = runs.map(|run| u32::from(run.count)).sum();
                        let counted = if state == SeatState::Held { held } else { sold };
                        claim("general admission has owners", owned == *counted, detail);
                    }
                    (Section::Seated { .. }, SectionPlanes::Seated { held, sold, .. }) => {
                        let plane = if state == SeatState::Held { held } else { sold };
                        let owned: Vec<u32> =
                            runs.flat_map(|run| run.first..run.first + u32::from(run.count)).collect();
                        let distinct: BTreeSet<u32> = owned.iter().copied().collect();
                        let marked: BTreeSet<u32> = set_bits(plane).collect();
                        let is_unique = distinct.len() == owned.len();
                        claim("a seat has one owner", is_unique, detail.clone());
                        claim("taken seats have owners", distinct == marked, detail);
                    }
                    _ => claim("planes are of the section's kind", false, detail),
                }
            }
        }
    }

    fn check_deadlines(&self, now_ms: u64, claim: &mut InvariantReporter<'_>) {
        let holds = || self.holds.iter().map(|entry| &entry.hold);
        let mut expected = Vec::from_iter(holds().map(|hold| (hold.deadline_ms, hold.id)));
        expected.sort_unstable();
        let queued = self.deadlines.sorted();
        claim("deadlines equal holds", expected == queued, format!("{expected:?} {queued:?}"));
        let next = queued.first().map(|(deadline_ms, _)| *deadline_ms);
        claim("the next deadline is the first", next == self.deadlines.next_ms(), format!("{next:?}"));
        let none_due = next.is_none_or(|deadline_ms| deadline_ms > now_ms);
        claim("nothing due remains", none_due, format!("{next:?} at {now_ms}"));
        for hold in holds() {
            let lifetime_ms = hold.deadline_ms - hold.placed_at_ms.min(hold.deadline_ms);
            claim("a hold's lifetime is positive", lifetime_ms > 0, format!("{:?}", hold.id));
        }
    }

    fn check_usage(&self, claim: &mut InvariantReporter<'_>) {
        let (counted, stored) = (self.counted_usage().sorted(), self.usage.sorted());
        claim("seats per buyer and channel", counted == stored, format!("{counted:?} {stored:?}"));
    }
}

/// Checks that each seat is in exactly one plane, and that padding bits are in none.
fn check_words(seats: &Seats, claim: &mut InvariantReporter<'_>) {
    for (id, stretch) in seats.layout.stretches.iter().enumerate() {
        let len = u32::from(stretch.len);
        let words = seats.words.iter().skip(stretch.word as usize);
        for (bit, [free, held, sold, blocked]) in (0..len).step_by(64).zip(words) {
            let valid = low_bits(len.saturating_sub(bit));
            let ones = free.count_ones() + held.count_ones() + sold.count_ones() + blocked.count_ones();
            let all = free | held | sold | blocked;
            let is_partition = all == valid && ones == valid.count_ones();
            claim("each seat is in one state", is_partition, format!("stretch {id} from bit {bit}"));
        }
    }
}

/// Checks that the counters of each pool, each group and the whole venue match the planes.
fn check_tallies(seats: &Seats, claim: &mut InvariantReporter<'_>) {
    let mut totals = [0_u32; 4];
    for (number, (pool, tally)) in seats.layout.pools.iter().zip(&seats.tallies).enumerate() {
        let mut counted = [0_u32; 4];
        for id in pool.stretches.clone() {
            let Some(stretch) = seats.layout.stretches.get(id as usize) else {
                continue;
            };
            let words = usize::from(stretch.len).div_ceil(64);
            for word in seats.words.iter().skip(stretch.word as usize).take(words) {
                add_counts(&mut counted, word.map(u64::count_ones));
            }
        }
        claim("pool counts equal the planes", counted == *tally, format!("pool {number}: {counted:?} {tally:?}"));
        add_counts(&mut totals, counted);
    }
    let groups = seats.layout.groups.iter().zip(&seats.group_tallies);
    for (number, (group, tally)) in groups.enumerate() {
        let mut sum = [0_u32; 4];
        let pools = seats.tallies.iter().take(group.pools.end as usize);
        for pool in pools.skip(group.pools.start as usize) {
            add_counts(&mut sum, *pool);
        }
        claim("group counts are sums of pools", sum == *tally, format!("group {number}: {sum:?} {tally:?}"));
    }
    for general in &seats.generals {
        let within = u64::from(general.held) + u64::from(general.sold) <= u64::from(general.capacity);
        claim("general admission within capacity", within, format!("{general:?}"));
        add_counts(&mut totals, [general.free(), general.held, general.sold, 0]);
    }
    claim("seats are conserved", totals == seats.totals, format!("{totals:?} {:?}", seats.totals));
    let sum = totals.iter().sum::<u32>();
    let is_equal = sum == seats.layout.seats_total;
    claim("no seat appears or vanishes", is_equal, format!("{sum}"));
}

fn add_counts(totals: &mut [u32; 4], counts: [u32; 4]) {
    for (total, count) in totals.iter_mut().zip(counts) {
        *total += count;
    }
}
