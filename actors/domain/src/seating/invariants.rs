//! The invariants of the seating. `crate::invariants` calls them.

// Never called while a command is applied; an overflow here is a violation found.
#![allow(clippy::arithmetic_side_effects)]

use std::collections::BTreeSet;

use crate::bits::{low_bits, set_bits};
use crate::change::SeatState;
use crate::outcome::SeatRun;
use crate::seating::Seating;
use crate::seating::runs::seats_of;
use crate::seating::seats::{Seats, Section, SectionPlanes};
use crate::violation::{Claim, Violation};

impl Seating {
    pub(crate) fn check(&self, now_ms: u64, claim: &mut Claim<'_>) {
        check_words(&self.seats, claim);
        check_tallies(&self.seats, claim);
        self.check_owners(claim);
        self.check_deadlines(now_ms, claim);
        self.check_usage(claim);
        self.check_purposes(claim);
        self.check_tickets(claim);
        let oversold = self.oversold_seats();
        claim("nothing is oversold", oversold == 0, format!("{oversold}"));
        let stale = self.seats.stale_leaves();
        claim(
            "trees equal recomputation",
            stale.is_empty(),
            format!("{stale:?}"),
        );
        claim(
            "nothing stays picked",
            !self.is_picking(),
            format!("{:?}", self.scratch),
        );
    }

    /// The part of `check` that costs next to nothing.
    pub(crate) fn check_cheap(&self, now_ms: u64) -> Option<Violation> {
        let sum: u32 = self.seats.totals.iter().sum();
        let due = self
            .next_deadline_ms()
            .filter(|deadline_ms| *deadline_ms <= now_ms);
        let overfull = self.seats.generals.iter().find(|general| {
            u64::from(general.held) + u64::from(general.sold) > u64::from(general.capacity)
        });
        let (invariant, detail) = match (sum == self.seats_total(), due, overfull) {
            (true, None, None) => return None,
            (false, ..) => ("no seat appears or vanishes", format!("{sum}")),
            (_, Some(due), _) => ("nothing due remains", format!("{due} at {now_ms}")),
            (.., Some(general)) => ("general admission within capacity", format!("{general:?}")),
        };
        Some(Violation { invariant, detail })
    }

    /// No pass or trip lacks a place, no table is shared, and no addition is alone.
    fn check_tickets(&self, claim: &mut Claim<'_>) {
        let held = self.holds.iter().map(|kept| &kept.hold.seats);
        let mut all = held.chain(self.sold.iter().map(|sold| &sold.seats));
        let broken = all.find(|places| self.check_whole(places).is_err());
        let detail = format!("{broken:?}");
        claim(
            "holds and orders are whole tickets",
            broken.is_none(),
            detail,
        );
        let sold = self.sold.iter().filter(|sold| !sold.is_back);
        let tickets: u32 = sold.map(|sold| self.tickets_in(&sold.seats)).sum();
        let is_counted = !self.has_roles() || tickets == self.tickets_sold();
        claim("sold tickets are counted", is_counted, format!("{tickets}"));
    }

    /// Only blocked or lent seats are kept for something, and each for one thing.
    fn check_purposes(&self, claim: &mut Claim<'_>) {
        let mut kept = BTreeSet::new();
        for purpose in self.purposes() {
            for seat in seats_of(&purpose.seats) {
                let is_off_sale = if self.lent.contains(&seat) {
                    self.may_be_lent(seat, purpose)
                } else {
                    self.seats.state(seat) == Some(SeatState::Blocked)
                };
                claim(
                    "a seat with a purpose is blocked or lent, and has one",
                    is_off_sale && kept.insert(seat),
                    format!("{seat:?} for {:?}", purpose.name),
                );
            }
        }
        claim(
            "a lent seat has a purpose",
            self.lent.is_subset(&kept),
            format!("{:?}", self.lent),
        );
    }

    /// Held seats are those of the holds, sold ones those of what was sold, each seat with one owner.
    fn check_owners(&self, claim: &mut Claim<'_>) {
        let held: Vec<SeatRun> = self
            .holds
            .iter()
            .map(|kept| &kept.hold)
            .flat_map(|hold| hold.seats.as_slice())
            .copied()
            .collect();
        let sold = self.sold.iter().filter(|sold| !sold.is_back);
        let sold: Vec<SeatRun> = sold
            .flat_map(|sold| sold.seats.as_slice())
            .chain(&self.occupied)
            .copied()
            .collect();
        for (section, kind) in (0_u16..).zip(&self.seats.layout.sections) {
            let Some(planes) = self.planes(section) else {
                claim(
                    "each section has planes",
                    false,
                    format!("section {section}"),
                );
                continue;
            };
            for (runs, state) in [(&held, SeatState::Held), (&sold, SeatState::Sold)] {
                let runs = runs.iter().filter(|run| run.section == section);
                let detail = format!("section {section} {state:?}");
                match (kind, &planes) {
                    (Section::General { .. }, SectionPlanes::General { held, sold, .. }) => {
                        let owned: u32 = runs.map(|run| u32::from(run.count)).sum();
                        let counted = if state == SeatState::Held {
                            *held
                        } else {
                            *sold
                        };
                        claim("general admission has owners", owned == counted, detail);
                    }
                    (Section::Seated { .. }, SectionPlanes::Seated { held, sold, .. }) => {
                        let plane = if state == SeatState::Held { held } else { sold };
                        let owned: Vec<u32> = runs
                            .flat_map(|run| run.first..run.first + u32::from(run.count))
                            .collect();
                        let distinct: BTreeSet<u32> = owned.iter().copied().collect();
                        let of_plane: BTreeSet<u32> = set_bits(plane).collect();
                        claim(
                            "a seat has one owner",
                            distinct.len() == owned.len(),
                            detail.clone(),
                        );
                        claim("taken seats have owners", distinct == of_plane, detail);
                    }
                    _ => claim("planes are of the section's kind", false, detail),
                }
            }
        }
    }

    fn check_deadlines(&self, now_ms: u64, claim: &mut Claim<'_>) {
        let mut of_holds: Vec<_> = self
            .holds
            .iter()
            .map(|kept| &kept.hold)
            .map(|hold| (hold.deadline_ms, hold.id))
            .collect();
        of_holds.sort_unstable();
        let queued = self.deadlines.sequence();
        claim(
            "deadlines equal holds",
            of_holds == queued,
            format!("{of_holds:?} {queued:?}"),
        );
        let next = queued.first().map(|(deadline_ms, _)| *deadline_ms);
        claim(
            "the next deadline is the first",
            next == self.deadlines.next_ms(),
            format!("{next:?}"),
        );
        let none_due = next.is_none_or(|deadline_ms| deadline_ms > now_ms);
        claim(
            "nothing due remains",
            none_due,
            format!("{next:?} at {now_ms}"),
        );
        for hold in self.holds.iter().map(|kept| &kept.hold) {
            let life_ms = hold.deadline_ms - hold.placed_at_ms.min(hold.deadline_ms);
            claim("a hold has a life", life_ms > 0, format!("{:?}", hold.id));
        }
    }

    fn check_usage(&self, claim: &mut Claim<'_>) {
        let (counted, kept) = (self.counted_usage().sorted(), self.usage.sorted());
        claim(
            "seats per buyer and channel",
            counted == kept,
            format!("{counted:?} {kept:?}"),
        );
    }
}

/// Each seat is in exactly one plane, padding in none.
fn check_words(seats: &Seats, claim: &mut Claim<'_>) {
    for (id, stretch) in seats.layout.stretches.iter().enumerate() {
        let len = u32::from(stretch.len);
        let words = seats.words.iter().skip(stretch.word as usize);
        for (bit, [free, held, sold, blocked]) in (0..len).step_by(64).zip(words) {
            let valid = low_bits(len.saturating_sub(bit));
            let ones =
                free.count_ones() + held.count_ones() + sold.count_ones() + blocked.count_ones();
            let all = free | held | sold | blocked;
            let is_partition = all == valid && ones == valid.count_ones();
            claim(
                "each seat is in one state",
                is_partition,
                format!("stretch {id} from bit {bit}"),
            );
        }
    }
}

/// Counters by pool and in all equal the planes.
fn check_tallies(seats: &Seats, claim: &mut Claim<'_>) {
    let mut totals = [0_u32; 4];
    for (number, (pool, tally)) in seats.layout.pools.iter().zip(&seats.tallies).enumerate() {
        let mut counted = [0_u32; 4];
        for id in pool.stretches.clone() {
            let Some(stretch) = seats.layout.stretches.get(id as usize) else {
                continue;
            };
            let words = usize::from(stretch.len).div_ceil(64);
            for word in seats.words.iter().skip(stretch.word as usize).take(words) {
                for (count, plane) in counted.iter_mut().zip(word) {
                    *count += plane.count_ones();
                }
            }
        }
        claim(
            "pool counts equal the planes",
            counted == *tally,
            format!("pool {number}: {counted:?} {tally:?}"),
        );
        for (total, count) in totals.iter_mut().zip(counted) {
            *total += count;
        }
    }
    for (number, (group, tally)) in seats
        .layout
        .groups
        .iter()
        .zip(&seats.group_tallies)
        .enumerate()
    {
        let mut sum = [0_u32; 4];
        for pool in seats
            .tallies
            .iter()
            .take(group.pools.end as usize)
            .skip(group.pools.start as usize)
        {
            for (total, count) in sum.iter_mut().zip(pool) {
                *total += count;
            }
        }
        claim(
            "group counts are sums of pools",
            sum == *tally,
            format!("group {number}: {sum:?} {tally:?}"),
        );
    }
    for general in &seats.generals {
        let within =
            u64::from(general.held) + u64::from(general.sold) <= u64::from(general.capacity);
        claim(
            "general admission within capacity",
            within,
            format!("{general:?}"),
        );
        for (total, count) in totals
            .iter_mut()
            .zip([general.free(), general.held, general.sold, 0])
        {
            *total += count;
        }
    }
    claim(
        "seats are conserved",
        totals == seats.totals,
        format!("{totals:?} {:?}", seats.totals),
    );
    let sum = totals.iter().sum::<u32>();
    claim(
        "no seat appears or vanishes",
        sum == seats.layout.seats_total,
        format!("{sum}"),
    );
}
