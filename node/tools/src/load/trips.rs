//! Places holds for train journeys with unary calls, because `Call` cannot express stops.

use std::sync::Arc;

use onsale_cluster::components::Net;
use onsale_proto::channel::v1 as pb;

use super::adapter::Adapter;
use super::call::{Answer, Id, Line};
use super::client::GaveUp;
use super::connect::{self, Bearer};
use super::unary;

pub struct TripClient(Adapter);

impl TripClient {
    pub fn new(net: &Arc<dyn Net>, nodes: &[String], key: &Bearer) -> Result<TripClient, tonic::transport::Error> {
        let channels = connect::channels(net, nodes)?;
        Ok(TripClient(Adapter::unary(channels, key)))
    }

    /// Places a hold for a buyer with a pass. The hold ID is also the idempotency key.
    pub async fn hold(
        &self,
        event_id: u64,
        hold: &Id,
        buyer: &Id,
        pass: &str,
        lines: &[Line],
        trip: pb::Trip,
    ) -> Result<Answer, GaveUp> {
        let request = pb::PlaceHoldRequest {
            event_id,
            idempotency_key: unary::bytes(hold),
            buyer: unary::bytes(buyer),
            pass_token: pass.to_owned(),
            lines: lines.iter().map(unary::line).collect(),
            trip: Some(trip),
            ..Default::default()
        };
        Ok(match self.0.call(request).await? {
            Ok(held) => unary::done_answer(held.revision, held.log_index, held.deadline_ms, &held.seats),
            Err(rejection) => Answer::Rejected { revision: 0, why: rejection },
        })
    }
}
