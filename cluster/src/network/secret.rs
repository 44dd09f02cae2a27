//! The secret that peers show each other in every request's metadata.

use subtle::ConstantTimeEq;
use tonic::codegen::http::HeaderMap;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};

const HEADER: &str = "x-onsale-peer";

#[derive(Clone)]
pub(crate) struct PeerSecret {
    value: MetadataValue<Ascii>,
}

/// A secret that cannot stand in a header.
#[derive(Debug, thiserror::Error)]
#[error("cluster.secret contains characters that are not allowed in a header: use printable ASCII")]
pub struct BadSecret;

impl PeerSecret {
    pub(crate) fn new(secret: &str) -> Result<Self, BadSecret> {
        let mut value: MetadataValue<Ascii> = secret.parse().map_err(|_| BadSecret)?;
        value.set_sensitive(true);
        Ok(PeerSecret { value })
    }

    pub(super) fn show(&self, metadata: &mut MetadataMap) {
        metadata.insert(HEADER, self.value.clone());
    }

    pub(super) fn is_shown(&self, headers: &HeaderMap) -> bool {
        let shown = headers.get(HEADER).map(|value| value.as_bytes());
        let expected = self.value.as_encoded_bytes();
        shown.is_some_and(|shown| bool::from(shown.ct_eq(expected)))
    }
}
