//! Finds a mailing's recipients: the contacts that customers have in some events, ordered by key (a hashed address).

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::ids::SaleId;
use onsale_core::stored;

use super::mailings::Events;
use super::{CustomerId, Customers, Key, Update};
use crate::sale::organiser::{Organiser, Query};

/// A page ends with the key at which it has examined, or found, this many contacts.
const EXAMINED_MAX: usize = 50_000;
const FOUND_MAX: usize = 1_024;

pub enum KeyRange {
    Page { from: Key },
    Exactly { keys: Vec<Key> },
}

/// Returns each event's envelope numbers with their keys, and the start of the next page.
pub struct FindContacts {
    pub events: BTreeSet<SaleId>,
    pub range: KeyRange,
}

stored!(KeyRange: 1 Page { from }, 2 Exactly { keys });
stored!(FindContacts: events range);

impl Query for FindContacts {
    type Output = (BTreeMap<SaleId, BTreeMap<u32, Key>>, Option<Key>);

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let all = &organiser.customers;
        let (mut found, mut next) = (Vec::new(), None);
        match &self.range {
            KeyRange::Exactly { keys } => {
                for &key in keys {
                    let contacts = all.contacts_of(key).filter(|(event, _)| self.events.contains(event));
                    found.extend(contacts.map(|it| (key, it)));
                }
            }
            KeyRange::Page { from } => {
                let mut last = None;
                for (examined, (key, contact)) in all.contacts_from(*from).enumerate() {
                    if last.replace(key) != Some(key) && (examined >= EXAMINED_MAX || found.len() >= FOUND_MAX) {
                        next = Some(key);
                        break;
                    }
                    if self.events.contains(&contact.0) {
                        found.push((key, contact));
                    }
                }
            }
        }
        let mut by_event = BTreeMap::<SaleId, BTreeMap<u32, Key>>::new();
        for (key, (event, number)) in found {
            by_event.entry(event).or_default().insert(number, key);
        }
        (by_event, next)
    }
}

impl Customers {
    /// Returns the keys to which an update will give their first contact in the events, or the order of another key.
    /// The latter are corrections, and have `true`.
    pub(crate) fn joining(&self, update: &Update, events: &Events) -> BTreeMap<Key, bool> {
        let listed = BTreeMap::from_iter(update.blocks.iter().flat_map(|it| &it.contacts).copied());
        let known = |number: u32| self.contacts_in(update.event, number..=number).next().map(|(_, key)| key);
        let mut joining = BTreeMap::new();
        for &key in listed.values() {
            if !self.contacts_of(key).any(|(event, _)| events.contains_key(&event)) {
                joining.insert(key, false);
            }
        }
        for &(old, new) in update.blocks.iter().flat_map(|it| &it.replaced) {
            if let Some(key) = listed.get(&new).copied().or_else(|| known(new))
                && known(old).is_some_and(|it| it != key)
            {
                joining.insert(key, true);
            }
        }
        joining
    }

    pub(crate) fn id_of_key(&self, key: Key) -> Option<CustomerId> {
        Some(self.owner(key)?.0)
    }
}
