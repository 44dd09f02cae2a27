//! The binary encoding of after-sale commands and state, shared by the log, snapshots and the state hash.
//!
//! Numbers are little-endian, lists and strings have a 32-bit length prefix, and enum variants start with their number.
//! Each value has exactly one encoding. `stored!` must list every field, so a new one does not compile until it is
//! encoded, and golden tests pin the existing layout. `extension` describes how to add fields to a released type.

mod collections;
pub mod extension;

use std::sync::Arc;

use crate::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId, VisitorId};
use crate::outcome::SeatRun;
use crate::venue::Attributes;

pub trait Stored: Sized {
    /// Appends the value's encoding to `out`.
    fn put(&self, out: &mut Vec<u8>);

    /// Reads a value off the front of `bytes`.
    fn take(bytes: &mut &[u8]) -> Option<Self>;

    fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.put(&mut out);
        out
    }

    /// Reads a value that fills `bytes`.
    fn from_bytes(mut bytes: &[u8]) -> Option<Self> {
        Self::take(&mut bytes).filter(|_| bytes.is_empty())
    }
}

/// Returns the bytes that announce the added fields of the type with this tag.
pub const fn marker(tag: u8) -> [u8; 8] {
    [0xff, tag, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]
}

pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Implements `Stored` for an enum, as `stored!(Type: 1 Variant { field })`, or a struct, as `stored!(Type: field)`.
///
/// Square brackets list *extensions*: fields that were added after a release, each with a numeric tag. They are written
/// behind a marker, and only if they are set, so that older values keep their bytes. In a struct, the brackets start
/// with an ID that is unique to the type, and are followed by the *anchor*: a released field whose encoding cannot be
/// mistaken for the marker.
///
/// An enum variant without a number shares the bytes of another. `write` gives the value that it is stored as, and
/// `read` turns that value back.
#[macro_export]
macro_rules! stored {
    ($type:ident: $(
        $number:literal $variant:ident $({ $( $field:ident )* $([ $( $tag:literal $extension:ident ),+ ])? })?
    ),+ $(,)?
        $(; write $( $unnumbered:pat => $written:expr ),+ )?
        $(; read $( $found:pat $( if $guard:expr )? => $meant:expr ),+ )?
    ) => {
        const _: () = { $( assert!($number < $crate::stored::extension::EXTENDED_VARIANT); )+ };

        impl $crate::stored::extension::Anchor for $type {}

        impl $crate::stored::Stored for $type {
            fn put(&self, out: &mut Vec<u8>) {
                match self {
                    $( $type::$variant $({ $( $field, )* $($( $extension, )+)? })? => {
                        $($( $crate::put_extensions!(out, [$crate::stored::extension::EXTENDED_VARIANT, $number], $( $tag $extension )+); )?)?
                        out.push($number);
                        $($( $crate::stored::Stored::put($field, out); )*)?
                    } )+
                    $($( $unnumbered => $crate::stored::Stored::put(&$written, out), )+)?
                }
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                // Peek at the variant's number, which comes second if the variant has extensions.
                let ([$crate::stored::extension::EXTENDED_VARIANT, number, ..] | [number, ..]) = **bytes else {
                    return None;
                };
                let value = match number {
                    $( $number => {
                        $($( $crate::take_extensions!(bytes, [$crate::stored::extension::EXTENDED_VARIANT, $number], $( $tag $extension )+); )?)?
                        $crate::stored::extension::skip(bytes, &[$number])?;
                        $type::$variant $({ $( $field: $crate::stored::Stored::take(bytes)?, )* $($( $extension, )+)? })?
                    } )+
                    _ => return None,
                };
                match value {
                    $($( $found $( if $guard )? => Some($meant), )+)?
                    other => Some(other),
                }
            }
        }
    };
    // `added` lists the fields of release 0.3, and takes no new ones. If any is set, a marker precedes the struct and
    // all of them follow it.
    (
        $type:ident: $( $field:ident )*
        $( [$id:literal $( $bounded:ident )?: $( $tag:literal $extension:ident ),+] $anchor:ident $( $later:ident )* )?
        $(; added $marker:literal: $( $added:ident )+ )?
    ) => {
        $( impl $type {
            /// Returns whether one of the fields that log level 3 added is set.
            pub fn has_added_fields(&self) -> bool {
                $( !$crate::stored::is_default(&self.$added) )||+
            }
        } )?

        impl $crate::stored::Stored for $type {
            fn put(&self, out: &mut Vec<u8>) {
                let $type { $( $field, )* $( $( $extension, )+ $anchor, $( $later, )* )? $($( $added, )+)? } = self;
                $(
                    let is_marked = self.has_added_fields();
                    if is_marked {
                        out.extend_from_slice(&$crate::stored::marker($marker));
                    }
                )?
                $( $crate::stored::Stored::put($field, out); )*
                $(
                    $crate::check_anchor!($anchor $( $bounded )?);
                    $crate::put_extensions!(out, $crate::stored::extension::marker($id), $( $tag $extension )+);
                    $crate::stored::Stored::put($anchor, out);
                    $( $crate::stored::Stored::put($later, out); )*
                )?
                $( if is_marked {
                    $( $crate::stored::Stored::put($added, out); )+
                } )?
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                $( let is_marked = $crate::stored::extension::skip(bytes, &$crate::stored::marker($marker)).is_some(); )?
                $( let $field = $crate::stored::Stored::take(bytes)?; )*
                $(
                    $crate::take_extensions!(bytes, $crate::stored::extension::marker($id), $( $tag $extension )+);
                    let $anchor = $crate::stored::Stored::take(bytes)?;
                    $( let $later = $crate::stored::Stored::take(bytes)?; )*
                )?
                $(
                    $( let $added = if is_marked { $crate::stored::Stored::take(bytes)? } else { Default::default() }; )+
                    // A marker before default values would be a second encoding of the same value.
                    if is_marked $( && $crate::stored::is_default(&$added) )+ {
                        return None;
                    }
                )?
                Some($type { $( $field, )* $( $( $extension, )+ $anchor, $( $later, )* )? $($( $added, )+)? })
            }
        }
    };
}

/// Implements `Stored` for a unit struct, such as a query without arguments.
#[macro_export]
macro_rules! stored_empty {
    ($type:ident) => {
        impl $crate::stored::Stored for $type {
            fn put(&self, _: &mut Vec<u8>) {}

            fn take(_: &mut &[u8]) -> Option<Self> {
                Some($type)
            }
        }
    };
}

/// Stores a type as another that it converts to and from.
#[macro_export]
macro_rules! stored_as {
    ($( $type:ty: |$value:ident| $to:expr, $from:expr; )+) => {$(
        impl $crate::stored::Stored for $type {
            fn put(&self, out: &mut Vec<u8>) {
                let $value = self;
                $crate::stored::Stored::put(&$to, out);
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                $crate::stored::Stored::take(bytes).and_then(|$value| $from)
            }
        }
    )+};
}

stored_as! {
    u8: |n| n.to_le_bytes(), Some(u8::from_le_bytes(n));
    u16: |n| n.to_le_bytes(), Some(u16::from_le_bytes(n));
    u32: |n| n.to_le_bytes(), Some(u32::from_le_bytes(n));
    u64: |n| n.to_le_bytes(), Some(u64::from_le_bytes(n));
    i32: |n| n.to_le_bytes(), Some(i32::from_le_bytes(n));
    i64: |n| n.to_le_bytes(), Some(i64::from_le_bytes(n));
    u128: |n| n.to_le_bytes(), Some(u128::from_le_bytes(n));
    bool: |n| u8::from(*n), flag(n);
    OrderId: |id| id.0, Some(OrderId(id));
    HoldId: |id| id.0, Some(HoldId(id));
    BuyerId: |id| id.0, Some(BuyerId(id));
    VisitorId: |id| id.0, Some(VisitorId(id));
    PartnerId: |id| id.0, Some(PartnerId(id));
    ChannelId: |id| id.0, Some(ChannelId(id));
    Attributes: |flags| flags.0, Some(Attributes(flags));
    String: |text| text.as_bytes().to_vec(), String::from_utf8(text).ok();
}

stored!(SeatRun: section count first);

fn flag(byte: u8) -> Option<bool> {
    (byte < 2).then_some(byte == 1)
}

impl<const N: usize> Stored for [u8; N] {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let (front, rest) = bytes.split_first_chunk()?;
        *bytes = rest;
        Some(*front)
    }
}

fn put_list<'a, T: Stored + 'a>(items: impl ExactSizeIterator<Item = &'a T>, out: &mut Vec<u8>) {
    (items.len() as u32).put(out);
    for item in items {
        item.put(out);
    }
}

impl<T: Stored> Stored for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_list(self.iter(), out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        // The count is untrusted, so do not preallocate from it.
        let mut items = Vec::new();
        for _ in 0..u32::take(bytes)? {
            items.push(T::take(bytes)?);
        }
        items.shrink_to_fit();
        Some(items)
    }
}

impl<T: Stored> Stored for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_some().put(out);
        if let Some(item) = self {
            item.put(out);
        }
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        if bool::take(bytes)? { T::take(bytes).map(Some) } else { Some(None) }
    }
}

impl<A: Stored, B: Stored> Stored for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Some((A::take(bytes)?, B::take(bytes)?))
    }
}

impl<T: Stored> Stored for Box<T> {
    fn put(&self, out: &mut Vec<u8>) {
        T::put(self, out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        T::take(bytes).map(Box::new)
    }
}

impl<T: Stored> Stored for Arc<[T]> {
    fn put(&self, out: &mut Vec<u8>) {
        put_list(self.iter(), out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Vec::<T>::take(bytes).map(Arc::from)
    }
}

impl<T: Stored> Stored for Arc<T> {
    fn put(&self, out: &mut Vec<u8>) {
        T::put(self, out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        T::take(bytes).map(Arc::new)
    }
}

#[cfg(test)]
pub(crate) mod tests;
