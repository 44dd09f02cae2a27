//! Converts between domain types and bytes: packed little-endian records and durable snapshots.
//!
//! Conversions destructure exhaustively, so that a new field does not compile until every format handles it.

pub mod answer;
pub mod command;
pub mod document;
pub(crate) mod entry;
pub mod payment;
pub mod prices;
pub mod record;
pub mod rules;
pub mod snapshot;
pub mod venue;
pub mod waiting_room;

use bytes::BufMut as _;
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::{Packed, Rejection};

#[inline]
fn put_run(run: &SeatRun, out: &mut Vec<u8>) {
    let SeatRun { section, count, first } = *run;
    out.put_u16_le(section);
    out.put_u16_le(count);
    out.put_u32_le(first);
}

#[inline]
fn read_run(fields: &mut FieldReader<'_>) -> Option<SeatRun> {
    Some(SeatRun { section: fields.u16()?, count: fields.u16()?, first: fields.u32()? })
}

/// Every rejection packs into the same fields. The meaning of `a` and `b` depends on `reason`.
#[inline]
fn put_packed_rejection(rejection: Rejection, out: &mut Vec<u8>) {
    let Packed { reason, section, seat, a, b } = rejection.pack();
    out.put_u16_le(reason);
    out.put_u16_le(section);
    out.put_u32_le(seat);
    out.put_u64_le(a);
    out.put_u64_le(b);
}

fn read_rejection(fields: &mut FieldReader<'_>) -> Option<Rejection> {
    let (reason, section, seat) = (fields.u16()?, fields.u16()?, fields.u32()?);
    Rejection::unpack(Packed { reason, section, seat, a: fields.u64()?, b: fields.u64()? })
}

/// Reads little-endian fields off the front of a slice; `None` once it is too short.
pub(crate) struct FieldReader<'a>(pub &'a [u8]);

impl<'a> FieldReader<'a> {
    #[inline]
    pub fn take(&mut self, len: usize) -> Option<&'a [u8]> {
        self.0.split_off(..len)
    }

    #[inline]
    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (front, rest) = self.0.split_first_chunk::<N>()?;
        self.0 = rest;
        Some(*front)
    }

    #[inline]
    pub fn u8(&mut self) -> Option<u8> {
        self.array::<1>().map(|[byte]| byte)
    }

    #[inline]
    pub fn u16(&mut self) -> Option<u16> {
        self.array().map(u16::from_le_bytes)
    }

    #[inline]
    pub fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_le_bytes)
    }

    #[inline]
    pub fn i32(&mut self) -> Option<i32> {
        self.array().map(i32::from_le_bytes)
    }

    #[inline]
    pub fn u64(&mut self) -> Option<u64> {
        self.array().map(u64::from_le_bytes)
    }

    /// Reads an ID or key. Like UUIDs, they are big-endian.
    #[inline]
    pub fn id(&mut self) -> Option<u128> {
        self.array().map(u128::from_be_bytes)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
