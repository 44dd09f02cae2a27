//! Queries for an organiser's customers, and for the checksums that show whether its copy of the events' contacts (the
//! *mirrors*) is up to date.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use onsale_core::ids::SaleId;
use onsale_core::{stored, stored_empty};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::tags::Segment;
use super::{CustomerId, Key, Mirror};
use crate::sale::organiser::{Organiser, Query};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Customer {
    pub id: CustomerId,
    /// Those of merged duplicates come last.
    pub addresses: Vec<Address>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    pub key: Key,
    pub is_merged: bool,
    /// Events and envelope numbers, in descending order.
    pub contacts: Vec<(SaleId, u32)>,
}

pub enum Lookup {
    Id {
        id: CustomerId,
    },
    Keys {
        keys: Vec<Key>,
    },
    Newest {
        from: CustomerId,
        count: u32,
    },
    /// Lists and counts only the customers of a segment or, without one, the subscribed ones.
    Filtered {
        from: CustomerId,
        count: u32,
        segment: Option<Segment>,
        only_subscribed: bool,
    },
}

/// Returns the number of all customers, and those that were looked up, newest first.
pub struct FindCustomers {
    pub lookup: Lookup,
    /// The most contacts to return for each address.
    pub contacts_max: u32,
}

stored!(Customer: id addresses);
stored!(Address: key is_merged contacts);
stored!(Lookup: 1 Id { id }, 2 Keys { keys }, 3 Newest { from count }, 4 Filtered { from count segment only_subscribed });
stored!(FindCustomers: lookup contacts_max);

impl Query for FindCustomers {
    type Output = (u32, Vec<Customer>);

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let customers = &organiser.customers;
        let mut total = customers.keys.customer_count();
        let ids: BTreeSet<CustomerId> = match &self.lookup {
            Lookup::Filtered { from, count, segment, only_subscribed } => {
                let mut members = customers.members(segment.as_ref());
                members.retain(|id| !*only_subscribed || customers.subscriptions(*id) > 0);
                total = members.len() as u32;
                members.range(..=*from).rev().take(*count as usize).copied().collect()
            }
            Lookup::Id { id } => customers.has(*id).then_some(*id).into_iter().collect(),
            Lookup::Keys { keys } => keys.iter().filter_map(|key| customers.id_of_key(*key)).collect(),
            Lookup::Newest { from, count } => {
                let (ids, mut last) = (customers.keys.of_customers(0..=*from).rev().map(|((id, _), _)| id), None);
                ids.filter(|id| last.replace(*id) != Some(*id)).take(*count as usize).collect()
            }
        };
        let address = |(key, is_merged)| Address {
            key,
            is_merged,
            contacts: customers.contacts_of(key).take(self.contacts_max as usize).collect(),
        };
        let found =
            ids.into_iter().rev().map(|id| Customer { id, addresses: customers.keys_of(id).map(address).collect() });
        (total, found.collect())
    }
}

/// Returns the customer of each of these contacts, and whether it came from a merged duplicate.
pub struct GetCustomerIds {
    pub event: SaleId,
    pub numbers: Vec<u32>,
}

stored!(GetCustomerIds: event numbers);

impl Query for GetCustomerIds {
    type Output = BTreeMap<u32, (CustomerId, bool)>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let customers = &organiser.customers;
        let contacts = self.numbers.iter().flat_map(|number| customers.contacts_in(self.event, *number..=*number));
        contacts.filter_map(|(number, key)| Some((number, customers.owner(key)?))).collect()
    }
}

/// Identifies which keys belong to which customers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Grouping {
    last_id: CustomerId,
    checksum: u64,
}

/// Returns the present grouping, and whether it differs from an `earlier` one only by new customers.
pub struct GetGrouping {
    pub earlier: Grouping,
}

stored!(Grouping: last_id checksum);
stored!(GetGrouping: earlier);

impl Query for GetGrouping {
    type Output = (Grouping, bool);

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let customers = &organiser.customers;
        let sum = |ids: RangeInclusive<CustomerId>| {
            customers.keys.of_customers(ids).fold(0, |sum: u64, ((id, is_merged), key)| {
                sum ^ xxh3_64_with_seed(&key.to_le_bytes(), id.rotate_left(1) ^ u64::from(is_merged))
            })
        };
        let of_earlier = sum(0..=self.earlier.last_id);
        let checksum = of_earlier ^ sum(self.earlier.last_id.saturating_add(1)..=CustomerId::MAX);
        (Grouping { last_id: customers.last_id, checksum }, of_earlier == self.earlier.checksum)
    }
}

/// Returns the XOR of the mirrors' checksums, and the events in which a key has a contact.
pub struct FindEvents {
    pub key: Key,
    /// The events that the checksum leaves out.
    pub except: BTreeSet<SaleId>,
}

stored!(FindEvents: key except);

impl Query for FindEvents {
    type Output = (u64, BTreeSet<SaleId>);

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let customers = &organiser.customers;
        let mirrors = customers.mirrors.values().copied();
        let excepted = self.except.iter().map(|event| customers.mirror(*event));
        let checksum = mirrors.chain(excepted).fold(0, |sum, it| sum ^ it.checksum);
        (checksum, customers.contacts_of(self.key).map(|(event, _)| event).collect())
    }
}

pub struct GetMirrors;

stored_empty!(GetMirrors);

impl Query for GetMirrors {
    type Output = BTreeMap<SaleId, Mirror>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        organiser.customers.mirrors.clone()
    }
}

/// Returns an event's mirror, and the checksums of its blocks from `first_block` on.
pub struct GetChecksums {
    pub event: SaleId,
    pub first_block: u32,
}

stored!(GetChecksums: event first_block);

impl Query for GetChecksums {
    type Output = (Mirror, BTreeMap<u32, u64>);

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let (customers, event) = (&organiser.customers, self.event);
        let blocks = customers.checksums.range(((event, self.first_block), 0)..=((event, u32::MAX), u64::MAX));
        (customers.mirror(event), blocks.map(|((_, index), checksum)| (index, checksum)).collect())
    }
}
