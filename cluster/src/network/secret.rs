//! The shared secret with which peers authenticate every request.

use subtle::ConstantTimeEq;
use tonic::codegen::http::HeaderMap;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};

const HEADER: &str = "x-onsale-peer";

#[derive(Clone)]
pub(crate) struct PeerSecret {
    value: MetadataValue<Ascii>,
}

/// The error for a secret that is not a valid header value.
#[derive(Debug, thiserror::Error)]
#[error("cluster.secret contains characters that are not allowed in a header: use printable ASCII")]
pub struct BadSecret;

impl PeerSecret {
    pub(crate) fn new(secret: &str) -> Result<Self, BadSecret> {
        let mut value: MetadataValue<Ascii> = secret.parse().map_err(|_| BadSecret)?;
        value.set_sensitive(true);
        Ok(PeerSecret { value })
    }

    pub(super) fn attach(&self, metadata: &mut MetadataMap) {
        metadata.insert(HEADER, self.value.clone());
    }

    pub(super) fn verify(&self, headers: &HeaderMap) -> bool {
        let actual = headers.get(HEADER).map(|value| value.as_bytes());
        let expected = self.value.as_encoded_bytes();
        actual.is_some_and(|actual| bool::from(actual.ct_eq(expected)))
    }
}
