//! The reference by which a payment provider identifies a payment.

use std::sync::Arc;

/// A provider's reference, verbatim. One of typical length needs no allocation.
#[derive(Clone, PartialEq, Eq)]
pub struct PaymentReference(Repr);

/// Short references are always inline, so the derived equality is correct.
#[derive(Clone, PartialEq, Eq)]
enum Repr {
    Inline { len: u8, bytes: [u8; INLINE_MAX] },
    Heap(Arc<[u8]>),
}

const INLINE_MAX: usize = 38;

impl Default for PaymentReference {
    fn default() -> PaymentReference {
        PaymentReference(Repr::Inline { len: 0, bytes: [0; INLINE_MAX] })
    }
}

impl PaymentReference {
    pub const LEN_MAX: usize = 255;
    /// The limit in the first release. Longer references need log level 2.
    const LEVEL_1_MAX: usize = 40;

    /// `None` when longer than `LEN_MAX`.
    #[inline]
    pub fn new(reference: &[u8]) -> Option<PaymentReference> {
        if reference.len() > Self::LEN_MAX {
            return None;
        }
        let mut bytes = [0; INLINE_MAX];
        Some(PaymentReference(match bytes.get_mut(..reference.len()) {
            Some(prefix) => {
                prefix.copy_from_slice(reference);
                let len = reference.len() as u8;
                Repr::Inline { len, bytes }
            }
            None => Repr::Heap(reference.into()),
        }))
    }

    pub fn as_bytes(&self) -> &[u8] {
        match &self.0 {
            Repr::Inline { len, bytes } => bytes.get(..usize::from(*len)).unwrap_or(&[]),
            Repr::Heap(bytes) => bytes,
        }
    }

    /// Returns whether the first release could not read it.
    pub fn is_long(&self) -> bool {
        self.as_bytes().len() > Self::LEVEL_1_MAX
    }
}

impl core::fmt::Debug for PaymentReference {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{}", String::from_utf8_lossy(self.as_bytes()))
    }
}

stored_as! {
    PaymentReference: |text| text.as_bytes().to_vec(), PaymentReference::new(Vec::<u8>::as_slice(&text));
}
