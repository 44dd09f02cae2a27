//! Where the pieces of a parted party sit: near one another, from log level 2 on.
//!
//! **The objective**: the least sum, over all who come, of
//! - the distance from the seat to the stage, as everywhere in `best_available`;
//! - `APART` times the distance from the middle of their piece to that of the largest;
//! - `ORPHAN` seats' breadths for each new orphan.
//!
//! So rows behind one another come before two ends of a row, and a party goes some rows back to stay together,
//! but not to the last one. The largest piece is tried in the best places for it, and the others, by size, take
//! the best place beside it: the sum is the least of those tried, and need not be the least there is.
//!
//! Where the pieces then sit far from one another, one more piece is tried, as long as nobody sits alone: better
//! three pairs at neighbouring tables than two threes at opposite ends of the hall.
//!
//! It always finds places: each piece takes a run of its own that is long enough, whichever it is, and leaves the
//! others runs at least as long as those they were planned for. Called by `pick`.

use super::{Choice, LONGEST, SplitPlan, long, run_at};
use crate::outcome::SeatRun;
use crate::seating::seats::{Layout, Seats, Stretch, distance};

/// A step apart counts as so many steps away from the stage.
const APART: u64 = 3;
/// For each who comes.
const ORPHAN: u64 = 4;

/// From how many seats' breadths on pieces are far from one another.
const FAR: u64 = 8;
/// Price of one more piece, in seats' breadths for each who comes.
const PIECE: u64 = 12;

/// Places that are tried for the largest piece: fewer where there are many runs, so that the work is bounded.
const ANCHORS_MIN: usize = 8;
const ANCHORS_MAX: usize = 48;
const LOOKS_MAX: usize = 1 << 18;

/// Free seats side by side.
#[derive(Clone, Copy, Debug)]
struct Run {
    stretch: u32,
    section: u16,
    first: u16,
    len: u16,
}

/// Some of them, for a piece.
#[derive(Clone, Copy, Debug)]
struct Place {
    /// Index of its run.
    run: usize,
    /// 0 where the pieces may be in different ones.
    section: u16,
    start: u16,
    size: u16,
    middle: (i64, i64),
    /// The sum over its seats, without the distance between pieces.
    cost: u64,
}

/// Places of one size, by section and cost.
struct Alone {
    size: u16,
    places: Vec<Place>,
}

impl Alone {
    fn in_section(&self, section: u16) -> &[Place] {
        let first = self.places.partition_point(|place| place.section < section);
        let end = self
            .places
            .partition_point(|place| place.section <= section);
        self.places.get(first..end).unwrap_or_default()
    }
}

/// A party in its places.
struct Seated {
    runs: Vec<SeatRun>,
    cost: u64,
    /// From the largest piece to the one that is farthest from it.
    apart: u64,
    /// Breadth of a seat there.
    breadth: u64,
}

impl Seats {
    /// The places of the pieces, largest first; `None` if there are none, which cannot be.
    pub(crate) fn near(&mut self, choice: &Choice<'_>, plan: &SplitPlan) -> Option<Vec<SeatRun>> {
        let fewest = self.seat(choice, plan)?;
        if fewest.apart <= fewest.breadth.saturating_mul(FAR) || choice.accessible {
            return Some(fewest.runs);
        }
        let people: u16 = plan
            .sizes
            .iter()
            .fold(0, |sum, size| sum.saturating_add(*size));
        let more = one_more(people, plan.sizes.len());
        let more = more.and_then(|plan| self.seat(choice, &plan));
        let dearer = |more: &Seated| {
            let piece = more.breadth.saturating_mul(PIECE);
            more.cost
                .saturating_add(piece.saturating_mul(people.into()))
        };
        Some(match more {
            Some(more) if dearer(&more) < fewest.cost => more.runs,
            _ => fewest.runs,
        })
    }

    fn seat(&mut self, choice: &Choice<'_>, plan: &SplitPlan) -> Option<Seated> {
        let (largest, others) = plan.sizes.split_first()?;
        let runs = self.runs_from(choice, *plan.sizes.last()?);
        let stays = plan.section.is_some();
        let mut sizes = plan.sizes.clone();
        sizes.dedup();
        let alone: Vec<Alone> = sizes
            .iter()
            .map(|size| self.alone(&runs, *size, stays))
            .collect();
        let mut anchors = alone.first()?.places.clone();
        anchors.sort_by_key(|place| place.cost);
        let looks = LOOKS_MAX.checked_div(runs.len()).unwrap_or(ANCHORS_MAX);
        anchors.truncate(looks.clamp(ANCHORS_MIN, ANCHORS_MAX));
        debug_assert!(alone.iter().all(|alone| alone.size <= *largest));
        let mut best: Option<(u64, Vec<Place>)> = None;
        for anchor in anchors {
            let least = best.as_ref().map_or(u64::MAX, |(least, _)| *least);
            if anchor.cost >= least {
                break;
            }
            if let Some((cost, places)) = self.around(&runs, &alone, anchor, others)
                && cost < least
            {
                best = Some((cost, places));
            }
        }
        let (cost, places) = best?;
        let largest = places.first()?;
        let far = |place: &Place| distance(place.middle, largest.middle);
        let taken = places.iter().map(|place| {
            let run = runs.get(place.run)?;
            let stretch = self.layout.stretches.get(run.stretch as usize)?;
            Some(run_at(stretch, place.start, place.size))
        });
        Some(Seated {
            runs: taken.collect::<Option<_>>()?,
            cost,
            apart: places.iter().map(far).max()?,
            breadth: self.layout.breadth(runs.get(largest.run)?.stretch),
        })
    }

    /// The best place in each run for a piece of this size, as if there were no other.
    fn alone(&self, runs: &[Run], size: u16, stays: bool) -> Alone {
        let mut places: Vec<Place> = (0..runs.len())
            .filter_map(|run| self.place(runs, run, size, None))
            .map(|place| Place {
                section: if stays { place.section } else { 0 },
                ..place
            })
            .collect();
        places.sort_by_key(|place| (place.section, place.cost));
        Alone { size, places }
    }

    /// The other pieces beside the largest, and the sum for all.
    fn around(
        &self,
        runs: &[Run],
        alone: &[Alone],
        anchor: Place,
        others: &[u16],
    ) -> Option<(u64, Vec<Place>)> {
        let mut places = vec![anchor];
        let mut sum = anchor.cost;
        for size in others {
            let alone = alone.iter().find(|alone| alone.size == *size)?;
            let mut best: Option<Place> = None;
            for at in alone.in_section(anchor.section) {
                // Beside another piece none costs less than alone, and those that follow cost more.
                if best.is_some_and(|best| at.cost >= best.cost) {
                    break;
                }
                if places.iter().any(|place| place.run == at.run) {
                    continue;
                }
                if let Some(place) = self.place(runs, at.run, *size, Some(anchor.middle))
                    && best.is_none_or(|best| place.cost < best.cost)
                {
                    best = Some(place);
                }
            }
            let place = best?;
            sum = sum.saturating_add(place.cost);
            places.push(place);
        }
        Some((sum, places))
    }

    /// The best place for a piece in a run, beside the middle of another if there is one.
    fn place(
        &self,
        runs: &[Run],
        at: usize,
        size: u16,
        beside: Option<(i64, i64)>,
    ) -> Option<Place> {
        let run = runs.get(at)?;
        let stretch = self.layout.stretches.get(run.stretch as usize)?;
        let prefixes = self.layout.prefixes.get(stretch.prefix as usize..)?;
        let breadth = self.layout.breadth(run.stretch);
        let room = run.len.checked_sub(size)?;
        let people = u64::from(size);
        let mut best: Option<Place> = None;
        for before in 0..=room {
            let start = run.first.saturating_add(before);
            let end = start.saturating_add(size);
            if !long::has_wheelchair(&self.layout, stretch, start, end) {
                continue;
            }
            let low = prefixes.get(usize::from(start))?;
            let high = prefixes.get(usize::from(end))?;
            let after = room.saturating_sub(before);
            let orphans = u64::from(before == 1).saturating_add(u64::from(after == 1));
            let middle = self.layout.middle(run.stretch, stretch, start, size);
            let apart = beside.map_or(0, |other| distance(middle, other));
            let steps = apart
                .saturating_mul(APART)
                .saturating_add(breadth.saturating_mul(ORPHAN).saturating_mul(orphans));
            let cost = high
                .saturating_sub(*low)
                .saturating_add(steps.saturating_mul(people));
            if best.is_none_or(|best| cost < best.cost) {
                best = Some(Place {
                    run: at,
                    section: run.section,
                    start,
                    size,
                    middle,
                    cost,
                });
            }
        }
        best
    }

    /// Free runs of the choice that have room for so many.
    fn runs_from(&mut self, choice: &Choice<'_>, size: u16) -> Vec<Run> {
        self.finder.refresh(&self.layout, &self.words, LONGEST);
        let mut found = Vec::new();
        let Some(Some(tree)) = self.finder.trees.get(usize::from(LONGEST)) else {
            return found;
        };
        choice.each_pool(&self.layout, |_, pool| {
            for id in pool.stretches.clone() {
                if long::longest_of(tree.leaf(id)) < size {
                    continue;
                }
                let Some(stretch) = self.layout.stretches.get(id as usize) else {
                    continue;
                };
                let runs = long::runs(&self.layout, &self.words, stretch);
                let runs = runs.filter(|(_, len)| *len >= size);
                found.extend(runs.map(|(first, len)| Run {
                    stretch: id,
                    section: pool.section,
                    first,
                    len,
                }));
            }
        });
        found
    }
}

/// The same party in one section and one more piece, as even as can be; `None` if somebody would sit alone.
fn one_more(people: u16, pieces: usize) -> Option<SplitPlan> {
    let pieces = u16::try_from(pieces).ok()?.checked_add(1)?;
    let (least, larger) = (people.checked_div(pieces)?, people.checked_rem(pieces)?);
    let size = |piece: u16| least.saturating_add(u16::from(piece < larger));
    (least > 1).then(|| SplitPlan {
        section: Some(0),
        sizes: (0..pieces).map(size).collect(),
    })
}

impl Layout {
    /// The middle of some seats of a stretch, as if they stood in a line.
    fn middle(&self, id: u32, stretch: &Stretch, start: u16, size: u16) -> (i64, i64) {
        let Some([x, y, last_x, last_y]) = self.ends.get(id as usize).copied() else {
            return (0, 0);
        };
        // Twice the place in the line, so that it is whole.
        let at = i64::from(start)
            .saturating_mul(2)
            .saturating_add(i64::from(size))
            .saturating_sub(1);
        let whole = i64::from(stretch.len).saturating_sub(1).saturating_mul(2);
        let along = |from: i32, to: i32| {
            let way = i64::from(to).saturating_sub(i64::from(from));
            let passed = way.saturating_mul(at).checked_div(whole).unwrap_or(0);
            i64::from(from).saturating_add(passed)
        };
        (along(x, last_x), along(y, last_y))
    }

    /// From one seat of a stretch to the next; 0 where there is but one.
    fn breadth(&self, id: u32) -> u64 {
        let ends = self.ends.get(id as usize);
        let (Some([x, y, last_x, last_y]), Some(stretch)) =
            (ends.copied(), self.stretches.get(id as usize))
        else {
            return 0;
        };
        let whole = distance(
            (i64::from(x), i64::from(y)),
            (i64::from(last_x), i64::from(last_y)),
        );
        let steps = u64::from(stretch.len).saturating_sub(1);
        whole.checked_div(steps).unwrap_or(0)
    }
}
