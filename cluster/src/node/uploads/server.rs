//! `UploadService`: stores and returns this node's files for its peers.

use std::sync::{Arc, Weak};

use onsale_log::peer::v1 as pb;
use onsale_log::peer::v1::upload_service_server::{UploadService, UploadServiceServer};
use onsale_log::v1::PutUpload;
use tonic::{Request, Response, Status};

use crate::network::server::shutting_down;
use crate::node::Node;

pub(crate) struct UploadServer(Weak<Node>);

impl UploadServer {
    pub(crate) fn service(node: &Arc<Node>) -> UploadServiceServer<UploadServer> {
        UploadServiceServer::new(UploadServer(Arc::downgrade(node)))
    }

    fn node(&self) -> Result<Arc<Node>, Status> {
        self.0.upgrade().ok_or_else(shutting_down)
    }
}

#[async_trait::async_trait]
impl UploadService for UploadServer {
    async fn store_file(
        &self,
        request: Request<pb::StoreFileRequest>,
    ) -> Result<Response<pb::StoreFileResponse>, Status> {
        let (node, file) = (self.node()?, request.into_inner());
        let upload = entry(file.id, file.organiser);
        node.write_upload(&upload, file.content).await.map_err(|error| Status::aborted(error.to_string()))?;
        Ok(Response::new(pb::StoreFileResponse {}))
    }

    async fn fetch_file(
        &self,
        request: Request<pb::FetchFileRequest>,
    ) -> Result<Response<pb::FetchFileResponse>, Status> {
        let (node, file) = (self.node()?, request.into_inner());
        let upload = entry(file.id, file.organiser);
        let content = node.uploads.files.read(&upload).await;
        let content = content.ok_or_else(|| Status::not_found("this node has no intact copy"))?;
        Ok(Response::new(pb::FetchFileResponse { content }))
    }

    async fn count_files(&self, _: Request<pb::CountFilesRequest>) -> Result<Response<pb::CountFilesResponse>, Status> {
        let files = self.node()?.count_uploads();
        Ok(Response::new(pb::CountFilesResponse { files }))
    }
}

/// Describes a file without the map, which may not list it yet.
fn entry(id: String, organiser: String) -> PutUpload {
    PutUpload { id, organiser, ..PutUpload::default() }
}
