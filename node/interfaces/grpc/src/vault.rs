//! `VaultService`: answers other nodes' searches for encrypted personal data, and their calls about keys.

use std::sync::Arc;

use onsale_engine::master_key;
use onsale_engine::privacy_search::leader::fetch_local;
use onsale_engine::routing::Router;
use onsale_log::peer::v1::vault_service_server::VaultService;
use onsale_log::peer::v1::{
    FindEnvelopesRequest, FindEnvelopesResponse, GetKeyStatusRequest, GetKeyStatusResponse, RelayShopRequest,
    RelayShopResponse,
};
use tonic::{Request, Response, Status};

use crate::status;

/// The service on the peer listener.
pub(crate) struct VaultReads(pub Arc<dyn Router>);

#[tonic::async_trait]
impl VaultService for VaultReads {
    async fn find_envelopes(
        &self,
        request: Request<FindEnvelopesRequest>,
    ) -> Result<Response<FindEnvelopesResponse>, Status> {
        match fetch_local(&*self.0, request.into_inner()).await {
            Some(Ok(page)) => Ok(Response::new(page)),
            Some(Err(reason)) => Err(status::refused(reason)),
            None => Err(status::no_leader()),
        }
    }

    async fn get_key_status(&self, _: Request<GetKeyStatusRequest>) -> Result<Response<GetKeyStatusResponse>, Status> {
        Ok(Response::new(master_key::status(&*self.0).await))
    }

    async fn relay_shop(&self, request: Request<RelayShopRequest>) -> Result<Response<RelayShopResponse>, Status> {
        if let Some(shops) = self.0.shops() {
            shops.insert(request.into_inner());
        }
        Ok(Response::new(RelayShopResponse {}))
    }
}
