//! Seats a wheelchair user's party when the marked companion seats are too few.
//!
//! The party gets adjacent seats around a wheelchair place, including ordinary ones. Candidates are ranked by the
//! fewest wheelchair places, then the fewest companion seats taken from other available wheelchair places, then the
//! fewest ordinary seats, and finally the lowest weight (distance to the stage).

use super::SeatFilter;
use crate::ids::SeatRef;
use crate::outcome::SeatRun;
use crate::seating::seats::Seats;

/// A wheelchair user and three companions.
const PARTY_MAX: u16 = 4;

/// The four ranking criteria of the module comment, in that order. Lower is better.
type Score = (u32, u32, u32, u64);

impl Seats {
    /// Returns the best seats for the party among those that `is_available` accepts.
    ///
    /// `marked` is the best run of accessible seats alone. It is returned unless another uses fewer wheelchair places.
    #[cold]
    pub(crate) fn best_with_companions(
        &self,
        filter: &SeatFilter<'_>,
        count: u16,
        marked: Option<SeatRun>,
        is_available: &dyn Fn(SeatRef) -> bool,
    ) -> Option<SeatRun> {
        let score = marked.and_then(|run| self.score_party(filter, run, is_available));
        let marked_wheelchairs = score.map_or(u32::MAX, |(wheelchairs, ..)| wheelchairs);
        // No candidate can use fewer than one wheelchair place.
        if count > PARTY_MAX || marked_wheelchairs == 1 {
            return marked;
        }
        let mut best: Option<(Score, u16, u32)> = None;
        // A *stretch* is a row segment, and a *pool* is a section's stretches of one price category and accessibility.
        filter.each_pool(&self.layout, |_, pool| {
            let ids = pool.stretches.start as usize..pool.stretches.end as usize;
            for stretch in self.layout.stretches.get(ids).unwrap_or_default() {
                let section = stretch.section;
                let companions = u32::from(count.saturating_sub(1));
                let end = stretch.first_seat.saturating_add(stretch.len.into());
                // The party may start in the ordinary seats just before the accessible stretch.
                for first in stretch.first_seat.saturating_sub(companions)..end {
                    let run = SeatRun { section, count, first };
                    if let Some(score @ (wheelchairs, ..)) = self.score_party(filter, run, is_available)
                        && wheelchairs < marked_wheelchairs
                        && best.is_none_or(|best| (score, section, first) < best)
                    {
                        best = Some((score, section, first));
                    }
                }
            }
        });
        best.map(|(_, section, first)| SeatRun { section, count, first }).or(marked)
    }

    /// Returns `None` unless the seats are available, adjacent and allowed, and include a wheelchair place.
    fn score_party(
        &self,
        filter: &SeatFilter<'_>,
        run: SeatRun,
        is_available: &dyn Fn(SeatRef) -> bool,
    ) -> Option<Score> {
        let layout = &self.layout;
        let (mut wheelchairs, mut stranded, mut ordinary, mut weight): Score = (0, 0, 0, 0);
        let party = run.first..run.end();
        for seat in party.clone() {
            let seat = SeatRef { section: run.section, seat };
            let (stretch, offset) = layout.locate(seat)?;
            // A seat at offset 0 starts a new stretch, which may lie across an aisle or in the next row.
            let is_adjacent = seat.seat == run.first || offset > 0 || stretch.adjoins_previous;
            let category = layout.pools.get(stretch.pool as usize)?.category;
            if !is_adjacent || !filter.allows(category) || !is_available(seat) {
                return None;
            }
            if layout.is_accessible(stretch) {
                let wheelchair_at = |offset| u32::from(layout.is_wheelchair(stretch, offset));
                wheelchairs = wheelchairs.saturating_add(wheelchair_at(offset));
                // Count the available wheelchair places next to the party, which would lose their companion seat.
                for beside in [offset.wrapping_sub(1), offset.saturating_add(1)] {
                    let other = SeatRef { seat: stretch.first_seat.saturating_add(beside), ..seat };
                    if beside < u32::from(stretch.len) && !party.contains(&other.seat) && is_available(other) {
                        stranded = stranded.saturating_add(wheelchair_at(beside));
                    }
                }
            } else {
                ordinary = ordinary.saturating_add(1);
            }
            // `prefixes` holds running totals of the weights, so neighbouring entries differ by this seat's weight.
            let index = stretch.prefix.saturating_add(offset) as usize;
            let [before, after] = layout.prefixes.get(index..)?.first_chunk()?;
            weight = weight.saturating_add(after.saturating_sub(*before));
        }
        (wheelchairs > 0).then_some((wheelchairs, stranded, ordinary, weight))
    }
}
