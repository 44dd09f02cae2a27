//! An organiser's reusable seating plans. The proposing node validates and compresses a hall; this module enforces
//! versions and the quota.

mod put_hall;
mod remove_hall;

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::rejection::Rejection;
use onsale_core::{stored, stored_empty};

use crate::sale::organiser::{Organiser, Query};

pub const QUOTA_BYTES: u32 = 16 << 20;
/// A smaller hall counts as this size, which bounds their number.
const COUNTED_BYTES_MIN: usize = 32 << 10;

/// The hall is not at the version that a save replaces.
pub const CHANGED: Rejection = Rejection::ReferenceInUse;
pub const QUOTA_EXCEEDED: Rejection = Rejection::TooMuchToKeep { max: QUOTA_BYTES };

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Halls {
    by_id: BTreeMap<String, Hall>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hall {
    pub id: String,
    pub name: String,
    /// Starts at 1, and rises with each save.
    pub version: u32,
    /// Whether this version came from the cluster map.
    pub is_adopted: bool,
    /// What lists show. Like `content`, it is opaque here.
    pub summary: Arc<Vec<u8>>,
    /// The plan and the editor's data.
    pub content: Arc<Vec<u8>>,
}

stored!(Halls: by_id);
stored!(Hall: id name version is_adopted summary content);

impl Hall {
    pub(crate) fn counted_bytes(&self) -> u64 {
        self.summary.len().saturating_add(self.content.len()).max(COUNTED_BYTES_MIN) as u64
    }

    fn is_same_save(&self, other: &Hall) -> bool {
        (self.version, &self.name, &self.content) == (other.version, &other.name, &other.content)
    }
}

impl Halls {
    pub(crate) fn insert(&mut self, hall: &Hall) {
        self.by_id.insert(hall.id.clone(), hall.clone());
    }

    /// Returns the halls that were saved or deleted between this state and a later one.
    pub(crate) fn changed_in<'a>(&'a self, later: &'a Halls) -> impl Iterator<Item = &'a Hall> {
        let is_saved = |it: &&Hall| !it.is_adopted && self.by_id.get(&it.id) != Some(*it);
        let is_deleted = |it: &&Hall| !later.by_id.contains_key(&it.id);
        later.by_id.values().filter(is_saved).chain(self.by_id.values().filter(is_deleted))
    }
}

pub struct GetHall {
    pub id: String,
}

stored!(GetHall: id);

impl Query for GetHall {
    type Output = Option<Hall>;

    fn run(&self, organiser: &Organiser) -> Option<Hall> {
        organiser.halls.by_id.get(&self.id).cloned()
    }
}

/// Lists halls without their content, each with its share of the quota.
pub struct ListHalls;

stored_empty!(ListHalls);

impl Query for ListHalls {
    type Output = Vec<(Hall, u64)>;

    fn run(&self, organiser: &Organiser) -> Vec<(Hall, u64)> {
        let row = |hall: &Hall| {
            let listed = Hall { content: Arc::default(), ..hall.clone() };
            (listed, hall.counted_bytes())
        };
        organiser.halls.by_id.values().map(row).collect()
    }
}
