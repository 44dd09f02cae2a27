//! Inventory rules: the ticket kinds beyond single seats (passes, add-ons, tables, trips), and when and to whom
//! sections are on sale. They are plain data in the policy, and `seating/roles.rs` enforces them.
//!
//! Which places form one ticket is not stored, but derived from a hold's or an order's places and these rules. Passes,
//! add-ons, tables and coaches therefore change only in ways that keep the existing tickets.

use crate::bounds::ROWS_MAX;
use crate::check_in::normalize_name;
use crate::ids::ChannelId;
use crate::price::{AddOnSlots, ID_MAX, ShortString};

/// The most time slots of an event before `Feature::LongCalendars`. With it, every section can be one.
pub const SLOTS_MAX: usize = 1_000;
pub const STOPS_MAX: usize = 64;
/// The limit on a line's seats times its legs, because finding a seat for a trip searches all of them.
pub const SEAT_LEGS_MAX: u32 = 100_000;

/// The default is an event of single places that are all on sale to everybody.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    pub passes: Vec<Pass>,
    pub additions: Vec<AddOn>,
    /// Sections whose rows are tables, each sold whole.
    pub tables: Vec<u16>,
    pub line: Option<Line>,
    pub slots: Vec<Slot>,
    pub batches: Vec<Batch>,
    pub corporate: Vec<CorporateChannel>,
}

/// A festival pass: a standing section whose tickets also take a place in other sections. Its own capacity limits the
/// number of passes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pass {
    pub section: u16,
    /// Standing sections, sorted.
    pub includes: Vec<u16>,
}

/// An add-on, such as parking: a standing section that is sold only with other tickets, at most one per ticket. It does
/// not count towards limits or quotas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddOn {
    pub section: u16,
    /// The sections of the qualifying tickets, or empty for any.
    pub with: Vec<u16>,
}

/// A train or ferry route. Each coach has one section per leg, and a trip takes the same seat on all its legs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    pub stops: Vec<String>,
    /// The sections of each coach, leg by leg.
    pub coaches: Vec<Vec<u16>>,
    /// The multiple of the list price that a trip costs, indexed as `fares[first_stop][legs - 1]`.
    pub fares: Vec<Vec<u16>>,
    /// For each stop, the minutes that really pass from the event's start, so they differ on the nights when the clocks
    /// change. Empty without a timetable.
    pub minutes: Vec<u32>,
    /// The stops that are not in the event's time zone, in order, each with the name of its own. No decision uses them.
    pub zones: Vec<(u16, String)>,
}

/// When a vehicle calls at a stop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StopTime {
    /// Unix milliseconds.
    pub at_ms: u64,
    /// The time zone in which to show it, such as `Europe/Helsinki`. `None` is the event's.
    pub zone: Option<String>,
}

/// A part of a line, by the numbers of its stops. `from` is before `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trip {
    pub from: u16,
    pub to: u16,
}

/// A section that represents a timed-entry slot. Times are Unix milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slot {
    pub section: u16,
    pub starts_ms: u64,
    pub sold_until_ms: u64,
}

/// A release batch: conditions under which sections are on sale. A section that appears in any batch is sold only
/// through its batches. An empty list or a 0 means no restriction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    /// Sorted, and never empty.
    pub sections: Vec<u16>,
    pub channels: Vec<ChannelId>,
    pub from_ms: u64,
    pub until_ms: u64,
    /// The batch sells until this many places of its sections are held or sold, through any batch.
    pub up_to: u32,
}

/// A channel for companies: its holds are longer and larger than the rules allow, and its buyers have no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CorporateChannel {
    pub channel: ChannelId,
    pub hold_ms: u32,
    pub tickets_max: u32,
}

stored!(Inventory: passes additions tables line slots batches corporate);
stored!(Pass: section includes);
stored!(AddOn: section with);
stored!(Line: stops [891: 1 zones] coaches fares; added 41: minutes);
stored!(Slot: section starts_ms sold_until_ms);
stored!(Batch: sections channels from_ms until_ms up_to);
stored!(CorporateChannel: channel hold_ms tickets_max);

impl Inventory {
    /// Checks the bounds that keep a hold cheap. `seating` checks whether the inventory fits the venue.
    pub fn is_sound(&self) -> bool {
        let is_set = |sections: &[u16]| !sections.is_empty() && sections.is_sorted_by(|a, b| a < b);
        let rows = [self.passes.len(), self.additions.len(), self.batches.len(), self.corporate.len()];
        rows.iter().all(|rows| *rows <= ROWS_MAX)
            && self.slots.len() <= usize::from(u16::MAX)
            && self.passes.iter().all(|pass| is_set(&pass.includes) && pass.includes.len() <= ROWS_MAX)
            && self.batches.iter().all(|batch| is_set(&batch.sections))
            && self.corporate.iter().all(|terms| terms.hold_ms > 0 && terms.tickets_max > 0)
            && self.line.as_ref().is_none_or(Line::is_valid)
    }

    /// Returns whether both inventories are equal, except for the times of a line's stops.
    pub fn differs_only_in_stop_times(&self, other: &Inventory) -> bool {
        let mut retimed = self.clone();
        if let Some((line, other)) = retimed.line.as_mut().zip(other.line.as_ref()) {
            line.minutes.clone_from(&other.minutes);
        }
        retimed == *other
    }

    /// Returns whether both inventories group places into tickets in the same way.
    pub(crate) fn has_same_tickets(&self, other: &Inventory) -> bool {
        let coaches = |it: &Inventory| it.line.as_ref().map(|line| line.coaches.clone());
        self.passes == other.passes
            && self.additions == other.additions
            && self.tables == other.tables
            && coaches(self) == coaches(other)
    }
}

impl Line {
    fn is_valid(&self) -> bool {
        let legs = self.stops.len().saturating_sub(1);
        let mut names: Vec<String> = self.stops.iter().map(|stop| normalize_name(stop)).collect();
        names.sort_unstable();
        // Strict ordering of the sorted names rules out duplicate stops.
        (2..=STOPS_MAX).contains(&self.stops.len())
            && names.is_sorted_by(|a, b| a < b)
            && self.stops.iter().all(|stop| stop.len() <= ID_MAX && !normalize_name(stop).is_empty())
            && !self.coaches.is_empty()
            && self.coaches.iter().all(|coach| coach.len() == legs)
            // The fares form a triangle: each stop has one for every later stop.
            && self.fares.iter().map(Vec::len).eq((1..=legs).rev())
            && (self.minutes.is_empty() || self.minutes.len() == self.stops.len())
            && self.zones.is_sorted_by(|(a, _), (b, _)| a < b)
            && self.zones.iter().all(|(stop, zone)| (1..=legs).contains(&usize::from(*stop)) && zone.len() <= ID_MAX)
    }

    /// Returns the name of a stop's own time zone.
    pub fn zone(&self, stop: u16) -> Option<&str> {
        self.zones.iter().find(|(at, _)| *at == stop).map(|(_, zone)| zone.as_str())
    }

    /// Finds a trip by the names of its stops, in any case and with any punctuation.
    pub fn trip(&self, (from, to): &(ShortString, ShortString)) -> Option<Trip> {
        let find = |name: &ShortString| {
            let name = normalize_name(name.as_str());
            let at = self.stops.iter().position(|stop| normalize_name(stop) == name)?;
            u16::try_from(at).ok()
        };
        let (from, to) = (find(from)?, find(to)?);
        (from < to).then_some(Trip { from, to })
    }

    /// Returns the multiple of the list price that a trip costs.
    pub fn fare(&self, Trip { from, to }: Trip) -> u16 {
        let fares = self.fares.get(usize::from(from));
        // A trip from stop 1 to stop 3 has two legs, so its fare is `fares[1][1]`.
        let more_legs = to.saturating_sub(from).saturating_sub(1);
        fares.and_then(|fares| fares.get(usize::from(more_legs))).copied().unwrap_or(1)
    }
}

impl Batch {
    /// Returns whether the batch is open to a channel, regardless of time. `None` means any channel.
    pub(crate) fn is_for(&self, channel: Option<ChannelId>) -> bool {
        self.channels.is_empty() || channel.is_none_or(|channel| self.channels.contains(&channel))
    }

    pub fn is_running(&self, now_ms: u64) -> bool {
        self.from_ms <= now_ms && (self.until_ms == 0 || now_ms < self.until_ms)
    }
}

stored!(AddOnSlots: untimed slots);
