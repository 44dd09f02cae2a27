//! The shared secret with which peers authenticate every request.
//!
//! A node that has copied its data for a migration is *isolated* from earlier releases until the log level has risen:
//! neither side accepts the other's calls. To Raft this is a network partition. Each node's copy is therefore
//! independent of what the others did after making theirs, so together the copies look like a crash of the old cluster.

use onsale_map::level;
use subtle::ConstantTimeEq;
use tonic::codegen::http::HeaderMap;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};

use crate::shared_level::SharedLevel;

/// The header that all releases use.
const HEADER: &str = "x-onsale-peer";
/// The header that only versions with a migration use.
const MIGRATION_HEADER: &str = "x-onsale-migration-peer";

#[derive(Clone)]
pub(crate) struct PeerSecret {
    value: MetadataValue<Ascii>,
    /// Set on a migrating node, which is isolated until this log level reaches `level::SERVED`.
    isolation: Option<SharedLevel>,
}

#[derive(Debug, thiserror::Error)]
#[error("cluster.secret contains characters that are not allowed in a header: use printable ASCII")]
pub struct BadSecret;

impl PeerSecret {
    pub(crate) fn new(secret: &str) -> Result<Self, BadSecret> {
        let mut value: MetadataValue<Ascii> = secret.parse().map_err(|_| BadSecret)?;
        value.set_sensitive(true);
        Ok(PeerSecret { value, isolation: None })
    }

    pub(crate) fn with_isolation(&self, isolation: Option<SharedLevel>) -> PeerSecret {
        PeerSecret { value: self.value.clone(), isolation }
    }

    fn is_isolated(&self) -> bool {
        self.isolation.as_ref().is_some_and(|current| current.get() < level::SERVED)
    }

    pub(super) fn attach(&self, metadata: &mut MetadataMap) {
        metadata.insert(MIGRATION_HEADER, self.value.clone());
        if !self.is_isolated() {
            metadata.insert(HEADER, self.value.clone());
        }
    }

    /// A handshake is exempt from isolation, because it changes no log, and stops nodes that a restore has expelled.
    pub(super) fn verify(&self, headers: &HeaderMap, is_handshake: bool) -> bool {
        let expected = self.value.as_encoded_bytes();
        let has = |header: &str| {
            let actual = headers.get(header);
            actual.is_some_and(|actual| bool::from(actual.as_bytes().ct_eq(expected)))
        };
        has(MIGRATION_HEADER) || (has(HEADER) && (is_handshake || !self.is_isolated()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers_of(secret: &PeerSecret) -> HeaderMap {
        let mut metadata = MetadataMap::new();
        secret.attach(&mut metadata);
        metadata.into_headers()
    }

    #[test]
    fn migrating_node_is_isolated_from_earlier_releases_until_the_level_rises() {
        let (plain, current) = (PeerSecret::new("secret").unwrap(), SharedLevel::default());
        let migrating = plain.with_isolation(Some(current.clone()));
        let mut earlier = headers_of(&plain);
        earlier.remove(MIGRATION_HEADER);

        assert!(plain.verify(&earlier, false));
        assert!(!migrating.verify(&earlier, false) && migrating.verify(&earlier, true));
        assert!(!headers_of(&migrating).contains_key(HEADER));
        assert!(migrating.verify(&headers_of(&plain), false));
        assert!(plain.verify(&headers_of(&migrating), false));
        let other = PeerSecret::new("other").unwrap();
        assert!(!migrating.verify(&headers_of(&other), true));

        current.raise(level::SERVED);
        assert!(migrating.verify(&earlier, false));
        assert!(headers_of(&migrating).contains_key(HEADER));
    }
}
