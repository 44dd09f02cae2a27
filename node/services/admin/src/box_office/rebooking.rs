//! Completes a rebooking: an exchange of tickets for those of another event.
//!
//! Once the new tickets are sold, the old event accepts or declines the trade-in, and the new event records that
//! decision. The clerk's request runs both steps. If it is interrupted, the new event's leader resumes them.

use std::collections::btree_map::{BTreeMap, Entry};
use std::sync::Arc;

use domain::Sale;
use domain::after_sale::TradeIn;
use domain::command::{RebookStep, Service};
use domain::ids::{IdempotencyKey, OrderId, PartnerId};
use domain::vault::Envelope;
use onsale_api::operation::Answer;
use onsale_api::privacy::Person;
use onsale_api::problem::Problem;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::routing::Router;

use crate::Admin;

impl Admin {
    /// Re-encrypts personal data for another event, without the fields that refer to the old order or its seller.
    pub fn reseal(
        &self,
        envelope: &Envelope,
        (from, to): (u64, u64),
        partner: PartnerId,
    ) -> Result<Arc<Envelope>, Problem> {
        let sealed = self.router().master_file().open().and_then(|master| {
            let person = Person {
                subject: String::new(),
                order_url: String::new(),
                ..master.decrypt_person(from, envelope)?
            };
            master.encrypt_person(to, partner, &person)
        });
        sealed.map(Arc::new).map_err(Problem::rejected)
    }

    /// Returns whether the old event has taken its tickets back.
    pub async fn decide_rebooking(&self, old_event: u64, trade_in: TradeIn) -> Answer<bool> {
        let step = Box::new(RebookStep::Decide {
            trade_in: Box::new(trade_in),
        });
        let command = Service::Rebook { step }.into();
        let result = self.command_with_seats(old_event, IdempotencyKey(0), command);
        Ok(result.await?.seats.seats() > 0)
    }

    pub async fn finish_rebooking(
        &self,
        new_event: u64,
        order: OrderId,
        is_agreed: bool,
    ) -> Answer<()> {
        let step = Box::new(RebookStep::Finish { order, is_agreed });
        self.run_service(new_event, IdempotencyKey(0), Service::Rebook { step })
            .await
            .map(drop)
    }

    /// Finishes the exchanges into an event that this node leads.
    pub(crate) async fn resume_rebookings(&self, event_id: u64) -> Answer<()> {
        let replica = self.leading_replica(event_id)?;
        let read = |sale: &Sale, _| sale.after_sale_header().rebookings.clone();
        // An event with unfinished exchanges is not archived.
        let pending = replica
            .read_or_cached(read, |_: &ArchiveSummary| Some(Vec::new()))
            .await;
        // An old event that is unavailable is asked once, and does not hold up the others.
        let mut failed = BTreeMap::new();
        for rebooking in pending.map_err(|failure| self.read_failed(failure))? {
            let (old_event, order) = (rebooking.old_event.0, rebooking.trade_in.new_order);
            let Entry::Vacant(failure) = failed.entry(old_event) else {
                continue;
            };
            // The tickets of a deleted event are gone, so the buyer keeps the new ones.
            let decision = if self.event_entry(old_event).is_err() {
                Ok(true)
            } else {
                self.decide_rebooking(old_event, rebooking.trade_in).await
            };
            match decision {
                Ok(is_agreed) => self.finish_rebooking(event_id, order, is_agreed).await?,
                Err(refusal) => {
                    failure.insert(refusal);
                }
            }
        }
        failed.into_values().next().map_or(Ok(()), Err)
    }
}
