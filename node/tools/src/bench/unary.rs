//! Buys with one gRPC call for each request, and counts the retries.

mod minimal;

use std::rc::Rc;
use std::time::Duration;

use anyhow::bail;
use onsale_proto::channel::v1::session_call::Call as Request;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;

use super::loadgen::Operation;
use super::tally::Tally;
use crate::load::call::{Call, Id, Rejected};
use crate::load::connect::Bearer;
use crate::load::unary::{self, Sales, Verdict};

pub(crate) use self::minimal::CALLS_MAX;
pub use self::minimal::MinimalClient;

const RETRY_DELAY: Duration = Duration::from_millis(2);

pub struct Caller {
    sales: Sales,
    /// A hand-written gRPC client that is cheaper than the generated one, but reports only success.
    minimal: Option<Rc<MinimalClient>>,
}

impl Caller {
    pub fn new(channel: Channel, key: Bearer, minimal: Option<Rc<MinimalClient>>) -> Caller {
        Caller { sales: Sales::new(InterceptedService::new(channel, key)), minimal }
    }

    /// `hold` and `order` are also the idempotency keys.
    pub async fn buy(
        &self,
        operation: Operation,
        hold: Id,
        order: Id,
        tally: &Tally,
    ) -> anyhow::Result<Result<(), Rejected>> {
        let place = Call::hold_for_new_buyer(hold, operation.seats.line());
        if let Err(rejection) = self.call(operation.event, hold, &place, tally).await? {
            return Ok(Err(rejection));
        }
        let confirm = Call::ConfirmHold { hold, order, payment: "bench".to_owned() };
        self.call(operation.event, order, &confirm, tally).await
    }

    /// Retries the call until it is decided.
    async fn call(&self, event: u64, key: Id, call: &Call, tally: &Tally) -> anyhow::Result<Result<(), Rejected>> {
        if let Some(minimal) = &self.minimal {
            let is_done = match unary::request(event, key, call) {
                Request::PlaceHold(request) => minimal.call(request).await.is_some(),
                Request::ConfirmHold(request) => minimal.call(request).await.is_some(),
                _ => false,
            };
            if is_done {
                return Ok(Ok(()));
            }
            // The generated client repeats the call with the same key, and learns why it failed.
            tally.record_failure();
        }
        while let Err(status) = unary::send(self.sales.clone(), event, key, call).await {
            let mut delay = RETRY_DELAY;
            match unary::classify(&status) {
                Verdict::Rejected { why: rejection, .. } => return Ok(Err(rejection)),
                Verdict::Final => bail!("a call failed: {status}"),
                Verdict::Unknown => tally.record_unknown(),
                Verdict::Later(retry_after) => {
                    tally.record_failure();
                    delay = retry_after.max(RETRY_DELAY);
                }
                Verdict::Elsewhere => tally.record_failure(),
            }
            tokio::time::sleep(delay).await;
        }
        Ok(Ok(()))
    }
}
