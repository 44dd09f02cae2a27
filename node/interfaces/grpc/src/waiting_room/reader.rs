//! Reads the state of waiting rooms and the queue positions of visitors, from the local replica or from a peer.
//!
//! A `Place` is a queue position. `planted` enables a deliberate bug for mutation tests.

use std::sync::Arc;

use onsale_auth::bugs::{Bug, planted};
use onsale_core::ids::{SaleId, VisitorId};
use onsale_core::rejection::Rejection;
use onsale_engine::gateway::PeerChannel;
use onsale_engine::routing::LeaderLocation;
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_engine::wait_times::WaitTimes;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::StatusManyRequest;
use tokio::time::{Duration, Instant};
use tonic::Status;

use super::{overview, position};
use crate::reads::{self, Consistency, Location};
use crate::{Port, peer, status};

/// How long to wait for the leader when this node's own result can serve as a fallback.
const LEADER_WAIT: Duration = Duration::from_millis(250);

/// Cheap to clone.
#[derive(Clone)]
pub struct Rooms {
    pub port: Port,
    waits: Arc<WaitTimes>,
}

impl Rooms {
    pub fn new(port: Port, waits: Arc<WaitTimes>) -> Rooms {
        Rooms { port, waits }
    }

    /// Returns the state that is the same for all visitors, from any replica.
    pub(crate) async fn overview(
        &self,
        reader: ReaderIdentity,
        sale: SaleId,
        deadline: Instant,
    ) -> Result<pb::GetRoomResponse, Status> {
        let replica = match reads::find_offer(&self.port, reader, sale, Consistency::Any, deadline).await? {
            Location::Local(replica) => replica,
            Location::Remote(channel) => {
                let message = pb::GetRoomRequest { event_id: sale.0 };
                return peer::forward(channel, message, reader, deadline).await;
            }
        };
        let report = reads::await_local(deadline, replica.room()).await?;
        let view = report.ok_or_else(|| status::refused(Rejection::NoRoom))?.room;
        let room = reads::await_local(deadline, replica.read_now(overview::read)).await?;
        let admission_rate = self.waits.flow(sale, Instant::now(), view.census.released);
        Ok(pb::GetRoomResponse { room: room.map(|room| overview::with_view(room, &view, admission_rate)) })
    }

    /// Returns the visitors' queue positions from any replica.
    pub async fn places(
        &self,
        reader: ReaderIdentity,
        sale: SaleId,
        visitors: Vec<VisitorId>,
        deadline: Instant,
    ) -> Result<Vec<pb::Place>, Status> {
        self.read(reader, sale, visitors, Consistency::Any, deadline).await
    }

    /// Returns the position of a visitor who claims their pass. A follower may have shown them as admitted before the
    /// leader applied that, or the leader may be deposed. So any other result is checked with a linearizable read.
    pub(crate) async fn place_for_claim(
        &self,
        reader: ReaderIdentity,
        sale: SaleId,
        visitor: VisitorId,
        deadline: Instant,
    ) -> Result<pb::Place, Status> {
        let place = self.read_one(reader, sale, visitor, Consistency::Leader, deadline).await?;
        match place.phase() {
            pb::VisitorPhase::Admitted => Ok(place),
            _ if planted(Bug::ClaimUnproved) => Ok(place),
            _ => self.read_one(reader, sale, visitor, Consistency::Linearizable, deadline).await,
        }
    }

    async fn read_one(
        &self,
        reader: ReaderIdentity,
        sale: SaleId,
        visitor: VisitorId,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<pb::Place, Status> {
        let places = self.read(reader, sale, vec![visitor], consistency, deadline).await?;
        Ok(places.into_iter().next().unwrap_or_default())
    }

    /// Asks the leader about visitors that this replica does not know, since they may have just joined. They stay
    /// unknown unless it responds quickly.
    async fn resolve_unknown(
        &self,
        reader: ReaderIdentity,
        sale: SaleId,
        visitors: &[VisitorId],
        places: &mut [pb::Place],
        deadline: Instant,
    ) {
        let all = visitors.iter().copied().zip(places);
        let (visitors, unknown): (Vec<_>, Vec<_>) =
            all.filter(|(_, place)| place.phase() == pb::VisitorPhase::Unknown).unzip();
        if !unknown.is_empty()
            && let Port::Partners(partners) = &self.port
            && let LeaderLocation::There(channel) = partners.router.leader_location(sale)
        {
            let deadline = deadline.min(Instant::now() + LEADER_WAIT);
            let resolved = read_remote(channel, reader, sale, visitors, Consistency::Any, deadline).await;
            for (place, resolved) in unknown.into_iter().zip(resolved.unwrap_or_default()) {
                *place = resolved;
            }
        }
    }

    pub async fn read(
        &self,
        reader: ReaderIdentity,
        sale: SaleId,
        visitors: Vec<VisitorId>,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Vec<pb::Place>, Status> {
        match reads::find_replica(&self.port, reader, sale, consistency, deadline).await? {
            Location::Local(replica) => {
                if consistency == Consistency::Linearizable && !planted(Bug::PlaceUnproved) {
                    reads::prove_leadership(&replica, deadline).await?;
                }
                let keys: Vec<_> = visitors.iter().map(|visitor| (*visitor, reader.partner)).collect();
                // Some visitors are sampled and tracked, to compare their estimated wait with the real one.
                let sample = self.waits.sample_visitor(sale, Instant::now(), &keys);
                let places = reads::await_local(deadline, replica.queue_positions(keys)).await?;
                let places = places.ok_or_else(|| status::refused(Rejection::NoRoom))?;
                let (now, released) = (Instant::now(), places.room.census.released);
                let admission_rate = self.waits.flow(sale, now, released);
                let position = |status| position::place(&places.room, admission_rate, reader.partner, status);
                let mut positions: Vec<_> = places.statuses.iter().copied().map(position).collect();
                if let Some((at, visitor)) = sample
                    && let Some(place) = positions.get(at)
                {
                    self.waits.follow(sale, visitor, now, place);
                }
                if consistency == Consistency::Any {
                    self.resolve_unknown(reader, sale, &visitors, &mut positions, deadline).await;
                }
                Ok(positions)
            }
            Location::Remote(channel) => read_remote(channel, reader, sale, visitors, consistency, deadline).await,
        }
    }
}

async fn read_remote(
    channel: PeerChannel,
    reader: ReaderIdentity,
    sale: SaleId,
    visitors: Vec<VisitorId>,
    consistency: Consistency,
    deadline: Instant,
) -> Result<Vec<pb::Place>, Status> {
    let message = StatusManyRequest {
        event_id: sale.0,
        visitors: visitors.into_iter().map(|visitor| crate::output::id(visitor.0)).collect(),
        linearizable: consistency == Consistency::Linearizable,
    };
    let response = peer::forward(channel, message, reader, deadline).await?;
    Ok(response.places)
}
