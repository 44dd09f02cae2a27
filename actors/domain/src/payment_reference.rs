//! The reference by which a payment provider identifies a payment.

use std::sync::Arc;

/// The payment provider's reference, kept as given. A usual one is stored in place.
#[derive(Clone, PartialEq, Eq)]
pub struct PaymentReference(Kept);

/// Short references are always kept in place, so that equal ones are equal here.
#[derive(Clone, PartialEq, Eq)]
enum Kept {
    Inside { len: u8, bytes: [u8; INSIDE_MAX] },
    Apart(Arc<[u8]>),
}

const INSIDE_MAX: usize = 38;

impl Default for PaymentReference {
    /// An empty one.
    fn default() -> PaymentReference {
        PaymentReference(Kept::Inside {
            len: 0,
            bytes: [0; INSIDE_MAX],
        })
    }
}

impl PaymentReference {
    pub const LEN_MAX: usize = 255;
    /// Longest of the first release. Others may be in a log from log level 2 on.
    const FIRST_MAX: usize = 40;

    /// `None` when longer than `LEN_MAX`.
    #[inline]
    pub fn new(reference: &[u8]) -> Option<PaymentReference> {
        if reference.len() > Self::LEN_MAX {
            return None;
        }
        let mut bytes = [0; INSIDE_MAX];
        Some(PaymentReference(match bytes.get_mut(..reference.len()) {
            Some(inside) => {
                inside.copy_from_slice(reference);
                let len = reference.len() as u8;
                Kept::Inside { len, bytes }
            }
            None => Kept::Apart(reference.into()),
        }))
    }

    pub fn as_bytes(&self) -> &[u8] {
        match &self.0 {
            Kept::Inside { len, bytes } => bytes.get(..usize::from(*len)).unwrap_or(&[]),
            Kept::Apart(bytes) => bytes,
        }
    }

    /// Returns whether the first release could not read it.
    pub fn is_long(&self) -> bool {
        self.as_bytes().len() > Self::FIRST_MAX
    }
}

impl core::fmt::Debug for PaymentReference {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{}", String::from_utf8_lossy(self.as_bytes()))
    }
}

stored_as! {
    PaymentReference: |text| text.as_bytes().to_vec(), reference(text);
}

fn reference(bytes: Vec<u8>) -> Option<PaymentReference> {
    PaymentReference::new(&bytes)
}
