//! Filters seats by class (ordinary or accessible), price category and section.
//!
//! Row segments (*stretches*) are numbered in that order, so a filter matches a few ranges of them. A *group* is the
//! stretches of one class and category, and a *pool* is a group's stretches in one section.

use crate::hold_request::CategoryChoice;
use crate::ids::SeatRef;
use crate::seating::seats::{Group, Layout, Pool, Seats, Tally};

#[derive(Clone, Copy, Debug)]
pub(crate) struct SeatFilter<'a> {
    pub(crate) accessible: bool,
    pub(crate) category: CategoryChoice,
    /// Sorted, without duplicates. Empty means any section.
    pub(crate) sections: &'a [u16],
    /// Categories in which the party's tickets are not sold, ascending.
    pub(crate) closed: &'a [u16],
}

impl SeatFilter<'_> {
    fn matches(&self, group: &Group) -> bool {
        group.accessible == self.accessible && self.allows(group.category)
    }

    #[inline]
    pub(crate) fn allows(&self, category: u16) -> bool {
        self.closed.binary_search(&category).is_err()
            && match self.category {
                CategoryChoice::Any => true,
                CategoryChoice::Exactly(wanted) => category == wanted,
                // `AtMost` limits the price, and cheaper categories have higher numbers.
                CategoryChoice::AtMost(wanted) => category >= wanted,
            }
    }

    fn groups<'l>(&self, layout: &'l Layout) -> impl Iterator<Item = &'l Group> {
        layout.groups.iter().filter(|group| self.matches(group))
    }

    /// Fills `ranges` with the matching stretches in ascending order, merging adjacent ranges.
    #[inline]
    pub(super) fn ranges(&self, layout: &Layout, ranges: &mut Vec<(u32, u32)>) {
        ranges.clear();
        let mut add = |first: u32, end: u32| match ranges.last_mut() {
            Some((_, last)) if *last == first => *last = end,
            _ => ranges.push((first, end)),
        };
        if self.sections.is_empty() {
            for group in self.groups(layout) {
                add(group.stretches.start, group.stretches.end);
            }
            return;
        }
        self.each_pool(layout, |_, pool| add(pool.stretches.start, pool.stretches.end));
    }

    /// Calls `visit` with each matching pool and its index.
    pub(super) fn each_pool<'l>(&self, layout: &'l Layout, mut visit: impl FnMut(usize, &'l Pool)) {
        for group in self.groups(layout) {
            let numbers = group.pools.start as usize..group.pools.end as usize;
            let Some(pools) = layout.pools.get(numbers.clone()) else {
                continue;
            };
            if self.sections.is_empty() {
                for (number, pool) in numbers.zip(pools) {
                    visit(number, pool);
                }
                continue;
            }
            for section in self.sections {
                if let Ok(at) = pools.binary_search_by_key(section, |pool| pool.section)
                    && let Some(pool) = pools.get(at)
                {
                    visit(numbers.start.saturating_add(at), pool);
                }
            }
        }
    }
}

impl Seats {
    pub(crate) fn matches(&self, filter: &SeatFilter<'_>, seat: SeatRef) -> bool {
        let stretch = self.layout.locate(seat).map(|(stretch, _)| stretch);
        let group = stretch.and_then(|stretch| self.layout.groups.get(stretch.group as usize));
        group.is_some_and(|group| filter.matches(group))
    }

    /// Returns whether any seat matches, whatever its state.
    pub(crate) fn has_match(&self, filter: &SeatFilter<'_>) -> bool {
        let mut has_match = false;
        filter.each_pool(&self.layout, |_, _| has_match = true);
        has_match
    }

    /// Counts the matching seats that are available, and those that are held.
    pub(crate) fn free_and_held(&self, filter: &SeatFilter<'_>) -> (u32, u32) {
        let (mut free_sum, mut held_sum) = (0_u32, 0_u32);
        let mut add = |tally: Option<&Tally>| {
            if let Some([free, held, ..]) = tally {
                free_sum = free_sum.saturating_add(*free);
                held_sum = held_sum.saturating_add(*held);
            }
        };
        if filter.sections.is_empty() {
            for (group, tally) in self.layout.groups.iter().zip(&self.group_tallies) {
                if filter.matches(group) {
                    add(Some(tally));
                }
            }
        } else {
            filter.each_pool(&self.layout, |number, _| add(self.tallies.get(number)));
        }
        (free_sum, held_sum)
    }
}
