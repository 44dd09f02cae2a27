//! Describes what a sale and each of its sections sell, from their stored state.
//!
//! Tickets, emails, the shop and the counter all read this description. Names belong to the layout, outside the domain.

use std::collections::BTreeSet;

use crate::inventory::Slot;

/// What a sale is. Only an event appears in lists of events, and only its places count as tickets or capacity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SaleKind {
    #[default]
    Event,
    Membership,
    GiftCards,
    Donations,
    Goods,
}

stored!(SaleKind: 1 Event, 2 Membership, 3 GiftCards, 4 Donations, 5 Goods);

impl SaleKind {
    pub fn is_event(self) -> bool {
        match self {
            SaleKind::Event => true,
            SaleKind::Membership | SaleKind::GiftCards | SaleKind::Donations | SaleKind::Goods => false,
        }
    }

    /// Returns whether the basket and the counter offer it beside an event's tickets.
    pub fn is_extra(self) -> bool {
        match self {
            SaleKind::Donations | SaleKind::Goods => true,
            SaleKind::Event | SaleKind::Membership | SaleKind::GiftCards => false,
        }
    }

    /// Returns the product of an unnumbered section that has no role and no time slot.
    pub fn plain_product(self) -> ProductKind {
        match self {
            SaleKind::Event => ProductKind::Admission,
            SaleKind::Membership => ProductKind::Membership,
            SaleKind::GiftCards => ProductKind::GiftCard,
            SaleKind::Donations => ProductKind::Donation,
            SaleKind::Goods => ProductKind::Goods,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProductKind {
    Seats,
    /// Unnumbered places, such as a standing area or a day of a festival.
    Admission,
    TimedEntry,
    Pass,
    AddOn,
    Tables,
    /// One leg of a coach.
    Trip,
    Membership,
    GiftCard,
    Donation,
    Goods,
}

/// Times are Unix milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Product<'a> {
    pub kind: ProductKind,
    /// The sections that a pass includes, those of which an add-on requires one (empty for any), or a coach's legs.
    pub related: &'a [u16],
    /// Add-ons and tables can have a time slot too.
    pub slot: Option<Slot>,
    /// The periods in which the gates admit it. 0 is an open end.
    pub periods: BTreeSet<(u64, u64)>,
    /// The start of its slot, trip or day. `None` if that is the event's start.
    pub starts_ms: Option<u64>,
}

impl Product<'_> {
    /// Returns the first and the last time of entry. 0 is an open end.
    pub fn validity(&self) -> (u64, u64) {
        validity_of(&self.periods)
    }
}

/// Returns the first start and the last end of some entry periods. 0 is an open end.
pub fn validity_of(periods: &BTreeSet<(u64, u64)>) -> (u64, u64) {
    let from_ms = periods.first().map_or(0, |(from_ms, _)| *from_ms);
    let ends = periods.iter().map(|(_, until_ms)| *until_ms);
    // An open end is later than any other.
    (from_ms, ends.max_by_key(|at_ms| (*at_ms == 0, *at_ms)).unwrap_or(0))
}
