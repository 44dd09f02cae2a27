//! `VaultService`: answers other nodes' searches for encrypted personal data.

use std::sync::Arc;

use onsale_engine::privacy_search::leader::here;
use onsale_engine::routing::Router;
use proto::channel::v1::FailureReason;
use proto::cluster::v1::vault_service_server::VaultService;
use proto::cluster::v1::{FindEnvelopesRequest, FindEnvelopesResponse};
use tonic::{Request, Response, Status};

use crate::status;

/// The service on the peer listener.
pub struct VaultReads(pub Arc<dyn Router>);

#[tonic::async_trait]
impl VaultService for VaultReads {
    async fn find_envelopes(
        &self,
        request: Request<FindEnvelopesRequest>,
    ) -> Result<Response<FindEnvelopesResponse>, Status> {
        match here(&*self.0, request.into_inner()).await {
            Some(Ok(page)) => Ok(Response::new(page)),
            Some(Err(why)) => Err(status::rejected(why, 0)),
            None => Err(status::failed(FailureReason::NoLeader, 0)),
        }
    }
}
