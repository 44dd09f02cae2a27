//! Finds the contacts that customers have in some events, in the order of their keys.

use std::collections::{BTreeMap, BTreeSet};

use super::{CustomerId, Customers, Key};
use crate::ids::SaleId;
use crate::organiser::{Organiser, Query};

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
                    let contacts = all
                        .contacts_of(key)
                        .filter(|it| self.events.contains(&it.0));
                    found.extend(contacts.map(|it| (key, it)));
                }
            }
            KeyRange::Page { from } => {
                let rest = (*from, (SaleId(0), 0))..=(Key::MAX, (SaleId(u64::MAX), u32::MAX));
                let mut last = None;
                for (examined, (key, contact)) in all.contacts_by_key.range(rest).enumerate() {
                    if last.replace(key) != Some(key)
                        && (examined >= EXAMINED_MAX || found.len() >= FOUND_MAX)
                    {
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
    pub(crate) fn id_of_key(&self, key: Key) -> Option<CustomerId> {
        Some(self.owner(key)?.0)
    }
}
