//! Gives all events of a season ticket the same contact. Personal data is encrypted per event, so each gets a copy.

use futures::future::{join_all, try_join_all};
use onsale_core::ids::SaleId;
use onsale_engine::input::{Checkout, WithEnvelope, second_key};
use onsale_proto::channel::v1 as pb;
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use super::Seasons;
use super::view::{is_rejection, with_event_id};
use crate::call::Call;
use crate::sales::Executed;
use crate::{contacts, privacy, status};

type ContactUpdate = Executed<WithEnvelope<pb::DescribeOrderRequest>>;

impl Seasons {
    pub(super) async fn store_checkout(
        &self,
        call: &Call,
        first: SaleId,
        others: &[u64],
        checkout: &Checkout,
    ) -> Result<(), Status> {
        // The first event's questions apply, and every event gets a copy of the answers.
        let checkout = &Checkout {
            key: checkout.key.clone(),
            contact: checkout.contact.clone(),
            holders: crate::answers::check_checkout(&self.port, call, first, checkout).await?,
            answers: Vec::new(),
            ..*checkout
        };
        let store = |event_id: SaleId| async move {
            let result = contacts::store(&self.port, call, event_id, checkout, Vec::new()).await;
            result.map_err(|error| with_event_id(event_id, error))
        };
        store(first).await?;
        let others: Vec<_> = others.iter().map(|id| store(SaleId(*id))).collect();
        try_join_all(others).await?;
        Ok(())
    }

    /// Copies the contact that an order has just been given to the other events, if it is a season ticket.
    ///
    /// One event has changed by now, so a failure is an unknown outcome, which a retry completes.
    pub(crate) async fn share_contact(&self, call: &Call, update: &ContactUpdate) -> Result<(), Status> {
        let message = &update.message.0;
        if message.contact.is_none() {
            return Ok(());
        }
        let mut events = match self.event_ids(update).await {
            Ok(events) => events,
            Err(failure) if is_final(&failure) => return Ok(()),
            Err(_) => return Err(status::unknown_outcome()),
        };
        events.retain(|event_id| event_id.0 != message.event_id);
        let describe = |event_id: SaleId| async move {
            let request = call.new_request(pb::DescribeOrderRequest {
                event_id: event_id.0,
                idempotency_key: second_key(&message.idempotency_key).into(),
                referral: String::new(),
                ..message.clone()
            });
            let request = privacy::seal(&self.port, request).await?;
            self.sales.execute(request).await.map(drop)
        };
        let copies: Vec<_> = events.into_iter().map(describe).collect();
        for result in join_all(copies).await {
            if result.is_err_and(|failure: Status| !is_final(&failure)) {
                return Err(status::unknown_outcome());
            }
        }
        Ok(())
    }

    /// Returns the events of a season ticket. Only its first event has the list. Any other event rejects the read with
    /// the first event's ID, so the read is repeated there.
    async fn event_ids(&self, update: &ContactUpdate) -> Result<Vec<SaleId>, Status> {
        let message = &update.message.0;
        let (reader, deadline) = (update.reader, update.deadline);
        let read = |event_id| self.read(event_id, &message.order_id, reader, deadline);
        let season = match read(SaleId(message.event_id)).await {
            Ok(season) => season,
            Err(error) => {
                let info = error.get_details_error_info();
                let first = info.and_then(|info| info.metadata.get("first_event_id")?.parse::<SaleId>().ok());
                read(first.ok_or(error)?).await?
            }
        };
        match season.state() {
            // Some events do not have the order yet.
            pb::SeasonState::Sold if !season.settled => Err(status::unknown_outcome()),
            // The season purchase failed, so the updated order is an ordinary one that reuses its ID.
            pb::SeasonState::Refused => Ok(Vec::new()),
            _ => Ok(season.parts.iter().map(|part| SaleId(part.event_id)).collect()),
        }
    }
}

/// Returns whether a retry would fail in the same way: the order is not a season ticket, its part was refunded, or the
/// event was deleted.
fn is_final(failure: &Status) -> bool {
    is_rejection(failure) || failure.code() == Code::NotFound
}
