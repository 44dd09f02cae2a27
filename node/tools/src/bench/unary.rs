//! A shop that makes one gRPC call for each request, and counts the retries.

mod minimal;

use std::rc::Rc;
use std::time::Duration;

use onsale_proto::channel::v1::session_call::Call as Request;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;

use super::loadgen::Shared;
use crate::buyer::{Failure, Outcome, Shop};
use crate::load::call::{Call, Id, Run};
use crate::load::connect::Bearer;
use crate::load::unary::{self, Sales, Verdict};

pub(crate) use self::minimal::CALLS_MAX;
pub use self::minimal::MinimalClient;

const RETRY_DELAY: Duration = Duration::from_millis(2);

#[derive(Clone)]
pub struct UnaryShop {
    sales: Sales,
    /// A hand-written gRPC client that is cheaper than the generated one, but reports only success.
    minimal: Option<Rc<MinimalClient>>,
    shared: Rc<Shared>,
}

impl UnaryShop {
    pub fn new(channel: Channel, key: Bearer, minimal: Option<Rc<MinimalClient>>, shared: Rc<Shared>) -> UnaryShop {
        UnaryShop { sales: Sales::new(InterceptedService::new(channel, key)), minimal, shared }
    }
}

impl Shop for UnaryShop {
    /// Returns no seats, because the benchmark does not look at them.
    async fn send(&mut self, event: u64, key: Id, call: Call) -> Outcome<Vec<Run>> {
        let tally = &self.shared.tally;
        if let Some(minimal) = &self.minimal {
            let is_done = match unary::request(event, key, &call) {
                Request::PlaceHold(request) => minimal.call(request).await.is_some(),
                Request::ConfirmHold(request) => minimal.call(request).await.is_some(),
                _ => false,
            };
            if is_done {
                return Ok(Vec::new());
            }
            // The generated client repeats the call with the same key, and learns why it failed.
            tally.record_failure();
        }
        while let Err(status) = unary::send(self.sales.clone(), event, key, &call).await {
            let mut delay = RETRY_DELAY;
            match unary::classify(&status) {
                Verdict::Rejected { why: rejection, .. } => return Err(rejection.into()),
                Verdict::Final => return Err(Failure::Unknown(format!("a call failed: {status}"))),
                Verdict::Unknown => tally.record_unknown(),
                Verdict::Later(retry_after) => {
                    tally.record_failure();
                    delay = retry_after.max(RETRY_DELAY);
                }
                Verdict::Elsewhere => tally.record_failure(),
            }
            tokio::time::sleep(delay).await;
        }
        Ok(Vec::new())
    }
}
