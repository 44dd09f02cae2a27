//! The assertion that the unit tests of stored types share.

use onsale_core::stored::Stored;

/// Checks that a value is written as these bytes, and is read back from them.
#[track_caller]
pub(crate) fn assert_bytes<T: Stored + PartialEq + core::fmt::Debug>(value: T, bytes: &[u8]) {
    assert_eq!(value.to_bytes(), bytes);
    assert_eq!(T::from_bytes(bytes), Some(value));
}
