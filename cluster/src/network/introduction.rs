//! The metadata on every request between nodes: the shared secret, and the identities of the sender and the addressee.
//! An identity includes the incarnation ID of a data directory, so a wiped node can reject calls for its predecessor.

use tonic::metadata::{Ascii, MetadataValue};
use tonic::service::Interceptor;
use tonic::{Request, Status};

use super::secret::PeerSecret;
use crate::data_dir::{DataDir, Identity};

pub(super) const FROM_HEADER: &str = "x-onsale-from";
pub(super) const TO_HEADER: &str = "x-onsale-to";
/// Distinguishes processes that run on copies of one data directory.
pub(super) const RUN_ID_HEADER: &str = "x-onsale-run";

/// The prefix of the error for a request that is addressed to another data directory.
pub(crate) const WRONG_INCARNATION: &str = "ANOTHER_LIFE";

#[derive(Clone)]
pub struct IdentityInterceptor {
    secret: PeerSecret,
    from: MetadataValue<Ascii>,
    run: MetadataValue<Ascii>,
    /// `None` addresses any node.
    to: Option<MetadataValue<Ascii>>,
}

impl IdentityInterceptor {
    pub(crate) fn new(secret: PeerSecret, dir: &DataDir) -> Self {
        IdentityInterceptor {
            secret,
            from: header_value(&dir.id.to_string()),
            run: header_value(&dir.run_id.to_string()),
            to: None,
        }
    }

    /// Returns the interceptor for a handshake, which earlier releases must accept even during a migration.
    pub(crate) fn for_handshake(&self) -> Self {
        IdentityInterceptor { secret: self.secret.with_isolation(None), ..self.clone() }
    }

    pub(crate) fn to(&self, id: Identity) -> Self {
        IdentityInterceptor { to: Some(header_value(&id.to_string())), ..self.clone() }
    }
}

fn header_value(text: &str) -> MetadataValue<Ascii> {
    text.parse().expect("IDs are printable ASCII")
}

impl Interceptor for IdentityInterceptor {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let metadata = request.metadata_mut();
        self.secret.attach(metadata);
        metadata.insert(FROM_HEADER, self.from.clone());
        metadata.insert(RUN_ID_HEADER, self.run.clone());
        if let Some(to) = &self.to {
            metadata.insert(TO_HEADER, to.clone());
        }
        Ok(request)
    }
}
