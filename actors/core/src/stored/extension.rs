//! Extension fields, which any number of releases can add to a stored struct or enum variant.
//!
//! ```text
//! stored!(Unusual: order at_ms [7: 1 note, 2 reviewer] why);
//! stored!(Tally: [8 bounded: 1 upgraded] entered returned);
//! stored!(Anomaly: 1 PaidSlowly { after_ms [1 provider] }, 2 ManyTries { tries });
//! ```
//!
//! While all extensions have their default values, a record has its released bytes. Otherwise it contains a block: a
//! marker, each field that is set after its 16-bit tag, and the tag 0. A reader refuses a tag that it does not know,
//! so set a new field only once its `Feature` is active. To add a field, append it with the next tag.
//!
//! A variant's block precedes the variant. A struct's block stands where its brackets do, and its marker contains an
//! ID (7 and 8 above) that no other struct has, which a test of the domain checks. The field after the brackets, the
//! *anchor*, must never look like a marker, which `Anchor` proves. If a struct has no such field, write `bounded` and
//! choose one that begins with a validated count, index, timestamp or amount. Never choose an ID or a hash, because
//! callers control their bytes.

use super::{Stored, is_default};

/// Followed by a variant's number, the marker of that variant. No variant has this number or a higher one.
pub const EXTENDED_VARIANT: u8 = 0xfe;

/// The tag that ends a block.
pub const END: [u8; 2] = [0, 0];

/// Returns the marker of the struct with this ID. As a number of 16, 32 or 64 bits, signed or not, it is out of the
/// range of every index, count, timestamp and amount.
pub const fn marker(id: u16) -> [u8; 8] {
    let [low, high] = id.to_le_bytes();
    [0xff, 0xfe, 0xfe, 0xfe, low, high, 0x00, 0x80]
}

/// A type whose encoding cannot begin with a struct's marker. `stored!` implements it for enums.
pub trait Anchor {}

impl Anchor for bool {}
impl Anchor for String {}
impl<T> Anchor for Option<T> {}
impl<T> Anchor for Vec<T> {}

/// Removes `prefix` from the front of `bytes`, if it is there.
pub fn skip(bytes: &mut &[u8], prefix: &[u8]) -> Option<()> {
    *bytes = bytes.strip_prefix(prefix)?;
    Some(())
}

/// Reads the field with this tag if it is next in an open block, and otherwise returns its default.
pub fn take<T>(bytes: &mut &[u8], has_block: bool, tag: u16) -> Option<T>
where
    T: Stored + Default + PartialEq,
{
    if has_block && skip(bytes, &tag.to_le_bytes()).is_some() {
        // A default value is never written, so it is invalid here.
        T::take(bytes).filter(|value| !is_default(value))
    } else {
        Some(T::default())
    }
}

/// Returns whether the tags are above `previous` and in ascending order.
pub const fn ascend(previous: u16, tags: &[u16]) -> bool {
    match tags {
        [] => true,
        [first, rest @ ..] => previous < *first && ascend(*first, rest),
    }
}

#[doc(hidden)]
#[macro_export]
macro_rules! check_anchor {
    ($field:ident bounded) => {};
    ($field:ident) => {
        let _: &dyn $crate::stored::extension::Anchor = $field;
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! put_extensions {
    ($out:ident, $marker:expr, $( $tag:literal $field:ident )+) => {
        const _: () = assert!($crate::stored::extension::ascend(0, &[$( $tag ),+]), "tags must ascend from 1");
        if $( !$crate::stored::is_default($field) )||+ {
            $out.extend_from_slice(&$marker);
            $( if !$crate::stored::is_default($field) {
                $out.extend_from_slice(&u16::to_le_bytes($tag));
                $crate::stored::Stored::put($field, $out);
            } )+
            $out.extend_from_slice(&$crate::stored::extension::END);
        }
    };
}

/// Binds each field to a variable of its name.
#[doc(hidden)]
#[macro_export]
macro_rules! take_extensions {
    ($bytes:ident, $marker:expr, $( $tag:literal $field:ident )+) => {
        let has_block = $crate::stored::extension::skip($bytes, &$marker).is_some();
        // An empty block is never written, so it is invalid.
        if has_block && $bytes.starts_with(&$crate::stored::extension::END) {
            return None;
        }
        $( let $field = $crate::stored::extension::take($bytes, has_block, $tag)?; )+
        if has_block {
            $crate::stored::extension::skip($bytes, &$crate::stored::extension::END)?;
        }
    };
}
