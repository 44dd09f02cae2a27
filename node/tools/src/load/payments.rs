//! A client of `PaymentsService`, for buyers who pay on a provider's page.

use std::sync::Arc;

use onsale_cluster::components::Net;
use onsale_proto::channel::v1 as pb;

use super::adapter::Adapter;
use super::call::{Id, Rejected};
use super::client::GaveUp;
use super::connect::{self, Bearer};
use super::unary::bytes;

pub struct Payments(Adapter);

impl Payments {
    pub fn new(net: &Arc<dyn Net>, nodes: &[String], key: &Bearer) -> Result<Payments, tonic::transport::Error> {
        let channels = connect::channels(net, nodes)?;
        Ok(Payments(Adapter::unary(channels, key)))
    }

    /// Starts the payment for a hold. Repeating `key` returns the same payment.
    pub async fn start(
        &self,
        event_id: u64,
        key: &Id,
        hold: &Id,
        order: &Id,
    ) -> Result<Result<pb::Payment, Rejected>, GaveUp> {
        Ok(self.0.call(start_request(event_id, key, hold, order)).await?.map(|it| it.payment.unwrap_or_default()))
    }

    /// Returns the current state of an order's payment.
    pub async fn status(&self, event_id: u64, order: &Id) -> Result<Result<pb::Payment, Rejected>, GaveUp> {
        let request = pb::GetPaymentRequest { event_id, order_id: bytes(order) };
        Ok(self.0.call(request).await?.map(|it| it.payment.unwrap_or_default()))
    }
}

pub(crate) fn start_request(event_id: u64, key: &Id, hold: &Id, order: &Id) -> pb::StartPaymentRequest {
    let [idempotency_key, hold_id, order_id] = [key, hold, order].map(bytes);
    pb::StartPaymentRequest { event_id, idempotency_key, hold_id, order_id, ..Default::default() }
}
