//! The vault: all personal data of one event, as envelopes that a sale can compare and erase but never open.
//!
//! Orders, tickets and reminders refer to an envelope by its number. Only erasure and the end of retention remove one, and
//! its number is never used again. An envelope that was replaced stays until then, so that it is still found and erased.
//! The envelopes of unpaid orders and of visitors are found by their origin instead, and go as soon as they are not needed.

mod envelope;
mod terms;

#[doc(hidden)]
pub use crate::compat::in_vault::*;
pub use envelope::{Envelope, Tag, Tags, WORDS_MAX};
pub use terms::{KEEP_DAYS_MAX, Purpose, Term, Terms};

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use crate::ids::{ChannelId, HoldId, OrderId, PartnerId};
use crate::pieces::Pieces;
use crate::rejection::Rejection;

/// The most envelopes that an event takes over its life.
const ENVELOPES_MAX: u32 = 1 << 22;
/// The most envelopes that one command erases or names.
pub const AT_ONCE_MAX: usize = 1_000;
/// The most holders that can be named before payment. They have to fit into one command.
pub const CHECKOUT_HOLDERS_MAX: usize = 100;
/// The wrong document numbers that cost no waiting. Each further one doubles the wait.
const MISSES_FREE: u32 = 3;
const FIRST_WAIT_MS: u64 = 60_000;

#[derive(Clone, Debug, Default)]
pub struct Vault {
    ledger: VaultHeader,
    kept: Pieces<Option<Kept>>,
    /// The remaining fields are derived from `kept`.
    tagged: BTreeSet<(Tag, u32)>,
    by_purpose: BTreeSet<(Purpose, u32)>,
    /// The orders that go to each address, where the policy counts them.
    addressed: BTreeMap<Tag, u32>,
    checkouts: BTreeSet<(OrderId, u32)>,
    /// The envelope of each visitor who has a contact, by the visitor's number.
    visitors: BTreeMap<u32, u32>,
    waitlist: BTreeSet<u32>,
    /// The number of envelopes that each master key opens.
    by_key: BTreeMap<u64, u32>,
}

/// The part of the vault that stays small.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VaultHeader {
    /// Each version of the terms, with the number of the first envelope that came under it.
    pub terms: Vec<(u32, Arc<Terms>)>,
    /// The envelopes that were erased on request, and those whose retention ended.
    pub erased: u32,
    pub expired: u32,
    /// The commands that asked for either, whatever they found.
    pub erasures: u64,
    /// The times that somebody was shown personal data unmasked.
    pub readings: u64,
}

/// An envelope with what the sale knows about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kept {
    pub envelope: Arc<Envelope>,
    pub partner: PartnerId,
    /// Staff gave it for the partner's order. The subject is the partner's, but the partner may not reach the envelope.
    pub by_staff: bool,
    pub origin: Origin,
    /// The earlier envelope of the same person whose place it took. That one may lack the tags of this one.
    pub replaces: Option<u32>,
    /// The log time at which it came.
    pub at_ms: u64,
    /// The addresses that it has brought to its order and that were counted.
    pub counted: Vec<Tag>,
    /// The wrong document numbers that were tried at gates, and the time of the last.
    pub misses: u32,
    pub missed_ms: u64,
}

/// The thing for which an envelope was given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    Order {
        order: OrderId,
    },
    Ticket {
        order: OrderId,
        place: u16,
    },
    Reminder {
        row: u128,
    },
    /// An order that is not paid yet: its contact, or the holder of the ticket at `place`.
    Checkout {
        order: OrderId,
        hold: Option<HoldId>,
        place: Option<u16>,
        /// The name of the buying group that the order joins, or 0. Unlike a text, a number makes no entry larger.
        group: u64,
    },
    /// The contact of the person to whom a ticket was given.
    Recipient {
        order: OrderId,
        place: u16,
    },
    /// The reason that staff gave for a refund or an exchange.
    Note {
        order: OrderId,
    },
    /// A visitor of the waiting room, who is waitlisted if too few tickets were left at the time.
    Visitor {
        number: u32,
        is_waitlisted: bool,
    },
    /// A person whom the visitor with this number named on joining the waiting room.
    Entrant {
        number: u32,
    },
    /// A contact on the waiting list of an event without a waiting room, until it is notified.
    Waitlist {
        channel: ChannelId,
        party: u8,
    },
}

/// The ways in which personal data is shown unmasked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reading {
    Export,
    List,
    Order,
    Kit,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VaultState {
    pub ledger: VaultHeader,
    pub kept: Vec<Option<Kept>>,
}

#[derive(Clone, Debug)]
pub(crate) struct VaultImage(VaultHeader, Pieces<Option<Kept>>);

stored!(VaultState: ledger kept);
stored!(VaultHeader: terms erased expired erasures readings);
stored!(Kept: envelope partner by_staff origin replaces at_ms counted misses missed_ms);
stored!(Origin: 1 Order { order }, 2 Ticket { order place }, 3 Reminder { row }, 4 Checkout { order hold place group },
    5 Recipient { order place }, 6 Visitor { number is_waitlisted }, 10 Entrant { number }, 11 Waitlist { channel party },
    20 Note { order });
stored!(Reading: 1 Export, 2 List, 3 Order, 4 Kit);

impl Origin {
    pub fn purpose(self) -> Purpose {
        match self {
            Origin::Order { .. }
            | Origin::Recipient { .. }
            | Origin::Note { .. }
            | Origin::Checkout { place: None, .. } => Purpose::Contact,
            Origin::Ticket { .. } | Origin::Checkout { .. } | Origin::Entrant { .. } => {
                Purpose::Admission
            }
            Origin::Reminder { .. } | Origin::Visitor { .. } | Origin::Waitlist { .. } => {
                Purpose::Reminder
            }
        }
    }
}

impl Kept {
    /// Returns the time before which no further document number may be tried.
    pub fn locked_until_ms(&self) -> u64 {
        self.misses.checked_sub(MISSES_FREE).map_or(0, |doublings| {
            let wait_ms = FIRST_WAIT_MS.saturating_mul(2u64.saturating_pow(doublings));
            self.missed_ms.saturating_add(wait_ms)
        })
    }
}

impl Vault {
    pub fn ledger(&self) -> &VaultHeader {
        &self.ledger
    }

    /// Returns the newest terms.
    pub fn terms(&self) -> &Terms {
        self.terms_at(u32::MAX)
    }

    /// Returns the terms under which an envelope came.
    pub fn terms_at(&self, number: u32) -> &Terms {
        let found = self.ledger.terms.iter().rfind(|(from, _)| *from <= number);
        found.map_or(&terms::USUAL, |(_, terms)| terms)
    }

    /// Returns the number of envelopes that ever came.
    pub fn taken(&self) -> u32 {
        self.kept.len() as u32
    }

    /// Returns the number of envelopes that are here now.
    pub fn held(&self) -> u32 {
        self.by_purpose.len() as u32
    }

    pub fn get(&self, number: u32) -> Option<&Kept> {
        self.kept.get(number as usize)?.as_ref()
    }

    /// Returns the envelope that an order, a ticket or a reminder refers to, unless it was erased.
    pub fn envelope(&self, number: Option<u32>) -> Option<&Arc<Envelope>> {
        self.get(number?).map(|kept| &kept.envelope)
    }

    /// Returns the envelopes with a tag, from a number on.
    pub fn tagged(&self, tag: Tag, from: u32) -> impl DoubleEndedIterator<Item = u32> {
        let found = self.tagged.range((tag, from)..=(tag, u32::MAX));
        found.map(|(_, number)| *number)
    }

    /// Returns the tags of all envelopes, sorted.
    pub fn tags(&self) -> impl Iterator<Item = Tag> {
        self.tagged
            .range(..(Tags::UNFOLDED, 0))
            .map(|(tag, _)| *tag)
    }

    /// Returns the master key that all present envelopes are sealed under.
    pub fn master(&self) -> Option<u64> {
        let any = self.by_purpose.first().map(|(_, number)| *number);
        Some(self.envelope(any)?.master)
    }

    /// Refuses another master key than the one that all present envelopes are sealed under.
    pub fn check_master(&self, master: u64) -> Result<(), Rejection> {
        match self.master() {
            Some(known) if known != master => Err(Rejection::OtherMasterKey),
            _ => Ok(()),
        }
    }

    /// Returns the time at which an envelope's retention ends. `ends_ms` is the end of the event.
    pub fn until_ms(&self, kept: &Kept, ends_ms: u64) -> u64 {
        let keep_ms = self.terms().of(kept.origin.purpose()).keep_ms();
        kept.at_ms.max(ends_ms).saturating_add(keep_ms)
    }

    /// Returns the envelopes whose retention has ended.
    pub fn overdue(&self, ends_ms: u64, now_ms: u64) -> impl Iterator<Item = u32> {
        Purpose::ALL.into_iter().flat_map(move |purpose| {
            let all = self.by_purpose.range((purpose, 0)..=(purpose, u32::MAX));
            all.map(|(_, number)| *number).take_while(move |number| {
                self.get(*number)
                    .is_some_and(|kept| self.until_ms(kept, ends_ms) <= now_ms)
            })
        })
    }

    pub(crate) fn check_new(&self, envelope: &Envelope) -> Result<(), Rejection> {
        if !envelope.is_sound() {
            return Err(Rejection::NotSealed);
        }
        if self.taken() >= ENVELOPES_MAX {
            return Err(Rejection::TooMuchToKeep { max: ENVELOPES_MAX });
        }
        self.check_master(envelope.master)
    }

    /// Works like `check_new` for envelopes that come together.
    pub(crate) fn check_all<'a>(
        &self,
        envelopes: impl Iterator<Item = &'a Arc<Envelope>>,
    ) -> Result<(), Rejection> {
        let mut master = None;
        for (number, envelope) in (self.taken()..).zip(envelopes) {
            self.check_new(envelope)?;
            if number >= ENVELOPES_MAX {
                return Err(Rejection::TooMuchToKeep { max: ENVELOPES_MAX });
            }
            if *master.get_or_insert(envelope.master) != envelope.master {
                return Err(Rejection::OtherMasterKey);
            }
        }
        Ok(())
    }

    /// Returns whether an order that is not paid has a contact or a holder.
    pub fn has_checkouts(&self) -> bool {
        !self.checkouts.is_empty()
    }

    /// Returns the entries of these unpaid orders, each with its order and its number.
    pub(crate) fn checkouts(
        &self,
        orders: RangeInclusive<OrderId>,
    ) -> impl Iterator<Item = (OrderId, u32, &Kept)> {
        let found = self
            .checkouts
            .range((*orders.start(), 0)..=(*orders.end(), u32::MAX));
        found.filter_map(|(order, number)| Some((*order, *number, self.get(*number)?)))
    }

    pub(crate) fn visitor(&self, visitor: u32) -> Option<&Kept> {
        self.get(*self.visitors.get(&visitor)?)
    }

    pub(crate) fn remove_visitor(&mut self, visitor: u32) {
        if let Some(number) = self.visitors.get(&visitor).copied() {
            self.remove(number);
        }
    }

    /// Returns the envelopes on the waiting list, oldest first.
    pub fn waitlist(&self) -> &BTreeSet<u32> {
        &self.waitlist
    }

    /// Gives an entry of the waiting list another party size, or makes it a visitor. Its purpose stays the same.
    pub(crate) fn change_waitlisted(&mut self, number: u32, origin: Origin) {
        if let Some(Some(kept)) = self.kept.get_mut(number as usize) {
            kept.origin = origin;
        }
        if let Origin::Visitor {
            number: visitor, ..
        } = origin
        {
            self.waitlist.remove(&number);
            self.visitors.insert(visitor, number);
        }
    }

    pub(crate) fn orders_to(&self, address: Tag) -> u32 {
        self.addressed.get(&address).copied().unwrap_or(0)
    }

    /// Adds an envelope, or a gap where one was erased. Returns its number.
    pub(crate) fn push(&mut self, kept: Option<Kept>) -> u32 {
        let number = self.taken();
        if let Some(kept) = &kept {
            self.count_key(&kept.envelope, 1);
            let tags = kept.envelope.tags.indexed();
            self.tagged.extend(tags.map(|tag| (tag, number)));
            self.by_purpose.insert((kept.origin.purpose(), number));
            match kept.origin {
                Origin::Checkout { order, .. } => _ = self.checkouts.insert((order, number)),
                Origin::Visitor {
                    number: visitor, ..
                } => _ = self.visitors.insert(visitor, number),
                Origin::Waitlist { .. } => _ = self.waitlist.insert(number),
                _ => {}
            }
            for address in &kept.counted {
                let orders = self.addressed.entry(*address).or_default();
                *orders = orders.saturating_add(1);
            }
        }
        self.kept.push(kept);
        number
    }

    /// Removes envelopes with their keys and tags, as one erasure. Returns how many were there.
    pub(crate) fn erase(&mut self, numbers: &[u32]) -> u32 {
        let before = self.held();
        for number in numbers {
            self.remove(*number);
        }
        self.ledger.erasures = self.ledger.erasures.saturating_add(1);
        before.saturating_sub(self.held())
    }

    /// Removes an envelope with its key and tags. This alone does not count as an erasure.
    pub(crate) fn remove(&mut self, number: u32) -> Option<Kept> {
        let kept = self.kept.get_mut(number as usize)?.take()?;
        self.count_key(&kept.envelope, -1);
        for tag in kept.envelope.tags.indexed() {
            self.tagged.remove(&(tag, number));
        }
        self.by_purpose.remove(&(kept.origin.purpose(), number));
        match kept.origin {
            Origin::Checkout { order, .. } => _ = self.checkouts.remove(&(order, number)),
            Origin::Visitor { number, .. } => _ = self.visitors.remove(&number),
            Origin::Waitlist { .. } => _ = self.waitlist.remove(&number),
            _ => {}
        }
        for address in &kept.counted {
            match self.orders_to(*address).saturating_sub(1) {
                0 => self.addressed.remove(address),
                orders => self.addressed.insert(*address, orders),
            };
        }
        Some(kept)
    }

    #[doc(hidden)]
    pub fn by_key(&self) -> &BTreeMap<u64, u32> {
        &self.by_key
    }

    fn count_key(&mut self, envelope: &Envelope, change: i32) {
        let count = self.by_key.entry(envelope.key_id()).or_default();
        *count = count.saturating_add_signed(change);
        if *count == 0 {
            self.by_key.remove(&envelope.key_id());
        }
    }

    /// Replaces an envelope's wrapped key, unless the envelope is gone or is another one.
    pub(crate) fn rewrap(&mut self, number: u32, fingerprint: u128, key: &[u8]) {
        let Some(Some(kept)) = self.kept.get_mut(number as usize) else {
            return;
        };
        let new = Arc::new(Envelope {
            key: key.to_vec(),
            ..Envelope::clone(&kept.envelope)
        });
        if new.fingerprint() == fingerprint && new.is_sound() {
            let old = core::mem::replace(&mut kept.envelope, Arc::clone(&new));
            self.count_key(&old, -1);
            self.count_key(&new, 1);
        }
    }

    pub(crate) fn header_mut(&mut self) -> &mut VaultHeader {
        &mut self.ledger
    }

    pub(crate) fn note_miss(&mut self, number: u32, now_ms: u64) {
        if let Some(Some(kept)) = self.kept.get_mut(number as usize) {
            (kept.misses, kept.missed_ms) = (kept.misses.saturating_add(1), now_ms);
        }
    }

    /// Returns `None` for a vault that was never used.
    pub(crate) fn image(&self) -> Option<Box<VaultImage>> {
        let is_used = self.taken() > 0 || self.ledger != VaultHeader::default();
        is_used.then(|| Box::new(VaultImage(self.ledger.clone(), self.kept.clone())))
    }

    /// Returns `None` for a state that no vault can have had.
    pub(crate) fn restore(state: VaultState) -> Option<Vault> {
        let VaultState { ledger, kept } = state;
        let is_sound = ledger.terms.iter().all(|(_, terms)| terms.is_sound())
            && kept.iter().flatten().is_sorted_by_key(|kept| kept.at_ms);
        let mut vault = Vault {
            ledger,
            ..Vault::default()
        };
        for kept in kept {
            if let Some(kept) = &kept {
                vault.check_new(&kept.envelope).ok()?;
            }
            vault.push(kept);
        }
        is_sound.then_some(vault)
    }
}

impl VaultImage {
    pub(crate) fn state(&self) -> VaultState {
        VaultState {
            ledger: self.0.clone(),
            kept: self.1.iter().cloned().collect(),
        }
    }
}
