//! Stores the calls in flight by call ID. An ID consists of a slot index and a generation, so that a late answer to an
//! earlier attempt is recognised and dropped.

/// The low bits of a call ID, which hold the slot index. A session allows 16,384 calls in flight.
const INDEX_BITS: u32 = 16;

#[derive(Debug)]
pub struct Slab<T> {
    slots: Vec<Slot<T>>,
    free: Vec<u32>,
}

#[derive(Debug)]
struct Slot<T> {
    generation: u32,
    value: Option<T>,
}

impl<T> Slab<T> {
    /// `capacity` is capped at 65,536.
    pub fn new(capacity: usize) -> Slab<T> {
        let capacity = capacity.min(1 << INDEX_BITS);
        Slab {
            slots: (0..capacity).map(|_| Slot { generation: 0, value: None }).collect(),
            free: (0..capacity as u32).rev().collect(),
        }
    }

    pub fn is_full(&self) -> bool {
        self.free.is_empty()
    }

    pub fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the new call ID, or gives the value back if the slab is full.
    pub fn insert(&mut self, value: T) -> Result<u32, T> {
        let Some(index) = self.free.pop() else {
            return Err(value);
        };
        let slot = &mut self.slots[index as usize];
        slot.value = Some(value);
        Ok(slot.generation << INDEX_BITS | index)
    }

    /// Returns `None` if the call has already been removed.
    pub fn remove(&mut self, call_id: u32) -> Option<T> {
        let index = call_id & ((1 << INDEX_BITS) - 1);
        let slot = self.slots.get_mut(index as usize)?;
        if slot.generation != call_id >> INDEX_BITS {
            return None;
        }
        let value = slot.value.take()?;
        slot.generation = (slot.generation + 1) & 0xffff;
        self.free.push(index);
        Some(value)
    }

    /// Removes and returns all values.
    pub fn drain(&mut self) -> Vec<T> {
        let ids: Vec<u32> = (0_u32..).zip(&self.slots).map(|(at, slot)| slot.generation << INDEX_BITS | at).collect();
        ids.into_iter().filter_map(|call_id| self.remove(call_id)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stale_call_ids_are_ignored() {
        let mut slab = Slab::new(2);
        let first = slab.insert('a').unwrap();
        let second = slab.insert('b').unwrap();
        assert!(slab.is_full());
        assert_eq!(slab.insert('c'), Err('c'));
        assert_eq!(slab.remove(first), Some('a'));
        assert_eq!(slab.remove(first), None);
        let third = slab.insert('c').unwrap();
        assert_ne!(third, first);
        assert_eq!(slab.remove(first), None);
        assert_eq!(slab.drain(), ['c', 'b']);
        assert!(slab.is_empty());
        assert_eq!(slab.remove(second), None);
        assert_eq!(slab.remove(third), None);
    }
}
