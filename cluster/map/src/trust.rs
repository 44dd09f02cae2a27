//! The partners' public keys that an event trusts, and the purpose for which it accepts tokens signed with them.

use onsale_log::v1 as pb;

use super::{Map, MapRejection};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrustedKey {
    /// Ed25519.
    pub key: [u8; 32],
    pub purpose: TrustPurpose,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TrustPurpose {
    /// The partner runs its own waiting room, and its tokens are admission passes.
    Room,
    /// The partner's tokens let visitors join this cluster's waiting room.
    Enqueue,
}

impl TrustPurpose {
    fn to_proto(self) -> pb::TrustPurpose {
        match self {
            TrustPurpose::Room => pb::TrustPurpose::Room,
            TrustPurpose::Enqueue => pb::TrustPurpose::Enqueue,
        }
    }

    fn from_proto(purpose: i32) -> Result<TrustPurpose, MapRejection> {
        match pb::TrustPurpose::try_from(purpose) {
            Ok(pb::TrustPurpose::Unspecified | pb::TrustPurpose::Room) => Ok(TrustPurpose::Room),
            Ok(pb::TrustPurpose::Enqueue) => Ok(TrustPurpose::Enqueue),
            Err(_) => Err(MapRejection::BadValue),
        }
    }
}

impl TrustedKey {
    pub fn to_proto(&self, sale_id: u64, partner_id: u32) -> pb::PutTrust {
        let TrustedKey { key, purpose } = self;
        pb::PutTrust { sale_id, partner_id, public_key: key.to_vec().into(), purpose: purpose.to_proto() as i32 }
    }

    /// Returns the change that revokes a partner's key for an event, whatever its purpose.
    pub fn revocation(sale_id: u64, partner_id: u32) -> pb::PutTrust {
        pb::PutTrust { sale_id, partner_id, ..pb::PutTrust::default() }
    }
}

impl Map {
    /// Replaces a partner's trusted key for an event. An empty key revokes it.
    pub(super) fn put_trust(&mut self, put: &pb::PutTrust) -> Result<(), MapRejection> {
        let pb::PutTrust { sale_id, partner_id, public_key, purpose } = put;
        if !self.partners.contains_key(partner_id) {
            return Err(MapRejection::UnknownPartner);
        }
        let id = (*sale_id, *partner_id);
        if public_key.is_empty() {
            self.trusts.remove(&id);
            return Ok(());
        }
        let key = <[u8; 32]>::try_from(&public_key[..]).map_err(|_| MapRejection::BadValue)?;
        let purpose = TrustPurpose::from_proto(*purpose)?;
        self.trusts.insert(id, TrustedKey { key, purpose });
        Ok(())
    }
}
