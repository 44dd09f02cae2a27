//! The types that describe an authenticated caller, and the reasons for refusing credentials.

use std::sync::Arc;

use onsale_core::ids::{ChannelId, PartnerId};
use onsale_units::Message;
use sha2::{Digest as _, Sha256};

use crate::role::{Role, Roles};

/// A stored key with the partner it belongs to.
#[derive(Clone, Debug)]
pub struct KeyRecord {
    /// The partner that the key sells for.
    pub partner: Option<PartnerRecord>,
    pub role: Roles,
    /// The organiser to whose events the key is restricted, if any.
    pub organiser: Option<Arc<str>>,
    /// The validity period in Unix milliseconds. 0 means no limit.
    pub from_ms: u64,
    pub until_ms: u64,
    pub salt: Vec<u8>,
    pub hash: Vec<u8>,
    /// A user's password hash, which replaces the key's secret.
    pub password: Option<Arc<str>>,
}

impl KeyRecord {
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

    /// Returns a value that distinguishes this key from a later one with the same ID.
    pub(crate) fn fingerprint(&self) -> &[u8] {
        match &self.password {
            Some(password) if self.hash.is_empty() => password.as_bytes(),
            _ => &self.hash,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartnerRecord {
    pub id: PartnerId,
    pub channel: ChannelId,
    pub name: String,
}

/// An authenticated caller, with any kind of credential.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The key's ID or, for an OIDC user, their name and subject.
    pub key_id: Arc<str>,
    pub role: Roles,
    pub organiser: Option<Arc<str>>,
    pub partner: Option<PartnerRecord>,
    /// The expiry in Unix milliseconds. 0 means never.
    pub ends_ms: u64,
    pub(crate) fingerprint: Arc<[u8]>,
}

impl Identity {
    /// Returns the identity of the operator key in the configuration, which is not in the cluster map.
    pub fn first_operator() -> Identity {
        Identity {
            key_id: "http.operator_key".into(),
            role: Role::Operator.into(),
            organiser: None,
            partner: None,
            ends_ms: 0,
            fingerprint: Arc::default(),
        }
    }

    /// Creates the identity of a user whom an OIDC issuer has authenticated.
    pub(crate) fn external(name: &str, role: Roles, organiser: Option<Arc<str>>, ends_ms: u64) -> Identity {
        Identity { key_id: name.into(), role, organiser, partner: None, ends_ms, fingerprint: Arc::default() }
    }

    pub(crate) fn from_key(key_id: &str, record: KeyRecord) -> Identity {
        Identity {
            key_id: key_id.into(),
            role: record.role,
            ends_ms: record.until_ms,
            fingerprint: record.fingerprint().into(),
            organiser: record.organiser,
            partner: record.partner,
        }
    }
}

/// The events that a caller may see: all, or one organiser's. It holds a hash of the name, so it is cheap to copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OrganiserScope(Option<u64>);

impl OrganiserScope {
    fn to(organiser: &str) -> OrganiserScope {
        let first = Sha256::digest(organiser).first_chunk().copied().unwrap_or_default();
        OrganiserScope(Some(u64::from_be_bytes(first)))
    }

    /// Returns whether the caller may see this organiser's events.
    pub fn can_access(self, organiser: &str) -> bool {
        self == OrganiserScope::default() || self == OrganiserScope::to(organiser)
    }
}

/// An authenticated partner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub name: Arc<str>,
    pub role: Roles,
    /// The organiser to whose events the caller is restricted, if any.
    pub organiser: Option<Arc<str>>,
    pub(crate) key_id: Arc<str>,
    pub(crate) fingerprint: Arc<[u8]>,
    pub(crate) ends_ms: u64,
}

impl Caller {
    pub fn key_id(&self) -> &str {
        &self.key_id
    }

    pub fn organiser_scope(&self) -> OrganiserScope {
        self.organiser.as_deref().map_or_else(OrganiserScope::default, OrganiserScope::to)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    #[error("no API key: send the metadata `authorization: Bearer <api key>`")]
    Missing,
    #[error("{}", onsale_units::message!("api.key"))]
    Invalid,
    #[error("the API key or token has expired. Request a new one")]
    Expired,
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
    NotReady,
}

impl From<Refused> for Message {
    fn from(error: Refused) -> Message {
        match error {
            Refused::Invalid => onsale_units::message!("api.key"),
            other => other.to_string().into(),
        }
    }
}
