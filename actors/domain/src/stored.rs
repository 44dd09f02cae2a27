//! The one byte form of everything that follows a purchase: logs, snapshots and the full hash all use it.
//!
//! Numbers are little-endian, lists and texts follow a 32-bit count, variants follow their number. Each value has exactly
//! one encoding. `stored!` names every field, so a new one does not compile until it has its place; golden bytes in the
//! tests keep the places that exist.

use std::sync::Arc;

use crate::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId, VisitorId};
use crate::outcome::SeatRun;

pub trait Stored: Sized {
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
pub(crate) const fn marker(tag: u8) -> [u8; 8] {
    [0xff, tag, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

macro_rules! stored {
    // A released struct with added fields. While those have their defaults, its bytes are the released ones. Otherwise
    // a marker precedes it and they follow it. The first field must be one that cannot look like a marker: a list, a
    // text, an option, a flag or an enum. A struct that begins with another such struct needs a different tag.
    ($type:ident: $( $field:ident )+; added $tag:literal: $( $added:ident )+) => {
        impl $type {
            /// Returns whether a field is set that log level 2 cannot store.
            pub fn has_added_fields(&self) -> bool {
                $( !$crate::stored::is_default(&self.$added) )||+
            }
        }

        impl $crate::stored::Stored for $type {
            fn put(&self, out: &mut Vec<u8>) {
                let $type { $( $field, )+ $( $added ),+ } = self;
                let is_marked = self.has_added_fields();
                if is_marked {
                    out.extend_from_slice(&$crate::stored::marker($tag));
                }
                $( $crate::stored::Stored::put($field, out); )+
                if is_marked {
                    $( $crate::stored::Stored::put($added, out); )+
                }
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                let rest = bytes.strip_prefix(&$crate::stored::marker($tag));
                *bytes = rest.unwrap_or(*bytes);
                let value = $type {
                    $( $field: $crate::stored::Stored::take(bytes)?, )+
                    $( $added: match rest {
                        Some(_) => $crate::stored::Stored::take(bytes)?,
                        None => Default::default(),
                    } ),+
                };
                (value.has_added_fields() == rest.is_some()).then_some(value)
            }
        }
    };
    ($type:ident: $( $field:ident )+) => {
        impl $crate::stored::Stored for $type {
            fn put(&self, out: &mut Vec<u8>) {
                let $type { $( $field ),+ } = self;
                $( $crate::stored::Stored::put($field, out); )+
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                Some($type { $( $field: $crate::stored::Stored::take(bytes)? ),+ })
            }
        }
    };
    ($type:ident: $( $number:literal $variant:ident $({ $( $field:ident )+ })? ),+ $(,)?) => {
        impl $crate::stored::Stored for $type {
            fn put(&self, out: &mut Vec<u8>) {
                match self {
                    $( $type::$variant $({ $( $field ),+ })? => {
                        out.push($number);
                        $($( $crate::stored::Stored::put($field, out); )+)?
                    } )+
                }
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                Some(match <u8 as $crate::stored::Stored>::take(bytes)? {
                    $( $number => $type::$variant $({ $( $field: $crate::stored::Stored::take(bytes)? ),+ })?, )+
                    _ => return None,
                })
            }
        }
    };
}

/// Stores a type as another that it converts to and from.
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
    i64: |n| n.to_le_bytes(), Some(i64::from_le_bytes(n));
    u128: |n| n.to_le_bytes(), Some(u128::from_le_bytes(n));
    bool: |n| u8::from(*n), flag(n);
    OrderId: |id| id.0, Some(OrderId(id));
    HoldId: |id| id.0, Some(HoldId(id));
    BuyerId: |id| id.0, Some(BuyerId(id));
    VisitorId: |id| id.0, Some(VisitorId(id));
    PartnerId: |id| id.0, Some(PartnerId(id));
    ChannelId: |id| id.0, Some(ChannelId(id));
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

impl<T: Stored> Stored for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        (self.len() as u32).put(out);
        self.iter().for_each(|item| item.put(out));
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        // The list grows by what is really there, whatever the count claims.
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
        self.iter().for_each(|item| item.put(out));
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        if bool::take(bytes)? {
            T::take(bytes).map(Some)
        } else {
            Some(None)
        }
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

impl<T: Stored> Stored for Arc<T> {
    fn put(&self, out: &mut Vec<u8>) {
        T::put(self, out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        T::take(bytes).map(Arc::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq)]
    struct Row {
        name: String,
        count: u16,
    }

    stored!(Row: name; added 1: count);

    fn row(count: u16) -> Row {
        let name = "a".to_owned();
        Row { name, count }
    }

    #[test]
    fn an_unset_added_field_leaves_the_released_bytes() {
        assert_eq!(row(0).to_bytes(), [1, 0, 0, 0, b'a']);
    }

    #[test]
    fn rows_with_and_without_added_fields_share_a_list() {
        let rows = vec![row(0), row(7), row(0)];
        assert_eq!(Vec::from_bytes(&rows.to_bytes()), Some(rows));
    }

    #[test]
    fn a_needless_marker_is_refused() {
        let bytes = [&marker(1)[..], &row(0).to_bytes(), &[0, 0]].concat();
        assert_eq!(Row::from_bytes(&bytes), None);
    }
}
