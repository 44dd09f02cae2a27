//! The transport for moving a sale between Raft groups (see `onsale_actors::moves`). Each step goes to a group's leader.

use std::sync::Arc;

use onsale_actors::Sales;
use onsale_actors::moves::ClusterAccess;
use onsale_cluster::Cluster;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::SaleId;
use onsale_log::peer::v1::move_service_client::MoveServiceClient;
use onsale_log::peer::v1::move_service_server::MoveService;
use onsale_log::peer::v1::{TakeStepRequest, TakeStepResponse};
use onsale_log::v1::MoveStep;
use onsale_log::v1::map_change::Change;
use onsale_map::{GroupId, Map};
use tonic::{Request, Response, Status};

use crate::gateway::boxed;

/// The client side, which runs a step locally or sends it to the group's leader.
pub struct MoveStepClient {
    pub sales: Arc<Sales>,
    pub cluster: Cluster,
}

#[async_trait::async_trait]
impl ClusterAccess for MoveStepClient {
    fn map(&self) -> Arc<Map> {
        self.cluster.map()
    }

    async fn change_map(&self, change: Change) -> Result<Arc<Map>, MapFailure> {
        self.cluster.change_map(change).await
    }

    async fn take_step(&self, group: GroupId, sale: SaleId, step: MoveStep) -> Option<TakeStepResponse> {
        let leader = self.cluster.leader(group)?;
        if leader == self.cluster.node_id() {
            return self.sales.take_step(group, sale, step).await;
        }
        let request = TakeStepRequest { group_id: group, sale_id: sale.0, step: Some(step) };
        let mut client = MoveServiceClient::new(boxed(self.cluster.peer(leader)?));
        Some(client.take_step(request).await.ok()?.into_inner())
    }

    fn entry_bytes_max(&self) -> usize {
        self.cluster.entry_bytes_max()
    }
}

/// The server side, on the peer listener.
pub struct MoveStepServer(pub Arc<Sales>);

#[tonic::async_trait]
impl MoveService for MoveStepServer {
    async fn take_step(&self, request: Request<TakeStepRequest>) -> Result<Response<TakeStepResponse>, Status> {
        let TakeStepRequest { group_id, sale_id, step } = request.into_inner();
        let step = step.ok_or_else(|| Status::invalid_argument("step: is missing"))?;
        let response = self.0.take_step(group_id, SaleId(sale_id), step).await;
        response
            .map(Response::new)
            .ok_or_else(|| Status::unavailable(format!("this node does not lead group {group_id}")))
    }
}
