//! The vault stores an event's personal data as encrypted *envelopes*. A sale can find them by *tags* (keyed hashes)
//! and erase them, but cannot decrypt them.
//!
//! Orders, tickets and reminders refer to an envelope by a number that is never reused. Their envelopes are removed
//! only by erasure or when retention ends; even a replaced one stays until then, so that it can still be found and
//! erased. Envelopes of unpaid orders and visitors are looked up by origin instead, and are removed as soon as they are
//! no longer needed.

pub mod answers;
mod card_recipients;
mod documents;
mod envelope;
mod envelopes;
mod ownership;
mod set_privacy;
mod terms;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

pub use envelope::{Envelope, Tag, Tags, WORDS_MAX};
use onsale_core::collections::ChunkedVec;
use onsale_core::ids::{ChannelId, HoldId, OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::stored;
pub use terms::{KEEP_DAYS_MAX, Purpose, Term, Terms};

/// The maximum number of envelopes over an event's lifetime.
const ENVELOPES_MAX: u32 = 1 << 22;
/// The maximum number of envelopes that one command can erase or refer to.
pub const ENVELOPES_PER_COMMAND_MAX: usize = 1_000;
/// The maximum number of holders that can be named before payment. They must fit in one command.
pub const CHECKOUT_HOLDERS_MAX: usize = 100;
/// The number of wrong document numbers at which a lockout starts. Each further one doubles its length.
const MISSES_UNTIL_LOCKOUT: u32 = 3;
const FIRST_LOCKOUT_MS: u64 = 60_000;

#[derive(Clone, Debug, Default)]
pub struct Vault {
    header: VaultHeader,
    entries: ChunkedVec<Option<VaultEntry>>,
    /// This and the following fields are indexes derived from `entries`. Each `u32` in a set is an envelope number.
    tagged: BTreeSet<(Tag, u32)>,
    by_purpose: BTreeSet<(Purpose, u32)>,
    /// The number of orders for each address, if the policy counts them.
    orders_by_address: BTreeMap<Tag, u32>,
    checkouts: BTreeSet<(OrderId, u32)>,
    /// The envelopes of orders that have been placed.
    by_order: BTreeSet<(OrderId, u32)>,
    /// The envelope of each visitor who has a contact, by the visitor's number.
    visitors: BTreeMap<u32, u32>,
    waitlist: BTreeSet<u32>,
    bookings: BTreeSet<(u128, u32)>,
    answers: BTreeSet<((OrderId, u16), u32)>,
    /// The recipients who wait for their gift cards, by the time of sending.
    pending_cards: BTreeSet<(u64, u32)>,
    /// The number of envelopes that each master key opens.
    by_key: BTreeMap<u64, u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VaultHeader {
    /// Each version of the terms, with the number of the first envelope stored under it.
    pub terms: Vec<(u32, Arc<Terms>)>,
    /// The numbers of envelopes that were erased on request, and whose retention ended.
    pub erased: u32,
    pub expired: u32,
    /// The number of erasure and expiry commands, including those that removed nothing.
    pub erasures: u64,
    /// How many times personal data was shown unmasked.
    pub readings: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VaultEntry {
    pub envelope: Arc<Envelope>,
    pub partner: PartnerId,
    /// Staff entered it for the partner's order. The person is the partner's customer, but the partner has no access.
    pub by_staff: bool,
    pub origin: Origin,
    /// The same person's previous envelope, which may not share this one's tags.
    pub replaces: Option<u32>,
    /// The log time at which it was stored.
    pub at_ms: u64,
    /// The addresses that it added to the per-address order counts.
    pub counted: Vec<Tag>,
    /// The number of wrong document numbers tried at gates, and the time of the last attempt.
    pub misses: u32,
    pub missed_ms: u64,
}

/// The record that an envelope belongs to.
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
        /// The buying group that the order joins, or 0. It is a number because a string would enlarge every entry.
        group: u64,
    },
    /// The contact of the person to whom a ticket was given.
    Recipient {
        order: OrderId,
        place: u16,
    },
    /// The person to whom a sold gift card is emailed, with the buyer's message.
    CardRecipient {
        order: OrderId,
        place: u16,
        /// Whether the time of sending has yet to be handled.
        is_pending: bool,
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
    /// The payer's name and the text of a bank booking. Only an organiser has these.
    Booking {
        id: u128,
    },
}

/// The ways in which personal data is shown unmasked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DisclosureKind {
    Export,
    List,
    Order,
    /// The offline bundle of a ticket scanner.
    Bundle,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VaultState {
    pub ledger: VaultHeader,
    pub kept: Vec<Option<VaultEntry>>,
}

#[derive(Clone, Debug)]
pub(crate) struct VaultImage {
    header: VaultHeader,
    entries: ChunkedVec<Option<VaultEntry>>,
}

stored!(VaultState: ledger kept);
stored!(VaultHeader: terms erased expired erasures readings);
stored!(VaultEntry: envelope partner by_staff origin replaces at_ms counted misses missed_ms);
stored!(Origin: 1 Order { order }, 2 Ticket { order place }, 3 Reminder { row }, 4 Checkout { order hold place group },
    5 Recipient { order place }, 6 Visitor { number is_waitlisted }, 10 Entrant { number }, 11 Waitlist { channel party },
    20 Note { order }, 60 CardRecipient { order place is_pending };
    // `VaultState::find_bookings` turns it back.
    write Self::Booking { id } => Self::Ticket { order: OrderId(*id), place: 0 }
);
stored!(DisclosureKind: 1 Export, 2 List, 3 Order, 4 Bundle);

impl Origin {
    pub fn order(self) -> Option<OrderId> {
        match self {
            Origin::Order { order }
            | Origin::Note { order }
            | Origin::Ticket { order, .. }
            | Origin::Checkout { order, .. }
            | Origin::CardRecipient { order, .. }
            | Origin::Recipient { order, .. } => Some(order),
            Origin::Reminder { .. }
            | Origin::Visitor { .. }
            | Origin::Entrant { .. }
            | Origin::Waitlist { .. }
            | Origin::Booking { .. } => None,
        }
    }

    pub fn purpose(self) -> Purpose {
        match self {
            Origin::Order { .. }
            | Origin::Recipient { .. }
            | Origin::CardRecipient { .. }
            | Origin::Note { .. }
            | Origin::Checkout { place: None, .. } => Purpose::Contact,
            Origin::Ticket { .. } | Origin::Checkout { .. } | Origin::Entrant { .. } | Origin::Booking { .. } => {
                Purpose::Admission
            }
            Origin::Reminder { .. } | Origin::Visitor { .. } | Origin::Waitlist { .. } => Purpose::Reminder,
        }
    }
}

impl VaultState {
    /// Completes the decoding of an organiser's vault. A booking has the bytes of a ticket, and an organiser has no
    /// tickets.
    pub fn find_bookings(&mut self) {
        for entry in self.kept.iter_mut().flatten() {
            if let Origin::Ticket { order, place: 0 } = entry.origin {
                entry.origin = Origin::Booking { id: order.0 };
            }
        }
    }
}

impl VaultEntry {
    /// Returns the time before which no further identity document number may be tried at a gate. The third miss locks
    /// for 1 minute, the fourth for 2 and the fifth for 4.
    pub fn locked_until_ms(&self) -> u64 {
        self.misses.checked_sub(MISSES_UNTIL_LOCKOUT).map_or(0, |doublings| {
            let wait_ms = FIRST_LOCKOUT_MS.saturating_mul(2u64.saturating_pow(doublings));
            self.missed_ms.saturating_add(wait_ms)
        })
    }
}

impl Vault {
    pub fn header(&self) -> &VaultHeader {
        &self.header
    }

    /// Returns the newest terms.
    pub fn terms(&self) -> &Terms {
        self.terms_at(u32::MAX)
    }

    /// Returns the terms under which an envelope was stored.
    pub fn terms_at(&self, number: u32) -> &Terms {
        self.header.terms.iter().rfind(|(from, _)| *from <= number).map_or(&terms::DEFAULT, |(_, terms)| terms)
    }

    pub fn total_stored(&self) -> u32 {
        self.entries.len() as u32
    }

    /// Returns the number of envelopes currently stored.
    pub fn live_count(&self) -> u32 {
        self.by_purpose.len() as u32
    }

    pub fn get(&self, number: u32) -> Option<&VaultEntry> {
        self.entries.get(number as usize)?.as_ref()
    }

    /// Returns the envelope that an order, a ticket or a reminder refers to, unless it was erased.
    pub fn envelope(&self, number: Option<u32>) -> Option<&Arc<Envelope>> {
        self.get(number?).map(|entry| &entry.envelope)
    }

    /// Returns the numbers of the envelopes with a tag, starting at `from`.
    pub fn tagged(&self, tag: Tag, from: u32) -> impl DoubleEndedIterator<Item = u32> {
        self.tagged.range((tag, from)..=(tag, u32::MAX)).map(|(_, number)| *number)
    }

    /// Returns the numbers of the envelopes that were stored for an order, paid or not.
    pub fn of_order(&self, order: OrderId) -> impl DoubleEndedIterator<Item = u32> {
        numbers_under(&self.checkouts, order).chain(numbers_under(&self.by_order, order))
    }

    /// Returns the tags of all envelopes, sorted.
    pub fn tags(&self) -> impl Iterator<Item = Tag> {
        self.tagged.range(..(Tags::UNFOLDED, 0)).map(|(tag, _)| *tag)
    }

    /// Returns the `Envelope::master` that all stored envelopes share.
    pub fn master(&self) -> Option<u64> {
        let any = self.by_purpose.first().map(|(_, number)| *number);
        Some(self.envelope(any)?.master)
    }

    /// Rejects a master key that differs from that of the stored envelopes.
    pub fn check_master(&self, master: u64) -> Result<(), Rejection> {
        match self.master() {
            Some(current) if current != master => Err(Rejection::OtherMasterKey),
            _ => Ok(()),
        }
    }

    /// Returns the time at which an envelope's retention ends. `ends_ms` is the end of the event.
    pub fn retained_until_ms(&self, entry: &VaultEntry, ends_ms: u64) -> u64 {
        let keep_ms = self.terms().of(entry.origin.purpose()).keep_ms();
        entry.at_ms.max(ends_ms).saturating_add(keep_ms)
    }

    /// Returns the envelopes of one purpose, oldest first.
    pub(crate) fn with_purpose(&self, purpose: Purpose) -> impl Iterator<Item = u32> {
        numbers_under(&self.by_purpose, purpose)
    }

    /// Returns the envelopes whose retention has ended.
    pub fn overdue(&self, ends_ms: u64, now_ms: u64) -> impl Iterator<Item = u32> {
        Purpose::ALL.into_iter().flat_map(move |purpose| {
            // Envelopes are numbered in time order, so within one purpose the overdue ones come first.
            self.with_purpose(purpose).take_while(move |number| {
                self.get(*number).is_some_and(|entry| self.retained_until_ms(entry, ends_ms) <= now_ms)
            })
        })
    }

    pub(crate) fn check_new(&self, envelope: &Envelope) -> Result<(), Rejection> {
        if !envelope.is_valid() {
            return Err(Rejection::NotSealed);
        }
        if self.total_stored() >= ENVELOPES_MAX {
            return Err(Rejection::TooMuchToKeep { max: ENVELOPES_MAX });
        }
        self.check_master(envelope.master)
    }

    /// Works like `check_new` for a batch of envelopes.
    pub(crate) fn check_all<'a>(&self, envelopes: impl Iterator<Item = &'a Arc<Envelope>>) -> Result<(), Rejection> {
        // An empty vault accepts any master key, so the batch must also agree with itself.
        let mut master = None;
        for (number, envelope) in (self.total_stored()..).zip(envelopes) {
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
    ) -> impl Iterator<Item = (OrderId, u32, &VaultEntry)> {
        let found = self.checkouts.range((*orders.start(), 0)..=(*orders.end(), u32::MAX));
        found.filter_map(|(order, number)| Some((*order, *number, self.get(*number)?)))
    }

    pub fn has_answers(&self) -> bool {
        !self.answers.is_empty()
    }

    pub(crate) fn latest_answers(&self, order: OrderId, position: u16) -> Option<u32> {
        numbers_under(&self.answers, (order, position)).next_back()
    }

    pub(crate) fn booking_text(&self, id: u128) -> Option<&Arc<Envelope>> {
        self.envelope(numbers_under(&self.bookings, id).next())
    }

    pub(crate) fn visitor(&self, visitor: u32) -> Option<&VaultEntry> {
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

    fn get_mut(&mut self, number: u32) -> Option<&mut VaultEntry> {
        self.entries.get_mut(number as usize)?.as_mut()
    }

    /// Replaces an entry's origin, and updates no index.
    pub(crate) fn set_origin(&mut self, number: u32, origin: Origin) {
        if let Some(entry) = self.get_mut(number) {
            entry.origin = origin;
        }
    }

    /// Gives an entry of the waiting list another party size, or makes it a visitor. Its purpose stays the same.
    pub(crate) fn change_waitlisted(&mut self, number: u32, origin: Origin) {
        self.set_origin(number, origin);
        if let Origin::Visitor { number: visitor, .. } = origin {
            self.waitlist.remove(&number);
            self.visitors.insert(visitor, number);
        }
    }

    pub(crate) fn order_count_for_address(&self, address: Tag) -> u32 {
        self.orders_by_address.get(&address).copied().unwrap_or(0)
    }

    /// Adds an envelope to the count of an address until it is removed.
    pub(crate) fn count_under(&mut self, number: u32, address: Tag) {
        if let Some(entry) = self.get_mut(number) {
            entry.counted.push(address);
            let orders = self.orders_by_address.entry(address).or_default();
            *orders = orders.saturating_add(1);
        }
    }

    /// Adds an envelope, or a gap where one was erased. Returns its number.
    pub(crate) fn push(&mut self, entry: Option<VaultEntry>) -> u32 {
        let number = self.total_stored();
        if let Some(entry) = &entry {
            self.count_key(&entry.envelope, 1);
            self.answers.extend(entry.answered().map(|key| (key, number)));
            self.pending_cards.extend(entry.card_due_ms().map(|at_ms| (at_ms, number)));
            let tags = entry.envelope.tags.indexed();
            self.tagged.extend(tags.map(|tag| (tag, number)));
            self.by_purpose.insert((entry.origin.purpose(), number));
            match entry.origin {
                Origin::Checkout { order, .. } => _ = self.checkouts.insert((order, number)),
                Origin::Visitor { number: visitor, .. } => _ = self.visitors.insert(visitor, number),
                Origin::Waitlist { .. } => _ = self.waitlist.insert(number),
                Origin::Booking { id } => _ = self.bookings.insert((id, number)),
                origin => self.by_order.extend(origin.order().map(|it| (it, number))),
            }
            for address in &entry.counted {
                let orders = self.orders_by_address.entry(*address).or_default();
                *orders = orders.saturating_add(1);
            }
        }
        self.entries.push(entry);
        number
    }

    /// Removes envelopes with their keys and tags, as one erasure. Returns how many were there.
    pub(crate) fn erase(&mut self, numbers: &[u32]) -> u32 {
        let before = self.live_count();
        for number in numbers {
            self.remove(*number);
        }
        self.header.erasures = self.header.erasures.saturating_add(1);
        before.saturating_sub(self.live_count())
    }

    pub(crate) fn erase_and_count(&mut self, numbers: &[u32]) {
        let erased = self.erase(numbers);
        let header = self.header_mut();
        header.erased = header.erased.saturating_add(erased);
    }

    /// Removes an envelope with its key and tags. This alone does not count as an erasure.
    pub(crate) fn remove(&mut self, number: u32) -> Option<VaultEntry> {
        let entry = self.entries.get_mut(number as usize)?.take()?;
        self.count_key(&entry.envelope, -1);
        if let Some(key) = entry.answered() {
            self.answers.remove(&(key, number));
        }
        if let Some(at_ms) = entry.card_due_ms() {
            self.pending_cards.remove(&(at_ms, number));
        }
        for tag in entry.envelope.tags.indexed() {
            self.tagged.remove(&(tag, number));
        }
        self.by_purpose.remove(&(entry.origin.purpose(), number));
        match entry.origin {
            Origin::Checkout { order, .. } => _ = self.checkouts.remove(&(order, number)),
            Origin::Visitor { number, .. } => _ = self.visitors.remove(&number),
            Origin::Waitlist { .. } => _ = self.waitlist.remove(&number),
            Origin::Booking { id } => _ = self.bookings.remove(&(id, number)),
            origin => _ = origin.order().map(|it| self.by_order.remove(&(it, number))),
        }
        for address in &entry.counted {
            match self.order_count_for_address(*address).saturating_sub(1) {
                0 => self.orders_by_address.remove(address),
                orders => self.orders_by_address.insert(*address, orders),
            };
        }
        Some(entry)
    }

    pub fn counts_by_master_key(&self) -> &BTreeMap<u64, u32> {
        &self.by_key
    }

    fn count_key(&mut self, envelope: &Envelope, change: i32) {
        let count = self.by_key.entry(envelope.key_id()).or_default();
        *count = count.saturating_add_signed(change);
        if *count == 0 {
            self.by_key.remove(&envelope.key_id());
        }
    }

    /// Replaces an envelope's *wrapped* key (its own key, encrypted with a master key), unless the envelope was removed
    /// or does not match `fingerprint`.
    pub(crate) fn rewrap(&mut self, number: u32, fingerprint: u128, key: &[u8]) {
        let Some(entry) = self.get_mut(number) else {
            return;
        };
        let new = Arc::new(Envelope { key: key.to_vec(), ..Envelope::clone(&entry.envelope) });
        if new.fingerprint() == fingerprint && new.is_valid() {
            let old = core::mem::replace(&mut entry.envelope, Arc::clone(&new));
            self.count_key(&old, -1);
            self.count_key(&new, 1);
        }
    }

    pub(crate) fn header_mut(&mut self) -> &mut VaultHeader {
        &mut self.header
    }

    pub(crate) fn record_miss(&mut self, number: u32, now_ms: u64) {
        if let Some(entry) = self.get_mut(number) {
            (entry.misses, entry.missed_ms) = (entry.misses.saturating_add(1), now_ms);
        }
    }

    /// Returns `None` for a vault that was never used.
    pub(crate) fn image(&self) -> Option<Box<VaultImage>> {
        let is_used = self.total_stored() > 0 || self.header != VaultHeader::default();
        is_used.then(|| Box::new(VaultImage { header: self.header.clone(), entries: self.entries.clone() }))
    }

    /// Returns `None` if the state is invalid.
    pub(crate) fn restore(state: VaultState) -> Option<Vault> {
        let VaultState { ledger: header, kept: entries } = state;
        let is_valid = header.terms.iter().all(|(_, terms)| terms.is_sound())
            && entries.iter().flatten().is_sorted_by_key(|entry| entry.at_ms);
        let mut vault = Vault { header, ..Vault::default() };
        for entry in entries {
            if let Some(entry) = &entry {
                vault.check_new(&entry.envelope).ok()?;
            }
            vault.push(entry);
        }
        is_valid.then_some(vault)
    }
}

/// Returns the envelope numbers that an index has for a key, oldest first.
fn numbers_under<K: Copy + Ord>(index: &BTreeSet<(K, u32)>, key: K) -> impl DoubleEndedIterator<Item = u32> {
    index.range((key, 0)..=(key, u32::MAX)).map(|(_, number)| *number)
}

impl VaultImage {
    pub(crate) fn state(&self) -> VaultState {
        VaultState { ledger: self.header.clone(), kept: self.entries.iter().cloned().collect() }
    }
}
