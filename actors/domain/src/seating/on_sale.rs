//! The sections that are on sale to a channel at a time, by slots and batches, and how much of them is left.
//!
//! Nothing happens when a batch begins or ends: each hold is judged by the log's time.

use crate::ids::ChannelId;
use crate::inventory::Trip;
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::roles::{Role, Roles};

/// The buyer's side of a hold, as far as slots and batches ask for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Occasion {
    /// `None` stands for any channel.
    pub(crate) channel: Option<ChannelId>,
    pub(crate) now_ms: u64,
}

/// The tickets of one section that can be had.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Availability {
    pub section: u16,
    pub tickets: u32,
    /// The free places that wait for the next batch.
    pub later: u32,
    pub is_on_sale: bool,
    /// The beginning of the next batch for this channel, Unix milliseconds; 0: there is none.
    pub next_batch_ms: u64,
}

/// The batches as one command finds them.
pub(super) struct OnSale<'a> {
    roles: &'a Roles,
    at: Occasion,
    /// One for each batch.
    rests: Vec<Rest>,
    next_deadline_ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rest {
    /// The places that a batch may still sell; negative beyond its end.
    places: i64,
    held: u32,
}

const ENDLESS: Rest = Rest {
    places: i64::MAX >> 1,
    held: 0,
};

impl OnSale<'_> {
    /// Returns the rest of a section's best running batch, if it has one, and when its next one begins.
    fn terms(&self, section: u16) -> (Option<Rest>, u64) {
        let Occasion { channel, now_ms } = self.at;
        let cast = self.roles.cast(section);
        let Some(cast) =
            cast.filter(|cast| cast.slot.is_none_or(|slot| now_ms < slot.sold_until_ms))
        else {
            return (None, 0);
        };
        if cast.batches.is_empty() {
            return (Some(ENDLESS), 0);
        }
        let batches = (cast.batches.iter()).filter_map(|at| {
            self.roles
                .inventory
                .batches
                .get(*at)
                .zip(self.rests.get(*at))
        });
        let batches = batches.filter(|(batch, _)| batch.is_for(channel));
        let running = batches
            .clone()
            .filter(|(batch, _)| batch.is_running(now_ms));
        let coming = batches.map(|(batch, _)| batch.from_ms);
        (
            running.map(|(_, rest)| *rest).max(),
            coming
                .filter(|from_ms| *from_ms > now_ms)
                .min()
                .unwrap_or(0),
        )
    }

    /// Returns the sections whose batches a ticket needs: its own, or all its legs. The days of a pass are not among them.
    fn asked(&self, head: u16, trip: Option<Trip>) -> Vec<u16> {
        match self.roles.role(head) {
            Role::Leg { .. } => self.roles.sections_of(head, trip),
            _ => vec![head],
        }
    }

    /// Checks that so many more tickets with their heads in a section are on sale, whether places are free or not.
    pub(super) fn check(&self, head: u16, trip: Option<Trip>, more: u32) -> Result<(), Rejection> {
        let check = |section| match self.terms(section) {
            (Some(rest), _) if rest.places >= more.into() => Ok(()),
            (Some(Rest { places, held }), 0) => Err(Rejection::SoldOut {
                free: places.max(0) as u32,
                held,
                next_deadline_ms: if held > 0 { self.next_deadline_ms } else { 0 },
            }),
            (_, from_ms) => Err(Rejection::SectionNotOnSale { section, from_ms }),
        };
        self.asked(head, trip).into_iter().try_for_each(check)
    }

    /// Counts places as taken, or with a `sign` of -1 as given up.
    pub(super) fn count(&mut self, runs: &[SeatRun], sign: i64) {
        for run in runs {
            for batch in self
                .roles
                .cast(run.section)
                .into_iter()
                .flat_map(|cast| &cast.batches)
            {
                if let Some(rest) = self.rests.get_mut(*batch) {
                    rest.places = rest
                        .places
                        .saturating_sub(sign.saturating_mul(run.count.into()));
                }
            }
        }
    }

    /// Checks sorted places that are counted already.
    pub(super) fn check_counted(&self, runs: &[SeatRun]) -> Result<(), Rejection> {
        let (mut heads, trip) = (self.roles.heads(runs), self.roles.trip_of(runs));
        heads.dedup_by_key(|head| head.section);
        heads
            .iter()
            .try_for_each(|head| self.check(head.section, trip, 0))
    }
}

impl Seating {
    /// Returns the free, the held and the sold places of a section.
    fn tally(&self, roles: &Roles, section: u16) -> [u32; 3] {
        if let Some(general) = self.seats.general(section) {
            return [general.free(), general.held, general.sold];
        }
        let pools = roles.cast(section).into_iter().flat_map(|cast| &cast.pools);
        let tallies = pools.filter_map(|pool| self.seats.tallies.get(*pool));
        tallies.fold([0; 3], |[free, held, sold], [more, holds, sales, _]| {
            [
                free.saturating_add(*more),
                held.saturating_add(*holds),
                sold.saturating_add(*sales),
            ]
        })
    }

    pub(super) fn on_sale<'a>(&self, roles: &'a Roles, at: Occasion) -> OnSale<'a> {
        let rests = roles.inventory.batches.iter().map(|batch| {
            if batch.up_to == 0 || !batch.is_running(at.now_ms) {
                return ENDLESS;
            }
            let mut rest = Rest {
                places: batch.up_to.into(),
                held: 0,
            };
            for [_, held, sold] in batch.sections.iter().map(|one| self.tally(roles, *one)) {
                rest.places = rest.places.saturating_sub(held.saturating_add(sold).into());
                rest.held = rest.held.saturating_add(held);
            }
            rest
        });
        OnSale {
            roles,
            at,
            rests: rests.collect(),
            next_deadline_ms: self.next_deadline_ms().unwrap_or(0),
        }
    }

    /// Checks sorted places that a caller has named one by one: they make whole tickets, and these are on sale once the
    /// places in `instead` are given up.
    pub(crate) fn check_sellable(
        &self,
        places: &SeatRuns,
        instead: &[SeatRun],
        at: Occasion,
    ) -> Result<(), Rejection> {
        let Some(roles) = &self.roles else {
            return Ok(());
        };
        self.check_whole(places)?;
        let mut on_sale = self.on_sale(roles, at);
        on_sale.count(instead, -1);
        on_sale.count(places.as_slice(), 1);
        on_sale.check_counted(places.as_slice())
    }

    /// Returns what each section has for a buyer. With a trip, only a coach's first leg is there, with the seats that are
    /// free throughout.
    pub(crate) fn availability(&self, trip: Option<Trip>, at: Occasion) -> Vec<Availability> {
        let Some(roles) = &self.roles else {
            return Vec::new();
        };
        let on_sale = self.on_sale(roles, at);
        let is_head = |section: &u16| match (roles.role(*section), trip) {
            (Role::Leg { leg, .. }, Some(trip)) => *leg == trip.from,
            _ => true,
        };
        let of_section = |section: u16| {
            let sections = roles.sections_of(section, trip);
            let free: u32 = if sections.len() > 1 && self.is_seated(section) {
                let plane = self.seats.free_in_all(&sections);
                plane.iter().map(|word| word.count_ones()).sum()
            } else {
                let free = sections.iter().map(|one| self.tally(roles, *one));
                free.map(|[free, ..]| free).min().unwrap_or(0)
            };
            let terms = on_sale
                .asked(section, trip)
                .into_iter()
                .map(|one| on_sale.terms(one));
            let (running, next_batch_ms) = terms.min().unwrap_or_default();
            let tickets = running.map_or(0, |rest| rest.places.clamp(0, free.into()) as u32);
            Availability {
                section,
                tickets,
                later: if next_batch_ms > 0 {
                    free.saturating_sub(tickets)
                } else {
                    0
                },
                is_on_sale: running.is_some(),
                next_batch_ms,
            }
        };
        let sections = 0..self.seats.layout.sections.len() as u16;
        sections.filter(is_head).map(of_section).collect()
    }

    /// Returns the most tickets that could be sold now, and in batches to come; to all channels together and without
    /// additions.
    pub(crate) fn tickets_left(&self, now_ms: u64) -> (u32, u32) {
        let [free, ..] = self.seats.totals;
        let Some(roles) = &self.roles else {
            return (free, 0);
        };
        let channel = None;
        let all = self.availability(None, Occasion { channel, now_ms });
        let counted = all.iter().filter(|one| !roles.is_addition(one.section));
        counted.fold((0_u32, 0_u32), |(now, later), one| {
            (
                now.saturating_add(one.tickets),
                later.saturating_add(one.later),
            )
        })
    }

    /// Returns the free places, without those of passes' own sections and of additions.
    #[inline]
    pub(crate) fn free_to_admit(&self) -> u32 {
        let [free, ..] = self.seats.totals;
        match &self.roles {
            None => free,
            Some(roles) => free.saturating_sub(
                roles
                    .uncounted
                    .saturating_sub(self.taken_uncounted() as u32),
            ),
        }
    }
}
