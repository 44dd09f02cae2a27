//! Who a caller is, or why its credentials were refused.

use std::sync::Arc;

use domain::ids::{ChannelId, PartnerId};
use sha2::{Digest as _, Sha256};

use crate::role::{Role, Roles};

/// A stored key with the partner it belongs to.
#[derive(Clone, Debug)]
pub struct KeyRecord {
    /// In whose name it sells.
    pub partner: Option<PartnerRecord>,
    pub role: Roles,
    /// Of whose events; `None`: of all.
    pub organiser: Option<Arc<str>>,
    /// Unix milliseconds; 0 is no limit.
    pub from_ms: u64,
    pub until_ms: u64,
    pub salt: Vec<u8>,
    pub hash: Vec<u8>,
    /// The hash of a person's password, where there is one instead of a secret.
    pub password: Option<Arc<str>>,
}

impl KeyRecord {
    /// A partner's key, good for as long as it is there.
    pub fn of_partner(partner: PartnerRecord, salt: Vec<u8>, hash: Vec<u8>) -> KeyRecord {
        KeyRecord {
            partner: Some(partner),
            role: Role::Partner.into(),
            organiser: None,
            from_ms: 0,
            until_ms: 0,
            salt,
            hash,
            password: None,
        }
    }

    /// What tells it from another one made later under the same id.
    pub(crate) fn mark(&self) -> &[u8] {
        match &self.password {
            Some(password) => password.as_bytes(),
            None => &self.hash,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartnerRecord {
    pub id: PartnerId,
    pub channel: ChannelId,
    pub name: String,
}

/// Who calls, whatever they showed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The id of the key; of people whom somebody else vouches for, their name there.
    pub key_id: Arc<str>,
    pub role: Roles,
    pub organiser: Option<Arc<str>>,
    pub partner: Option<PartnerRecord>,
    /// Unix milliseconds; 0 is never.
    pub ends_ms: u64,
    pub(crate) mark: Arc<[u8]>,
}

impl Identity {
    /// The caller with the configured key, which the map does not know.
    pub fn first_operator() -> Identity {
        Identity {
            key_id: "http.operator_key".into(),
            role: Role::Operator.into(),
            organiser: None,
            partner: None,
            ends_ms: 0,
            mark: Arc::default(),
        }
    }

    /// A person whom an issuer vouches for.
    pub(crate) fn vouched(
        name: &str,
        role: Roles,
        organiser: Option<Arc<str>>,
        ends_ms: u64,
    ) -> Identity {
        Identity {
            key_id: name.into(),
            role,
            organiser,
            partner: None,
            ends_ms,
            mark: Arc::default(),
        }
    }

    pub(crate) fn of(key_id: &str, record: KeyRecord) -> Identity {
        Identity {
            key_id: key_id.into(),
            role: record.role,
            ends_ms: record.until_ms,
            mark: record.mark().into(),
            organiser: record.organiser,
            partner: record.partner,
        }
    }
}

/// Whose events a caller may know of: all, or those of one organiser. By a hash, so that it costs a call nothing to carry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Bound(Option<u64>);

impl Bound {
    fn to(organiser: &str) -> Bound {
        let digest = Sha256::digest(organiser.as_bytes());
        let first = digest.first_chunk().copied().unwrap_or_default();
        Bound(Some(u64::from_be_bytes(first)))
    }

    pub fn knows(self, organiser: &str) -> bool {
        self == Bound::default() || self == Bound::to(organiser)
    }
}

/// An authenticated partner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub name: Arc<str>,
    pub role: Roles,
    /// Of whose events; `None`: of all.
    pub organiser: Option<Arc<str>>,
    pub(crate) key_id: Arc<str>,
    pub(crate) mark: Arc<[u8]>,
    pub(crate) ends_ms: u64,
}

impl Caller {
    pub fn bound(&self) -> Bound {
        self.organiser
            .as_deref()
            .map_or_else(Bound::default, Bound::to)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    #[error("no API key: send the metadata `authorization: Bearer <api key>`")]
    Missing,
    #[error("{}", units::message!("api.key"))]
    Invalid,
    #[error("the API key or token has expired. Request a new one")]
    Ended,
    #[error("the API key or token is not valid yet. Check its start time and the system clocks")]
    NotYet,
    #[error("the token was issued for another service: its audience does not match")]
    OtherAudience,
    #[error(
        "the token's algorithm is not supported. Use RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384 or EdDSA"
    )]
    OtherAlgorithm,
    #[error("the token's issuer is not listed in access.issuers")]
    OtherIssuer,
    #[error(
        "your account at the provider has no Onsale role. Ask its administrator to add one to the claim configured as `role_claim`"
    )]
    NoRole,
    #[error(
        "the token must name exactly one organiser, in the claim configured as \
         `organiser_claim`"
    )]
    NoOrganiser,
    #[error("this key is not allowed to sell. Use a partner key or a box-office key")]
    SellsNothing,
    #[error(
        "this node cannot check API keys, because it has not joined its cluster yet or was removed from it: use another node"
    )]
    Unknown,
}
