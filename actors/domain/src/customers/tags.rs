//! Tags of customers. Staff's tags are stored by key, and a customer has those of all its keys.
//!
//! The matches of a rule are not stored. A reader asks the events for them, and passes them here as a [`Segment`], so
//! rules cover past orders and follow refunds.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::collections::ChunkedSet;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::{stored, stored_empty};

use super::{CHANGED, CustomerId, Customers, Key};
use crate::command::service::check_len;
use crate::sale::organiser::{Organiser, Query};

pub type TagId = u32;

pub const TAGS_MAX: usize = 200;
pub const RULES_MAX: usize = 20;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tags {
    last_id: TagId,
    all: BTreeMap<TagId, Arc<Tag>>,
    assigned: ChunkedSet<(Key, TagId)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tag {
    pub name: String,
    /// The normalised name, which is unique.
    pub folded: String,
    pub rules: Vec<Rule>,
}

/// Selects the buyers who have a ticket that meets all of its conditions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rule {
    pub event: Option<SaleId>,
    pub series: Option<u64>,
    pub ticket: TicketFilter,
}

/// An empty name matches everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct TicketFilter {
    pub product: String,
    pub ticket_type: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TagChange {
    /// Without an ID, it creates a tag.
    Save {
        id: Option<TagId>,
        tag: Tag,
    },
    Delete {
        id: TagId,
    },
    /// Finds the tags by name, and creates those in `add` that do not exist.
    Assign {
        customer: CustomerId,
        add: Vec<Tag>,
        remove: Vec<Tag>,
    },
}

/// A set of an event's envelope numbers, with one bit for each.
#[derive(Clone, Default)]
pub struct Buyers {
    words: Vec<u64>,
}

/// A tag, with the contacts that its rules match.
#[derive(Clone, Default)]
pub struct Segment {
    pub tag: TagId,
    pub buyers: BTreeMap<SaleId, Buyers>,
}

stored!(Tags: last_id all assigned);
stored!(Tag: name folded rules);
stored!(Rule: event series ticket);
stored!(TicketFilter: product ticket_type);
stored!(TagChange: 1 Save { id tag }, 2 Delete { id }, 3 Assign { customer add remove });
stored!(Buyers: words);
stored!(Segment: tag buyers);

impl Rule {
    /// Returns whether it applies to an event, which may be a date of a series.
    pub fn covers(&self, event: SaleId, series: Option<u64>) -> bool {
        self.event.is_none_or(|it| it == event) && self.series.is_none_or(|it| series == Some(it))
    }
}

impl Buyers {
    pub fn insert(&mut self, number: u32) {
        let index = number.div_euclid(u64::BITS) as usize;
        self.words.resize(self.words.len().max(index.saturating_add(1)), 0);
        if let Some(word) = self.words.get_mut(index) {
            *word |= 1u64.wrapping_shl(number);
        }
    }

    fn contains(&self, number: u32) -> bool {
        let word = self.words.get(number.div_euclid(u64::BITS) as usize);
        word.is_some_and(|word| word.wrapping_shr(number) & 1 == 1)
    }
}

impl Segment {
    pub fn has_buyer(&self, event: SaleId, number: u32) -> bool {
        self.buyers.get(&event).is_some_and(|it| it.contains(number))
    }
}

impl Tags {
    fn find(&self, tag: &Tag) -> Option<TagId> {
        self.all.iter().find(|(_, it)| it.folded == tag.folded).map(|(id, _)| *id)
    }

    fn check_room(&self, tags: &[Tag]) -> Result<(), Rejection> {
        let new = BTreeSet::from_iter(tags.iter().filter(|it| self.find(it).is_none()).map(|it| &it.folded));
        check_len(self.all.len().saturating_add(new.len()), TAGS_MAX)
    }

    fn create(&mut self, tag: &Tag) -> TagId {
        self.last_id = self.last_id.saturating_add(1);
        self.all.insert(self.last_id, Arc::new(tag.clone()));
        self.last_id
    }

    fn of(&self, key: Key) -> impl Iterator<Item = TagId> {
        self.assigned.range((key, 0)..=(key, TagId::MAX)).map(|(_, id)| id)
    }

    fn keys_with(&self, id: TagId) -> impl Iterator<Item = Key> {
        self.assigned.iter().filter(move |(_, tag)| *tag == id).map(|(key, _)| key)
    }

    pub(super) fn names_of(&self, key: Key) -> impl Iterator<Item = String> {
        self.of(key).filter_map(|id| Some(self.all.get(&id)?.name.clone()))
    }

    /// Takes the tags from a key that ends.
    pub(super) fn pass_on(&mut self, key: Key, heir: Option<Key>) {
        for id in Vec::from_iter(self.of(key)) {
            self.assigned.remove(&(key, id));
            if let Some(heir) = heir {
                self.assigned.insert((heir, id));
            }
        }
    }
}

impl Customers {
    pub(crate) fn change_tags(&mut self, change: &TagChange) -> Result<(), Rejection> {
        match change {
            TagChange::Save { id, tag } => {
                if self.tags.find(tag).is_some_and(|other| Some(other) != *id) {
                    return Err(CHANGED);
                }
                if let Some(id) = id {
                    *self.tags.all.get_mut(id).ok_or(CHANGED)? = Arc::new(tag.clone());
                } else {
                    self.tags.check_room(core::slice::from_ref(tag))?;
                    self.tags.create(tag);
                }
            }
            TagChange::Delete { id } => {
                self.tags.all.remove(id);
                for key in Vec::from_iter(self.tags.keys_with(*id)) {
                    self.tags.assigned.remove(&(key, *id));
                }
            }
            TagChange::Assign { customer, add, remove } => {
                let keys = Vec::from_iter(self.keys_of(*customer).map(|(key, _)| key));
                let (own, tags) = (*keys.first().ok_or(CHANGED)?, &mut self.tags);
                tags.check_room(add)?;
                for id in Vec::from_iter(remove.iter().filter_map(|it| tags.find(it))) {
                    for key in &keys {
                        tags.assigned.remove(&(*key, id));
                    }
                }
                for tag in add {
                    let id = tags.find(tag).unwrap_or_else(|| tags.create(tag));
                    tags.assigned.insert((own, id));
                }
            }
        }
        Ok(())
    }

    pub(super) fn is_in_segment(&self, segment: &Segment, key: Key) -> bool {
        self.owner(key).into_iter().flat_map(|(id, _)| self.keys_of(id)).any(|(key, _)| {
            self.tags.of(key).any(|id| id == segment.tag)
                || self.contacts_of(key).any(|(event, number)| segment.has_buyer(event, number))
        })
    }

    /// Returns the customers of a segment or, without one, those who have subscribed.
    pub(super) fn members(&self, segment: Option<&Segment>) -> BTreeSet<CustomerId> {
        let mut keys = Vec::new();
        if let Some(segment) = segment {
            keys.extend(self.tags.keys_with(segment.tag));
            for (event, buyers) in &segment.buyers {
                let contacts = self.contacts_in(*event, 0..=u32::MAX);
                keys.extend(contacts.filter(|(number, _)| buyers.contains(*number)).map(|(_, key)| key));
            }
        } else {
            keys.extend(self.subscribers_from(0).map(|(key, _)| key));
        }
        keys.into_iter().filter_map(|key| self.id_of_key(key)).collect()
    }

    pub(super) fn subscriptions(&self, id: CustomerId) -> usize {
        self.keys_of(id).filter(|(key, _)| self.gets_campaigns(*key)).count()
    }

    pub(super) fn has_sound_tags(&self) -> bool {
        self.tags.assigned.iter().all(|(key, id)| self.owner(key).is_some() && self.tags.all.contains_key(&id))
    }
}

pub struct ListTags;

stored_empty!(ListTags);

impl Query for ListTags {
    type Output = BTreeMap<TagId, Arc<Tag>>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        organiser.customers.tags.all.clone()
    }
}

/// Counts the customers of a segment, or all, and their subscribed addresses.
pub struct CountCustomers {
    pub segment: Option<Segment>,
}

stored!(CountCustomers: segment);

impl Query for CountCustomers {
    type Output = (u32, u32);

    fn run(&self, organiser: &Organiser) -> (u32, u32) {
        let all = &organiser.customers;
        if self.segment.is_none() {
            return (all.keys.customer_count(), all.subscribers_from(0).count() as u32);
        }
        let members = all.members(self.segment.as_ref());
        let subscribers: usize = members.iter().map(|id| all.subscriptions(*id)).sum();
        (members.len() as u32, subscribers as u32)
    }
}
