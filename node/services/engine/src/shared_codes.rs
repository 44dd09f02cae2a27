//! Looks up what is left of shared promo codes, for quotes and reports. Only a hold's reservation is binding.

use std::time::Duration;

use futures::FutureExt as _;
use futures::future::join_all;
use onsale_core::ids::SaleId;
use onsale_core::promo_codes::shared::Allowance;
use onsale_core::stored::Stored as _;
use onsale_domain::promotions::shared_codes::offers::GetAllowance;
use onsale_domain::sale::organiser::{NumberedQuery as _, Query as _};
use onsale_log::peer::v1::actor_service_client::ActorServiceClient;
use onsale_log::peer::v1::call_actor_request::Call;
use onsale_log::peer::v1::{CallActorRequest, OrganiserQuery};
use tokio::time::timeout;

use crate::gateway::boxed;
use crate::routing::Router;

const TIMEOUT: Duration = Duration::from_millis(500);

/// Returns the answers of those organisers that respond promptly.
pub async fn allowances(router: &dyn Router, queries: Vec<(SaleId, GetAllowance)>) -> Vec<Allowance> {
    let mut reads = Vec::new();
    for (organiser, query) in queries {
        reads.push(timeout(TIMEOUT, read(router, organiser, query)));
    }
    join_all(reads).await.into_iter().flatten().flatten().collect()
}

async fn read(router: &dyn Router, organiser: SaleId, query: GetAllowance) -> Option<Allowance> {
    if let Some(replica) = router.actor(organiser) {
        return replica.read(move |host| query.run(host.organiser()?)).await.ok()?;
    }
    let cluster = router.cluster()?;
    let leader = cluster.leader(cluster.map().actor(organiser.0)?.group)?;
    let request = CallActorRequest {
        actor_id: organiser.0,
        call: Some(Call::Query(OrganiserQuery {
            number: GetAllowance::NUMBER,
            arguments: query.to_bytes().into(),
            needs_leader: false,
        })),
    };
    let mut client = ActorServiceClient::new(boxed(cluster.peer(leader)?));
    let response = client.call_actor(request).boxed().await.ok()?;
    Option::<Allowance>::from_bytes(&response.into_inner().result)?
}
