//! The people behind the orders: an organiser's customers, their consents, mailings and visits, what they may do with
//! their tickets, and the correction and erasure of their data.
//!
//! A customer has an ID and one or more *keys*: keyed digests of an email address, a phone number or a partner's
//! subject. Each key lists its *contacts*, which are encrypted entries (*envelopes*) in the events' vaults.
//!
//! IDs, merges, consents and tags originate here. The rest mirrors the vaults in blocks with checksums, so one comparison
//! covers new orders, migration, erasure and restores. A key ends once it has neither a contact nor an active consent.

mod change_tags;
mod confirm_consent;
pub mod consents;
mod contact_table;
mod contacts;
mod correct_contact;
mod disown_order;
mod erase_consents;
mod erase_customers;
mod key_table;
pub mod mailings;
mod merge_customers;
pub mod privacy;
mod queries;
mod recipients;
mod separate_customer;
mod slots;
mod suppress_addresses;
pub mod tags;
mod terms;
mod ticket_actions;
mod update_customers;
pub mod visits;
mod withdraw_consents;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use contact_table::{ContactTable, Place};
pub use contacts::{Contact, ContactKind, NodeCall, Scanned, Selection, Viewer, updates};
pub use correct_contact::Correction;
use key_table::KeyTable;
use onsale_core::collections::ChunkedSet;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use onsale_core::stored::Stored;
use onsale_core::violation::InvariantReporter;
pub use queries::{
    Address, Customer, FindCustomers, FindEvents, GetChecksums, GetCustomerIds, GetGrouping, GetMirrors, Grouping,
    Lookup,
};
pub use recipients::{FindContacts, KeyRange};
use slots::Slot;
pub use terms::{BuyerTerms, DatedTier, TicketTerms};
pub use ticket_actions::TicketActions;

pub type Key = u128;
pub type CustomerId = u64;

/// A block covers 64 consecutive envelope numbers.
pub const BLOCK_BITS: u32 = 6;
/// An update with this many blocks fits in a command record.
const BLOCKS_MAX: usize = 32;

/// The customers have changed since the command was prepared.
pub const CHANGED: Rejection = Rejection::ReferenceInUse;

#[derive(Clone, Debug, Default)]
pub struct Customers {
    last_id: CustomerId,
    mirrors: BTreeMap<SaleId, Mirror>,
    checksums: ChunkedSet<((SaleId, u32), u64)>,
    contacts: ContactTable,
    keys: KeyTable,
    consents: ChunkedSet<(Key, consents::Consent)>,
    tags: tags::Tags,
}

/// Identifies the state of a vault that the organiser has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mirror {
    /// The XOR of the blocks' checksums.
    pub checksum: u64,
    /// The number of erased and expired envelopes.
    pub erased: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Update {
    pub event: SaleId,
    /// The state that it changes. This stops a former leader from restoring an erased key.
    pub base: Mirror,
    pub erased: u32,
    pub blocks: Vec<Block>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Block {
    pub index: u32,
    /// 0 if the block has no contact.
    pub checksum: u64,
    pub contacts: Vec<(u32, Key)>,
    /// Each former contact of an order, with the current one.
    pub replaced: Vec<(u32, u32)>,
}

stored!(Mirror: checksum erased);
stored!(Update: event base erased blocks);
stored!(Block: index checksum contacts replaced);

fn numbers_in(block: u32) -> RangeInclusive<u32> {
    let first = block << BLOCK_BITS;
    first..=(first | !(u32::MAX << BLOCK_BITS))
}

impl Block {
    fn is_valid(&self) -> bool {
        self.index <= u32::MAX >> BLOCK_BITS
            && (self.checksum != 0 || self.contacts.is_empty())
            && self.contacts.is_sorted_by(|a, b| a.0 < b.0)
            && self.contacts.iter().all(|(number, _)| number >> BLOCK_BITS == self.index)
    }
}

impl Customers {
    pub(crate) fn was_used(&self) -> bool {
        self.last_id != 0
    }

    /// Returns the envelopes of the consents whose keys have ended.
    pub(crate) fn update(&mut self, update: &Update, now_ms: u64) -> Result<Vec<u32>, Rejection> {
        let (event, blocks, mut mirror) = (update.event, &update.blocks, update.base);
        let is_valid = blocks.len() <= BLOCKS_MAX
            && blocks.is_sorted_by(|a, b| a.index > b.index)
            && blocks.iter().all(Block::is_valid);
        if !is_valid || mirror != self.mirror(event) {
            return Err(CHANGED);
        }

        // Additions come first, so that a contact that has only moved keeps its customer.
        for &(number, key) in blocks.iter().rev().flat_map(|block| &block.contacts) {
            let slot = self.keys.slot(key).unwrap_or_else(|| self.add_customer(key, now_ms));
            self.contacts.insert((event, number), slot, &self.keys);
        }
        let successors = BTreeMap::from_iter(blocks.iter().flat_map(|it| &it.replaced).copied());
        let mut envelopes = Vec::new();
        for block in blocks {
            let listed = self.contacts_in(event, numbers_in(block.index));
            for (number, key) in Vec::from_iter(listed.filter(|it| block.contacts.binary_search(it).is_err())) {
                self.remove_contact((event, number), key);
                let successor = successors.get(&number).and_then(|it| self.contacts_in(event, *it..=*it).next());
                envelopes.extend(self.end_unused(key, successor.map(|(_, key)| key)));
            }
            let slot = (event, block.index);
            let old = self.checksums.range((slot, 0)..=(slot, u64::MAX)).next().map_or(0, |(_, checksum)| checksum);
            self.checksums.remove(&(slot, old));
            if block.checksum != 0 {
                self.checksums.insert((slot, block.checksum));
            }
            mirror.checksum ^= old ^ block.checksum;
        }
        mirror.erased = update.erased;
        if mirror == Mirror::default() {
            self.mirrors.remove(&event);
        } else {
            self.mirrors.insert(event, mirror);
        }
        Ok(envelopes)
    }

    /// Ends a key unless it is in use, and returns the envelopes of its consents. `successor` has its last contact now.
    fn end_unused(&mut self, key: Key, successor: Option<Key>) -> Vec<u32> {
        if self.contacts_of(key).next().is_some() || self.is_subscribed(key) {
            return Vec::new();
        }
        let Some(id) = self.keys.unlink(key) else {
            return Vec::new();
        };
        let remaining = self.keys_of(id).next().map(|(key, _)| key);
        self.tags.pass_on(key, remaining.or(successor));
        // If a correction has moved everything to another address, the older of the two IDs survives.
        if remaining.is_none()
            && let Some((heir, _)) = successor.and_then(|key| self.owner(key))
            && heir > id
        {
            for (key, is_merged) in Vec::from_iter(self.keys_of(heir)) {
                self.keys.link(key, (id, is_merged));
            }
        }
        self.trim_consents(key, 0)
    }

    fn add_customer(&mut self, key: Key, now_ms: u64) -> Slot {
        // IDs follow the time, so that those lost in a restore are not given to other people.
        self.last_id = self.last_id.saturating_add(1).max(now_ms << 12);
        self.keys.link(key, (self.last_id, false))
    }

    fn remove_contact(&mut self, place: Place, key: Key) {
        if let Some(slot) = self.keys.slot(key) {
            self.contacts.remove(place, slot, &self.keys);
        }
    }

    fn mirror(&self, event: SaleId) -> Mirror {
        self.mirrors.get(&event).copied().unwrap_or_default()
    }

    fn has(&self, id: CustomerId) -> bool {
        self.keys.has(id)
    }

    /// Returns a key's customer, and whether the key came from a merged duplicate.
    fn owner(&self, key: Key) -> Option<(CustomerId, bool)> {
        self.keys.owner(key)
    }

    /// Returns the customer's own key first, and then those of merged duplicates.
    fn keys_of(&self, id: CustomerId) -> impl Iterator<Item = (Key, bool)> {
        self.keys.of_customers(id..=id).map(|((_, is_merged), key)| (key, is_merged))
    }

    /// Returns the contacts of the newest event first.
    fn contacts_of(&self, key: Key) -> impl Iterator<Item = Place> {
        self.keys.slot(key).into_iter().flat_map(move |slot| self.contacts.with_key(slot).rev())
    }

    fn contacts_in(&self, event: SaleId, numbers: RangeInclusive<u32>) -> impl Iterator<Item = (u32, Key)> {
        self.contacts.in_event(event, numbers).map(move |(number, slot)| (number, self.keys.key(slot)))
    }

    /// Returns the contacts in the order of their keys, events and numbers.
    fn contacts_from(&self, first: Key) -> impl Iterator<Item = (Key, Place)> {
        let keys = self.keys.in_range(first..=Key::MAX);
        keys.flat_map(move |(key, slot)| self.contacts.with_key(slot).map(move |place| (key, place)))
    }

    fn all_contacts(&self) -> impl Iterator<Item = (Place, Key)> {
        self.contacts.rows().map(move |(place, slot)| (place, self.keys.key(slot)))
    }

    pub(crate) fn check(&self, claim: &mut InvariantReporter<'_>) {
        let mut used = Vec::from_iter(self.all_contacts().map(|(_, key)| key));
        used.extend(self.active_from(0).map(|(key, _)| key));
        used.sort_unstable();
        used.dedup();
        claim("an assigned tag exists, and so does its key", self.has_sound_tags(), String::new());
        claim(
            "a key has one customer exactly while it has a contact or an active consent",
            self.keys.in_range(0..=Key::MAX).map(|(key, _)| key).eq(used),
            String::new(),
        );
        let has_sound_indexes = self.contacts.has_sound_index() && self.keys.has_sound_index();
        claim("the indexes of customers match their tables", has_sound_indexes, String::new());
    }
}

/// Compares the contacts by their keys, because equal customers may have different slots.
impl PartialEq for Customers {
    fn eq(&self, other: &Self) -> bool {
        let Customers { last_id, mirrors, checksums, contacts: _, keys, consents, tags } = self;
        (last_id, mirrors, checksums) == (&other.last_id, &other.mirrors, &other.checksums)
            && (keys, consents, tags) == (&other.keys, &other.consents, &other.tags)
            && self.all_contacts().eq(other.all_contacts())
    }
}

impl Eq for Customers {}

impl Stored for Customers {
    fn put(&self, out: &mut Vec<u8>) {
        self.last_id.put(out);
        self.mirrors.put(out);
        self.checksums.put(out);
        (self.contacts.rows().count() as u32).put(out);
        self.all_contacts().for_each(|contact| contact.put(out));
        self.keys.put(out);
        self.consents.put(out);
        self.tags.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let (last_id, mirrors, checksums) = (Stored::take(bytes)?, Stored::take(bytes)?, Stored::take(bytes)?);
        let (rows, keys) = (Vec::<(Place, Key)>::take(bytes)?, KeyTable::take(bytes)?);
        let contacts = ContactTable::from_rows(&rows, &keys)?;
        let (consents, tags) = (Stored::take(bytes)?, Stored::take(bytes)?);
        Some(Customers { last_id, mirrors, checksums, contacts, keys, consents, tags })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Replaces an event's contacts, which ends some keys and adds others, and then merges or separates customers.
    fn change(all: &mut Customers, step: u32) {
        let random = step.wrapping_mul(0x9e37_79b9);
        let event = SaleId(u64::from(random >> 30));
        let key = |number: u32| Key::from(random.rotate_left(number).wrapping_mul(0x85eb_ca6b) >> 27);
        let contacts = Vec::from_iter((0..((random >> 27) & 7)).map(|number| (number, key(number))));
        let block = Block { index: 0, checksum: u64::from(random | 1), contacts, replaced: vec![(0, 1), (5, 2)] };
        let update = Update { event, base: all.mirror(event), erased: 0, blocks: vec![block] };
        assert_eq!(all.update(&update, 0).ok(), Some(Vec::new()));
        if let (Some(customer), Some(duplicate)) = (all.id_of_key(key(0)), all.id_of_key(key(1))) {
            if step & 3 == 0 {
                assert!(all.separate_customer(customer, 0).is_ok());
            } else {
                assert_eq!(all.merge_customers(customer, duplicate).is_ok(), customer != duplicate);
            }
        }
    }

    #[test]
    fn restored_customers_decide_alike_although_their_slots_differ() {
        let (mut running, mut had_other_slots) = (Customers::default(), false);
        for step in 0..400u32 {
            let mut restored = Customers::from_bytes(&running.to_bytes()).unwrap_or_default();
            assert_eq!(restored, running);
            had_other_slots |= restored.keys.in_range(0..=Key::MAX).ne(running.keys.in_range(0..=Key::MAX));
            change(&mut running, step);
            change(&mut restored, step);
            assert_eq!(restored.to_bytes(), running.to_bytes());
            assert!(restored.contacts_from(0).eq(running.contacts_from(0)));
            for all in [&running, &restored] {
                assert!(all.contacts.has_sound_index() && all.keys.has_sound_index());
            }
        }
        assert!(had_other_slots);
    }
}
