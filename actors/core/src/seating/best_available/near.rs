//! Seats a party that does not fit side by side as several *pieces* near each other.
//!
//! It minimises the sum, over all party members, of:
//! - the seat's distance to the stage, as elsewhere in `best_available`;
//! - `SEPARATION_WEIGHT` times the distance between the centres of their piece and the largest piece;
//! - `ORPHAN_PENALTY` seat widths for each single seat that their piece strands.
//!
//! This prefers consecutive rows to opposite ends of a row, and moves a party back a few rows to keep it together. The
//! search is a heuristic: it tries the best positions for the largest piece (the *anchor*), and places the others
//! greedily around it, largest first.
//!
//! If the pieces end up far apart, it also tries one more piece, provided that nobody sits alone. Three pairs at
//! neighbouring tables are better than two threes at opposite ends of the hall.
//!
//! The original plan always succeeds: whichever run a piece takes, the remaining pieces still have runs at least as
//! long as those they were planned for.

use super::{LONGEST_RUN_TREE, SeatFilter, SplitPlan, long, run_at};
use crate::outcome::SeatRun;
use crate::seating::seats::{Layout, Seats, Stretch, distance};

/// How much more the distance between pieces costs than the distance to the stage.
const SEPARATION_WEIGHT: u64 = 3;
/// The cost of stranding a single seat, in seat widths per person.
const ORPHAN_PENALTY: u64 = 4;

/// Pieces are far apart beyond this many seat widths.
const FAR: u64 = 8;
/// The cost of an extra piece, in seat widths per person.
const PIECE_PENALTY: u64 = 12;

/// Bounds on the number of anchors tried. To limit the work, fewer are tried when there are many runs.
const ANCHORS_MIN: usize = 8;
const ANCHORS_MAX: usize = 48;
const WORK_MAX: usize = 1 << 18;

/// Adjacent available seats in one stretch.
#[derive(Clone, Copy, Debug)]
struct Run {
    stretch: u32,
    section: u16,
    first: u16,
    len: u16,
}

/// A candidate position for one piece within a run.
#[derive(Clone, Copy, Debug)]
struct Placement {
    run: usize,
    /// 0 if the pieces may be in different sections.
    section: u16,
    start: u16,
    size: u16,
    centre: (i64, i64),
    cost: u64,
}

/// The best standalone placement in each run for one piece size, sorted by section and cost.
struct Candidates {
    size: u16,
    places: Vec<Placement>,
}

impl Candidates {
    fn in_section(&self, section: u16) -> &[Placement] {
        let first = self.places.partition_point(|it| it.section < section);
        let end = self.places.partition_point(|it| it.section <= section);
        self.places.get(first..end).unwrap_or_default()
    }
}

/// A complete seating of the party.
struct Arrangement {
    runs: Vec<SeatRun>,
    cost: u64,
    /// The greatest distance from the anchor to another piece.
    separation: u64,
    seat_width: u64,
}

impl Seats {
    /// Returns the seats of each piece, largest first. Never returns `None` for a plan from `split`.
    pub(crate) fn seat_nearby(&mut self, filter: &SeatFilter<'_>, plan: &SplitPlan) -> Option<Vec<SeatRun>> {
        let fewest = self.arrange(filter, plan)?;
        if fewest.separation <= fewest.seat_width.saturating_mul(FAR) || filter.accessible {
            return Some(fewest.runs);
        }
        let people = plan.sizes.iter().copied().fold(0, u16::saturating_add);
        let finer = with_extra_piece(people, plan.sizes.len());
        let finer = finer.and_then(|plan| self.arrange(filter, &plan));
        let penalised_cost = |finer: &Arrangement| {
            let per_person = finer.seat_width.saturating_mul(PIECE_PENALTY);
            let penalty = per_person.saturating_mul(people.into());
            finer.cost.saturating_add(penalty)
        };
        Some(match finer {
            Some(finer) if penalised_cost(&finer) < fewest.cost => finer.runs,
            _ => fewest.runs,
        })
    }

    /// Returns the cheapest arrangement of the plan's pieces around any of the best anchors.
    fn arrange(&mut self, filter: &SeatFilter<'_>, plan: &SplitPlan) -> Option<Arrangement> {
        let (largest, others) = plan.sizes.split_first()?;
        let runs = self.runs_of_at_least(filter, *plan.sizes.last()?);
        let same_section = plan.section.is_some();
        let mut sizes = plan.sizes.clone();
        sizes.dedup();
        let candidates: Vec<Candidates> =
            sizes.iter().map(|size| self.candidates(&runs, *size, same_section)).collect();
        let mut anchors = candidates.first()?.places.clone();
        anchors.sort_by_key(|place| place.cost);
        let budget = WORK_MAX.checked_div(runs.len()).unwrap_or(ANCHORS_MAX);
        anchors.truncate(budget.clamp(ANCHORS_MIN, ANCHORS_MAX));
        debug_assert!(candidates.iter().all(|it| it.size <= *largest));
        let mut best: Option<(u64, Vec<Placement>)> = None;
        for anchor in anchors {
            let best_cost = best.as_ref().map_or(u64::MAX, |(best_cost, _)| *best_cost);
            // Anchors are sorted by cost and the other pieces only add to it, so no later anchor can win.
            if anchor.cost >= best_cost {
                break;
            }
            if let Some((cost, places)) = self.place_around(&runs, &candidates, anchor, others)
                && cost < best_cost
            {
                best = Some((cost, places));
            }
        }
        let (cost, places) = best?;
        let largest = places.first()?;
        let from_anchor = |place: &Placement| distance(place.centre, largest.centre);
        let taken = places.iter().map(|place| {
            let run = runs.get(place.run)?;
            let stretch = self.layout.stretches.get(run.stretch as usize)?;
            Some(run_at(stretch, place.start, place.size))
        });
        Some(Arrangement {
            runs: taken.collect::<Option<_>>()?,
            cost,
            separation: places.iter().map(from_anchor).max()?,
            seat_width: self.layout.seat_width(runs.get(largest.run)?.stretch),
        })
    }

    /// Finds the best placement in each run for a piece of `size`, ignoring the other pieces.
    fn candidates(&self, runs: &[Run], size: u16, same_section: bool) -> Candidates {
        let mut places: Vec<Placement> = (0..runs.len())
            .filter_map(|run| self.best_placement(runs, run, size, None))
            .map(|place| Placement { section: if same_section { place.section } else { 0 }, ..place })
            .collect();
        places.sort_by_key(|place| (place.section, place.cost));
        Candidates { size, places }
    }

    /// Places pieces of the sizes `others` around the anchor. Returns the total cost and all placements.
    fn place_around(
        &self,
        runs: &[Run],
        candidates: &[Candidates],
        anchor: Placement,
        others: &[u16],
    ) -> Option<(u64, Vec<Placement>)> {
        let mut places = vec![anchor];
        let mut sum = anchor.cost;
        for size in others {
            let candidates = candidates.iter().find(|it| it.size == *size)?;
            let mut best: Option<Placement> = None;
            for candidate in candidates.in_section(anchor.section) {
                // The standalone cost is a lower bound and candidates are sorted by it, so no later one can win.
                if best.is_some_and(|best| candidate.cost >= best.cost) {
                    break;
                }
                if places.iter().any(|place| place.run == candidate.run) {
                    continue;
                }
                if let Some(place) = self.best_placement(runs, candidate.run, *size, Some(anchor.centre))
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

    /// Returns a piece's best placement in `runs[at]`, counting its distance from `anchor` if there is one.
    fn best_placement(&self, runs: &[Run], at: usize, size: u16, anchor: Option<(i64, i64)>) -> Option<Placement> {
        let run = runs.get(at)?;
        let stretch = self.layout.stretches.get(run.stretch as usize)?;
        let prefixes = self.layout.prefixes.get(stretch.prefix as usize..)?;
        let seat_width = self.layout.seat_width(run.stretch);
        let slack = run.len.checked_sub(size)?;
        let people = u64::from(size);
        let mut best: Option<Placement> = None;
        for before in 0..=slack {
            let start = run.first.saturating_add(before);
            let end = start.saturating_add(size);
            // In an accessible stretch, each piece must include a wheelchair space.
            if !long::has_wheelchair(&self.layout, stretch, start, end) {
                continue;
            }
            // `prefixes` holds running totals of the seats' distances to the stage, so `high - low` is this piece's
            // sum.
            let low = prefixes.get(usize::from(start))?;
            let high = prefixes.get(usize::from(end))?;
            let after = slack.saturating_sub(before);
            let orphans = u64::from(before == 1).saturating_add(u64::from(after == 1));
            let centre = self.layout.centre(run.stretch, stretch, start, size);
            let separation = anchor.map_or(0, |other| distance(centre, other));
            let stage_cost = high.saturating_sub(*low);
            let per_orphan = seat_width.saturating_mul(ORPHAN_PENALTY);
            let separation_cost = separation.saturating_mul(SEPARATION_WEIGHT);
            let penalty = separation_cost.saturating_add(per_orphan.saturating_mul(orphans));
            let cost = stage_cost.saturating_add(penalty.saturating_mul(people));
            if best.is_none_or(|best| cost < best.cost) {
                best = Some(Placement { run: at, section: run.section, start, size, centre, cost });
            }
        }
        best
    }

    fn runs_of_at_least(&mut self, filter: &SeatFilter<'_>, size: u16) -> Vec<Run> {
        self.finder.refresh(&self.layout, &self.words, LONGEST_RUN_TREE);
        let mut found = Vec::new();
        let Some(Some(tree)) = self.finder.trees.get(usize::from(LONGEST_RUN_TREE)) else {
            return found;
        };
        filter.each_pool(&self.layout, |_, pool| {
            for id in pool.stretches.clone() {
                if long::longest_of(tree.leaf(id)) < size {
                    continue;
                }
                let Some(stretch) = self.layout.stretches.get(id as usize) else {
                    continue;
                };
                let runs = long::runs(&self.layout, &self.words, stretch);
                let runs = runs.filter(|(_, len)| *len >= size);
                found.extend(runs.map(|(first, len)| Run { stretch: id, section: pool.section, first, len }));
            }
        });
        found
    }
}

/// Splits the party evenly into one more piece, all in one section. Returns `None` if anyone would sit alone.
fn with_extra_piece(people: u16, pieces: usize) -> Option<SplitPlan> {
    let pieces = u16::try_from(pieces).ok()?.checked_add(1)?;
    let (base_size, remainder) = (people.checked_div(pieces)?, people.checked_rem(pieces)?);
    let size = |piece: u16| base_size.saturating_add(u16::from(piece < remainder));
    (base_size > 1).then(|| SplitPlan {
        // `arrange` only checks whether a section is set, so its number does not matter.
        section: Some(0),
        sizes: (0..pieces).map(size).collect(),
    })
}

impl Layout {
    /// Returns the centre of `size` seats from `start`, treating the stretch as a straight line.
    fn centre(&self, id: u32, stretch: &Stretch, start: u16, size: u16) -> (i64, i64) {
        let Some([x, y, last_x, last_y]) = self.ends.get(id as usize).copied() else {
            return (0, 0);
        };
        // Positions are doubled to keep the midpoint an integer: seats 3 and 4 have the centre 3.5, so `at` is 7.
        let at = i64::from(start).saturating_mul(2).saturating_add(i64::from(size)).saturating_sub(1);
        let length = i64::from(stretch.len).saturating_sub(1).saturating_mul(2);
        let interpolate = |from: i32, to: i32| {
            let extent = i64::from(to).saturating_sub(i64::from(from));
            let offset = extent.saturating_mul(at).checked_div(length).unwrap_or(0);
            i64::from(from).saturating_add(offset)
        };
        (interpolate(x, last_x), interpolate(y, last_y))
    }

    /// Returns the distance between neighbouring seats of a stretch, or 0 if it has only one.
    fn seat_width(&self, id: u32) -> u64 {
        let ends = self.ends.get(id as usize);
        let (Some([x, y, last_x, last_y]), Some(stretch)) = (ends.copied(), self.stretches.get(id as usize)) else {
            return 0;
        };
        let length = distance((i64::from(x), i64::from(y)), (i64::from(last_x), i64::from(last_y)));
        let gaps = u64::from(stretch.len).saturating_sub(1);
        length.checked_div(gaps).unwrap_or(0)
    }
}
