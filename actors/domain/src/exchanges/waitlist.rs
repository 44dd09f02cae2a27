//! The waiting list that reserves tickets. `join_waitlist` has the one that only notifies.
//!
//! Tickets that become available are held for the first party that they fit, before the next command is decided. The
//! reservation is an ordinary priced hold, under an ID that the partner chose on joining. The party leaves the list when
//! that hold ends, whether it is paid, released or expired.
//!
//! The list has no personal data. A party's contact is in the vault, as that of a waitlisted visitor.

mod change_waitlist_place;
mod join_waitlist;
mod resale;
mod reserve;
mod wait_for_tickets;

use std::sync::Arc;

use onsale_core::hold::Hold;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, PartnerId};
use onsale_core::price::ShortString;
use onsale_core::stored;
use onsale_core::violation::InvariantReporter;
pub use resale::{ResaleTurn, ResaleTurns};

use crate::orders::vault::VaultEntry;
use crate::sale::Sale;

/// How long a notified party has before the next one is notified.
pub(crate) const HEAD_START_MS: u64 = 30 * 60 * 1000;
pub(crate) const PARTIES_MAX: usize = 20_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Waitlist {
    /// Oldest first. Parties whose contact was erased are skipped, and dropped when the next one joins.
    pub(crate) waiting: Arc<Vec<Party>>,
    /// The parties that have a hold.
    pub(crate) reserved: Arc<Vec<Party>>,
    /// When the next batch of tickets goes on sale.
    pub(crate) due_ms: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Party {
    /// The visitor number of its contact.
    pub visitor: u32,
    /// Identifies the place, and is the first ID of its hold.
    pub id: HoldId,
    pub hold: HoldId,
    pub buyer: BuyerId,
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub wanted: Wanted,
    /// The length of the reservation. The setting at the time of joining applies if staff turn reservations off.
    pub reserve_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wanted {
    pub tickets: u8,
    /// The area, time slot or pass, or `None` for any.
    pub section: Option<u16>,
    pub trip: Option<Arc<(ShortString, ShortString)>>,
}

stored!(Waitlist: waiting reserved due_ms);
stored!(Party: visitor id hold buyer partner channel wanted reserve_ms);
stored!(Wanted: tickets section trip);

impl Waitlist {
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.reserved.is_empty()
    }

    pub(crate) fn parties(&self) -> impl Iterator<Item = &Party> {
        self.reserved.iter().chain(self.waiting.iter())
    }

    /// Returns whether a hold is a waiting-list reservation that has not been extended.
    pub(crate) fn is_reservation(&self, hold: &Hold) -> bool {
        let lifetime_ms = hold.deadline_ms.saturating_sub(hold.placed_at_ms);
        self.reserved.iter().any(|party| party.hold == hold.id && lifetime_ms <= party.reserve_ms)
    }

    /// Returns when a hold's waiting-list reservation ends, if it has one.
    pub(crate) fn end_of_turn_ms(&self, hold: &Hold) -> Option<u64> {
        let party = self.reserved.iter().find(|party| party.hold == hold.id)?;
        Some(hold.placed_at_ms.saturating_add(party.reserve_ms))
    }

    pub(crate) fn check_invariants(&self, report: &mut InvariantReporter<'_>) {
        let mut holds = std::collections::BTreeSet::new();
        let repeated = self.parties().find(|party| !holds.insert(party.id));
        report("a party is on the waiting list once", repeated.is_none(), format!("{repeated:?}"));
        report(
            "parties wait in the order in which they joined",
            self.waiting.is_sorted_by_key(|party| party.visitor),
            String::new(),
        );
    }
}

/// A party as staff and partners see it.
pub struct Place<'a> {
    pub party: &'a Party,
    pub contact: &'a VaultEntry,
    pub reservation: Option<&'a Hold>,
}

impl Sale {
    /// Returns the parties that have a reservation, and then the others in their order.
    pub fn waitlist_places(&self) -> impl Iterator<Item = Place<'_>> {
        let list = &self.extensions.waitlist;
        let reserved = list.reserved.iter().filter_map(|party| Some((party, Some(self.seating.hold(party.hold)?))));
        let waiting = list.waiting.iter().map(|party| (party, None));
        reserved.chain(waiting).filter_map(|(party, reservation)| {
            Some(Place { party, contact: self.vault.visitor(party.visitor)?, reservation })
        })
    }

    pub fn waitlist_reservation(&self, visitor: u32) -> Option<&Hold> {
        let mut parties = self.extensions.waitlist.reserved.iter();
        self.seating.hold(parties.find(|party| party.visitor == visitor)?.hold)
    }

    pub(crate) fn clear_waitlist(&mut self) {
        self.extensions.resale_turns = ResaleTurns::default();
        for party in core::mem::take(&mut self.extensions.waitlist).parties() {
            self.vault.remove_visitor(party.visitor);
        }
    }
}
