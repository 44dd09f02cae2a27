//! A map from a 128-bit id to a record: a slab of records and a seeded index over it.
//!
//! Records keep their place until removed; places are used again. Nothing may depend on the
//! sequence of places, because a restored sale fills them in another sequence. Called by the sale
//! for its holds, orders and buyers.

use core::hint::black_box;

use crate::digest::hash_id;
use crate::pieces::Pieces;
use crate::tag_index::TagIndex;
use crate::warm::Lines;

/// The records by place, with their ids; a vacant place has none.
pub(crate) type Slab<V> = Pieces<Option<(u128, V)>>;

#[derive(Clone, Debug)]
pub(crate) struct IdTable<V> {
    seed: u64,
    index: TagIndex,
    slab: Slab<V>,
    vacant: Vec<u32>,
}

/// Returns the record in a place, if it has this id.
#[inline]
fn record<V>(slab: &Slab<V>, reference: u32, id: u128) -> Option<&V> {
    let (taken, value) = slab.get(reference as usize)?.as_ref()?;
    (*taken == id).then_some(value)
}

impl<V: Clone> IdTable<V> {
    pub(crate) fn new(seed: u64) -> IdTable<V> {
        IdTable {
            seed,
            index: TagIndex::default(),
            slab: Slab::default(),
            vacant: Vec::new(),
        }
    }

    /// See `Sale::warm`.
    #[inline]
    pub(crate) fn warm(&self) {
        black_box(*self.index.home(0));
        black_box(self.slab.last().map(Option::is_some));
        black_box(self.vacant.last().copied());
    }

    /// As `warm`, for a record that is about to be asked for.
    #[inline]
    pub(crate) fn warm_id<'a>(&'a self, id: u128, lines: &mut Lines<'a>) {
        lines.add(self.index.home(hash_id(self.seed, id)));
    }

    /// Returns the place that probably has this id, without reading it. See `Sale::warm`.
    #[inline]
    pub(crate) fn likely(&self, id: u128) -> Option<&Option<(u128, V)>> {
        self.index.find_map(hash_id(self.seed, id), |reference| {
            self.slab.get(reference as usize)
        })
    }

    /// Touches the places that the next `count` records will take. See `Sale::warm`.
    #[inline]
    pub(crate) fn warm_vacant(&self, count: usize) {
        let places = self.vacant.iter().rev().take(count);
        let places = places.filter_map(|reference| self.slab.get(*reference as usize));
        black_box(places.filter(|place| place.is_some()).count());
    }

    pub(crate) fn len(&self) -> usize {
        self.index.len()
    }

    #[inline]
    fn find(&self, id: u128) -> Option<u32> {
        self.index.find(hash_id(self.seed, id), |reference| {
            record(&self.slab, reference, id).is_some()
        })
    }

    #[inline]
    pub(crate) fn contains(&self, id: u128) -> bool {
        self.find(id).is_some()
    }

    #[inline]
    pub(crate) fn get(&self, id: u128) -> Option<&V> {
        if self.len() == 0 {
            return None;
        }
        self.index.find_map(hash_id(self.seed, id), |reference| {
            record(&self.slab, reference, id)
        })
    }

    #[inline]
    pub(crate) fn get_mut(&mut self, id: u128) -> Option<&mut V> {
        let reference = self.find(id)?;
        self.slab
            .get_mut(reference as usize)?
            .as_mut()
            .map(|(_, value)| value)
    }

    /// Changes a record, which begins as the default if there is none.
    pub(crate) fn change(&mut self, id: u128, change: impl FnOnce(&mut V))
    where
        V: Default,
    {
        if !self.contains(id) {
            self.insert(id, V::default());
        }
        if let Some(value) = self.get_mut(id) {
            change(value);
        }
    }

    /// All records as they are now.
    pub(crate) fn slab(&self) -> Slab<V> {
        self.slab.clone()
    }

    /// Adds a record under an id that is not in use.
    #[inline]
    pub(crate) fn insert(&mut self, id: u128, value: V) {
        let reference = match self.vacant.pop() {
            Some(reference) => {
                if let Some(place) = self.slab.get_mut(reference as usize) {
                    *place = Some((id, value));
                }
                reference
            }
            None => {
                let reference = self.slab.len() as u32;
                self.slab.push(Some((id, value)));
                reference
            }
        };
        self.index.insert(hash_id(self.seed, id), reference);
    }

    #[inline]
    pub(crate) fn remove(&mut self, id: u128) -> Option<V> {
        let reference = self.index.take(hash_id(self.seed, id), |reference| {
            record(&self.slab, reference, id).is_some()
        })?;
        self.vacant.push(reference);
        let (_, value) = self.slab.get_mut(reference as usize)?.take()?;
        Some(value)
    }

    /// Forgets all records and keeps the room for as many.
    pub(crate) fn clear(&mut self) {
        self.index.clear();
        self.slab.clear();
        self.vacant.clear();
    }

    /// In the sequence of places: sort what you take from it, unless nothing is ever removed.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &V> {
        self.slab.iter().flatten().map(|(_, value)| value)
    }

    /// The last that was added first, if nothing is ever removed singly.
    pub(crate) fn latest(&self) -> impl Iterator<Item = (u128, &V)> {
        let records = self.slab.iter().rev().flatten();
        records.map(|(id, value)| (*id, value))
    }

    /// The record that was added as the n-th, if nothing is ever removed singly.
    pub(crate) fn nth(&self, number: u32) -> Option<(u128, &V)> {
        let (id, value) = self.slab.get(number as usize)?.as_ref()?;
        Some((*id, value))
    }

    /// Returns the number of places, vacant ones included.
    pub(crate) fn places(&self) -> u32 {
        self.slab.len() as u32
    }

    /// As `iter`, with the ids.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (u128, &V)> {
        self.slab.iter().flatten().map(|(id, value)| (*id, value))
    }
}
