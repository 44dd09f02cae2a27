//! A wide number that needs no padding in a table's row. A `u128` would round every row up to a multiple of 16 bytes.

use onsale_core::stored::Stored;

/// Is ordered and encoded like the value itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(C, packed(4))]
pub(super) struct Packed<T: Copy>(pub T);

impl<T: Copy + Stored> Stored for Packed<T> {
    fn put(&self, out: &mut Vec<u8>) {
        let Packed(value) = *self;
        value.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        T::take(bytes).map(Packed)
    }
}
