//! The steps of an exchange between dates that have public names: re-encrypting the buyer's data, and the two commands
//! with which the clerk's request completes an exchange before log level 4.

use std::sync::Arc;

use onsale_api::operation::Answer;
use onsale_api::privacy::Person;
use onsale_api::problem::Problem;
use onsale_domain::after_sale::TradeIn;
use onsale_domain::command::{RebookStep, Service};
use onsale_domain::ids::{IdempotencyKey, OrderId, PartnerId};
use onsale_domain::vault::Envelope;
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
        self.reseal_with(envelope, (from, to), partner, |person| Person {
            subject: String::new(),
            order_url: String::new(),
            ..person
        })
    }

    pub(super) fn reseal_with(
        &self,
        envelope: &Envelope,
        (from, to): (u64, u64),
        partner: PartnerId,
        change: fn(Person) -> Person,
    ) -> Result<Arc<Envelope>, Problem> {
        let sealed = self.router().master_file().open().and_then(|master| {
            let person = change(master.decrypt_person(from, envelope)?);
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
}
