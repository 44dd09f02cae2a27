//! Seating: which seats are available, held, sold or blocked, who has them and until when, and the limits per buyer and
//! channel. It knows nothing of money, sale phases or idempotency keys.
//!
//! A check returns a value that only it can construct, and the change that follows consumes it. A command can therefore
//! check several parts before it changes any. The command, not this module, emits the changes.

mod best_available;
mod blocked;
mod buyer;
mod change;
mod deadlines;
mod ended;
mod holds;
mod house;
mod image;
mod invariants;
mod limits;
mod on_sale;
mod pick;
mod purposes;
mod restore;
mod revision;
mod roles;
mod runs;
mod seats;
mod sold;
mod supply;
#[cfg(test)]
// The lint protects production code; tests may panic.
#[allow(clippy::expect_used)]
mod tests;
mod tickets;

use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) use buyer::Buyer;
use deadlines::Deadlines;
use ended::EndedHolds;
pub use ended::{ENDED_MAX, EndedHold, Ending};
pub use holds::{CheckedHold, HoldEntry};
pub use image::SeatingImage;
use limits::Usage;
pub use on_sale::{Availability, SaleContext};
use pick::Scratch;
pub use pick::composed::PickedTickets;
pub use pick::{ClosedCategories, Picked, Terms};
use purposes::Purposes;
pub use purposes::{OCCUPIED, Purpose};
pub use revision::{Owner, RevisedSeating, without};
use roles::SectionRoles;
use seats::Seats;
pub use seats::planes::SectionPlanes;
pub(crate) use sold::SoldNumber;
pub use sold::SoldSeats;
pub use supply::{ChannelLimits, Supply};
pub use tickets::LimitUsage;

use crate::bounds::FIRST_LEVEL;
use crate::change::SeatState;
use crate::collections::prefetch::CacheLines;
use crate::collections::{ChunkedVec, IdTable};
use crate::features::Feature;
use crate::ids::{BuyerId, ChannelId, HoldId, PartnerId, SeatRef};
use crate::rejection::Rejection;
use crate::rules::SaleRules;
use crate::venue::{Venue, VenueError};

#[derive(Clone, Debug)]
pub struct Seating {
    hash_seed: u64,
    level: u32,
    rules: SaleRules,
    /// Each section's role in passes, trips, tables and add-ons, or `None` if the event has none of these.
    roles: Option<Arc<SectionRoles>>,
    seats: Seats,
    holds: IdTable<HoldEntry>,
    deadlines: Deadlines,
    /// In order of sale, because individual entries are never removed.
    sold: ChunkedVec<SoldSeats>,
    /// The number of sold places beyond each ticket's first, such as the later legs of a trip. Derived.
    sold_extra: u32,
    /// Standing places that count as sold without an order. Derived from `AfterSaleRecord::occupied`.
    occupied: Vec<crate::outcome::SeatRun>,
    /// Seat counts per buyer and channel. Derived, so snapshots omit them.
    usage: Usage,
    /// Buyers are counted even without a `buyer_limit`, because a fair waiting room limits them. Derived.
    limits_visitors: bool,
    ended: EndedHolds,
    purposes: Purposes,
    /// House seats that are currently held or sold. Derived.
    lent: BTreeSet<SeatRef>,
    /// Derived from the plan's state.
    withdrawn: Box<revision::Withdrawn>,
    /// Reusable buffers for `pick`, which are empty between commands.
    scratch: Scratch,
}

impl Seating {
    /// Creates the seating with all seats available.
    pub fn new(venue: &Venue, rules: SaleRules, hash_seed: u64) -> Result<Seating, VenueError> {
        let seating = Seating {
            hash_seed,
            level: FIRST_LEVEL,
            usage: Usage::new(hash_seed, &rules, FIRST_LEVEL),
            limits_visitors: false,
            rules,
            roles: None,
            seats: Seats::new(venue)?,
            holds: IdTable::new(hash_seed),
            deadlines: Deadlines::default(),
            sold: ChunkedVec::default(),
            sold_extra: 0,
            occupied: Vec::new(),
            ended: EndedHolds::default(),
            purposes: Purposes::default(),
            lent: BTreeSet::new(),
            withdrawn: Box::default(),
            scratch: Scratch::default(),
        };
        match seating.check_rules(&seating.rules) {
            Ok(()) => Ok(seating),
            Err(_) => Err(VenueError::RulesInvalid),
        }
    }

    /// Prefetches the data that most commands need into the CPU cache.
    #[inline]
    pub fn prefetch(&self) {
        self.seats.prefetch();
        self.holds.prefetch();
        self.deadlines.prefetch();
        self.usage.prefetch();
        self.ended.prefetch();
    }

    #[inline]
    pub fn prefetch_hold<'a>(&'a self, hold: HoldId, lines: &mut CacheLines<'a>) {
        self.holds.prefetch_id(hold.0, lines);
    }

    #[inline]
    pub fn prefetch_new_holds(&self, count: usize) {
        self.holds.prefetch_vacant(count);
    }

    #[inline]
    pub fn prefetch_seats(&self, seats: &[SeatRef]) {
        // Prefetch only scattered seats. Best available fills one section at a time, so those rows are already cached.
        if seats.windows(2).any(|pair| matches!(pair, [a, b] if a.section != b.section)) {
            self.seats.prefetch_seats(seats);
        }
    }

    #[inline]
    pub fn prefetch_buyer<'a>(&'a self, partner: PartnerId, buyer: BuyerId, lines: &mut CacheLines<'a>) {
        self.usage.prefetch_buyer(partner, buyer, lines);
    }

    pub fn raise_level(&mut self, level: u32) {
        if level != self.level {
            self.level = level;
            self.ended.is_ordered = Feature::LatestHoldEnding.is_active_at(level);
            self.recount_usage();
        }
    }

    #[inline]
    pub fn rules(&self) -> &SaleRules {
        &self.rules
    }

    pub fn seats_total(&self) -> u32 {
        self.seats.layout.seats_total
    }

    pub fn seats_in(&self, state: SeatState) -> u32 {
        self.seats.totals.get(state as usize).copied().unwrap_or(0)
    }

    /// Returns whether a section has seats rather than standing places.
    pub fn is_seated(&self, section: u16) -> bool {
        self.seats.general(section).is_none()
    }

    pub fn planes(&self, section: u16) -> Option<SectionPlanes> {
        self.seats.planes(section)
    }

    /// Counts the available seats whose neighbours are all taken.
    pub fn orphan_seats(&self) -> u32 {
        self.seats.orphans()
    }

    /// Returns whether seats are reserved for a hold that does not exist yet. A panic at that point leaves the seat map
    /// inconsistent.
    #[inline]
    pub fn is_picking(&self) -> bool {
        self.scratch.reserved > 0
    }

    pub fn channel_seats(&self) -> &[(ChannelId, u32)] {
        self.usage.by_channel()
    }

    pub fn channel_used(&self, channel: ChannelId) -> u32 {
        self.usage.of_channel(channel)
    }

    /// Counts the places that holds and orders claim beyond those marked as taken, and standing places above capacity.
    pub fn oversold_seats(&self) -> u64 {
        let taken = |state| u64::from(self.seats_in(state));
        let taken = taken(SeatState::Held).saturating_add(taken(SeatState::Sold));
        let double_booked = self.usage.total().saturating_sub(taken.saturating_sub(self.taken_uncounted()));
        let over_capacity = self.seats.generals.iter().map(|general| {
            let taken = u64::from(general.held).saturating_add(general.sold.into());
            taken.saturating_sub(general.capacity.into())
        });
        over_capacity.fold(double_booked, u64::saturating_add)
    }

    /// Checks that the rules are consistent, and that the seats reserved for channels fit in the venue.
    pub fn check_rules(&self, rules: &SaleRules) -> Result<(), Rejection> {
        let floors = rules.channels.iter().map(|it| u64::from(it.floor));
        let reserved = floors.fold(0, u64::saturating_add);
        let valid = rules.hold_ttl_ms > 0
            && rules.hold_ttl_ms <= rules.hold_lifetime_max_ms
            && rules.hold_seats_max > 0
            && rules.channels.is_sorted_by(|a, b| a.channel < b.channel)
            && rules
                .channels
                .iter()
                .all(|channel| channel.floor <= channel.cap && channel.hold_ttl_ms <= rules.hold_lifetime_max_ms)
            && reserved <= u64::from(self.seats_total().saturating_sub(self.retired_count()));
        if valid { Ok(()) } else { Err(Rejection::RulesInvalid) }
    }

    pub fn set_rules(&mut self, rules: &SaleRules) {
        self.rules = rules.clone();
        self.recount_usage();
    }
}
