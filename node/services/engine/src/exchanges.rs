//! Queries an event at its leader, from any node. An exchange of tickets between two events reads both in this way.

use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use onsale_actors::codec::answer::FailureReason;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_domain::event::queries::EventQuery;
use onsale_log::peer::v1::actor_service_client::ActorServiceClient;
use onsale_log::peer::v1::call_actor_request::Call;
use onsale_log::peer::v1::{CallActorRequest, OrganiserQuery};

use self::FailureReason::{BadRequest, NoLeader};
use crate::routing::{LeaderLocation, Router, read_failed};

const TIMEOUT: Duration = Duration::from_secs(4);
const RETRY_DELAY: Duration = Duration::from_millis(25);

/// Runs a query on the event's leader. The caller has checked that it may see the event.
pub async fn read<Q: EventQuery>(
    router: &dyn Router,
    event: SaleId,
    query: Q,
) -> Result<Result<Q::Output, Rejection>, FailureReason> {
    let encoded = OrganiserQuery { number: Q::NUMBER, arguments: query.to_bytes().into(), needs_leader: true };
    let attempts = async {
        loop {
            match read_once(router, event, encoded.clone()).boxed().await {
                Err(NoLeader) => tokio::time::sleep(RETRY_DELAY).await,
                result => return result,
            }
        }
    };
    let bytes = tokio::time::timeout(TIMEOUT, attempts).await.map_err(|_| NoLeader)??;
    Q::decode(&bytes).ok_or(BadRequest)
}

async fn read_once(router: &dyn Router, event: SaleId, query: OrganiserQuery) -> Result<Bytes, FailureReason> {
    if let LeaderLocation::There(channel) = router.leader_location(event) {
        let request = CallActorRequest { actor_id: event.0, call: Some(Call::Query(query)) };
        let response = ActorServiceClient::new(channel).call_actor(request).boxed().await;
        let response = response.map_err(|_| NoLeader)?.into_inner();
        return match response.failure {
            0 => Ok(response.result),
            number => Err(FailureReason::try_from(number).unwrap_or(NoLeader)),
        };
    }
    let replica = router.replica(event).ok_or(NoLeader)?;
    replica.read_barrier().await.map_err(|_| NoLeader)?;
    let result = replica.read_now(move |sale, now_ms| sale.answer(query.number, &query.arguments, now_ms));
    result.await.map_err(read_failed)?.map(Bytes::from).ok_or(BadRequest)
}
