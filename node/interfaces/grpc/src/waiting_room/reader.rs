//! Reads of rooms: from this node's copy, or another node's.

use std::sync::Arc;

use domain::ids::{SaleId, VisitorId};
use domain::rejection::Rejection;
use onsale_auth::bugs::{Bug, planted};
use onsale_engine::gateway::PeerChannel;
use onsale_engine::routing::Owner;
use onsale_engine::routing::peer::Reader;
use onsale_engine::routing::peer::passed_on;
use onsale_engine::wait_times::WaitTimes;
use proto::channel::v1 as pb;
use proto::channel::v1::StatusManyRequest;
use proto::channel::v1::admission_service_client::AdmissionServiceClient;
use tokio::time::{Duration, Instant};
use tonic::Status;

use super::{overview, position};
use crate::reads::{self, Consistency, Location};
use crate::{Entrance, status};

/// The longest wait for the leader where this node has an answer of its own.
const LEADER_WAIT: Duration = Duration::from_millis(250);

/// Cheap to clone.
#[derive(Clone)]
pub struct Rooms {
    pub entrance: Entrance,
    waits: Arc<WaitTimes>,
}

impl Rooms {
    pub fn new(entrance: Entrance, waits: Arc<WaitTimes>) -> Rooms {
        Rooms { entrance, waits }
    }

    /// Returns the state that is the same for all visitors, from any replica.
    pub async fn overview(
        &self,
        reader: Reader,
        sale: SaleId,
        until: Instant,
    ) -> Result<pb::GetRoomResponse, Status> {
        let replica =
            match reads::find(&self.entrance, reader, sale, Consistency::Any, until).await? {
                Location::Here(replica) => replica,
                Location::There(channel) => {
                    let request =
                        passed_on(pb::GetRoomRequest { event_id: sale.0 }, reader, Some(until));
                    let mut client = AdmissionServiceClient::new(channel);
                    return Ok(reads::told_in_time(until, client.get_room(request))
                        .await?
                        .into_inner());
                }
            };
        let report = reads::in_time(until, replica.room()).await?;
        let view = report
            .ok_or_else(|| status::rejected(Rejection::NoRoom, 0))?
            .room;
        let room = reads::in_time(until, replica.read_now(overview::of_sale)).await?;
        let flow = self.waits.flow(sale, Instant::now(), view.census.released);
        Ok(pb::GetRoomResponse {
            room: room.map(|room| overview::with_view(room, &view, flow)),
        })
    }

    /// Where visitors stand, as any copy has it.
    pub async fn places(
        &self,
        reader: Reader,
        sale: SaleId,
        visitors: Vec<VisitorId>,
        until: Instant,
    ) -> Result<Vec<pb::Place>, Status> {
        self.read(reader, sale, visitors, Consistency::Any, until)
            .await
    }

    /// Where somebody stands who may have been told that they are let in: as the leader has it, and
    /// when that does not know, as it is proved to be. A leader may be behind its followers, or none
    /// any more.
    pub async fn place_to_enter(
        &self,
        reader: Reader,
        sale: SaleId,
        visitor: VisitorId,
        until: Instant,
    ) -> Result<pb::Place, Status> {
        let of_leader = self
            .of_one(reader, sale, visitor, Consistency::Leaders, until)
            .await?;
        match of_leader.phase() {
            pb::VisitorPhase::Admitted => Ok(of_leader),
            _ if planted(Bug::ClaimUnproved) => Ok(of_leader),
            _ => {
                self.of_one(reader, sale, visitor, Consistency::Proved, until)
                    .await
            }
        }
    }

    async fn of_one(
        &self,
        reader: Reader,
        sale: SaleId,
        visitor: VisitorId,
        copy: Consistency,
        until: Instant,
    ) -> Result<pb::Place, Status> {
        let places = self.read(reader, sale, vec![visitor], copy, until).await?;
        Ok(places.into_iter().next().unwrap_or_default())
    }

    /// Asks the leader about visitors that this copy does not know: they may have joined a moment ago. They stay unknown
    /// if it does not answer soon.
    async fn ask_for_unknown(
        &self,
        reader: Reader,
        sale: SaleId,
        visitors: &[VisitorId],
        places: &mut [pb::Place],
        until: Instant,
    ) {
        let all = visitors.iter().copied().zip(places);
        let (visitors, unknown): (Vec<_>, Vec<_>) = all
            .filter(|(_, place)| place.phase() == pb::VisitorPhase::Unknown)
            .unzip();
        if !unknown.is_empty()
            && let Entrance::Partners(partners) = &self.entrance
            && let Owner::There(channel) = partners.router.keeper(sale)
        {
            let until = until.min(Instant::now() + LEADER_WAIT);
            let known = ask(channel, reader, sale, visitors, Consistency::Any, until).await;
            for (place, known) in unknown.into_iter().zip(known.unwrap_or_default()) {
                *place = known;
            }
        }
    }

    /// Where visitors stand, as such a copy has it.
    pub async fn read(
        &self,
        reader: Reader,
        sale: SaleId,
        visitors: Vec<VisitorId>,
        copy: Consistency,
        until: Instant,
    ) -> Result<Vec<pb::Place>, Status> {
        match reads::find(&self.entrance, reader, sale, copy, until).await? {
            Location::Here(replica) => {
                if copy == Consistency::Proved && !planted(Bug::PlaceUnproved) {
                    reads::in_time(until, replica.prove()).await?;
                }
                let keys: Vec<_> = visitors
                    .iter()
                    .map(|visitor| (*visitor, reader.partner))
                    .collect();
                let drawn = self.waits.draw(sale, Instant::now(), &keys);
                let places = reads::in_time(until, replica.places(keys)).await?;
                let places = places.ok_or_else(|| status::rejected(Rejection::NoRoom, 0))?;
                let (now, released) = (Instant::now(), places.room.census.released);
                let flow = self.waits.flow(sale, now, released);
                let told = |status| position::place(&places.room, flow, reader.partner, status);
                let mut told: Vec<_> = places.statuses.iter().copied().map(told).collect();
                if let Some((at, visitor)) = drawn
                    && let Some(place) = told.get(at)
                {
                    self.waits.follow(sale, visitor, now, place);
                }
                if copy == Consistency::Any {
                    self.ask_for_unknown(reader, sale, &visitors, &mut told, until)
                        .await;
                }
                Ok(told)
            }
            Location::There(channel) => ask(channel, reader, sale, visitors, copy, until).await,
        }
    }
}

/// Reads places from another node.
async fn ask(
    channel: PeerChannel,
    reader: Reader,
    sale: SaleId,
    visitors: Vec<VisitorId>,
    copy: Consistency,
    until: Instant,
) -> Result<Vec<pb::Place>, Status> {
    let message = StatusManyRequest {
        event_id: sale.0,
        visitors: visitors.into_iter().map(bytes).collect(),
        linearizable: copy == Consistency::Proved,
    };
    let request = passed_on(message, reader, Some(until));
    let mut client = AdmissionServiceClient::new(channel);
    let answer = reads::told_in_time(until, client.status_many(request)).await?;
    Ok(answer.into_inner().places)
}

/// A visitor's key as it travels.
pub fn bytes(visitor: VisitorId) -> bytes::Bytes {
    visitor.0.to_be_bytes().to_vec().into()
}
