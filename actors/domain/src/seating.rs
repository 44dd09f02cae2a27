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
mod roles;
mod runs;
mod seats;
mod sold;
mod supply;
mod tickets;

pub(crate) use buyer::Buyer;
pub(crate) use ended::ENDED_MAX;
pub use ended::{EndedHold, Ending};
pub(crate) use image::SeatingImage;
pub use on_sale::Availability;
pub(crate) use on_sale::Occasion;
pub(crate) use pick::{Closed, Composed, Picked, Terms};
pub use purposes::Purpose;
pub use seats::SectionPlanes;
pub(crate) use sold::{Sold, SoldNumber};
pub use supply::{ChannelLimits, Supply};
pub(crate) use tickets::Weight;

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::bounds::FIRST_LEVEL;
use crate::change::SeatState;
use crate::features::Feature;
use crate::id_table::IdTable;
use crate::ids::{BuyerId, ChannelId, HoldId, PartnerId, SeatRef};
use crate::pieces::Pieces;
use crate::rejection::Rejection;
use crate::rules::SaleRules;
use crate::venue::{Venue, VenueFault};
use crate::warm::Lines;
use deadlines::Deadlines;
use ended::Ended;
pub(crate) use holds::{Earmark, KeptHold};
use limits::Usage;
use pick::Scratch;
use purposes::Purposes;
use roles::Roles;
use seats::Seats;

#[derive(Clone, Debug)]
pub(crate) struct Seating {
    hash_seed: u64,
    /// See `Sale::level`.
    level: u32,
    rules: SaleRules,
    /// `None`: the event has no inventory.
    roles: Option<Arc<Roles>>,
    seats: Seats,
    holds: IdTable<KeptHold>,
    deadlines: Deadlines,
    /// Nothing is ever removed singly, so its sequence is the sequence of selling.
    sold: Pieces<Sold>,
    /// The sold places that are no heads of tickets: derived.
    sold_behind: u32,
    /// Standing places that count as sold without an order. Derived from `Case::occupied`.
    occupied: Vec<crate::outcome::SeatRun>,
    /// Sums over holds and what is sold: derived, not exported.
    usage: Usage,
    ended: Ended,
    /// Purposes of blocked seats.
    purposes: Purposes,
    /// The seats with a purpose that are held or sold: derived.
    lent: BTreeSet<SeatRef>,
    /// Buffers that `pick` uses again. They hold nothing between two commands.
    scratch: Scratch,
}

impl Seating {
    /// All seats free.
    pub(crate) fn new(
        venue: &Venue,
        rules: SaleRules,
        hash_seed: u64,
    ) -> Result<Seating, VenueFault> {
        let seating = Seating {
            hash_seed,
            level: FIRST_LEVEL,
            usage: Usage::new(hash_seed, &rules, FIRST_LEVEL),
            rules,
            roles: None,
            seats: Seats::new(venue)?,
            holds: IdTable::new(hash_seed),
            deadlines: Deadlines::default(),
            sold: Pieces::default(),
            sold_behind: 0,
            occupied: Vec::new(),
            ended: Ended::default(),
            purposes: Purposes::default(),
            lent: BTreeSet::new(),
            scratch: Scratch::default(),
        };
        match seating.check_rules(&seating.rules) {
            Ok(()) => Ok(seating),
            Err(_) => Err(VenueFault::RulesInvalid),
        }
    }

    /// See `Sale::warm`.
    pub(crate) fn warm(&self) {
        self.seats.warm();
        self.holds.warm();
        self.deadlines.warm();
        self.usage.warm();
        self.ended.warm();
    }

    /// See `Sale::warm_for`.
    #[inline]
    pub(crate) fn warm_hold<'a>(&'a self, hold: HoldId, lines: &mut Lines<'a>) {
        self.holds.warm_id(hold.0, lines);
    }

    /// See `Sale::warm_for`.
    #[inline]
    pub(crate) fn warm_new_holds(&self, count: usize) {
        self.holds.warm_vacant(count);
    }

    /// See `Sale::warm_seats`.
    pub(crate) fn warm_seats(&self, seats: &[SeatRef]) {
        // Best available gives one section after the other, whose rows stay in the cache.
        if seats
            .windows(2)
            .any(|pair| matches!(pair, [a, b] if a.section != b.section))
        {
            self.seats.warm_seats(seats);
        }
    }

    /// See `Sale::warm_for`.
    #[inline]
    pub(crate) fn warm_buyer<'a>(
        &'a self,
        partner: PartnerId,
        buyer: BuyerId,
        lines: &mut Lines<'a>,
    ) {
        self.usage.warm_buyer(partner, buyer, lines);
    }

    /// See `Sale::raise_level`.
    pub(crate) fn raise_level(&mut self, level: u32) {
        if level != self.level {
            self.level = level;
            self.ended.is_ordered = Feature::LatestHoldEnding.is_active_at(level);
            self.recount_usage();
        }
    }

    pub(crate) fn rules(&self) -> &SaleRules {
        &self.rules
    }

    /// Seats and standing places in all.
    pub(crate) fn seats_total(&self) -> u32 {
        self.seats.layout.seats_total
    }

    /// Seats in this state over the whole venue.
    pub(crate) fn seats_in(&self, state: SeatState) -> u32 {
        self.seats.totals.get(state as usize).copied().unwrap_or(0)
    }

    /// Returns whether a section has seats; else it has standing places.
    pub(crate) fn is_seated(&self, section: u16) -> bool {
        self.seats.general(section).is_none()
    }

    /// See `Sale::planes`.
    pub(crate) fn planes(&self, section: u16) -> Option<SectionPlanes> {
        self.seats.planes(section)
    }

    /// See `Sale::orphan_seats`.
    pub(crate) fn orphan_seats(&self) -> u32 {
        self.seats.orphans()
    }

    /// Returns whether seats are set aside for a hold that is not there yet. A command that is cut off then leaves
    /// the planes wrong.
    pub(crate) fn is_picking(&self) -> bool {
        self.scratch.reserved > 0
    }

    /// Seats held and sold by channel, sorted; a channel once there stays.
    pub(crate) fn channel_seats(&self) -> &[(ChannelId, u32)] {
        self.usage.of_channels()
    }

    /// Seats a channel has held and sold.
    pub(crate) fn channel_used(&self, channel: ChannelId) -> u32 {
        self.usage.of_channel(channel)
    }

    /// See `Sale::oversold_seats`.
    pub(crate) fn oversold_seats(&self) -> u64 {
        let taken = |state| u64::from(self.seats_in(state));
        let taken = taken(SeatState::Held).saturating_add(taken(SeatState::Sold));
        let twice =
            (self.usage.of_all()).saturating_sub(taken.saturating_sub(self.taken_uncounted()));
        let beyond = self.seats.generals.iter().map(|general| {
            let taken = u64::from(general.held).saturating_add(general.sold.into());
            taken.saturating_sub(general.capacity.into())
        });
        beyond.fold(twice, u64::saturating_add)
    }

    /// Returns whether a sale of these seats can have such rules: times and sizes are not zero, a hold may live as
    /// long as it is given, channels are sorted and each there once, no channel is guaranteed more than it may have,
    /// and what is guaranteed fits into the venue.
    pub(crate) fn check_rules(&self, rules: &SaleRules) -> Result<(), Rejection> {
        let floors = rules
            .channels
            .iter()
            .map(|channel| u64::from(channel.floor))
            .fold(0, u64::saturating_add);
        let valid = rules.hold_ttl_ms > 0
            && rules.hold_ttl_ms <= rules.hold_life_max_ms
            && rules.hold_seats_max > 0
            && rules.channels.is_sorted_by(|a, b| a.channel < b.channel)
            && rules.channels.iter().all(|channel| {
                channel.floor <= channel.cap && channel.hold_ttl_ms <= rules.hold_life_max_ms
            })
            && floors <= u64::from(self.seats_total());
        match valid {
            true => Ok(()),
            false => Err(Rejection::RulesInvalid),
        }
    }

    pub(crate) fn set_rules(&mut self, rules: &SaleRules) {
        self.rules = rules.clone();
        self.recount_usage();
    }
}

#[cfg(test)]
// The lint is for what decides sales: a test ends where something is not as it says.
#[allow(clippy::expect_used)]
mod tests;
