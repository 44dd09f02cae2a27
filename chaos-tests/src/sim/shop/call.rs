//! Sends a buyer's writes with retries, classifies their outcomes, and records them in the history.

use std::time::Duration;

use onsale_map::NodeId;
use onsale_tools::load::unary::runs;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::time::{sleep, timeout};
use tonic::Status;
use tonic_types::StatusExt as _;

use super::Shop;
use super::history::{CallRecord, Intent, Outcome, Receipt};
use super::request::request;
use crate::response::{Failure, classify, reason};
use crate::sim::simulator::SHOP;

/// Extra time for a response after the call's deadline, which the server counts from when it receives the call.
const GRACE: Duration = Duration::from_millis(500);
const ATTEMPTS_MAX: usize = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Transport {
    Unary,
    Session,
}

impl Transport {
    fn name(self) -> &'static str {
        match self {
            Transport::Unary => "alone",
            Transport::Session => "in a session",
        }
    }
}

impl Shop {
    /// Retries a write until it has a definite outcome or runs out of attempts, and records the result.
    pub async fn send(&self, rng: &mut StdRng, sale: u64, hold: u128, intent: Intent) -> Outcome {
        self.send_to(rng, None, sale, hold, intent).await
    }

    /// Like `send`, but sends every attempt to the node `only`, if that is set.
    pub(crate) async fn send_to(
        &self,
        rng: &mut StdRng,
        only: Option<NodeId>,
        sale: u64,
        hold: u128,
        intent: Intent,
    ) -> Outcome {
        let key = match intent {
            // A new hold's ID is its idempotency key.
            Intent::Place { .. } => hold,
            _ => self.key(),
        };
        let sent_ms = self.now_ms();
        // Some buyers never retry.
        let attempts = if rng.random_bool(0.4) { 1 } else { rng.random_range(2..=ATTEMPTS_MAX) };
        let mut may_have_applied = false;
        let mut outcome = Outcome::Failed("not tried".into());
        for attempt in 0..attempts {
            if attempt > 0 {
                sleep(Duration::from_millis(rng.random_range(20..400))).await;
            }
            let node = only.unwrap_or_else(|| self.random_node(rng));
            let transport = self.random_transport(rng);
            let response = self.attempt(transport, node, sale, key, hold, &intent);
            match response.await {
                Ok(receipt) => {
                    outcome = Outcome::Done(receipt);
                    break;
                }
                // These rejections are not stored under the key, so an earlier attempt may still succeed.
                Err(Failure::Rejected(reason)) if may_have_applied && leaves_no_record(&reason) => {
                    outcome = Outcome::Unknown;
                }
                Err(Failure::Rejected(reason)) => {
                    outcome = Outcome::Rejected(reason);
                    break;
                }
                Err(Failure::NotApplied(_)) if may_have_applied => outcome = Outcome::Unknown,
                Err(Failure::NotApplied(reason)) => outcome = Outcome::Failed(reason),
                Err(Failure::Unknown) => {
                    may_have_applied = true;
                    outcome = Outcome::Unknown;
                }
            }
        }
        let call = CallRecord { sale, key, hold, intent, sent_ms, done_ms: self.now_ms(), outcome: outcome.clone() };
        self.inner.trace.event(SHOP, call.intent.name(), format_args!("{sale} {hold:x} {outcome:?}"));
        if let Outcome::Done(receipt) = &outcome {
            self.history().record_revision(sale, receipt.revision);
            let probability = if self.inner.duplicates { 0.3 } else { 0.02 };
            if rng.random_bool(probability) {
                self.repeat(rng, &call, receipt).await;
            }
        }
        self.history().records.push(call);
        outcome
    }

    /// Repeats an acknowledged call, and checks that it gets the same response.
    async fn repeat(&self, rng: &mut StdRng, call: &CallRecord, receipt: &Receipt) {
        let after_ms = self.inner.plan.repeats_after_ms;
        if after_ms > 0 {
            sleep(Duration::from_millis(rng.random_range(0..after_ms))).await;
        }
        let node = self.random_node(rng);
        let transport = self.random_transport(rng);
        let (sale, key, hold) = (call.sale, call.key, call.hold);
        let attempt = self.attempt(transport, node, sale, key, hold, &call.intent);
        let mismatch = match attempt.await {
            // The log index may differ, because it belongs to the entry that produced this response.
            Ok(second) if second.same_as(receipt) => None,
            Ok(second) => Some(format!("{second:?}")),
            Err(Failure::Rejected(reason)) => Some(reason),
            Err(Failure::NotApplied(_) | Failure::Unknown) => None,
        };
        let mut history = self.history();
        history.duplicates += 1;
        if let Some(mismatch) = mismatch {
            let name = call.intent.name();
            history
                .violations
                .push(format!("sale {sale}: {name} {key:x} was answered {receipt:?} and, repeated, {mismatch}"));
        }
    }

    pub(crate) fn random_node(&self, rng: &mut StdRng) -> NodeId {
        let nodes = self.nodes();
        nodes[rng.random_range(0..nodes.len())]
    }

    pub(super) fn random_transport(&self, rng: &mut StdRng) -> Transport {
        if rng.random_range(0..100) < self.inner.plan.sessions_percent { Transport::Session } else { Transport::Unary }
    }

    async fn attempt(
        &self,
        transport: Transport,
        node: NodeId,
        sale: u64,
        key: u128,
        hold: u128,
        intent: &Intent,
    ) -> Result<Receipt, Failure> {
        let sent_ms = self.now_ms();
        let min_revision = self.history().revisions.get(&sale).copied().unwrap_or(0);
        let call = request(sale, key, hold, intent, self.inner.plan.hold_ttl_s);
        let response = async {
            match transport {
                Transport::Unary => self.send_unary(node, call).await,
                Transport::Session => self.call_in_session(node, call).await,
            }
        };
        let label = format!("{} {}", intent.name(), transport.name());
        let attempt = match self.call_with_timeout(&label, node, response).await {
            Ok(done) => Ok(Receipt {
                // A unary `ExtendHold` returns no seats, and both transports must produce the same receipt.
                seats: if *intent == Intent::Extend { Vec::new() } else { runs(&done.seats) },
                deadline_ms: done.deadline_ms,
                revision: done.revision,
                log_index: done.log_index,
                total: done.price.map(|price| price.total),
            }),
            Err(status) => {
                self.check_refusal(node, sale, min_revision, &status);
                Err(classify(&status))
            }
        };
        if let Err(Failure::Rejected(reason) | Failure::NotApplied(reason)) = &attempt {
            let elapsed_ms = self.now_ms() - sent_ms;
            let name = intent.name();
            self.inner.trace.event(
                SHOP,
                "answer",
                format_args!("n{node} {name} {key:x} {reason} after {elapsed_ms} ms"),
            );
        }
        attempt
    }

    /// Checks that a refusal is not stale: its revision must be at least `min_revision`, the highest one reported
    /// before the call. `QUEUE_REQUIRED` is exempt because it never changes, and `PASS_INVALID` because the sale is not
    /// consulted. `API_KEY_INVALID` is always wrong, since the shop's key is never revoked.
    pub(super) fn check_refusal(&self, node: NodeId, sale: u64, min_revision: u64, status: &Status) {
        let info = status.get_details_error_info();
        let revision = info.and_then(|info| info.metadata.get("revision")?.parse::<u64>().ok());
        let code = reason(status).unwrap_or_default();
        if code == "API_KEY_INVALID" {
            let violation = format!("sale {sale}: n{node} says that the shop's key is not valid");
            self.history().violations.push(violation);
        }
        if let Some(revision) = revision
            && revision < min_revision
            && !matches!(code.as_str(), "QUEUE_REQUIRED" | "PASS_INVALID")
        {
            self.history().violations.push(format!(
                "sale {sale}: n{node} refused a call ({code}) on revision {revision}, {min_revision} was reported earlier"
            ));
        }
    }

    /// Counts a call, applies the client's timeout, and drops the connection after a transport error. A timeout is a
    /// violation once the cluster has healed. `label` names the call in that report.
    pub(crate) async fn call_with_timeout<T>(
        &self,
        label: &str,
        node: NodeId,
        call: impl Future<Output = Result<T, Status>>,
    ) -> Result<T, Status> {
        self.history().calls += 1;
        let limit = self.inner.plan.call_timeout;
        let is_healed = self.is_healed();
        let site_lost_ms = self.history().site_lost_ms;
        let result = timeout(limit + GRACE, call).await;
        if self.history().site_lost_ms != site_lost_ms {
            // A standby site took over during the call, so the response could come from either the old or the new site.
            return Err(Status::cancelled("the shop has changed sites"));
        }
        let result = result.unwrap_or_else(|_| {
            if is_healed {
                let violation = format!("{label} at n{node} has no answer {limit:?} after it was made");
                self.history().violations.push(violation);
            }
            Err(Status::deadline_exceeded("no answer"))
        });
        if let Err(status) = &result
            && status.get_details_error_info().is_none()
        {
            self.inner.connections.disconnect(node);
        }
        result
    }
}

fn leaves_no_record(reason: &str) -> bool {
    matches!(reason, "SOLD_OUT" | "NOT_ON_SALE" | "KEY_EXPIRED" | "QUEUE_REQUIRED" | "PASS_INVALID")
}
