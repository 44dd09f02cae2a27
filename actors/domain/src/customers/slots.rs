//! Keeps wide values once, so that the rows of other tables can refer to them with four bytes.

use onsale_core::collections::ChunkedVec;

/// Where a value is kept. No decision may depend on it, because a restored organiser fills the slots differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Slot(u32);

#[derive(Clone, Debug, Default)]
pub(super) struct Slots<T> {
    values: ChunkedVec<T>,
    vacant: Vec<Slot>,
}

impl<T: Copy + Default> Slots<T> {
    /// Returns the default value for a vacant slot.
    pub fn get(&self, slot: Slot) -> T {
        self.values.get(slot.0 as usize).copied().unwrap_or_default()
    }

    pub fn set(&mut self, slot: Slot, value: T) {
        if let Some(stored) = self.values.get_mut(slot.0 as usize) {
            *stored = value;
        }
    }

    /// Until a value is removed, the returned slots ascend.
    pub fn insert(&mut self, value: T) -> Slot {
        if let Some(slot) = self.vacant.pop() {
            self.set(slot, value);
            return slot;
        }
        let slot = Slot(self.values.len() as u32);
        self.values.push(value);
        slot
    }

    pub fn remove(&mut self, slot: Slot) {
        self.set(slot, T::default());
        self.vacant.push(slot);
    }
}
