//! The trailer of a record whose names or codes may differ from those that the caller typed.
//!
//! The leader replaces a typed name such as "cafe" with the sale's own spelling before it logs the command. The trailer
//! holds any candidate voucher keys (16 bytes each), the original request's hash, and the number of keys. An audit
//! *principal*, the person who issued the command, may follow it.

use onsale_core::features::Feature;
use onsale_domain::command::Request;

use super::{FLAGS_AT, HAS_NORMALIZATION, HAS_PRINCIPAL, HEADER_LEN, principal, split_principal, with_principal};
use crate::codec::command::encode_body;

/// The log level from which a record may have the trailer.
pub(crate) const NORMALIZATION_LEVEL: u8 = Feature::AnySpelling.level() as u8;

#[derive(Clone, Copy, Debug)]
pub struct NormalizationTrailer<'a> {
    /// The hash of the request as typed. It identifies a retry, even after the price list has changed.
    pub hash: u64,
    voucher_keys: &'a [[u8; 16]],
}

impl<'a> NormalizationTrailer<'a> {
    /// Returns the trailer of a whole record, if it has one.
    #[cold]
    pub fn of(record: &'a [u8]) -> Option<NormalizationTrailer<'a>> {
        let flags = record.get(FLAGS_AT).filter(|flags| *flags & HAS_NORMALIZATION != 0)?;
        let mut rest = record.get(HEADER_LEN..)?;
        if flags & HAS_PRINCIPAL != 0 {
            rest = split_principal(rest)?.0;
        }
        Some(NormalizationTrailer::split(rest)?.1)
    }

    #[cold]
    pub(super) fn split(rest: &'a [u8]) -> Option<(&'a [u8], NormalizationTrailer<'a>)> {
        let (count, rest) = rest.split_last()?;
        let (rest, hash) = rest.split_last_chunk()?;
        let (body, keys) = rest.split_at(rest.len().checked_sub(16 * usize::from(*count))?);
        let trailer = NormalizationTrailer { hash: u64::from_le_bytes(*hash), voucher_keys: keys.as_chunks().0 };
        Some((body, trailer))
    }

    /// Returns the keys that a voucher code may have, the closest spelling first. The leader never sees the code.
    pub fn voucher_keys(self) -> impl Iterator<Item = u128> {
        self.voucher_keys.iter().copied().map(u128::from_le_bytes)
    }
}

/// Returns a record with the command and hash of `request`, or `None` if it would be too long.
pub fn with_normalized_request(record: &[u8], request: &Request<'_>, voucher_keys: &[u128]) -> Option<Vec<u8>> {
    let mut out = record.get(..HEADER_LEN)?.to_vec();
    encode_body(&request.command, &mut out).ok()?;
    out.extend(voucher_keys.iter().flat_map(|key| key.to_le_bytes()));
    out.extend(request.hash.to_le_bytes());
    out.push(voucher_keys.len().try_into().ok()?);
    let len = u16::try_from(out.len()).ok()?;
    out[..2].copy_from_slice(&len.to_le_bytes());
    // The principal must come last. `with_principal` appends it and sets its flag again.
    out[FLAGS_AT] = (out[FLAGS_AT] & !HAS_PRINCIPAL) | HAS_NORMALIZATION;
    match principal(record) {
        [] => Some(out),
        principal => with_principal(&out, principal),
    }
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId};
    use onsale_domain::command::Service;

    use super::*;
    use crate::codec::command::Scratch;
    use crate::codec::record::{decode, encode, split};

    #[test]
    fn respelled_record_keeps_its_hash_and_principal_and_needs_level_3() {
        let request = |referral: &str, hash| Request {
            partner: PartnerId(1),
            channel: ChannelId(1),
            key: IdempotencyKey(7),
            hash,
            command: Service::DescribeOrder {
                order: OrderId(1),
                contact: Some(Default::default()),
                referral: referral.into(),
            }
            .into(),
        };
        let (mut typed, mut scratch) = (Vec::new(), Scratch::default());
        encode(&request("cafe", 0), &mut typed).unwrap();
        let typed = with_principal(&typed, b"clerk").unwrap();
        let resolved = request("café", decode(&typed, &mut scratch).unwrap().hash);

        let record = with_normalized_request(&typed, &resolved, &[5, 6]).unwrap();
        assert_eq!(decode(&record, &mut scratch).unwrap(), resolved);
        assert_eq!(principal(&record), b"clerk");
        let trailer = NormalizationTrailer::of(&record).unwrap();
        assert!(trailer.voucher_keys().eq([5, 6]));
        let level = |record: &[u8]| split(record).unwrap().0.level();
        assert_eq!((level(&typed), level(&record)), (2, 3));
    }
}
