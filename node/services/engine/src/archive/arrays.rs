//! Encodes the large arrays of a summary. Unlike a `Stored` list, one is read without growing and shrinking a vector.

use onsale_core::stored::Stored as _;

pub(super) fn put<const N: usize>(items: impl ExactSizeIterator<Item = [u8; N]>, out: &mut Vec<u8>) {
    (items.len() as u32).put(out);
    items.for_each(|item| out.extend_from_slice(&item));
}

pub(super) fn take<'a, const N: usize>(bytes: &mut &'a [u8]) -> Option<&'a [[u8; N]]> {
    let count = u32::take(bytes)? as usize;
    let (front, rest) = bytes.split_at_checked(count.checked_mul(N)?)?;
    *bytes = rest;
    Some(front.as_chunks::<N>().0)
}

pub(super) fn put_numbers(numbers: &[u32], out: &mut Vec<u8>) {
    put(numbers.iter().map(|it| it.to_le_bytes()), out);
}

pub(super) fn take_numbers(bytes: &mut &[u8]) -> Option<Box<[u32]>> {
    Some(take::<4>(bytes)?.iter().map(|it| u32::from_le_bytes(*it)).collect())
}
