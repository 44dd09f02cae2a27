//! Encodes a rejection as five numbers, for snapshots, responses and packed sessions.
//!
//! The table in `rejection.rs` assigns each detail of a rejection to a slot. Each module below reads and writes one
//! slot.

use super::{PassFault, Phase};
use crate::rejection::Rejection;
use crate::stored::Stored;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Packed {
    /// The rejection's number.
    pub reason: u16,
    pub section: u16,
    pub seat: u32,
    /// `a` and `b` are general-purpose slots, whose meaning depends on `reason`.
    pub a: u64,
    pub b: u64,
}

/// Converts a detail to and from the 64-bit word in slot `a` or `b`.
pub trait Word: Sized {
    fn word(self) -> u64;
    fn of(word: u64) -> Option<Self>;
}

macro_rules! words {
    ($( $number:ty ),*) => {
        $(
            impl Word for $number {
                fn word(self) -> u64 {
                    self.into()
                }

                fn of(word: u64) -> Option<Self> {
                    Some(word as $number)
                }
            }
        )*
    };
}

words!(u16, u32, u64);

impl Word for Phase {
    fn word(self) -> u64 {
        self.number()
    }

    fn of(word: u64) -> Option<Phase> {
        Phase::from_number(word)
    }
}

impl Word for PassFault {
    fn word(self) -> u64 {
        self.number()
    }

    fn of(word: u64) -> Option<PassFault> {
        Some(PassFault::from_number(word))
    }
}

pub mod section {
    use super::Packed;

    pub fn put(packed: &mut Packed, section: u16) {
        packed.section = section;
    }

    pub fn get(packed: &Packed) -> Option<u16> {
        Some(packed.section)
    }
}

pub mod seat {
    use super::Packed;
    use crate::ids::SeatRef;

    pub fn put(packed: &mut Packed, seat: SeatRef) {
        packed.section = seat.section;
        packed.seat = seat.seat;
    }

    pub fn get(packed: &Packed) -> Option<SeatRef> {
        Some(SeatRef { section: packed.section, seat: packed.seat })
    }
}

pub mod a {
    use super::{Packed, Word};

    pub fn put(packed: &mut Packed, value: impl Word) {
        packed.a = value.word();
    }

    pub fn get<T: Word>(packed: &Packed) -> Option<T> {
        T::of(packed.a)
    }
}

pub mod b {
    use super::{Packed, Word};

    pub fn put(packed: &mut Packed, value: impl Word) {
        packed.b = value.word();
    }

    pub fn get<T: Word>(packed: &Packed) -> Option<T> {
        T::of(packed.b)
    }
}

/// The lower half of `a`.
pub mod low {
    use super::Packed;

    pub fn put(packed: &mut Packed, value: u32) {
        packed.a |= u64::from(value);
    }

    pub fn get(packed: &Packed) -> Option<u32> {
        Some(packed.a as u32)
    }
}

/// The upper half of `a`.
pub mod high {
    use super::Packed;

    pub fn put(packed: &mut Packed, value: u32) {
        packed.a |= u64::from(value) << 32;
    }

    pub fn get(packed: &Packed) -> Option<u32> {
        Some((packed.a >> 32) as u32)
    }
}

stored!(Packed: reason section seat a b);

impl Stored for Rejection {
    fn put(&self, out: &mut Vec<u8>) {
        self.pack().put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let packed = Packed::take(bytes)?;
        Rejection::unpack(packed).filter(|rejection| rejection.pack() == packed)
    }
}
