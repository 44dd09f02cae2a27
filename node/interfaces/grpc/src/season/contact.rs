//! Gives all events of a season ticket the same contact. An envelope opens only in its own event, so each gets a copy.

use futures::future::{join_all, try_join_all};
use onsale_engine::input::{Checkout, Sealed, second_key};
use proto::channel::v1 as pb;
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use super::Seasons;
use super::view::{at_event, is_rejection};
use crate::call::Call;
use crate::sales::Decided;
use crate::{contacts, privacy, status};

type Described = Decided<Sealed<pb::DescribeOrderRequest>>;

impl Seasons {
    pub(super) async fn store_checkout(
        &self,
        call: &Call,
        (first, others): (u64, &[u64]),
        checkout: &Checkout,
    ) -> Result<(), Status> {
        let store = |event_id: u64| async move {
            let stored = contacts::store(&self.entrance, call, event_id, checkout).await;
            stored.map_err(|refused| at_event(event_id, refused))
        };
        store(first).await?;
        let others: Vec<_> = others.iter().copied().map(store).collect();
        try_join_all(others).await?;
        Ok(())
    }

    /// Copies the contact that an order has just been given to the other events, if it is a season ticket.
    ///
    /// One event has changed by now, so a failure is an unknown outcome, which a retry completes.
    pub(crate) async fn share_contact(
        &self,
        call: &Call,
        described: &Described,
    ) -> Result<(), Status> {
        let asked = &described.asked.0;
        if asked.contact.is_none() {
            return Ok(());
        }
        let mut events = match self.events_of(described).await {
            Ok(events) => events,
            Err(failure) if is_final(&failure) => return Ok(()),
            Err(_) => return Err(status::unknown()),
        };
        events.retain(|event_id| *event_id != asked.event_id);
        let describe = |event_id: u64| async move {
            let request = call.with(pb::DescribeOrderRequest {
                event_id,
                idempotency_key: second_key(&asked.idempotency_key).into(),
                referral: String::new(),
                ..asked.clone()
            });
            let request = privacy::seal(&self.entrance, request).await?;
            self.sales.decide_for(request).await.map(drop)
        };
        let copies: Vec<_> = events.into_iter().map(describe).collect();
        for copied in join_all(copies).await {
            if copied.is_err_and(|failure: Status| !is_final(&failure)) {
                return Err(status::unknown());
            }
        }
        Ok(())
    }

    /// Returns the events of a season ticket. Only the first event knows them, and any other names the first.
    async fn events_of(&self, described: &Described) -> Result<Vec<u64>, Status> {
        let asked = &described.asked.0;
        let look = |event_id| {
            self.look(
                (event_id, &asked.order_id),
                described.reader,
                described.until,
            )
        };
        let season = match look(asked.event_id).await {
            Ok(season) => season,
            Err(refused) => {
                let info = refused.get_details_error_info();
                let first =
                    info.and_then(|info| info.metadata.get("first_event_id")?.parse::<u64>().ok());
                look(first.ok_or(refused)?).await?
            }
        };
        match season.state() {
            // Some events do not have the order yet.
            pb::SeasonState::Sold if !season.settled => Err(status::unknown()),
            // The ID was used again for a plain order.
            pb::SeasonState::Refused => Ok(Vec::new()),
            _ => Ok(season.parts.iter().map(|part| part.event_id).collect()),
        }
    }
}

/// Returns whether a retry would fail alike: the order is no season ticket, its part was refunded, or the event is gone.
fn is_final(failure: &Status) -> bool {
    is_rejection(failure) || failure.code() == Code::NotFound
}
