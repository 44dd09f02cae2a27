//! A shop that calls the nodes as a partner's program would: with the client library, which batches and retries.

use std::time::Duration;

use onsale_client::{Client, Error};
use onsale_proto::channel::v1::session_call::Call as Request;
use onsale_proto::channel::v1::{GetPaymentRequest, Payment, PaymentState, Trip};
use tokio::time::{Instant, sleep};

use super::{Checkout, Failure, Outcome, Shop};
use crate::load::call::Id;
use crate::load::{Call, Run, adapter, payments, rejection, unary};

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Far longer than any failover, or any delay of a webhook.
const PAYMENT_LIMIT: Duration = Duration::from_secs(90);

#[derive(Clone)]
pub struct LibraryShop {
    pub client: Client,
    /// The journey that holds are for, if the event is a train.
    pub trip: Option<Trip>,
}

impl LibraryShop {
    pub fn new(client: Client) -> LibraryShop {
        LibraryShop { client, trip: None }
    }

    /// Polls until the order is paid or `is_lost` accepts its payment. Returns whether it is paid.
    pub async fn await_payment(&self, event_id: u64, order: Id, is_lost: fn(&Payment) -> bool) -> Outcome<bool> {
        let deadline = Instant::now() + PAYMENT_LIMIT;
        while Instant::now() < deadline {
            let request = GetPaymentRequest { event_id, order_id: unary::bytes(&order) };
            let payment = self.client.call(request).await?.payment.unwrap_or_default();
            let is_paid = payment.state() == PaymentState::Paid;
            if is_paid || is_lost(&payment) {
                return Ok(is_paid);
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(Failure::Unknown("a payment was not decided in time".to_owned()))
    }
}

impl Shop for LibraryShop {
    async fn send(&mut self, event: u64, key: Id, call: Call) -> Outcome<Vec<Run>> {
        let mut request = unary::request(event, key, &call);
        if let Request::PlaceHold(hold) = &mut request {
            hold.trip.clone_from(&self.trip);
        }
        Ok(unary::runs(&adapter::send(&self.client, request).await?.seats))
    }
}

impl Checkout for LibraryShop {
    async fn start_payment(&mut self, event: u64, hold: Id, order: Id) -> Outcome<Payment> {
        let request = payments::start_request(event, &order, &hold, &order);
        Ok(self.client.call(request).await?.payment.unwrap_or_default())
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        match rejection::parse(&error.reason, &error.metadata) {
            Some(rejection) => rejection.into(),
            None if matches!(error, Error::Unknown(_)) => Failure::Unknown(error.to_string()),
            None => Failure::NotApplied(error.to_string()),
        }
    }
}
