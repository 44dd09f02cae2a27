//! One queue of the waiting room. A visitor's *rank* is their arrival order in the lane, and their *place* is their
//! admission order. The two differ only for the lobby, which is shuffled.
//!
//! A party is skipped while too few tickets are left for all of it. It stays ahead of everyone who was behind it, and
//! is admitted as soon as there are enough.

use std::collections::{BTreeMap, VecDeque};

use crate::bugs::{Bug, planted};
use crate::waiting_room::LaneRules;
use crate::waiting_room::members::Members;
use crate::waiting_room::permutation::Permutation;
use crate::waiting_room::position_set::PositionSet;
use crate::waiting_room::shuffle::Seed;
use crate::waiting_room::visitors::Visitors;

/// The next visitor to admit from a lane.
#[derive(Clone, Copy, Debug)]
pub(super) struct Next {
    place: u32,
    /// The visitor's arrival order across all lanes.
    pub(super) number: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LaneProgress {
    /// The first place whose turn has not come.
    pub head: u32,
    pub waiting: u32,
    pub lobby_len: u32,
    pub weight: u32,
}

#[derive(Clone, Debug)]
pub(super) struct Lane {
    weight: i64,
    /// The lane's balance in the weighted round robin of `WaitingRoom::next`.
    credit: i64,
    /// Visitors' numbers by rank.
    members: Members,
    /// The number of visitors when the lobby closed. Only these ranks are shuffled.
    closed_len: Option<u32>,
    shuffle: Option<Permutation>,
    /// The first place whose turn has not come.
    cursor: u32,
    /// The places of skipped visitors who are still waiting, by party size and in ascending order.
    skipped: BTreeMap<u8, VecDeque<u32>>,
    /// The visitors who left or were removed while waiting: by rank before the shuffle, and by place after it.
    dropped: PositionSet,
    waiting: u32,
}

impl Lane {
    pub(super) fn new(rules: LaneRules) -> Lane {
        Lane {
            weight: i64::from(rules.weight),
            credit: 0,
            members: Members::default(),
            closed_len: None,
            shuffle: None,
            cursor: 0,
            skipped: BTreeMap::new(),
            dropped: PositionSet::default(),
            waiting: 0,
        }
    }

    pub(super) fn set_weight(&mut self, weight: u32) {
        self.weight = i64::from(weight);
    }

    pub(super) fn waiting(&self) -> u32 {
        self.waiting
    }

    pub(super) fn progress(&self) -> LaneProgress {
        LaneProgress {
            head: self.cursor,
            waiting: self.waiting,
            lobby_len: self.lobby_len(),
            weight: self.weight as u32,
        }
    }

    pub(super) fn rank(&self, number: u32) -> u32 {
        self.members.rank(number)
    }

    pub(super) fn credit(&self) -> i64 {
        self.credit
    }

    pub(super) fn set_credit(&mut self, credit: i64) {
        self.credit = credit;
    }

    /// Adds the weight to the credit; returns the weight.
    pub(super) fn accrue_credit(&mut self) -> i64 {
        self.credit = self.credit.saturating_add(self.weight);
        self.weight
    }

    pub(super) fn charge_credit(&mut self, total_weight: i64) {
        self.credit = self.credit.saturating_sub(total_weight);
        if self.waiting <= 1 {
            // The lane is about to be empty, so its next visitor starts without debt or savings.
            self.credit = 0;
        }
    }

    pub(super) fn add(&mut self, number: u32) {
        self.members.add(number);
        self.waiting = self.waiting.saturating_add(1);
    }

    /// Removes a waiting visitor.
    pub(super) fn drop_out(&mut self, number: u32) {
        let rank = self.members.rank(number);
        let at = self.shuffle.map_or(rank, |shuffle| shuffle.place(rank));
        self.dropped.insert(at);
        self.waiting = self.waiting.saturating_sub(1);
        if at < self.cursor {
            self.remove_skipped(at);
        }
    }

    fn remove_skipped(&mut self, place: u32) {
        for places in self.skipped.values_mut() {
            if let Ok(at) = places.binary_search(&place) {
                places.remove(at);
            }
        }
        self.skipped.retain(|_, places| !places.is_empty());
    }

    /// Fixes the set of visitors to shuffle. Later ones queue behind them.
    pub(super) fn close_lobby(&mut self) {
        self.closed_len = Some(self.members.len());
    }

    pub(super) fn shuffle(&mut self, seed: &Seed, lane: u8) {
        let len = self.lobby_len();
        let permutation = Permutation::new(seed.key(lane, len), len);
        let mut dropped = PositionSet::default();
        for rank in self.dropped.iter() {
            dropped.insert(permutation.place(rank));
        }
        self.dropped = dropped;
        self.shuffle = Some(permutation);
    }

    pub(super) fn lobby_len(&self) -> u32 {
        self.closed_len.unwrap_or(self.members.len())
    }

    /// Returns a visitor's place, or `None` before the shuffle.
    pub(super) fn place(&self, number: u32) -> Option<u32> {
        Some(self.shuffle?.place(self.members.rank(number)))
    }

    /// Counts the visitors who are waiting ahead of `place`.
    pub(super) fn ahead_of(&self, place: u32) -> u32 {
        let skipped: usize =
            self.skipped.values().map(|places| places.partition_point(|skipped| *skipped < place)).sum();
        // With the cursor at 10, place 15 has 5 ahead. If 2 of them left and 1 skipped party still waits, it has 4.
        place
            .saturating_sub(self.cursor)
            .saturating_sub(self.dropped.count_in(self.cursor, place))
            .saturating_add(skipped as u32)
    }

    /// Returns the places of the next `limit` waiting visitors from `first` on, each with the visitor's number.
    pub(super) fn waiting_from(&self, first: u32, limit: usize) -> impl Iterator<Item = (u32, u32)> {
        let later = |places: &VecDeque<u32>| {
            Vec::from_iter(places.range(places.partition_point(|place| *place < first)..).take(limit).copied())
        };
        let mut skipped = Vec::from_iter(self.skipped.values().flat_map(later));
        skipped.sort_unstable();
        let unreached =
            (self.cursor.max(first)..self.members.len()).filter(move |place| !self.dropped.contains(*place));
        let places = skipped.into_iter().chain(unreached).take(limit);
        places.map_while(move |place| Some((place, self.members.number(self.shuffle?.rank(place))?)))
    }

    /// Estimates how many visitors this lane admits before one in `other` who has `ahead` people in front of them.
    pub(super) fn admitted_before(&self, other: &Lane, ahead: u32) -> u32 {
        // The visitor is admitted after `ahead + 1/2` turns of `other`, because turns are spread evenly. Meanwhile,
        // this lane gets turns in the ratio of the two weights.
        // With 10 ahead and twice the weight of `other`, this lane admits 10.5 * 2 = 21.
        let half_turns = u64::from(ahead).saturating_mul(2).saturating_add(1);
        let turns = half_turns
            .saturating_mul(self.weight.unsigned_abs())
            .checked_div(other.weight.unsigned_abs().saturating_mul(2));
        turns.and_then(|turns| u32::try_from(turns).ok()).unwrap_or(u32::MAX).min(self.waiting)
    }

    /// Replays an admission during a restore. Returns `false` if it is out of order, unless the visitor had been
    /// skipped.
    pub(super) fn restore_admission(&mut self, number: u32, was_skipped: bool) -> bool {
        match self.place(number) {
            Some(place) if place >= self.cursor => {
                self.cursor = place.saturating_add(1);
                true
            }
            Some(_) => was_skipped,
            None => false,
        }
    }

    /// Restores a skipped visitor who is still waiting. Call this after replaying all admissions. Returns `false` if
    /// the lobby has not been shuffled.
    pub(super) fn restore_skipped(&mut self, number: u32, party: u8) -> bool {
        let Some(place) = self.place(number) else {
            return false;
        };
        let places = self.skipped.entry(party).or_default();
        places.push_back(place);
        self.cursor = self.cursor.max(place.saturating_add(1));
        true
    }

    /// Returns whether the cursor has moved past this visitor.
    pub(super) fn is_before_cursor(&self, number: u32) -> bool {
        self.place(number).is_some_and(|place| place < self.cursor)
    }

    /// Recomputes the derived state at the end of a restore.
    pub(super) fn recount(&mut self) {
        for places in self.skipped.values_mut() {
            places.make_contiguous().sort_unstable();
        }
        let len = self.members.len();
        self.waiting = self.ahead_of(len);
        // `planted` is true only when a mutation test switches on that deliberate bug.
        if planted(Bug::PlacesRepeated) {
            let waits = |place| place >= self.cursor && !self.dropped.contains(place);
            let behind = (self.lobby_len()..len).rev().take_while(|at| !waits(*at));
            self.members.remove_last(behind.count() as u32);
        }
    }

    /// Returns whether the remaining tickets might admit a visitor. Parties beyond the cursor are assumed to fit.
    pub(super) fn may_admit(&self, tickets_left: u32) -> bool {
        self.cursor < self.members.len() || self.first_skipped(tickets_left).is_some()
    }

    /// Returns the earliest skipped place whose party fits in the remaining tickets.
    fn first_skipped(&self, tickets_left: u32) -> Option<u32> {
        let tickets_left = u8::try_from(tickets_left).unwrap_or(u8::MAX);
        let fits = self.skipped.range(..=tickets_left);
        fits.filter_map(|(_, places)| places.front()).min().copied()
    }

    /// Finds the first visitor whose party fits in the remaining tickets. Each larger party on the way is skipped and
    /// uses up one of `skips`.
    pub(super) fn find_next(&mut self, tickets_left: u32, visitors: &mut Visitors, skips: &mut u32) -> Option<Next> {
        let shuffle = self.shuffle?;
        // Skipped visitors take priority over everyone beyond the cursor.
        if let Some(place) = self.first_skipped(tickets_left) {
            let number = self.members.number(shuffle.rank(place))?;
            return Some(Next { place, number });
        }
        while self.cursor < self.members.len() {
            let place = self.cursor;
            if !self.dropped.contains(place) {
                let number = self.members.number(shuffle.rank(place))?;
                let party = visitors.get(number)?.party;
                let fits = u32::from(party) <= tickets_left;
                if fits && !(planted(Bug::PassedOverNeedlessly) && u32::from(party) == tickets_left) {
                    return Some(Next { place, number });
                }
                // Stop when the budget is spent, to bound the command's run time. The next call resumes at the cursor.
                *skips = skips.checked_sub(1)?;
                if !planted(Bug::PassedOverUnrecorded) {
                    visitors.set_skipped_with(number, tickets_left as u8);
                }
                self.skipped.entry(party).or_default().push_back(place);
            }
            self.cursor = self.cursor.saturating_add(1);
        }
        None
    }

    /// Removes the visitor that `find_next` returned.
    pub(super) fn take(&mut self, next: Next) {
        if next.place < self.cursor {
            self.remove_skipped(next.place);
        } else {
            self.cursor = next.place.saturating_add(1);
        }
        self.waiting = self.waiting.saturating_sub(1);
    }
}
