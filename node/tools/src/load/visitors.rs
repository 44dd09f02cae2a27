//! A client of the waiting room's `AdmissionService`. It sends visitors in batches, and fails over between nodes.

use std::sync::Arc;

use onsale_cluster::components::Net;
use onsale_proto::channel::v1 as pb;

use super::adapter::Adapter;
use super::call::{Id, Rejected};
use super::client::GaveUp;
use super::connect::{self, Bearer};
use super::unary::{RETRY_DELAY, bytes};

/// The maximum number of visitors per call.
pub const BATCH: usize = 1000;

/// An admitted visitor's permission to hold tickets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pass {
    pub text: String,
    pub ends_ms: u64,
    pub tickets_left: u32,
}

pub struct WaitingRoomClient(Adapter);

impl WaitingRoomClient {
    pub fn new(
        net: &Arc<dyn Net>,
        nodes: &[String],
        key: Bearer,
    ) -> Result<WaitingRoomClient, tonic::transport::Error> {
        let channels = connect::channels(net, nodes)?;
        Ok(WaitingRoomClient(Adapter::unary(channels, &key)))
    }

    /// Adds visitors, each with a party size. Temporary refusals are retried, and a permanent one is an error.
    pub async fn join(&self, event_id: u64, visitors: &[(Id, u8)], class: u32) -> Result<(), GaveUp> {
        let mut pending: Vec<(Id, u8)> = visitors.to_vec();
        while !pending.is_empty() {
            let batch: Vec<(Id, u8)> = pending[..pending.len().min(BATCH)].to_vec();
            let request = pb::JoinManyRequest {
                event_id,
                visitors: batch.iter().map(|(id, _)| bytes(id)).collect(),
                priority_class: class,
                party_sizes: batch.iter().map(|(_, party)| (*party).into()).collect(),
                ..Default::default()
            };
            let reply = self.0.call(request).await?.map_err(give_up)?;
            // A refusal's `again` says whether it may be retried, and `at` is the visitor's index in the batch.
            if let Some(refusal) = reply.refused.iter().find(|refusal| !refusal.again) {
                return Err(GaveUp::Status(refusal.reason.clone()));
            }
            let rest = pending.split_off(batch.len());
            let retries = reply.refused.iter().map(|refusal| refusal.at as usize);
            pending = retries.filter_map(|at| batch.get(at).copied()).collect();
            if !pending.is_empty() {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            pending.extend(rest);
        }
        Ok(())
    }

    /// Returns the visitors' queue positions, in the order of `visitors`.
    pub async fn places(&self, event_id: u64, visitors: &[Id]) -> Result<Vec<pb::Place>, GaveUp> {
        let mut places = Vec::with_capacity(visitors.len());
        for batch in visitors.chunks(BATCH) {
            let request =
                pb::StatusManyRequest { linearizable: false, event_id, visitors: batch.iter().map(bytes).collect() };
            places.extend(self.0.call(request).await?.map_err(give_up)?.places);
        }
        Ok(places)
    }

    /// Claims an admitted visitor's pass.
    pub async fn claim(&self, event_id: u64, visitor: &Id) -> Result<Result<Pass, Rejected>, GaveUp> {
        let request = pb::ClaimRequest { event_id, visitor: bytes(visitor) };
        Ok(self.0.call(request).await?.map(|reply| Pass {
            text: reply.pass_token,
            ends_ms: reply.ends_ms,
            tickets_left: reply.tickets_left,
        }))
    }
}

fn give_up(rejection: Rejected) -> GaveUp {
    GaveUp::Status(format!("{rejection:?}"))
}
