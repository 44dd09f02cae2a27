//! Derives an idempotency key from a reference. Sales store these keys as long as their orders, so this must never change.

use bytes::Bytes;
use onsale_core::ids::{PartnerId, SaleId};
use sha2::{Digest as _, Sha256};

pub(super) fn derive(salt: &[u8], partner: PartnerId, event_id: SaleId, method: usize, reference: &str) -> Bytes {
    let rpc = onsale_proto::PARTNER_METHODS[method].label;
    let call = format!("{}/{event_id}/{rpc}/{reference}", partner.0);
    let mut key = Sha256::new().chain_update(salt).chain_update(call).finalize();
    // This makes it a UUIDv7 from before 2005, so that it is never refused as being from the future.
    key[0] = 0;
    key[6] = 0x70 | key[6] & 0x0f;
    key[8] = 0x80 | key[8] & 0x3f;
    Bytes::copy_from_slice(&key[..16])
}

#[cfg(test)]
mod tests {
    use onsale_proto::partner_method::PLACE_HOLD;

    use super::*;

    #[test]
    fn derived_key_is_stable() {
        assert_eq!(
            derive(b"salt", PartnerId(3), SaleId(7), PLACE_HOLD, "ORD-1042")[..],
            0x0021_25e0_c716_78b3_8c2b_e9c6_4520_a258_u128.to_be_bytes()
        );
    }
}
