//! Finds the events of a season, and lets an actor's leader tasks send commands to other actors through the gateway.

use std::sync::{Arc, Weak};
use std::time::Duration;

use onsale_actors::calls::Calls;
use onsale_actors::codec::answer::{Answer, FailureReason};
use onsale_actors::codec::record;
use onsale_actors::relay::SaleClient;
use onsale_cluster::Cluster;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::SaleId;
use onsale_domain::command::Service;
use onsale_domain::packages::seasons::StepReply;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{SaleState, SetSaleState};
use onsale_map::{Map, MapRejection, SaleEntry};
use tokio::time::{Instant, timeout};

use crate::gateway::Gateway;

/// Long enough to outlast a leader election.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the events of the named season that have the organiser and test mode of `event`, earliest first.
pub fn events<'a>(map: &'a Map, event: &SaleEntry, name: &str) -> Vec<&'a SaleEntry> {
    if name.is_empty() {
        return Vec::new();
    }
    let mut events = Vec::from_iter(map.sales.values().filter(|it| {
        it.details.season == name
            && (&it.organiser, it.test_mode) == (&event.organiser, event.test_mode)
            && it.state != onsale_map::SaleState::Reserved
    }));
    events.sort_by_key(|it| it.starts_at_ms);
    events
}

/// The handles needed to reach any sale. The engine owns them.
pub struct SaleAccess {
    pub gateway: Gateway,
    pub cluster: Cluster,
}

/// The sales' handle to [`SaleAccess`]. It is weak to avoid a cycle, because the gateway holds the sales.
pub struct OtherEvents(Weak<SaleAccess>);

impl OtherEvents {
    pub fn through(access: &Arc<SaleAccess>) -> OtherEvents {
        OtherEvents(Arc::downgrade(access))
    }
}

#[async_trait::async_trait]
impl SaleClient for OtherEvents {
    fn takeover_term(&self) -> u64 {
        let access = self.0.upgrade();
        access.map_or(0, |it| it.cluster.takeover_term())
    }

    /// Submits a command to an event. `Nothing` means that the outcome is unknown, and `Gone` that the event was
    /// deleted.
    async fn ask(&self, event: SaleId, command: &Service) -> StepReply {
        self.ask_for_seats(event, command).await.0
    }

    async fn ask_for_seats(&self, event: SaleId, command: &Service) -> (StepReply, Option<u32>) {
        if event == onsale_domain::protocol::DIRECTORY
            && let (Service::DeliverMessages { batch }, Some(access)) = (command, self.0.upgrade())
        {
            let reply = crate::directory::deliver(&access.cluster, batch).await;
            return (reply, None);
        }
        let request = crate::input::node_request(command.clone());
        let mut records = Vec::new();
        let (Some(access), Ok(())) = (self.0.upgrade(), record::encode(&request, &mut records)) else {
            return (StepReply::Nothing, None);
        };
        let deadline = Instant::now() + TIMEOUT;
        let (calls, reply) = Calls::one(records.into(), deadline);
        access.gateway.submit(event, calls, None);
        let reply = match reply.wait_until(deadline).await {
            Answer::Done { done, .. } => return (StepReply::Done, Some(done.seats.seats())),
            Answer::Rejected { rejection, .. } => StepReply::Refused(rejection),
            Answer::Failed { reason: FailureReason::UnknownEvent, .. } if access.is_deleted(event).await => {
                StepReply::Gone
            }
            Answer::Failed { .. } | Answer::Unknown => StepReply::Nothing,
        };
        (reply, None)
    }
}

impl SaleAccess {
    /// Asks the root group whether the event is gone, because this node's map may simply predate the event.
    async fn is_deleted(&self, event: SaleId) -> bool {
        if event.is_organiser() || self.cluster.map().sales.contains_key(&event.0) {
            return false;
        }
        // Until a forced takeover has finished, the map may lack events that survive in their groups.
        if self.cluster.takeover_term() > self.cluster.map().fencing.term {
            return false;
        }
        // A sale's state never moves backwards, so setting the initial state is a harmless probe.
        let probe = Change::SetSaleState(SetSaleState { sale_id: event.0, state: SaleState::Reserved.into() });
        matches!(
            timeout(TIMEOUT, self.cluster.change_map(probe)).await,
            Ok(Err(MapFailure::Rejected(MapRejection::UnknownSale)))
        )
    }
}
