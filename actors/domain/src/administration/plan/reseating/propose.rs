//! Chooses new places, when an event moves to another hall, for the tickets that staff have not assigned.
//!
//! Wheelchair users and their companions go first. The others fill the gaps of their category from the front, in the
//! order in which they sat. A group that fits nowhere gets a better category, and only then is it halved. Gaps only
//! shrink, so the search for each group size continues where it last ended, and the work is nearly linear.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use onsale_core::ids::SeatRef;

use super::Party;
use super::hall::{COMPANION, Class, Hall, STANDING, Spot, WHEELCHAIR, squared_distance};

/// How many *anchors* of one class are tried. An anchor is a wheelchair place around which a party is seated.
const ANCHORS_MAX: usize = 16;
/// How many seats before and after a wheelchair place are searched for companions.
const REACH: usize = 100;

#[derive(Clone, Copy, PartialEq)]
enum Strategy {
    FrontFirst,
    /// Packs a nearly full hall more tightly.
    LargestFirst,
    /// Suits a hall with the same layout.
    SameSeats,
}

#[derive(Clone, Copy, PartialEq)]
enum Quality {
    EqualOrBetter,
    Any,
}

/// Returns the parties with the best places that any strategy finds.
pub(super) fn place(hall: &Hall<'_>, parties: Vec<Party>, allows_worse: bool) -> Vec<Party> {
    let mut best = None;
    for strategy in [Strategy::FrontFirst, Strategy::LargestFirst, Strategy::SameSeats] {
        let mut attempt = Attempt {
            hall: hall.clone(),
            parties: parties.clone(),
            strategy,
            gaps: Vec::new(),
            pools: BTreeMap::new(),
        };
        attempt.run(allows_worse);
        let count = |test: fn(&&Party) -> bool| attempt.parties.iter().filter(test).count();
        // Arrays compare in order, so an obstacle outweighs any worse places, and those outweigh any splits.
        let flaws = [
            count(|it| it.obstacle.is_some()),
            count(|it| it.tickets.iter().any(|ticket| ticket.is_worse)),
            count(|it| it.is_split),
        ];
        if best.as_ref().is_none_or(|(fewest, _)| flaws < *fewest) {
            best = Some((flaws, attempt.parties));
        }
        if flaws == [0; 3] {
            break;
        }
    }
    best.map_or(parties, |(_, placed)| placed)
}

struct Attempt<'a> {
    hall: Hall<'a>,
    parties: Vec<Party>,
    strategy: Strategy,
    /// The first spot and the number of places of each run of available places.
    gaps: Vec<(usize, usize)>,
    /// The gaps of each class, in the whole hall and in each section.
    pools: BTreeMap<(Option<u16>, Class), Pool>,
}

#[derive(Default)]
struct Pool {
    gaps: Vec<usize>,
    /// For each group size, how many of the gaps are known to be too small.
    skipped: BTreeMap<usize, usize>,
}

/// Tickets of one party that belong side by side.
struct Group {
    party: usize,
    tickets: Vec<usize>,
    need: Class,
    from: Spot,
}

impl Attempt<'_> {
    fn run(&mut self, allows_worse: bool) {
        if self.strategy == Strategy::SameSeats {
            self.keep_seats();
        }
        self.place_wheelchairs(Quality::EqualOrBetter);
        if allows_worse {
            self.place_wheelchairs(Quality::Any);
        }
        self.find_gaps();
        let (by_traits, mixed_traits) = (true, false);
        let mut groups = self.groups(mixed_traits);
        // Try each group's own class: first in the section that replaces its old one, then anywhere.
        groups.retain(|group| match self.hall.successors.get(&group.from.place.section).copied() {
            Some(section) => self.fill((Some(section), group.need), group.party, &group.tickets).is_none(),
            None => true,
        });
        groups.retain(|group| self.fill((None, group.need), group.party, &group.tickets).is_none());
        self.overflow(&groups, Quality::EqualOrBetter);
        self.overflow(&self.groups(by_traits), Quality::EqualOrBetter);
        if allows_worse {
            self.overflow(&self.groups(mixed_traits), Quality::Any);
        }
        for party in &mut self.parties {
            self.hall.judge(party);
        }
    }

    fn give(&mut self, party: usize, ticket: usize, spot: usize) {
        if let Some(ticket) = self.parties.get_mut(party).and_then(|it| it.tickets.get_mut(ticket)) {
            ticket.to = self.hall.take(spot);
        }
    }

    fn keep_seats(&mut self) {
        for ticket in self.parties.iter_mut().flat_map(|it| &mut it.tickets).filter(|it| it.to.is_none()) {
            let section = self.hall.successors.get(&ticket.from.section).copied();
            let same = section.map(|section| SeatRef { section, ..ticket.from });
            let same = same.filter(|it| self.hall.spot(*it).class == self.hall.need(ticket));
            ticket.to = same.and_then(|it| self.hall.index(it)).and_then(|at| self.hall.take(at));
        }
    }

    fn place_wheelchairs(&mut self, quality: Quality) {
        let mut anchors: BTreeMap<Class, BTreeSet<usize>> = BTreeMap::new();
        for (at, spot) in self.hall.spots.iter().enumerate() {
            if spot.free > 0 && spot.class.has(WHEELCHAIR) {
                anchors.entry(spot.class).or_default().insert(at);
            }
        }
        // Each entry is a party's tickets in one section, with the wheelchair users first.
        let mut groups = Vec::new();
        for (at, party) in self.parties.iter().enumerate() {
            let open = || party.tickets.iter().enumerate().filter(|(_, it)| it.to.is_none());
            let wheelchairs = open().filter(|(_, it)| it.is_wheelchair);
            for section in BTreeSet::from_iter(wheelchairs.map(|(_, it)| it.bought.section)) {
                let members = open().filter(|(_, it)| it.bought.section == section);
                let mut members = Vec::from_iter(members.map(|(at, it)| (at, self.hall.need(it))));
                members.sort_by_key(|(_, need)| (!need.has(WHEELCHAIR), !need.has(COMPANION)));
                groups.push((at, members));
            }
        }
        groups.sort_by_key(|(_, members)| Reverse((members.first().map(|(_, need)| need.grade), members.len())));
        for (party, mut members) in groups {
            while let Some((_, need)) = members.first().copied().filter(|(_, need)| need.has(WHEELCHAIR)) {
                let classes = ranked(anchors.keys().copied(), need, quality);
                let candidates = classes.iter().filter_map(|it| anchors.get(it));
                let choices = candidates
                    .flat_map(|spots| spots.iter().take(ANCHORS_MAX))
                    .filter_map(|anchor| self.around(*anchor, &members, quality));
                let Some((_, chosen)) = choices.min_by_key(|(beside, all)| Reverse((all.len(), *beside))) else {
                    break;
                };
                for (spot, ticket) in chosen {
                    self.give(party, ticket, spot);
                    members.retain(|(member, _)| *member != ticket);
                    if let Some(spots) = self.hall.spots.get(spot).and_then(|it| anchors.get_mut(&it.class)) {
                        spots.remove(&spot);
                    }
                }
            }
        }
    }

    /// Seats the first member at `anchor`, and the others as near as possible. Returns how many are beside it, and the
    /// ticket for each chosen spot.
    fn around(
        &self,
        anchor: usize,
        members: &[(usize, Class)],
        quality: Quality,
    ) -> Option<(usize, BTreeMap<usize, usize>)> {
        let (centre, ((first, _), others)) = (self.hall.spots.get(anchor)?, members.split_first()?);
        let (mut chosen, mut low, mut high) = (BTreeMap::from([(anchor, *first)]), anchor, anchor);
        let table = centre.class.table;
        // Each wheelchair user may take one companion seat.
        let wheelchairs = members.iter().filter(|(_, need)| need.has(WHEELCHAIR)).count();
        for (position, (ticket, mut need)) in (1..REACH).zip(others.iter().copied()) {
            if position < wheelchairs.saturating_mul(2) {
                need.traits |= COMPANION;
            }
            let near = (anchor.saturating_sub(REACH)..anchor.saturating_add(REACH)).filter_map(|at| {
                let spot = self.hall.spots.get(at)?;
                let is_beside = spot.stretch == centre.stretch && (at.abs_diff(low) == 1 || at.abs_diff(high) == 1);
                let is_usable = spot.free > 0
                    && spot.place.section == centre.place.section
                    && (is_beside || table == 0)
                    && suits(spot.class, need, quality)
                    && !chosen.contains_key(&at);
                let distance = squared_distance(spot.point, centre.point);
                is_usable.then_some((!is_beside, !spot.class.has(COMPANION), distance, at))
            });
            if let Some((is_apart, _, _, at)) = near.min() {
                chosen.insert(at, ticket);
                if !is_apart {
                    (low, high) = (low.min(at), high.max(at));
                }
            }
        }
        (chosen.len() >= table).then_some((high.abs_diff(low), chosen))
    }

    fn find_gaps(&mut self) {
        let key = |spot: &Spot| (spot.stretch, spot.class, spot.free);
        let runs = self.hall.spots.chunk_by(|a, b| key(a) == key(b));
        let mut runs = Vec::from_iter(runs.filter_map(|run| {
            let first = run.first().filter(|it| it.free > 0)?;
            let places = run.len().saturating_mul(first.free as usize);
            Some((first, (self.hall.index(first.place)?, places)))
        }));
        runs.sort_by_key(|(first, _)| first.depth);
        for (first, gap) in runs {
            for section in [None, Some(first.place.section)] {
                self.pools.entry((section, first.class)).or_default().gaps.push(self.gaps.len());
            }
            self.gaps.push(gap);
        }
    }

    /// Groups the tickets that have no place yet, best category first. Unless `by_traits` is set, a seat with a
    /// restricted view, for example, stays with its neighbours and gets a place that suits them all.
    fn groups(&self, by_traits: bool) -> Vec<Group> {
        let mut groups = Vec::new();
        for (party, Party { tickets, .. }) in self.parties.iter().enumerate() {
            let mut own = BTreeMap::new();
            for (at, ticket) in tickets.iter().enumerate().filter(|(_, it)| it.to.is_none() && !it.is_wheelchair) {
                let (need, from) = (self.hall.need(ticket), self.hall.spot(ticket.from));
                let traits = if by_traits { need.traits } else { 0 };
                let table = (need.table > 0).then_some(from.stretch);
                let key = (ticket.bought.section, table, Class { traits, ..need });
                let group = own.entry(key).or_insert(Group { party, tickets: Vec::new(), need, from });
                group.need.traits &= need.traits;
                group.tickets.push(at);
            }
            groups.extend(own.into_values());
        }
        groups.sort_by_key(|Group { need, from, tickets, .. }| {
            let size = (self.strategy == Strategy::LargestFirst).then_some(Reverse(tickets.len()));
            (Reverse(need.grade), need.traits, *need, size, from.depth, from.place)
        });
        groups
    }

    /// Puts tickets into the first gap of a pool that is large enough. A table must fit them exactly.
    fn fill(&mut self, pool: (Option<u16>, Class), party: usize, tickets: &[usize]) -> Option<()> {
        let (class, size) = (pool.1, tickets.len());
        let pool = self.pools.get_mut(&pool).filter(|_| [0, size].contains(&class.table))?;
        let skipped = pool.skipped.entry(size).or_default();
        while self.gaps.get(*pool.gaps.get(*skipped)?)?.1 < size {
            *skipped = skipped.saturating_add(1);
        }
        let gap = *pool.gaps.get(*skipped)?;
        let (mut spot, places) = *self.gaps.get(gap)?;
        for ticket in tickets {
            self.give(party, *ticket, spot);
            spot = spot.saturating_add((!class.has(STANDING)).into());
        }
        *self.gaps.get_mut(gap)? = (spot, places.saturating_sub(size));
        Some(())
    }

    /// Places groups in any class that suits them, halving those that fit nowhere.
    fn overflow(&mut self, groups: &[Group], quality: Quality) {
        for alike in groups.chunk_by(|a, b| a.need == b.need) {
            let need = alike.first().map(|it| it.need).unwrap_or_default();
            let classes = self.pools.keys().take_while(|(section, _)| section.is_none()).map(|(_, class)| *class);
            let classes = ranked(classes, need, quality);
            let mut pieces = Vec::from_iter(alike.iter().map(|it| (it.party, it.tickets.as_slice())));
            while !pieces.is_empty() {
                for (party, tickets) in core::mem::take(&mut pieces) {
                    let placed = classes.iter().find_map(|class| self.fill((None, *class), party, tickets));
                    if placed.is_none() && tickets.len() > 1 {
                        pieces.extend(tickets.chunks(tickets.len().div_ceil(2)).map(|half| (party, half)));
                    }
                }
            }
        }
    }
}

fn suits(offer: Class, need: Class, quality: Quality) -> bool {
    offer.entry == need.entry
        && offer.has(WHEELCHAIR) == need.has(WHEELCHAIR)
        && (need.has(WHEELCHAIR) || !offer.has(COMPANION & !need.traits))
        && (quality == Quality::Any || !offer.is_worse_than(need))
}

/// Returns the classes that suit a need, the most similar first.
fn ranked(classes: impl Iterator<Item = Class>, need: Class, quality: Quality) -> Vec<Class> {
    let mut classes = Vec::from_iter(classes.filter(|it| suits(*it, need, quality)));
    classes.sort_by_key(|it| {
        (it.is_worse_than(need), it.traits ^ need.traits, it.grade.abs_diff(need.grade), it.category != need.category)
    });
    classes
}
