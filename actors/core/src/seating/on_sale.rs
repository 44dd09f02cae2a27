//! Decides which sections are on sale to a channel, and how many tickets each has left.
//!
//! A section is restricted by its time slot and its *batches*, which release a number of places to some channels for a
//! period. No timer starts or ends a batch: each request is checked against the log time.

use std::sync::Arc;

use crate::ids::ChannelId;
use crate::inventory::Trip;
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::roles::{Role, SectionRoles};

/// The channel and time of a request.
#[derive(Clone, Copy, Debug)]
pub struct SaleContext {
    /// `None` stands for any channel.
    pub channel: Option<ChannelId>,
    pub now_ms: u64,
}

/// The number of tickets that can be bought in one section.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Availability {
    pub section: u16,
    pub tickets: u32,
    /// The available places that are held back for the next batch.
    pub later: u32,
    pub is_on_sale: bool,
    /// When this channel's next batch starts, or 0 if there is none.
    pub next_batch_ms: u64,
}

/// The remaining stock of every batch, computed for one command.
pub(super) struct BatchAvailability<'a> {
    /// Says which sections are multi-day passes, add-ons, tables or legs of a trip.
    roles: &'a SectionRoles,
    context: SaleContext,
    /// The sections that are not open, sorted.
    withdrawn: Arc<[u16]>,
    /// One for each batch.
    stocks: Vec<BatchStock>,
    next_deadline_ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct BatchStock {
    /// The number of places that the batch may still sell. Negative if its limit is exceeded.
    places: i64,
    held: u32,
}

/// Half the maximum, so that `count` can add places back without saturating.
const UNLIMITED: BatchStock = BatchStock { places: i64::MAX >> 1, held: 0 };

impl BatchAvailability<'_> {
    /// Returns the largest stock among a section's running batches, and when its next batch starts (0 for never).
    fn status(&self, section: u16) -> (Option<BatchStock>, u64) {
        let SaleContext { channel, now_ms } = self.context;
        if self.withdrawn.binary_search(&section).is_ok() {
            return (None, 0);
        }
        let info = self.roles.info(section);
        let Some(info) = info.filter(|info| info.slot.is_none_or(|slot| now_ms < slot.sold_until_ms)) else {
            return (None, 0);
        };
        if info.batches.is_empty() {
            return (Some(UNLIMITED), 0);
        }
        let all = &self.roles.inventory.batches;
        let batches = info.batches.iter().filter_map(|at| all.get(*at).zip(self.stocks.get(*at)));
        let batches = batches.filter(|(batch, _)| batch.is_for(channel));
        let running = batches.clone().filter(|(batch, _)| batch.is_running(now_ms));
        let starts = batches.map(|(batch, _)| batch.from_ms);
        let next_ms = starts.filter(|from_ms| *from_ms > now_ms).min();
        (running.map(|(_, stock)| *stock).max(), next_ms.unwrap_or(0))
    }

    /// Returns the sections whose batches apply to a ticket: `head`, the section that carries its price, or every leg
    /// of its trip. A pass's days are exempt.
    fn required_sections(&self, head: u16, trip: Option<Trip>) -> Vec<u16> {
        match self.roles.role(head) {
            Role::Leg { .. } => self.roles.sections_of(head, trip),
            _ => vec![head],
        }
    }

    /// Checks that the batches allow `count` more tickets in section `head`, regardless of seat availability.
    pub(super) fn check(&self, head: u16, trip: Option<Trip>, count: u32) -> Result<(), Rejection> {
        let check = |section| match self.status(section) {
            (Some(stock), _) if stock.places >= count.into() => Ok(()),
            // The running batch has too few places, and no later batch follows.
            (Some(BatchStock { places, held }), 0) => Err(Rejection::SoldOut {
                free: places.max(0) as u32,
                held,
                next_deadline_ms: if held > 0 { self.next_deadline_ms } else { 0 },
            }),
            (_, from_ms) => Err(Rejection::SectionNotOnSale { section, from_ms }),
        };
        self.required_sections(head, trip).into_iter().try_for_each(check)
    }

    pub(super) fn deduct(&mut self, runs: &[SeatRun]) {
        self.count(runs, 1);
    }

    /// Deducts places from the batches' stock, or adds them back if `sign` is -1.
    fn count(&mut self, runs: &[SeatRun], sign: i64) {
        for run in runs {
            let info = self.roles.info(run.section);
            let deducted = sign.saturating_mul(run.count.into());
            for batch in info.into_iter().flat_map(|info| &info.batches) {
                if let Some(stock) = self.stocks.get_mut(*batch) {
                    stock.places = stock.places.saturating_sub(deducted);
                }
            }
        }
    }

    /// Checks that sorted places, which are already deducted, are within their batches.
    pub(super) fn check_counted(&self, runs: &[SeatRun]) -> Result<(), Rejection> {
        let (mut heads, trip) = (self.roles.primary_places(runs), self.roles.trip_of(runs));
        // Asking for 0 more tickets checks that the section is on sale and its stock is not negative.
        heads.dedup_by_key(|head| head.section);
        heads.iter().try_for_each(|head| self.check(head.section, trip, 0))
    }
}

impl Seating {
    /// Returns the free, the held and the sold places of a section.
    pub fn tally(&self, roles: &SectionRoles, section: u16) -> [u32; 3] {
        if let Some(general) = self.seats.general(section) {
            return [general.free(), general.held, general.sold];
        }
        let pools = roles.info(section).into_iter().flat_map(|info| &info.pools);
        let tallies = pools.filter_map(|pool| self.seats.tallies.get(*pool));
        tallies.fold([0; 3], |[free, held, sold], [pool_free, pool_held, pool_sold, _]| {
            [free.saturating_add(*pool_free), held.saturating_add(*pool_held), sold.saturating_add(*pool_sold)]
        })
    }

    pub(super) fn batch_availability<'a>(
        &self,
        roles: &'a SectionRoles,
        context: SaleContext,
    ) -> BatchAvailability<'a> {
        let stocks = roles.inventory.batches.iter().map(|batch| {
            // An `up_to` of 0 means no limit. `status` ignores the stock of a batch that is not running.
            if batch.up_to == 0 || !batch.is_running(context.now_ms) {
                return UNLIMITED;
            }
            let mut stock = BatchStock { places: batch.up_to.into(), held: 0 };
            for [_, held, sold] in batch.sections.iter().map(|it| self.tally(roles, *it)) {
                let taken = held.saturating_add(sold);
                stock.places = stock.places.saturating_sub(taken.into());
                stock.held = stock.held.saturating_add(held);
            }
            stock
        });
        BatchAvailability {
            roles,
            context,
            withdrawn: self.withdrawn_sections(),
            stocks: stocks.collect(),
            next_deadline_ms: self.next_deadline_ms().unwrap_or(0),
        }
    }

    /// Checks that the sorted `places` make up whole tickets, and are on sale once `replaced` has been released.
    pub fn check_sellable(
        &self,
        places: &SeatRuns,
        replaced: &[SeatRun],
        context: SaleContext,
    ) -> Result<(), Rejection> {
        self.check_valid_combination(places)?;
        self.check_sections_sell(places, replaced, context)
    }

    /// Works like `check_sellable`, for places whose combination the caller has checked.
    pub fn check_sections_sell(
        &self,
        places: &SeatRuns,
        replaced: &[SeatRun],
        context: SaleContext,
    ) -> Result<(), Rejection> {
        let Some(roles) = &self.roles else {
            return Ok(());
        };
        let mut on_sale = self.batch_availability(roles, context);
        on_sale.count(replaced, -1);
        on_sale.deduct(places.as_slice());
        on_sale.check_counted(places.as_slice())
    }

    /// Returns each section's availability. With a trip, a coach appears only under its first leg, with the seats that
    /// are available on every leg.
    pub fn availability(&self, trip: Option<Trip>, context: SaleContext) -> Vec<Availability> {
        self.availability_of(0..self.seats.layout.sections.len() as u16, trip, context)
    }

    /// Works like `availability` for some sections.
    pub fn availability_of(
        &self,
        sections: impl Iterator<Item = u16>,
        trip: Option<Trip>,
        context: SaleContext,
    ) -> Vec<Availability> {
        let Some(roles) = &self.roles else {
            return Vec::new();
        };
        let on_sale = self.batch_availability(roles, context);
        let is_head = |section: &u16| match (roles.role(*section), trip) {
            (Role::Leg { leg, .. }, Some(trip)) => *leg == trip.from,
            _ => true,
        };
        let for_section = |section: u16| {
            let sections = roles.sections_of(section, trip);
            let free: u32 = if sections.len() > 1 && self.is_seated(section) {
                let plane = self.seats.free_in_all(&sections);
                plane.iter().map(|word| word.count_ones()).sum()
            } else {
                let free = sections.iter().map(|it| self.tally(roles, *it));
                free.map(|[free, ..]| free).min().unwrap_or(0)
            };
            let status = on_sale.required_sections(section, trip).into_iter().map(|it| on_sale.status(it));
            // The most restricted leg limits a trip.
            let (running, next_batch_ms) = status.min().unwrap_or_default();
            let tickets = running.map_or(0, |stock| stock.places.clamp(0, free.into()) as u32);
            Availability {
                section,
                tickets,
                later: if next_batch_ms > 0 { free.saturating_sub(tickets) } else { 0 },
                is_on_sale: running.is_some(),
                next_batch_ms,
            }
        };
        sections.filter(is_head).map(for_section).collect()
    }

    /// Returns the maximum number of tickets that can be sold now, and in future batches. Counts all channels, and
    /// excludes add-ons.
    pub fn tickets_left(&self, now_ms: u64) -> (u32, u32) {
        let [free, ..] = self.seats.totals;
        let Some(roles) = &self.roles else {
            return (free.saturating_sub(self.withdrawn_places()), 0);
        };
        let all = self.availability(None, SaleContext { channel: None, now_ms });
        let counted = all.iter().filter(|it| !roles.is_add_on(it.section));
        counted
            .fold((0_u32, 0_u32), |(now, later), it| (now.saturating_add(it.tickets), later.saturating_add(it.later)))
    }

    /// Returns the number of available places, excluding the sections of passes and add-ons.
    #[inline]
    pub fn available_admissions(&self) -> u32 {
        let [free, ..] = self.seats.totals;
        // `uncounted` is those sections' capacity. If it is 50 and 20 are taken, 30 of the free places are theirs.
        match &self.roles {
            None => free,
            Some(roles) => free.saturating_sub(roles.uncounted.saturating_sub(self.taken_uncounted() as u32)),
        }
    }
}
